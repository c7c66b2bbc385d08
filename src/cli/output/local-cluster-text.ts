/** Formats the state of local clusters for a terminal. */

import { missingKubectl } from '../../host/namespaces/support.ts';
import type { ClusterDescription } from '../../host/supervisor/background-cluster.ts';
import type { Remarks } from '../../host/supervisor/host-control.ts';
import { stderrColors } from '../../host/terminal/colors.ts';
import { textTable } from './tables.ts';

/** Returns the notices of a start, and the list of what the machine lacks. */
export function remarkLines({ missing, notices }: Remarks): readonly string[] {
  const entries = [...missing, ...missingKubectl()].flatMap(({ what, cause, cost, remedy }) => [
    `  ${stderrColors.bold(what)}: ${cost} ${stderrColors.dim(`(${cause})`)}`,
    `      ${stderrColors.cyan(remedy)}`,
  ]);
  const heading = entries.length === 0 ? [] : ['Missing on this machine:'];
  return [...[...notices, ...heading].map(stderrColors.yellow), ...entries];
}

export function clustersTable(clusters: readonly ClusterDescription[]): string {
  const running = ({ nodes }: ClusterDescription, role: string): string => {
    const hosts = nodes.filter((node) => node.role === role);
    return `${hosts.filter(({ state }) => state === 'running').length}/${hosts.length}`;
  };
  return textTable(
    ['NAME', 'STATE', 'MODE', 'SERVERS', 'AGENTS', 'API', 'KUBECONFIG'],
    clusters.map((cluster) => {
      const { name, state, mode, apiUrl, kubeconfig } = cluster;
      return [name, state, mode, running(cluster, 'server'), running(cluster, 'agent'), apiUrl, kubeconfig];
    }),
  );
}

/** Describes one cluster with its nodes and its relayed ports. */
export function clusterText(cluster: ClusterDescription): string {
  const nodes = cluster.nodes.map(({ name, state, pid }) => [name, state, pid ?? '-']);
  const ports = cluster.ports.map((each) => [
    each.service,
    each.type,
    `${each.port}/${each.protocol}`,
    each.address,
  ]);
  return [
    clustersTable([cluster]),
    textTable(['NODE', 'STATE', 'PID'], nodes),
    ...(ports.length === 0 ? [] : [textTable(['SERVICE', 'TYPE', 'PORT', 'ADDRESS'], ports)]),
    ...(cluster.notices.length === 0 ? [] : [cluster.notices.join('\n')]),
  ].join('\n\n');
}
