/** Implements etcd's `--force-new-cluster`: a stopped member becomes the only one, with everything in its log. */

import type { Platform } from '../../platform/platform.ts';
import { decodeConfChange } from '../../raft/conf-change.ts';
import { emptyConfState } from '../../raft/storage.ts';
import type { MemberId } from '../../raft/types.ts';
import { addressesOf, peerUrlsOf, type ConfiguredMember } from '../membership/cluster.ts';
import { queryMembers, untilSettled } from '../membership/joining.ts';
import type { ClusterMember } from '../membership/membership.ts';
import { ClusterReplacedError, forcedReason } from '../membership/replaced-clusters.ts';
import { claimOf, losesTo, writeSuccession, type Claim } from '../membership/succession.ts';
import { writeApplied } from '../storage/applied-state.ts';
import { DataDirectoryError, type DataIdentity } from '../storage/data-directory.ts';
import type { OpenedLog } from '../storage/durable-log.ts';
import { StateMachine } from '../storage/state-machine.ts';
import { apply } from './applier.ts';
import { decodeProposal } from './proposal-codec.ts';

/** How long to wait for silent peers. The successor queries them again before it serves. */
const silentPeerMillisMax = 1000;

/**
 * Applies the whole log, because the lost members may have acknowledged any of it. Then removes every other member, so
 * that no entry can bring one back. All of this is one commit of the backend, and the log must be opened again.
 *
 * @throws DataDirectoryError if the cluster still has a quorum; ClusterReplacedError if it was forced on another member
 */
export async function forceNewCluster(
  platform: Platform,
  { backend, log, applied }: OpenedLog,
  { clusterId, memberId: self, name }: DataIdentity,
  configured: ConfiguredMember | undefined,
): Promise<void> {
  const state = new StateMachine(backend);
  const { membership, alarms, succession } = state;
  const before = membership.members();
  const claim = claimOf(clusterId, succession, {
    lastIndex: log.storage.lastIndex(),
    members: before,
  });
  await rejectIfRunning(platform, claim, before, self);

  const entries = log.entries(applied.index + 1);
  for (const entry of entries) {
    if (entry.type === 'conf-change') {
      const change = decodeConfChange(entry.data);
      // A removal may not have been committed, so that member may still be running.
      if (change.type !== 'remove' && membership.check(change).ok) membership.apply(change);
    } else if (entry.data.length > 0) {
      const { request, auth } = decodeProposal(entry.data);
      apply(state, request, auth, entry);
    }
  }
  const own =
    membership.get(self) ?? (configured && { name, peerUrls: peerUrlsOf(configured), clientUrls: [] });
  if (own === undefined)
    throw new DataDirectoryError(
      `cannot force a new cluster: ${name} was removed; list it in --initial-cluster`,
    );
  const others = membership.members().filter(({ id }) => id !== self);
  membership.keepOnly({ ...own, id: self, learner: false });
  for (const { alarm, memberId } of alarms.list()) if (memberId !== self) alarms.deactivate(alarm, memberId);
  const { index, term } = entries.at(-1) ?? applied;
  // A sole member that restarts with the flag stays the same cluster.
  if (others.length > 0) {
    const next = {
      id: platform.random.bytes(8).toHex(),
      predecessors: [claim.id],
      formerPeers: addressesOf(others),
      removed: others.map(({ id }) => id),
      index,
      createdAtMillis: Math.floor(platform.clock.wallMillis()),
    };
    writeSuccession(backend, next, succession);
  }
  writeApplied(backend, { index, term, confState: { ...emptyConfState, voters: [self] } });
  backend.commit();
  await backend.flush();
  for (const other of others)
    platform.logger.warn('removed member to force a new cluster', { member: other.id, name: other.name });
}

async function rejectIfRunning(
  platform: Platform,
  own: Claim,
  members: readonly ClusterMember[],
  self: MemberId,
): Promise<void> {
  const claims = new Map<ClusterMember, Pick<Claim, 'id'> | Claim>();
  const queries = members
    .filter(({ id }) => id !== self)
    .flatMap((member) =>
      addressesOf([member]).map(async (address) => {
        const { claim, clusterId } = await queryMembers(platform, address);
        claims.set(member, claim ?? { id: clusterId });
      }),
    );
  await untilSettled(platform.clock, queries, silentPeerMillisMax);
  if ([...claims.values()].some((other) => 'hasLed' in other && losesTo(own, other)))
    throw new ClusterReplacedError(forcedReason);
  const voters = members.filter(({ learner }) => !learner);
  const running = voters.filter((voter) => claims.get(voter)?.id === own.id);
  const ownVote = voters.some(({ id }) => id === self) ? 1 : 0;
  if (running.length === 0 || running.length + ownVote <= voters.length / 2) return;
  const names = running.map(({ id, name }) => name || id).join(', ');
  throw new DataDirectoryError(
    `cannot force a new cluster: the cluster has a quorum with the running members (${names}), which may have newer writes. Nothing was changed. Start this member without --force-new-cluster, or stop them to discard those writes`,
  );
}
