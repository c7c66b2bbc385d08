import { must } from '../../base/assert.ts';
import { deferred } from '../../base/deferred.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { MemberId } from '../../raft/types.ts';
import {
  findByPeerUrl,
  initialMembersOfCluster,
  hasStarted,
  peerUrlsOf,
  type ClusterConfig,
} from './cluster.ts';
import { DataDirectoryError, LostDataError } from '../storage/data-directory.ts';
import type { ClusterMember } from './membership.ts';
import { isMembersResponse } from '../peer/message-validation.ts';
import { peerProtocol, type MembersResponse, type MembersRequest } from '../peer/protocol.ts';

const responseMillisMax = 5000;
/**
 * The retry limits of a joining member. It makes up to `attemptsMax` attempts while peers are down, but only
 * `unknownMax` once they respond and do not list it.
 */
const retryMillis = 500;
const attemptsMax = 120;
const unknownMax = 10;
const attemptsPerWarning = 20;
const noPeerRemedy =
  'check that the members in --initial-cluster are running. drydock cannot join members of etcd: migrate their ' +
  'data with `drydock etcd snapshot restore`';
/** How long peers have to list a new member at a URL where one of them lists a member that has started. */
const replacementMillisMax = 2000;
/**
 * How long an initial member waits for responses before it bootstraps. `EmptyLogGuard` queries slower peers
 * later.
 */
const bootstrapQueryMillisMax = 1000;

/** A running cluster, and this member's ID in it. */
export interface FoundCluster extends MembersResponse {
  readonly memberId: MemberId;
}

/**
 * Finds the cluster that this member was added to, its members, and the ID that this member was given (etcd's
 * GetClusterFromRemotePeers). `directory` is for error messages.
 *
 * @throws LostDataError if the member at this peer URL has started before
 * @throws DataDirectoryError if no peer knows the member
 */
export async function findCluster(
  platform: Platform,
  cluster: ClusterConfig,
  name: string,
  directory: string,
): Promise<FoundCluster> {
  const own = cluster.members.find((member) => member.name === name);
  if (own === undefined) {
    throw new DataDirectoryError(
      `${name} cannot join: it has no data yet, and --initial-cluster does not list it`,
    );
  }
  const urls = peerUrlsOf(own);
  let reason = 'no other member is configured';
  let lost: LostDataError | undefined;
  let rejectAtMillis: number | undefined;
  platform.logger.info('querying peers for cluster membership', { name, peerUrls: urls.join(' ') });
  for (let attempt = 0, unknown = 0; attempt < attemptsMax && unknown < unknownMax; attempt++) {
    let responded = false;
    for (const other of cluster.members) {
      if (other === own) continue;
      try {
        const listing = await queryMembers(platform, other.peerAddress);
        responded = true;
        const self = findByPeerUrl(listing.members, own);
        if (self === undefined) reason = `${other.name} has no member with peer URL ${urls.join(', ')}`;
        // Not final yet: a lagging peer may still list a removed predecessor at this URL.
        else if (hasStarted(self, cluster)) lost = startedBeforeError(directory, name, self.id, other.name);
        else if (self.id !== lost?.memberId) return { ...listing, memberId: self.id };
      } catch (error) {
        reason = `${other.name}: ${error instanceof Error ? error.message : String(error)}`;
      }
    }
    if (lost !== undefined) {
      const now = platform.clock.monotonicMillis();
      rejectAtMillis ??= now + replacementMillisMax;
      if (now >= rejectAtMillis) break;
    }
    if (responded) unknown++;
    else if (attempt % attemptsPerWarning === 1)
      platform.logger.warn('no peer has returned the cluster membership, retrying', {
        reason,
        remedy: noPeerRemedy,
      });
    await platform.clock.sleep(retryMillis);
  }
  throw (
    lost ??
    new DataDirectoryError(
      `${name} cannot join: ${reason}; add it first with \`etcdctl member add\`, and start it with the same peer URL`,
    )
  );
}

/**
 * Queries the other initial members before a member without data bootstraps (etcd's isMemberBootstrapped).
 * Returns their cluster if it is waiting for this member, whose IDs then apply. Unreachable peers are not
 * waited for, because one member has to start first.
 *
 * @throws LostDataError if the member at this peer URL has started before
 */
export async function queryInitialMembers(
  platform: Platform,
  cluster: ClusterConfig,
  name: string,
  directory: string,
): Promise<FoundCluster | undefined> {
  const own = must(cluster.members.find((member) => member.name === name));
  const listings: { peer: string; listing: MembersResponse; self: ClusterMember }[] = [];
  const queries = cluster.members
    .filter((other) => other !== own)
    .map(async ({ name: peer, peerAddress }) => {
      const listing = await queryMembers(platform, peerAddress);
      const self = findByPeerUrl(listing.members, own);
      if (self !== undefined) listings.push({ peer, listing, self });
    });
  const timeout = deferred<void>();
  const timer = platform.clock.setTimer(bootstrapQueryMillisMax, () => timeout.resolve());
  await Promise.race([Promise.allSettled(queries), timeout.promise]);
  timer.cancel();
  const started = listings.filter(({ self }) => hasStarted(self, cluster));
  const waiting = listings.find(({ listing, self }) => {
    if (started.some((one) => one.self.id === self.id)) return false;
    // A member without a name was added with `member add`, for example to replace one that lost its data.
    return self.name === '' || initialMembersOfCluster(cluster, listing.clusterId).length > 0;
  });
  if (waiting !== undefined) return { ...waiting.listing, memberId: waiting.self.id };
  if (started[0] !== undefined)
    throw startedBeforeError(directory, name, started[0].self.id, started[0].peer);
  return undefined;
}

/** Returns the error for a member without log entries that `peer` knows as started. */
export function startedBeforeError(
  directory: string,
  name: string,
  memberId: MemberId,
  peer: string,
): LostDataError {
  return new LostDataError(directory, { memberId, name }, `member ${peer} reports that it has run before`);
}

/**
 * Queries the member at `address` for its cluster's membership.
 *
 * @throws NetworkError, or an Error if the response is missing or invalid
 */
export async function queryMembers(platform: Platform, address: Address): Promise<MembersResponse> {
  const response = deferred<MembersResponse>();
  const link = await platform.network.links.connect(address, {
    message: (message) => {
      if (isMembersResponse(message)) response.resolve(message);
      else response.reject(new Error('the response is not a list of members'));
    },
    closed: (reason) => response.reject(new Error(`no response: ${reason}`)),
  });
  const timer = platform.clock.setTimer(responseMillisMax, () =>
    response.reject(new Error(`no response within ${responseMillisMax} ms`)),
  );
  try {
    link.send({ type: 'members', protocol: peerProtocol } satisfies MembersRequest);
    return await response.promise;
  } finally {
    timer.cancel();
    link.close();
  }
}
