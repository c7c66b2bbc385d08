import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import { nodeOf } from '../../../src/controllers/workloads/daemonset-decision.ts';
import { applicationName, findApplication } from '../../manifests/dumps/applications.ts';
import type { ClusterDump } from '../../manifests/dumps/cluster-dump.ts';
import { isNodePod } from '../../manifests/dumps/node-pods.ts';
import type { ClusterExport } from '../../manifests/cluster-export.ts';

/** The node on which one pod of a dump ran. */
export interface PodPlace {
  readonly node: string;
  /** Such as `Deployment shop/web`. */
  readonly application: string;
  /** Whether the start of the run waits until the pod is ready. */
  readonly wasReady: boolean;
}

export function isStaticPod(pod: Pod): boolean {
  return isNodePod(pod) && controllerOf(pod)?.kind !== 'DaemonSet';
}

/** Returns a key that a pod of the dump shares with the new pods that can take its place. */
export function placeKeyOf(pod: Pod, dump: ClusterDump): string {
  const { kind, name } = findApplication(pod, dump);
  if (kind === 'StatefulSet') return applicationName(pod);
  return kind === 'DaemonSet' ? `${name} ${nodeOf(pod)}` : name;
}

/**
 * Returns the places of the dump's pods by their `placeKeyOf`. `nodeNames` has the simulated name of each node.
 * `notice` continues a sentence whose subject is the pod.
 */
export function readPlaces(
  dump: ClusterDump,
  exported: ClusterExport,
  nodeNames: ReadonlyMap<unknown, string>,
  notice: (pod: Pod, text: string) => void,
): ReadonlyMap<string, readonly PodPlace[]> {
  const places = new Map<string, PodPlace[]>();
  const running = dump.pods.filter((pod) => isPodActive(pod) && !isStaticPod(pod));
  // A rollout has more pods than replicas, and the ready ones keep their places.
  for (const pod of running.toSorted((a, b) => Number(wasReady(b)) - Number(wasReady(a)))) {
    const hasController = exported.hasController(pod);
    if (!hasController && exported.whySkipped(pod) !== undefined) continue;
    if (!hasController && controllerOf(pod) !== undefined)
      notice(pod, 'is never replaced, because the dump lacks its controller or that controller does not run');
    const node = nodeNames.get(pod.spec.nodeName);
    if (node === undefined) {
      const cause = pod.spec.nodeName === undefined ? 'it was pending' : 'the dump lacks its node';
      notice(pod, `is scheduled after the other pods have started, because ${cause}`);
      continue;
    }
    const { name: application, spec } = findApplication(pod, dump);
    const key = hasController
      ? placeKeyOf({ ...pod, spec: { ...pod.spec, nodeName: node } }, dump)
      : applicationName(pod);
    const taken = places.getOrInsert(key, []);
    if (taken.length >= (spec?.replicas ?? Infinity)) {
      notice(pod, 'is left out, because its workload has more pods than replicas');
      continue;
    }
    if (!wasReady(pod))
      notice(pod, 'was not ready, but starts healthy; describe its failure in `behaviours`');
    if (spec?.template !== undefined && containerCountOf(pod.spec) > containerCountOf(spec.template.spec))
      notice(pod, 'loses the containers that the template of its workload lacks, such as injected sidecars');
    taken.push({ node, application, wasReady: wasReady(pod) });
  }
  return places;
}

function containerCountOf({ containers, initContainers = [] }: Pod['spec']): number {
  return containers.length + initContainers.length;
}

function wasReady({ status: { phase, conditions = [] } = {} }: Pod): boolean {
  return phase !== 'Pending' && conditions.every(({ type, status }) => type !== 'Ready' || status === 'True');
}
