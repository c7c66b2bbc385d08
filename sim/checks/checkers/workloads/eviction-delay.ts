import { failoverConfigMap, parseFailoverSettings } from '../../../../src/api/nodes/failover-settings.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { configMaps, nodes } from '../../../../src/client/resources.ts';
import { defaultControllerTiming, fastControllerTiming } from '../../../../src/controllers/timing.ts';
import { claimObjectsOf, volumeOf } from '../cluster/placement.ts';
import { nodeAffinityProblem, tolerationsOf, volumeProblem } from '../cluster/scheduling-rules.ts';
import type { Write } from './workload-checker.ts';

const { namespace, name } = failoverConfigMap;
const cache = { kind: 'ConfigMap', resource: `configmaps (${namespace} metadata.name=${name})` };
/** The toleration of unhealthy nodes that admission adds. The eviction delay replaces it. */
export const defaultTolerationSeconds = 300;

/** Returns how long the pod may stay on the node. Only the first toleration that matches a taint counts. */
export function toleratedMillis({ spec }: Pod, { spec: { taints = [] } }: Node, delayMillis: number): number {
  const limits = taints.map((taint) => {
    if (taint.effect !== 'NoExecute') return Infinity;
    const [first] = tolerationsOf(taint, spec.tolerations);
    const isDefault = first === undefined || first.tolerationSeconds === defaultTolerationSeconds;
    if (isDefault && /^node\.kubernetes\.io\/(not-ready|unreachable)$/.test(taint.key)) return delayMillis;
    return first === undefined ? 0 : 1000 * Math.max(0, first.tolerationSeconds ?? Infinity);
  });
  return Math.min(...limits);
}

/** Returns the shortest time that the author of an eviction may use in place of the pod's default toleration. */
export function leastEvictionDelayMillis(write: Write<Pod>): number {
  const { request, view, state } = write;
  const contacts = state.contacts.at(request.sentAtMillis);
  if (contacts === undefined)
    return (state.model?.timing.controllers ?? fastControllerTiming).evictionAfterMillis;
  const { evictionAfterMillis } = contacts.timing.controllers;
  const seen = view
    .tracks(configMaps)
    .filter(
      ([first]) => first!.object.metadata.name === name && first!.object.metadata.namespace === namespace,
    )
    .flatMap((track) => view.versionsOf(cache, track));
  const delays = (seen.length === 0 ? [undefined] : seen).map(
    (one) => parseFailoverSettings(one?.data).evictionDelayMillis ?? evictionAfterMillis,
  );
  return Math.max(Math.min(...delays), isPinned(write) ? defaultControllerTiming.evictionAfterMillis : 0);
}

/** Reports whether the pod's node affinity and claims have never allowed another node. */
function isPinned({ object: pod, view, state }: Write<Pod>): boolean {
  const volumes = claimObjectsOf(state, pod).flatMap((claim) => volumeOf(state, claim) ?? []);
  return view
    .tracks(nodes)
    .flat()
    .every(
      ({ object: node }) =>
        node.metadata.name === pod.spec.nodeName ||
        nodeAffinityProblem(pod.spec, node) !== undefined ||
        volumes.some((volume) => volumeProblem(volume, node) !== undefined),
    );
}
