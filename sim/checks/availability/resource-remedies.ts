/** Advises on a pod that ran out of a node's resources. A request or a limit is advised only if a node can provide it. */

import { mustParseQuantity, quantityValue } from '../../../src/api/formats/quantity.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes } from '../../../src/client/resources.ts';
import { requestedBytes } from '../../../src/kubelet/eviction/ranking.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { Explanation } from '../../cluster/service-report.ts';
import type { PodEvidence } from './evidence.ts';

const largerNode =
  'use a node with more memory, or configure the process to use less, because no node has that much';

export function fitsOnNode(bytes: number, state: ClusterState): boolean {
  return state
    .list(nodes)
    .some(({ status }) => bytes < quantityValue(mustParseQuantity(status?.allocatable?.['memory'] ?? '0')));
}

export function memoryLimitRemedy(bytes: number, state: ClusterState): string {
  return fitsOnNode(bytes, state)
    ? 'raise the memory limit, or configure the process to use less'
    : largerNode;
}

/** Advises on a pod that its kubelet has evicted. A real run does not know what the containers used. */
export function pressureAdvice(
  pod: Pod,
  { state, history, network }: PodEvidence,
): Pick<Explanation, 'remedy'> {
  const { ip = '', lastExit } = history.of(pod.metadata.uid) ?? {};
  const running = network.containersAt(ip).filter(({ facts }) => facts.podUid === pod.metadata.uid);
  const bytes = Math.max(
    lastExit?.memoryBytes ?? 0,
    running.reduce((sum, { model }) => sum + (model?.memoryBytes ?? 0), 0),
  );
  if (!fitsOnNode(bytes, state)) return { remedy: largerNode };
  const { conditions = [] } = state.get(nodes, undefined, pod.spec.nodeName ?? '')?.status ?? {};
  const has = (type: string): boolean => conditions.some((one) => one.type === type && one.status === 'True');
  if (has('DiskPressure')) return { remedy: "free space on the node's disk, or use a larger one" };
  if (!has('MemoryPressure')) return {};
  const whose = bytes > requestedBytes(pod, 'memory') ? 'the containers' : 'all pods on the node';
  return { remedy: `set memory requests that cover what ${whose} use` };
}
