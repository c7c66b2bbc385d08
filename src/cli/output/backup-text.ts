import { quorumLossText, unavailableText, type LostQuorum } from '../../diagnosis/quorum.ts';
import type { BackupStatus } from '../../host/backup/backup-api.ts';

/** `isRepairable` omits the recovery, which discards the other servers, where a fault of the hosts may explain the loss. */
export function lostQuorumText(quorum: LostQuorum, isRepairable = false): string {
  const summary = unavailableText(quorumLossText(quorum));
  if (isRepairable)
    return `${summary}\nCorrect the problems below, and run \`drydock status\` on the other servers, which may have the same.`;
  return `${summary}
Start the other servers. If they are permanently lost, stop the remaining ones, and run this on the one with the
highest revision. It names the flags that confirm which writes are discarded:
  drydock server recover`;
}

/** Returns the time of the newest scheduled snapshot, and a warning if restoring it would lack a token. */
export function snapshotsText(statuses: readonly BackupStatus[]): string {
  const seconds = (time: string): string => time.replace(/\.\d+Z$/, 'Z');
  const newest = statuses
    .flatMap(({ lastSnapshot }) => lastSnapshot ?? [])
    .toSorted()
    .at(-1);
  const isScheduled = statuses.some(({ schedule }) => schedule !== undefined);
  const lines = [
    isScheduled
      ? `Latest scheduled snapshot: ${seconds(newest ?? 'none yet')}`
      : 'Scheduled snapshots are disabled',
  ];
  if (statuses.every(({ serverTokenId }) => serverTokenId === undefined))
    lines.push(
      'The cluster has no server token, which restoring on empty hosts needs: run `drydock token rotate`',
    );
  return lines.join('\n');
}
