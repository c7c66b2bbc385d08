/**
 * Asks the plugins of a profile which pods to move. A replay and a cluster both call this, and then evict within
 * the disruption budgets.
 *
 * Invariants:
 * - A round names each pod at most once, and at most `evictionsPerRoundMax` pods.
 * - It never names a pod that is not bound yet, that is already leaving, or that belongs to its node.
 */

import type { Plugin, Profile } from './framework.ts';
import type { NodeSnapshot } from './state/node-snapshot.ts';
import type { PodView } from './state/pod-view.ts';

/** Long enough for most replacements to become ready, so that the next round sees the effect of this one. */
const intervalMillisDefault = 60_000;
/** Limits the harm of a policy that names every pod where no budget protects them. */
const evictionsPerRoundMax = 100;

export interface Descheduler {
  readonly name: string;
  readonly intervalMillis: number;
  /** Returns the pods to evict, in order. Those that the caller may not evict do not count towards the limit. */
  selectPods(snapshot: NodeSnapshot, mayEvict: (pod: PodView) => boolean): readonly PodView[];
}

/** Returns one descheduler for each plugin that has the hook. */
export function deschedulersOf({ plugins }: Profile): readonly Descheduler[] {
  return plugins
    .filter(({ plugin }) => plugin.deschedule !== undefined)
    .map(({ plugin }) => ({
      name: plugin.name,
      intervalMillis: plugin.descheduleIntervalMillis ?? intervalMillisDefault,
      selectPods: (snapshot, mayEvict) =>
        movablePods(plugin, snapshot).filter(mayEvict).slice(0, evictionsPerRoundMax),
    }));
}

function movablePods(plugin: Plugin, snapshot: NodeSnapshot): readonly PodView[] {
  const byUid = new Map((plugin.deschedule?.(snapshot) ?? []).map((pod) => [pod.uid, pod]));
  return [...byUid.values()].filter(isMovable);
}

function isMovable({ nodeName, terminating, shape: { owner } }: PodView): boolean {
  return nodeName !== undefined && !terminating && owner?.kind !== 'DaemonSet' && owner?.kind !== 'Node';
}
