/** Recovers from lost quorum: one surviving server becomes the only member, with all the data that it has. */

import { defineLimit } from '../../base/limits.ts';
import { UserError } from '../../base/user-error.ts';
import { guardStep, type Risk } from '../guard/guard.ts';
import { findRunningRisk, findSilentQuorumRisk, surveyServers } from '../guard/replacement-risk.ts';
import { serverNameOf } from '../server/store.ts';
import { segmentBytesDefault } from '../../etcd/member/options.ts';
import { peerOf } from '../../etcd/membership/cluster.ts';
import { Membership, type ClusterMember } from '../../etcd/membership/membership.ts';
import type { DataIdentity } from '../../etcd/storage/data-directory.ts';
import { DurableLog } from '../../etcd/storage/durable-log.ts';
import { requestsOf } from '../../etcd/storage/restore.ts';
import { readSnapshotBody } from '../../etcd/storage/snapshot-file.ts';
import { SnapshotParser, type SnapshotEntry } from '../../etcd/storage/snapshot-parser.ts';
import type { BackendReader, Backends } from '../../mvcc/backend.ts';
import type { Platform } from '../../platform/platform.ts';
import { writeNewStore, type StoredMembership } from './new-store.ts';
import { replaceServerData, storeDirectory, type StoppedServer } from './replace-data.ts';

const batchBytes = defineLimit('cluster.recovery-batch-bytes', 256 * 1024, [512, 8192]);
const otherRemedy = 'recover on another server, or use `drydock snapshot restore`';

export interface RecoveryOptions {
  /** Confirms that the servers which do not respond are permanently gone. */
  readonly replace?: boolean | undefined;
  /** Overrides the guard. */
  readonly force?: boolean | undefined;
}

export interface Recovered {
  readonly name: string;
  /** The names of the servers that are no longer members. */
  readonly removed: readonly string[];
  /** Where the previous store is now. */
  readonly replaced: string | undefined;
}

/**
 * Replaces the store of a stopped server with a copy that has no other member. The copy includes
 * the log entries that were not applied yet, because the lost servers may have acknowledged them.
 *
 * @throws UserError if another server is running, or if a quorum may be, unless `options` accept that
 */
export async function recoverStore(
  server: StoppedServer,
  backends: Backends,
  config: StoredMembership,
  options: RecoveryOptions,
): Promise<Recovered> {
  const { platform, directory } = server;
  const store = `${directory}/${storeDirectory}`;
  return await replaceServerData(server, async (staging) => {
    const identity = await DurableLog.readIdentity(platform, store);
    if (identity === undefined) throw new UserError(`${store} has no data: ${otherRemedy}`);
    const stored = { directory: store, segmentBytes: segmentBytesDefault, identity, initialMembers: [] };
    const { log, backend, applied } = await DurableLog.open(platform, backends, stored);
    try {
      const members = new Membership(backend).members();
      const action = `recover on ${identity.name}`;
      requirePeers(action, identity, members);
      const risk = await findRecoveryRisk(platform, identity, members, options.replace === true);
      guardStep({ action, isForced: options.force === true, logger: platform.logger }, risk);
      await writeNewStore(platform, backends, staging, config, {
        batches: entriesOf(backend),
        requests: requestsOf(log.entries(applied.index + 1)),
        replacedClusters: [identity.clusterId],
      });
      return {
        name: config.name,
        removed: members.filter(({ id }) => id !== identity.memberId).map(serverNameOf),
      };
    } finally {
      await backend.close();
      await log.close();
    }
  });
}

function* entriesOf(backend: BackendReader): Generator<readonly SnapshotEntry[]> {
  const parser = new SnapshotParser();
  for (const blob of readSnapshotBody(backend, batchBytes.value)) yield parser.push(blob);
}

/** @throws UserError unless this server is a member that needs other servers */
function requirePeers(action: string, { memberId }: DataIdentity, members: readonly ClusterMember[]): void {
  if (!members.some(({ id }) => id === memberId))
    throw new UserError(`cannot ${action}: it was removed, or has not finished joining; ${otherRemedy}`);
  if (members.every(({ id, learner }) => learner || id === memberId))
    throw new UserError(`cannot ${action}: it is the only voter, so it has a quorum by itself. Start it`);
}

/** `isConfirmed` is set if the operator has passed `--replace`. */
async function findRecoveryRisk(
  platform: Platform,
  { clusterId, memberId, name }: DataIdentity,
  members: readonly ClusterMember[],
  isConfirmed: boolean,
): Promise<Risk | undefined> {
  const others = await surveyServers(
    platform,
    members.flatMap((member) => {
      const peerAddress = member.id === memberId ? undefined : peerOf(member)?.address;
      return peerAddress === undefined ? [] : { ...member, name: serverNameOf(member), peerAddress };
    }),
  );
  const successor = others.find(({ probe }) => probe.state === 'up' && probe.listing.clusterId !== clusterId);
  if (successor !== undefined) {
    return {
      cause: `the cluster was already restored or recovered, and ${successor.name} serves it`,
      remedy: 'Join it with a new data directory',
    };
  }
  const voters = members.filter(({ learner }) => !learner);
  const isAvailable = ({ id }: ClusterMember): boolean =>
    id === memberId || others.some((other) => other.id === id && other.probe.state === 'up');
  const running = findRunningRisk(
    others,
    voters.filter(isAvailable).length > voters.length / 2
      ? `The cluster has a quorum once ${name} runs too. Start it, and remove lost servers with \`drydock server remove\``
      : 'Stop all remaining servers, and recover on the one with the highest revision in `drydock status`',
  );
  if (running !== undefined || isConfirmed) return running;
  return findSilentQuorumRisk(
    others.filter(({ learner }) => !learner),
    'Check those hosts. If they are permanently gone, confirm that with --replace',
    voters.length,
  );
}
