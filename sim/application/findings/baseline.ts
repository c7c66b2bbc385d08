/** A baseline is a YAML file of accepted findings and gaps: `accepted: [{id, severity, change, note}]`. */

import { isMap, mapOf } from '../../../src/api/formats/json.ts';
import { parseYaml } from '../../../src/api/yaml/document.ts';
import { formatYaml } from '../../../src/api/yaml/format.ts';
import { compareStrings } from '../../../src/base/order.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { reaches, type Severity } from '../../search/fail-on.ts';
import { migrateId, splitIdOf } from './baseline-migration.ts';
import type { Finding } from './finding.ts';

export type Baseline = readonly {
  readonly id: string;
  /** The highest severity that is accepted. The default is `error`. */
  readonly severity?: Severity;
  /** Limits the entry to one change of `--since` (change/acceptance.ts). */
  readonly change?: string;
  readonly note?: string;
}[];

export function parseBaseline(text: string): Result<Baseline, string> {
  let document: unknown;
  try {
    document = parseYaml(text);
  } catch (error) {
    return err((error as Error).message);
  }
  const { accepted, ...others } = mapOf(document);
  if (!Array.isArray(accepted) || Object.keys(others).length > 0)
    return err('expected only the list `accepted`; create the file with --write-baseline');
  const index = accepted.findIndex((entry) => !isEntry(entry));
  return index < 0
    ? ok((accepted as Baseline).map((one) => ({ ...one, id: migrateId(one.id) })))
    : err(
        `accepted[${index}]: expected an id, and optionally a severity (error or warning), a change and a note`,
      );
}

function isEntry(entry: unknown): boolean {
  if (!isMap(entry)) return false;
  const { id, severity = 'error', note = '', change = '', ...others } = entry;
  return (
    typeof id === 'string' &&
    typeof note === 'string' &&
    typeof change === 'string' &&
    (severity === 'error' || severity === 'warning') &&
    Object.keys(others).length === 0
  );
}

/** Reports whether an ID names a finding, as this release or an earlier one reports it. */
export function hasId(finding: Finding, id: string): boolean {
  return id === finding.id || splitIdOf(id) === finding.id;
}

export function accepts(baseline: Baseline, finding: Finding): boolean {
  return baseline.some(
    ({ id, severity = 'error' }) => hasId(finding, id) && reaches(severity, finding.severity),
  );
}

/**
 * Returns a baseline that accepts the findings and the gaps, with the notes that `previous` has for them. With
 * `digestOf`, it accepts only what is new, only for this change, and keeps the other entries.
 */
export function baselineText(
  findings: readonly Finding[],
  previous: Baseline,
  gaps: readonly { readonly id?: string; readonly isExisting?: true; readonly isEssential?: true }[] = [],
  digestOf?: (id: string) => string,
): string {
  const entryFor = (id: string, { note }: Partial<Baseline[number]> = {}) => ({
    id,
    ...(digestOf && { change: digestOf(id) }),
    ...(note !== undefined && { note }),
  });
  const entries: Baseline = [
    ...findings
      .filter(({ isExisting }) => isExisting !== true)
      .map((one) => ({
        ...entryFor(
          one.id,
          previous.find(({ id }) => hasId(one, id)),
        ),
        severity: one.severity,
      })),
    ...gaps.flatMap(({ id, isExisting, isEssential }) =>
      id === undefined || isExisting === true || isEssential === true
        ? []
        : entryFor(
            id,
            previous.find((one) => one.id === id),
          ),
    ),
    ...(digestOf === undefined ? [] : previous),
  ];
  return formatBaseline(entries);
}

/** Of the entries with one ID, it keeps the first that has a `change` and the first without one. */
export function formatBaseline(entries: Baseline): string {
  const keys = entries.map(({ id, change }) => `${id} ${change === undefined}`);
  const accepted = entries
    .filter((_, i) => keys.indexOf(keys[i]!) === i)
    .toSorted((a, b) => compareStrings(a.id, b.id));
  return `# Findings and gaps that do not fail \`drydock sim test --baseline\`.\n${formatYaml({ accepted })}`;
}
