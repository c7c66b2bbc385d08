import type { StoreMember } from '../../api/meta/store-members.ts';
import { looksInWords, podLooks, type PodLook } from '../../console/looks.ts';
import type { Rollout } from '../../console/rollout.ts';
import { textTable } from './tables.ts';

export interface ServerStatus extends StoreMember {
  /** Absent when its process has ended. */
  readonly pid: number | undefined;
}

export interface ClusterStatus {
  readonly servers: readonly ServerStatus[];
  /** Absent when no API server answers. */
  readonly work?: Work;
}

/** What runs on the cluster. */
export interface Work {
  readonly nodesReady: number;
  readonly nodeCount: number;
  /** Nodes whose kubelet some server reaches only by the tunnel that its agent holds open. */
  readonly tunnelled: readonly string[];
  readonly pods: Readonly<Record<PodLook, number>>;
  /** Those that are not done. */
  readonly rollouts: readonly Rollout[];
  /** Pods that somebody should look at. */
  readonly needing: readonly { readonly pod: string; readonly why: string }[];
}

/** Pods and workloads that are named; of more there is the number. */
const rowsMax = 10;

/** What `drydock status` prints. */
export function statusText({ servers, work }: ClusterStatus): string {
  const members = textTable(
    ['SERVER', 'PID', 'API', 'STORE', 'TERM', 'REVISION', 'LAG'],
    servers.map(({ name, pid, address, role, term, revision, lag }) => [
      name,
      pid ?? '-',
      address,
      role === 'silent' ? 'does not answer' : role,
      term ?? '-',
      revision ?? '-',
      lag ?? '-',
    ]),
  );
  if (work === undefined) return `${members}\n\nNo server answers requests: a majority must be up.`;
  const { nodesReady, nodeCount, tunnelled, pods, rollouts, needing } = work;
  const counts = podLooks
    .filter((look) => pods[look] > 0)
    .map((look) => `${pods[look]} ${looksInWords[look]}`);
  const parts = [
    members,
    `${nodesReady} of ${nodeCount} nodes ready; pods: ${counts.length === 0 ? 'none' : counts.join(', ')}`,
  ];
  if (tunnelled.length > 0) {
    const more = tunnelled.length - rowsMax;
    const names = `${tunnelled.slice(0, rowsMax).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
    parts.push(`Reached by their agents' tunnels, for the kubelet's port is closed to the servers: ${names}`);
  }
  if (rollouts.length > 0)
    parts.push(
      listed(
        ['ROLLOUT', 'UPDATED', 'READY', 'WANTED', 'STATE'],
        rollouts.map(({ kind, namespace, name, updated, ready, wanted, state }) => [
          `${kind} ${namespace}/${name}`,
          updated,
          ready,
          wanted,
          state,
        ]),
      ),
    );
  if (needing.length > 0)
    parts.push(
      listed(
        ['POD', 'WHAT KEEPS IT'],
        needing.map(({ pod, why }) => [pod, why]),
      ),
    );
  return parts.join('\n\n');
}

function listed(head: readonly string[], rows: readonly (readonly unknown[])[]): string {
  const more = rows.length - rowsMax;
  return `${textTable(head, rows.slice(0, rowsMax))}${more > 0 ? `\n… and ${more} more` : ''}`;
}
