import { isPodReady, isPodTerminating } from '../api/pods/state.ts';
import type { Pod } from '../api/types/pod.ts';

/** How a pod is, in as many words as one can tell apart at a glance. */
export const podLooks = ['ready', 'starting', 'waiting', 'failing', 'leaving', 'ended'] as const;
export type PodLook = (typeof podLooks)[number];

/** Why a container does not run yet, when nothing is wrong. */
const beginnings: ReadonlySet<string> = new Set(['ContainerCreating', 'PodInitializing', '']);

/** Pods never change: another one comes in their place. Thousands are looked at for every picture. */
const known = new WeakMap<Pod, PodLook>();

/** `waiting`: it has no node. `failing`: a container cannot run, or the pod has failed. */
export function lookOf(pod: Pod): PodLook {
  let look = known.get(pod);
  if (look === undefined) known.set(pod, (look = judge(pod)));
  return look;
}

function judge(pod: Pod): PodLook {
  const { status, spec } = pod;
  if (status?.phase === 'Failed') return 'failing';
  if (status?.phase === 'Succeeded') return 'ended';
  if (isPodTerminating(pod)) return 'leaving';
  if ((spec.nodeName ?? '') === '') return 'waiting';
  if (isPodReady(pod)) return 'ready';
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const isStuck = containers.some(({ state }) => !beginnings.has(state?.waiting?.reason ?? ''));
  return isStuck ? 'failing' : 'starting';
}

/** In words, for counts: `3 without a node`. */
export const looksInWords: Readonly<Record<PodLook, string>> = {
  ready: 'ready',
  starting: 'starting',
  waiting: 'without a node',
  failing: 'failing',
  leaving: 'ending',
  ended: 'completed',
};

export function countLooks(pods: readonly Pod[]): Readonly<Record<PodLook, number>> {
  const counts = { ready: 0, starting: 0, waiting: 0, failing: 0, leaving: 0, ended: 0 };
  for (const pod of pods) counts[lookOf(pod)]++;
  return counts;
}

/** Whether somebody should look at it: it has no node, or cannot run. */
export function needsSomebody(pod: Pod): boolean {
  const look = lookOf(pod);
  return look === 'waiting' || look === 'failing';
}

/** What keeps such a pod, as its scheduler or its kubelet says. */
export function whatKeeps({ status = {} }: Pod): string {
  const scheduled = status.conditions?.find(({ type }) => type === 'PodScheduled');
  if (scheduled?.status === 'False') return scheduled.message ?? scheduled.reason ?? '';
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  const stuck = containers.find(({ state }) => state?.waiting !== undefined)?.state?.waiting;
  const said = [stuck?.message, stuck?.reason, status.message, status.reason].find(
    (text = '') => text !== '',
  );
  return said ?? (status.phase === 'Failed' ? 'a container failed' : 'no scheduler has looked at it yet');
}
