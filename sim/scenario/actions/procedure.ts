/** What the actions have in common that consist of several steps, and choose them from the cluster's state. */

import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { pods } from '../../../src/client/resources.ts';
import { Task } from '../../cluster/admin/task.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import type { Role } from '../../cluster/roles.ts';
import type { OperatorContext } from './action.ts';

/** One step fails or drains at most this many nodes or zones, so that its length is bounded. */
export const targetsMax = 9;
export const withinDefault = '5m';
const pollMillis = 500;

export const procedure = {
  roles: (): readonly Role[] => [],
  check: (_value: unknown, { agents }: ScenarioScope): string | undefined =>
    agents === 0 ? 'requires nodes; set `servers: 1` and `agents: 3` in cluster' : undefined,
} as const;

/** Restarts the time limit of requests, because a procedure may take longer than any one request should. */
export function withNewTask<C extends OperatorContext>(context: C): C {
  return { ...context, task: new Task(context.task.clock, context.task.timeoutMillis) };
}

/** Waits for a condition, and reports whether it held within `millis`. */
export async function holdsWithin(
  millis: number,
  holds: () => boolean,
  context: OperatorContext,
): Promise<boolean> {
  const deadline = context.world.now + millis;
  while (!holds()) {
    if (context.world.now >= deadline) return false;
    await context.sleep(pollMillis);
  }
  return true;
}

/** Returns the pods that have a node, and are neither terminating nor finished. */
export function placedPods(state: ClusterState): readonly Pod[] {
  return state.list(pods).filter((pod) => pod.spec.nodeName !== undefined && isPodActive(pod));
}
