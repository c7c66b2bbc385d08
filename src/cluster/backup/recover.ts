/** Recovers from lost quorum: one surviving server becomes the only member, with all the data that it has. */

import { defineLimit } from '../../base/limits.ts';
import { UserError } from '../../base/user-error.ts';
import { guardStep, type Risk } from '../guard/guard.ts';
import {
  findRunningRisk,
  findSilentRisk,
  findStoppedRisk,
  knownServerOf,
  surveyServers,
} from '../guard/replacement-risk.ts';
import { serverNameOf } from '../server/store.ts';
import { segmentBytesDefault } from '../../etcd/member/options.ts';
import { addressesOf } from '../../etcd/membership/cluster.ts';
import { Membership, type ClusterMember } from '../../etcd/membership/membership.ts';
import type { DataIdentity } from '../../etcd/storage/data-directory.ts';
import { DurableLog } from '../../etcd/storage/durable-log.ts';
import { requestsOf } from '../../etcd/storage/restore.ts';
import { readSnapshotBody } from '../../etcd/storage/snapshot-file.ts';
import { SnapshotParser, type SnapshotEntry } from '../../etcd/storage/snapshot-parser.ts';
import type { BackendReader, Backends } from '../../mvcc/backend.ts';
import type { Platform } from '../../platform/platform.ts';
import { addedMembersOf } from './logged-members.ts';
import { writeNewStore, type StoredMembership } from './new-store.ts';
import type { PeerProbe } from './peer-probe.ts';
import { replaceServerData, storeDirectory, type StoppedServer } from './replace-data.ts';

const batchBytes = defineLimit('cluster.recovery-batch-bytes', 256 * 1024, [512, 8192]);
const otherRemedy = 'recover on another server, or use `drydock snapshot restore`';

export interface RecoveryOptions {
  /** Confirms that the servers which do not respond are permanently gone. */
  readonly replace?: boolean | undefined;
  /** Accepts the loss of the writes that only the other stopped servers hold. */
  readonly discardWrites?: boolean | undefined;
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
 * @throws UserError if another server is running, stopped or silent, unless `options` accept that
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
      const unapplied = log.entries(applied.index + 1);
      const joining = addedMembersOf(unapplied).filter(({ id }) => !members.some((each) => each.id === id));
      const risk = await findRecoveryRisk(platform, identity, [...members, ...joining], options);
      guardStep({ action, isForced: options.force === true, logger: platform.logger }, risk);
      await writeNewStore(platform, backends, staging, config, {
        batches: entriesOf(backend),
        requests: requestsOf(unapplied),
        replacedClusters: [identity.clusterId],
        formerPeers: addressesOf([...members, ...joining]),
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

async function findRecoveryRisk(
  platform: Platform,
  { clusterId, memberId, name }: DataIdentity,
  members: readonly ClusterMember[],
  { replace, discardWrites }: RecoveryOptions,
): Promise<Risk | undefined> {
  const others = await surveyServers(
    platform,
    members
      .filter(({ id }) => id !== memberId)
      .flatMap((member) => knownServerOf(member).map((server) => ({ ...server, id: member.id }))),
  );
  const successor = others.find(({ probe }) => probe.state === 'up' && probe.listing.clusterId !== clusterId);
  if (successor !== undefined) {
    return {
      cause: `the cluster was already restored or recovered, and ${successor.name} serves it`,
      remedy: 'Join it with a new data directory',
    };
  }
  const voters = members.filter(({ learner }) => !learner);
  const hasQuorumWith = (state: PeerProbe['state']): boolean =>
    voters.filter(
      ({ id }) => id === memberId || others.some((other) => other.id === id && other.probe.state === state),
    ).length >
    voters.length / 2;
  const runningRemedy = hasQuorumWith('up')
    ? `The cluster has a quorum once ${name} runs too. Start it, and remove lost servers with \`drydock server remove\``
    : 'Stop all remaining servers, and recover with --discard-writes on the one with the highest revision in `drydock status`';
  const stoppedRemedy = hasQuorumWith('stopped')
    ? `To lose nothing, start them and ${name}, which restores the quorum. To continue without their writes, add --discard-writes on one server only`
    : `To lose nothing, start them and ${name}, and repair a lost server. If that is impossible, stop them again, and add --discard-writes on the one with the highest revision in \`drydock status\``;
  const silentRemedy = 'Check those hosts. If they are permanently gone, confirm that with --replace';
  return (
    findRunningRisk(others, runningRemedy) ??
    (discardWrites === true ? undefined : findStoppedRisk(others, stoppedRemedy)) ??
    (replace === true ? undefined : findSilentRisk(others, silentRemedy))
  );
}
