/**
 * Ties an entry of a baseline to the change that it accepts. The digest covers the fields of the object that differ,
 * so it survives other commits and a rebase, but not another change of that object.
 */

import { fnv1a64 } from '../../../src/base/hash.ts';
import type { Baseline } from '../findings/baseline.ts';
import { culpritLabel, detailOf, splitId, type Finding } from '../findings/finding.ts';
import {
  differencesOf,
  isLabelsOrAnnotations,
  type Comparison,
  type FieldPath,
  type History,
  type LoadedVersion,
} from './inventory.ts';
import { changedInputs } from './unjudged.ts';
import { isMap } from '../../../src/api/formats/json.ts';
import type { Culprit } from '../../cluster/service-report.ts';

/** Returns the digest of the change for the ID of a finding or a gap. */
export type DigestOf = (id: string) => string;

/** `findings` are those without a run, whose messages name the other objects involved. */
export function digestsOf(
  change: Comparison,
  current: LoadedVersion,
  history: History,
  findings: readonly Finding[],
): DigestOf {
  const items = [...change.now.values(), ...change.deleted];
  return (id) => {
    const isNamed = (one: Culprit): boolean => detailOf(id, one) !== undefined;
    const parts = current.unsimulated.filter(isNamed);
    const labels = [
      ...items.filter(isNamed).map(culpritLabel),
      ...parts.flatMap((one) => changedInputs(one, change, current)),
    ];
    // The clients of a workload are set by policies.
    if (items.some((one) => detailOf(id, one)?.[0] === 'clients'))
      labels.push(...items.filter(({ kind }) => kind === 'NetworkPolicy').map(culpritLabel));
    const content = [
      id,
      labels
        .flatMap((label) => differencesOf(label, change))
        .filter(([path]) => !isChecksum(path))
        .map(([path, ...values]) => [
          path.map((key) => `.${key}`).join(''),
          ...values.map((one) => withoutChecksums(path, one)),
        ]),
      parts.map((one) => [one.kind === 'Resource' && one.reason, ...(history.changedFiles.get(one) ?? [])]),
      findings.find((one) => one.id === id)?.message,
      // An entry that was merged earlier does not accept the same change again.
      history.accepted.flatMap((one) => (one.id === id && one.change) || []),
    ];
    return `c${fnv1a64(JSON.stringify(content)).toString(16)}`;
  };
}

/** A chart's checksum annotation differs in each rendering if it covers a random password. */
function isChecksum(path: FieldPath): boolean {
  return isLabelsOrAnnotations(path.slice(0, -1)) && /(?:^|\.)checksum/.test(path.at(-1)!);
}

function withoutChecksums(path: FieldPath, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutChecksums(path, item));
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !isChecksum([...path, key]))
      .map(([key, item]) => [key, withoutChecksums([...path, key], item)]),
  );
}

/** Returns the entries that apply to this change. Those without a digest accept only what a test of one version has too. */
export function entriesFor(baseline: Baseline, digestOf: DigestOf, changeIds: ReadonlySet<string>): Baseline {
  return baseline.filter(({ id, change }) =>
    change === undefined
      ? !changeIds.has(id) && splitId(id).cause !== 'apply-rejected'
      : change === digestOf(id),
  );
}
