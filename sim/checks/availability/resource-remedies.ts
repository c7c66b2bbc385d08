/** Advises on a pod that ran out of a node's resources. A request or a limit is advised only if a node can provide it. */

import { mustParseQuantity, quantityValue } from '../../../src/api/formats/quantity.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes } from '../../../src/client/resources.ts';
import { requestedBytes } from '../../../src/kubelet/eviction/ranking.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';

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

/** Reads the kubelet's message, which has the same form on real hosts. Returns the scarce resource and the remedy. */
export function explainPressure(
  pod: Pod,
  state: ClusterState,
): { readonly resource?: string; readonly remedy?: string } {
  const { message = '' } = pod.status?.conditions?.find(({ type }) => type === 'DisruptionTarget') ?? {};
  const [, resource, used] = /low on resource: ([\w-]+)\..* was using (\S+?)\.? /.exec(`${message} `) ?? [];
  if (resource === undefined) return {};
  if (resource === 'pids') return { resource, remedy: 'limit the processes of each pod' };
  if (resource !== 'memory')
    return { resource, remedy: "free space on the node's disk, or use a larger one" };
  const bytes = quantityValue(mustParseQuantity(used!));
  if (!fitsOnNode(bytes, state)) return { resource, remedy: largerNode };
  const whose = bytes > requestedBytes(pod, resource) ? 'the containers' : "the node's other pods";
  return { resource, remedy: `set memory requests that cover what ${whose} use` };
}
