import type { CheckerName } from '../checks/checkers/registry.ts';
import { suspicionCheckers } from '../checks/checkers/suspicion/registry.ts';
import type { Scenario } from './scenario.ts';

/** Returns the checkers without which a scenario's steps and workloads would test nothing. */
export function* impliedCheckers({
  cluster,
  workload,
  timeline,
  trustsCluster,
}: Scenario): Iterable<CheckerName> {
  if (workload.requests !== undefined) yield 'store-responses';
  if (cluster.encryptsSecrets === true) yield 'secrets-encrypted';
  if (cluster.given.suspicion === true) yield* Object.keys(suspicionCheckers) as CheckerName[];
  if (cluster.provider === 'disks' && trustsCluster !== true) yield 'volume-rules';
  yield* new Set(timeline.flatMap(({ action, written }) => action.touches(written).checker ?? []));
}
