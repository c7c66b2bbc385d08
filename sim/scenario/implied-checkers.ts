import type { CheckerName } from '../checks/checkers/registry.ts';
import { suspicionCheckers } from '../checks/checkers/suspicion/registry.ts';
import { backupActions } from './actions/backup.ts';
import type { Scenario } from './scenario.ts';
import { rotateCa } from './actions/server-commands.ts';

/** Returns the checkers without which a scenario's steps and workloads would test nothing. */
export function* impliedCheckers({
  cluster,
  workload,
  timeline,
  trustsCluster,
}: Scenario): Iterable<CheckerName> {
  if (workload.requests !== undefined) yield 'store-responses';
  if (cluster.encryptsSecrets === true) yield 'secrets-encrypted';
  if (timeline.some(({ action }) => action === rotateCa)) yield 'ca-rotation';
  if (cluster.given.suspicion === true) yield* Object.keys(suspicionCheckers) as CheckerName[];
  if (cluster.provider === 'disks' && trustsCluster !== true) yield 'volume-rules';
  if (timeline.some(({ action }) => backupActions.some((one) => one === action))) yield 'backup-rules';
}
