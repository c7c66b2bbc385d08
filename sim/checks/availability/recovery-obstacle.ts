import type { Pod } from '../../../src/api/types/pod.ts';
import {
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  statefulSets,
} from '../../../src/client/resources.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import type { OutageExplainer } from './outage-tracker.ts';
import { workloadOf, type Evidence } from './pod-failure.ts';

/** Returns what keeps Kubernetes from replacing the failed pods of a Service. `pods` are all that it selects. */
export function recoveryObstacle(
  pods: readonly Pod[],
  evidence: Evidence,
): ReturnType<OutageExplainer['obstacle']> {
  const { state } = evidence;
  const isLost = (node: string): boolean =>
    state
      .get(nodes, undefined, node)
      ?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status !== 'True') === true;
  const isCordoned = (node: string): boolean =>
    state.get(nodes, undefined, node)?.spec?.unschedulable === true;
  for (const pod of pods) {
    const unscheduled = pod.status?.conditions?.find(
      ({ type, status }) => type === 'PodScheduled' && status === 'False',
    );
    const isStuck =
      pod.metadata.deletionTimestamp !== undefined &&
      isLost(pod.spec.nodeName ?? '') &&
      isKind(workloadOf(pod, state), statefulSets);
    if (unscheduled === undefined && !isStuck) continue;
    const node = volumeNodesOf(pod, evidence).find((name) => isLost(name) || isCordoned(name));
    if (node !== undefined) {
      return {
        cause: `its volume is on the ${isLost(node) ? 'lost' : 'drained'} node, so it could not move`,
        remedy: 'replicate the data, because a local volume cannot leave its node',
      };
    }
    if (unscheduled === undefined)
      return { cause: 'a StatefulSet does not replace a pod until its node returns or is deleted' };
    return { cause: `the replacement could not be scheduled: ${unscheduled.message ?? unscheduled.reason}` };
  }
  return undefined;
}

/** Returns the values in the node affinity of a pod's volumes, which for a local volume are its node's name. */
function volumeNodesOf({ metadata, spec }: Pod, { state }: Evidence): readonly string[] {
  return (spec.volumes ?? []).flatMap((source) => {
    const { claimName = '' } = (source['persistentVolumeClaim'] ?? {}) as { readonly claimName?: string };
    const claim = state.get(persistentVolumeClaims, metadata.namespace, claimName);
    const volume = state.get(persistentVolumes, undefined, claim?.spec.volumeName ?? '');
    return (volume?.spec.nodeAffinity?.required?.nodeSelectorTerms ?? [])
      .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
      .flatMap(({ values = [] }) => values);
  });
}
