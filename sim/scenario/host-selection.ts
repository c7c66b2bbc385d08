import { matchesLabelSelector, type Labels } from '../../src/api/meta/selector.ts';
import { isNodeReady } from '../../src/api/nodes/node-state.ts';
import { leases, nodes, pods } from '../../src/client/resources.ts';
import type { HostSelector } from '../cluster/roles.ts';
import type { ClusterState } from '../cluster/cluster-state.ts';
import { nodeNameOf, zoneLabel } from '../cluster/node-groups.ts';
import { selectsPod } from '../cluster/admin/pod-selection.ts';
import type { ScenarioCluster } from './scenario.ts';

/** Returns the name of the server that holds a Lease according to the store, even if that server is down. */
export function leaseHolder(lease: string, state: ClusterState): string | undefined {
  // An identity is the server's name, an underscore and a random suffix.
  return state.get(leases, 'kube-system', lease)?.spec.holderIdentity?.split('_')[0];
}

/** Returns the names of all hosts that a selector matches now, without applying its `count`. */
export function selectHosts(
  selector: HostSelector,
  cluster: ScenarioCluster,
  state: ClusterState,
): readonly string[] {
  const agentsWith = (matchLabels: Labels): readonly string[] =>
    // An agent has the labels of its group even before it has registered.
    [
      ...new Map([
        ...cluster.nodes.map((node, i) => [nodeNameOf(node, i), node.labels] as const),
        ...state.list(nodes).map(({ metadata }) => [metadata.name, metadata.labels] as const),
      ]),
    ].flatMap(([name, labels]) => (matchesLabelSelector({ matchLabels }, labels) ? name : []));
  const { zone, nodes: labels } = selector;
  if (labels !== undefined) return agentsWith(labels);
  if (zone === undefined) {
    return state.list(pods).flatMap((pod) => (selectsPod(selector, pod) ? (pod.spec.nodeName ?? []) : []));
  }
  const servers = cluster.serverZones.flatMap((one, i) => (one === zone ? `server-${i + 1}` : []));
  return [...servers, ...agentsWith({ [zoneLabel]: zone })];
}

/** Reports whether all agents that have joined are Ready, and have lost the taint of a new node. */
export function areNodesReady(cluster: ScenarioCluster, state: ClusterState): boolean {
  return cluster.nodes.every(({ joined }, i) => {
    if (joined === false) return true;
    const node = state.get(nodes, undefined, nodeNameOf(cluster.nodes[i], i));
    const isNew = node?.spec.taints?.some(({ key }) => key === 'node.kubernetes.io/not-ready') === true;
    return node !== undefined && isNodeReady(node) && !isNew;
  });
}
