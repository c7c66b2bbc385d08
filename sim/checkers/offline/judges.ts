import type { CheckerName } from '../registry.ts';
import { checkers } from '../registry.ts';
import { LeaseRules } from '../lease-rules.ts';
import type { Checker } from '../../cluster/observations.ts';

/** The judges for which it is enough to see what members tell their clients. */
const seeEnough: ReadonlySet<CheckerName> = new Set<CheckerName>([
  'election-safety',
  'hash-kv-equal',
  'no-lost-ack',
  'linearizable',
  'no-time-travel',
  'watch-guarantees',
  'watch-gap-free',
  'mutual-exclusion',
  'snapshots-true',
  'no-double-bind',
  'no-hot-loop',
  'no-overcommit',
  'no-lost-update',
  'api-consistent',
  'quota-kept',
  'claims-kept',
]);

function judgeFor(name: CheckerName): Checker | undefined {
  if (name === 'lease-rules') return new LeaseRules({ ends: 'told' });
  return seeEnough.has(name) ? checkers[name]() : undefined;
}

/** Of those that a scenario asks for: who judges, and which would have to look inside members. */
export function judgesForReal(names: readonly CheckerName[]): {
  readonly judges: readonly Checker[];
  readonly notJudged: readonly CheckerName[];
} {
  const judges: Checker[] = [];
  const notJudged: CheckerName[] = [];
  for (const name of names) {
    const judge = judgeFor(name);
    if (judge === undefined) notJudged.push(name);
    else judges.push(judge);
  }
  return { judges, notJudged };
}
