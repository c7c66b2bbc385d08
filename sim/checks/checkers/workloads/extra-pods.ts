/** Reads extra pods (docs/design/suspicion.md#extra-pods), independently of the controllers. */

import { extraPodAnnotation } from '../../../../src/api/pods/extra-pods.ts';
import { isPodActive, isPodReady } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';

export function isExtra({ metadata }: Pod): boolean {
  return metadata.annotations?.[extraPodAnnotation] !== undefined;
}

export function originalOf({ metadata }: Pod, active: readonly Pod[]): Pod | undefined {
  return active.find((one) => one.metadata.uid === metadata.annotations?.[extraPodAnnotation]);
}

/** Returns one pod for each active pod and its extra pods: the last one that is ready, or else the first. */
export function countedPods(pods: readonly Pod[]): readonly Pod[] {
  const active = pods.filter(isPodActive);
  if (!active.some(isExtra)) return active;
  const chainOf = (pod: Pod): Pod[] => {
    const extra = active.findLast((one) => originalOf(one, [pod]));
    return [pod, ...(extra === undefined ? [] : chainOf(extra))];
  };
  return active
    .filter((pod) => !active.some((other) => chainOf(other)[1] === pod))
    .map((first) => chainOf(first).findLast(isPodReady) ?? first);
}

/** Omits the active pods for whose replica another pod counts. */
export function withoutSpares(pods: readonly Pod[]): readonly Pod[] {
  if (!pods.some(isExtra)) return pods;
  const counted = countedPods(pods);
  return pods.filter((pod) => !isPodActive(pod) || counted.includes(pod));
}
