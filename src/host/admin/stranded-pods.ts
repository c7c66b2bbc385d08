/** The pods of lost nodes, whose last reported state is outdated. */

import { isNodeLost } from '../../api/nodes/node-state.ts';
import { isPodTerminal } from '../../api/pods/state.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Rollout } from '../../console/rollout.ts';
import { controllerOf } from '../../controllers/ownership.ts';

export function findStrandedPods(nodes: readonly Node[], pods: readonly Pod[]): ReadonlySet<Pod> {
  const lost = new Set(nodes.filter(isNodeLost).map(({ metadata }) => metadata.name));
  return new Set(pods.filter((pod) => lost.has(pod.spec.nodeName ?? '') && !isPodTerminal(pod)));
}

/** Marks the StatefulSets and DaemonSets of these pods as stuck, because they do not replace them. */
export function withStuckRollouts(
  rollouts: readonly Rollout[],
  stranded: ReadonlySet<Pod>,
): readonly Rollout[] {
  const owners = new Set(
    Array.from(stranded, (pod) => {
      const owner = controllerOf(pod);
      return `${owner?.kind} ${pod.metadata.namespace}/${owner?.name}`;
    }),
  );
  return rollouts.map((rollout) => {
    const { kind, namespace, name, state } = rollout;
    return state === 'moving' && owners.has(`${kind} ${namespace}/${name}`)
      ? { ...rollout, state: 'stuck' }
      : rollout;
  });
}
