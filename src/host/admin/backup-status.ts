/** The parts of `drydock status` that concern lost quorum and snapshots. */

import { UserError } from '../../base/user-error.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { membersPath, type ListedMember } from '../../cluster/join/join-service.ts';
import type { LostQuorum } from '../../diagnosis/quorum.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { backupStatusPath, quorumPath, type BackupStatus } from '../backup/backup-api.ts';
import type { Quorum } from '../store/quorum.ts';
import { requestJson, type Administrator } from './administrator.ts';

const timeoutMillis = 2000;
/** A store member whose disk hangs never responds. */
const quorumMillisMax = 10_000;

/** Returns the store's members, even if the quorum is lost. @throws UserError, NetworkError */
export async function queryMembership(
  admin: Administrator,
): Promise<{ readonly members: readonly ListedMember[]; readonly lostQuorum?: LostQuorum }> {
  const queryIfLost = async () => {
    const quorum = await requestJson(admin, 'GET', quorumPath, quorumMillisMax);
    const { members, voters, reachable, isLost } = quorum as Quorum;
    return isLost ? { members, lostQuorum: { voters, reachable } } : undefined;
  };
  try {
    return (
      (await queryIfLost()) ?? { members: (await requestJson(admin, 'GET', membersPath)) as ListedMember[] }
    );
  } catch (error) {
    // The link to a host that has lost power takes a few seconds to time out.
    const lost = error instanceof UserError ? await queryIfLost() : undefined;
    if (lost === undefined) throw error;
    return lost;
  }
}

/** Returns the snapshot status of each server that reports one. */
export async function queryBackups(
  platform: Platform,
  servers: readonly Address[],
): Promise<readonly BackupStatus[]> {
  const responses = await Promise.all(
    servers.map((server) => tryHttpGet(platform, server, backupStatusPath, { tls: 'mutual', timeoutMillis })),
  );
  const statuses = responses.flatMap((response) =>
    response?.status === 200 ? (JSON.parse(response.text) as BackupStatus) : [],
  );
  return [...new Map(statuses.map((status) => [status.server, status])).values()];
}
