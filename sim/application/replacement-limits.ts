/** Finds the settings that can keep a lost replica from being replaced, however many nodes a cluster has. */

import type { PodSpec } from '../../src/api/types/pod.ts';
import { minTolerationMillis } from '../../src/controllers/nodes/tolerations.ts';
import { tolerationMillisDefault } from '../checks/availability/pod-obstacle.ts';
import type { Workload } from '../manifests/workloads.ts';

const unreachable = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' } as const;

/** Returns the topology keys of the required anti-affinity. */
export function exclusiveKeysOf({ affinity }: PodSpec): readonly string[] {
  const terms = affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  return terms.map(({ topologyKey }) => topologyKey);
}

export function mayNeedEveryZone({ spec }: Workload): boolean {
  const strict = (spec.topologySpreadConstraints ?? []).filter(
    ({ whenUnsatisfiable, nodeTaintsPolicy, minDomains = 1 }) =>
      whenUnsatisfiable === 'DoNotSchedule' && (nodeTaintsPolicy !== 'Honor' || minDomains > 1),
  );
  return [...exclusiveKeysOf(spec), ...strict.map(({ topologyKey }) => topologyKey)].some((key) =>
    key.endsWith('/zone'),
  );
}

export function staysOnLostNode({ spec: { tolerations = [] } }: Workload): boolean {
  return (
    (minTolerationMillis(tolerations, [unreachable], tolerationMillisDefault) ?? Infinity) >
    tolerationMillisDefault
  );
}
