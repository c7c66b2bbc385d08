import { listOf } from '../../base/text.ts';
import { podStateLabels, podStates } from '../../diagnosis/pod-states.ts';
import { unavailableText } from '../../diagnosis/quorum.ts';
import { printable } from '../../host/admin/finding.ts';
import { lostQuorumText, snapshotsText } from './backup-text.ts';
import { textTable } from './tables.ts';
import type { ClusterStatus } from '../../host/admin/cluster-status.ts';

/** Maximum number of rows or names in a list. The rest are only counted. */
const rowsMax = 10;
const problemsMax = 20;
/** The components whose faults stop servers without losing their data. */
const repairableFaults: ReadonlySet<string> = new Set(['disk', 'disk usage', 'startup']);

/** Formats the output of `drydock status`. */
export function statusText(status: ClusterStatus): string {
  const { problems } = status;
  const lines = problems.slice(0, problemsMax).map(({ verdict, what, host, found, remedy }) => {
    const subject = host === undefined ? what : `${what} (${host})`;
    return `${verdict === 'failed' ? 'FAILED ' : 'WARNING'}  ${subject}: ${found}\n         Remedy: ${remedy}`;
  });
  if (problems.length > problemsMax) lines.push(`… and ${problems.length - problemsMax} more: use --json`);
  return lines.length === 0 ? summaryText(status) : `${summaryText(status)}\n\n${lines.join('\n')}`;
}

function summaryText(status: ClusterStatus): string {
  const { servers, lostQuorum, snapshots = [], problems } = status;
  const members = textTable(
    ['SERVER', 'PID', 'API', 'STORE', 'TERM', 'REVISION', 'LAG'],
    servers.map(({ name, pid, address, role, term, revision, lag }) => [
      name,
      pid ?? '-',
      address,
      role === 'silent' ? 'unreachable' : role,
      term ?? '-',
      revision ?? '-',
      lag ?? '-',
    ]),
  );
  if ('unavailable' in status) {
    // Servers that reject each other's certificates are not lost, so the remedies for a lost quorum would mislead.
    if (problems.some(({ what, verdict }) => verdict === 'failed' && what === 'certificate')) return members;
    const isRepairable = problems.some(({ what }) => repairableFaults.has(what));
    return `${members}\n\n${lostQuorum === undefined ? unavailableText(status.unavailable) : lostQuorumText(lostQuorum, isRepairable)}`;
  }
  const { work } = status;
  const { nodesReady, nodeCount, suspect, tunnelled, pods, rollouts, needing } = work;
  const counts = podStates
    .filter((state) => pods[state] > 0)
    .map((state) => `${pods[state]} ${podStateLabels[state]}`);
  if (work.podsOnLostNodes > 0) counts.push(`${work.podsOnLostNodes} on lost nodes`);
  const parts = [
    members,
    `${nodesReady} of ${nodeCount} nodes ready; pods: ${counts.length === 0 ? 'none' : counts.join(', ')}`,
  ];
  if (suspect.length > 0)
    parts.push(`Suspect, but still counted as ready with their pods: ${listOf(suspect, rowsMax)}`);
  const levels = Object.entries(work.isolation).map(
    ([level, count]) => `${level} on ${count} ${count === 1 ? 'node' : 'nodes'}`,
  );
  if (levels.length > 0) parts.push(`Container isolation: ${levels.join(', ')}`);
  if (work.eviction !== undefined) {
    const { delaySeconds, gracePeriodSeconds, extraPods } = work.eviction;
    parts.push(
      `Eviction delay: ${delaySeconds} s; grace period: ${gracePeriodSeconds} s; extra pods: ${extraPods ? 'on' : 'off'}`,
    );
  }
  if (snapshots.length > 0) parts.push(snapshotsText(snapshots));
  if (tunnelled.length > 0) {
    const names = listOf(tunnelled, rowsMax);
    parts.push(
      `Nodes reached through agent tunnels, because the servers cannot connect to the kubelet port: ${names}`,
    );
  }
  if (rollouts.length > 0)
    parts.push(
      truncatedTable(
        ['ROLLOUT', 'UPDATED', 'READY', 'DESIRED', 'STATE'],
        rollouts.map(({ kind, namespace, name, updated, ready, wanted, state, cause }) => [
          `${kind} ${namespace}/${name}`,
          updated,
          ready,
          wanted,
          cause === undefined ? state : printable(`${state}: ${cause}`),
        ]),
      ),
    );
  if (needing.length > 0)
    parts.push(
      truncatedTable(
        ['POD', 'REASON'],
        needing.map(({ pod, why }) => [pod, why]),
      ),
    );
  return parts.join('\n\n');
}

function truncatedTable(head: readonly string[], rows: readonly (readonly unknown[])[]): string {
  const more = rows.length - rowsMax;
  return `${textTable(head, rows.slice(0, rowsMax))}${more > 0 ? `\n… and ${more} more` : ''}`;
}
