import { mapOf, textOf } from '../../../../src/api/formats/json.ts';
import { failoverConfigMap, parseFailoverSettings } from '../../../../src/api/nodes/failover-settings.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import {
  configMaps,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
} from '../../../../src/client/resources.ts';
import { defaultControllerTiming, fastControllerTiming } from '../../../../src/controllers/timing.ts';
import { nodeAffinityProblem, volumeProblem } from '../cluster/scheduling-rules.ts';
import type { Write } from './workload-checker.ts';

const { namespace, name } = failoverConfigMap;
const cache = { kind: 'ConfigMap', resource: `configmaps (${namespace} metadata.name=${name})` };

/** Returns the shortest time that the author of an eviction may use in place of the pod's default toleration. */
export function leastEvictionDelayMillis(write: Write<Pod>): number {
  const { request, view, state } = write;
  const contacts = state.contacts.at(request.sentAtMillis);
  if (contacts === undefined) return fastControllerTiming.evictionAfterMillis;
  const { evictionAfterMillis } = contacts.timing.controllers;
  if (contacts.older.has(request.host)) return evictionAfterMillis;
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
  const volumes = (pod.spec.volumes ?? [])
    .map((one) =>
      state.get(
        persistentVolumeClaims,
        pod.metadata.namespace,
        textOf(mapOf(one['persistentVolumeClaim'])['claimName']),
      ),
    )
    .flatMap((claim) => state.get(persistentVolumes, undefined, claim?.spec.volumeName ?? '') ?? []);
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
