import type { CheckerName } from '../registry.ts';
import { checkers } from '../registry.ts';
import { LeaseRules } from '../lease-rules.ts';
import type { Checker } from '../../../cluster/observations.ts';
import { AuditedHistory } from './audited-history.ts';

/** The checkers that need only client-visible behaviour. */
const clientVisible: ReadonlySet<CheckerName> = new Set<CheckerName>([
  'election-safety',
  'hash-kv-equal',
  'no-lost-ack',
  'no-time-travel',
  'watch-guarantees',
  'watch-gap-free',
  'mutual-exclusion',
  'snapshots-match',
  'no-double-bind',
  'no-hot-loop',
  'no-overcommit',
  'no-lost-update',
  'api-consistent',
  'quota-enforced',
  'claims-stay-bound',
]);

function createChecker(name: CheckerName): Checker | undefined {
  if (name === 'lease-rules') return new LeaseRules({ ends: 'reported' });
  if (name === 'linearizable') return new AuditedHistory();
  return clientVisible.has(name) ? checkers[name]() : undefined;
}

/**
 * Creates those of the named checkers that work on real processes. `skippedCheckers` lists the rest, which need
 * access to members' internals.
 */
export function checkersForRealRun(names: readonly CheckerName[]): {
  readonly checkers: readonly Checker[];
  readonly skippedCheckers: readonly CheckerName[];
} {
  const supported: Checker[] = [];
  const skippedCheckers: CheckerName[] = [];
  for (const name of names) {
    const checker = createChecker(name);
    if (checker === undefined) skippedCheckers.push(name);
    else supported.push(checker);
  }
  return { checkers: supported, skippedCheckers };
}
