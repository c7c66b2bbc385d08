/**
 * Ties an entry of a baseline to the change that it accepts. The digest covers the fields of the object that differ,
 * so it survives other commits and a rebase, but not another change of that object.
 */

import { fnv1a64 } from '../../../src/base/hash.ts';
import type { Baseline } from '../findings/baseline.ts';
import { culpritLabel, findingId, type Finding } from '../findings/finding.ts';
import { differencesOf, type Comparison, type History, type LoadedVersion } from './inventory.ts';
import { changedInputs } from './unjudged.ts';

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
    const isNamed = (one: Parameters<typeof findingId>[1]) =>
      `${id}/`.startsWith(`${findingId(id.split('/')[0]!, one)}/`);
    const parts = current.unsimulated.filter(isNamed);
    const labels = [
      ...items.filter(isNamed).map(culpritLabel),
      ...parts.flatMap((one) => changedInputs(one, change, current)),
    ];
    // The clients of a workload are set by policies.
    if (id.endsWith('/clients'))
      labels.push(...items.filter(({ kind }) => kind === 'NetworkPolicy').map(culpritLabel));
    const content = [
      id,
      labels.flatMap((label) => differencesOf(label, change)).filter(([path]) => !path.includes('.checksum')),
      parts.map((one) => [one.kind === 'Resource' && one.reason, ...(history.changedFiles.get(one) ?? [])]),
      findings.find((one) => one.id === id)?.message,
      // An entry that was merged earlier does not accept the same change again.
      history.accepted.flatMap((one) => (one.id === id && one.change) || []),
    ];
    // A checksum differs in each rendering if it covers a random password.
    const text = JSON.stringify(content, (key, value: unknown) =>
      key.startsWith('checksum') ? undefined : value,
    );
    return `c${fnv1a64(text).toString(16)}`;
  };
}

/** Returns the entries that apply to this change. Those without a digest accept only what a test of one version has too. */
export function entriesFor(baseline: Baseline, digestOf: DigestOf, changeIds: ReadonlySet<string>): Baseline {
  return baseline.filter(({ id, change }) =>
    change === undefined ? !changeIds.has(id) && !id.startsWith('apply-rejected/') : change === digestOf(id),
  );
}
