import { must } from '../../base/assert.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { MemberId } from '../../raft/types.ts';
import {
  findByPeerUrl,
  initialMembersOfCluster,
  hasStarted,
  isInitialMember,
  peerUrlsOf,
  type ClusterConfig,
} from './cluster.ts';
import { DataDirectoryError, LostDataError } from '../storage/data-directory.ts';
import type { ClusterMember } from './membership.ts';
import type { Claim } from './succession.ts';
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
/** How long peers have to agree on the new member at a URL where one of them lists another member. */
const replacementMillisMax = 2000;
/** How long a member without data waits for slow peers. `EmptyLogGuard` queries them later. */
const slowPeerMillisMax = 1000;

/** A running cluster, and this member's ID in it. */
export interface FoundCluster extends MembersResponse {
  readonly memberId: MemberId;
}

/**
 * Finds the cluster that this member was added to, its members, and the ID that this member was given (etcd's
 * GetClusterFromRemotePeers). A lagging peer may list a removed member at the same URL, even as not started. So
 * all peers are queried, and if they keep disagreeing, the ID that most of them list applies. `directory` is for
 * error messages.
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
  const started = new Set<MemberId>();
  let decideAtMillis: number | undefined;
  platform.logger.info('querying peers for cluster membership', { name, peerUrls: urls.join(' ') });
  for (let attempt = 0, unknown = 0; attempt < attemptsMax && unknown < unknownMax; attempt++) {
    const { listings, failure } = await queryOthers(platform, cluster, own, 'first-response');
    const responded = listings.length > 0;
    reason = responded
      ? `${listings.at(-1)!.peer} has no member with peer URL ${urls.join(', ')}`
      : (failure ?? reason);
    // Not final yet: a lagging peer may still list a removed predecessor at this URL.
    for (const { peer, self } of listings) {
      if (self === undefined || !hasStarted(self, cluster)) continue;
      started.add(self.id);
      lost = startedBeforeError(directory, name, self.id, peer);
    }
    const offers = listings.flatMap(({ listing, self }) =>
      self === undefined || started.has(self.id) ? [] : [{ ...listing, memberId: self.id }],
    );
    const support = ({ memberId }: FoundCluster): number =>
      offers.filter((one) => one.memberId === memberId).length;
    const [best] = offers.toSorted((a, b) => support(b) - support(a));
    if (best !== undefined && support(best) === offers.length) return best;
    if (lost !== undefined || best !== undefined) {
      const now = platform.clock.monotonicMillis();
      decideAtMillis ??= now + replacementMillisMax;
      if (now >= decideAtMillis && best !== undefined) return best;
      if (now >= decideAtMillis) break;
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
      `${name} cannot join: ${reason}; add it first with \`etcdctl member add\`, and start it with the same peer URL. A \`drydock server\` must join again with an empty data directory`,
    )
  );
}

/**
 * Queries the other initial members before a member without data bootstraps (etcd's isMemberBootstrapped).
 * Returns their cluster if it is waiting for this member, whose IDs then apply. Unreachable peers are not
 * waited for, because one member has to start first. With `bootstrapOnly`, peers that were bootstrapped with
 * another token are ignored, so that a cluster can be rebuilt at the same URLs. The two reject each other's links.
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
  const listings = (await queryOthers(platform, cluster, own, 'start')).listings.flatMap(
    ({ self, ...rest }) => (self === undefined ? [] : [{ ...rest, self }]),
  );
  const started = listings.filter(({ self }) => hasStarted(self, cluster));
  const waiting = listings.find(({ listing, self }) => {
    if (started.some((one) => one.self.id === self.id)) return false;
    // A member without a name was added with `member add`, for example to replace one that lost its data.
    return self.name === '' || initialMembersOfCluster(cluster, listing.clusterId).length > 0;
  });
  if (waiting !== undefined) return { ...waiting.listing, memberId: waiting.self.id };
  for (const { peer, listing, self } of started) {
    const isSameCluster =
      initialMembersOfCluster(cluster, listing.clusterId).length > 0 ||
      listing.members.some((member) => isInitialMember(member, cluster));
    if (isSameCluster || cluster.bootstrapOnly !== true)
      throw startedBeforeError(directory, name, self.id, peer);
    platform.logger.warn('peer belongs to another cluster, bootstrapping a new one', {
      peer,
      peerClusterId: listing.clusterId,
      remedy: 'restart the peer with an empty data directory and the same --initial-cluster-token',
    });
  }
  return undefined;
}

/** A peer's membership, and the member that it lists at this member's peer URL. */
interface Listing {
  readonly peer: string;
  readonly listing: MembersResponse;
  readonly self: ClusterMember | undefined;
}

/**
 * Queries all other configured members at once, and waits for up to `slowPeerMillisMax` after `waitsFrom`.
 * `failure` describes the last query that failed.
 */
async function queryOthers(
  platform: Platform,
  cluster: ClusterConfig,
  own: ClusterConfig['members'][number],
  waitsFrom: 'start' | 'first-response',
): Promise<{ readonly listings: readonly Listing[]; readonly failure: string | undefined }> {
  const listings: Listing[] = [];
  let failure: string | undefined;
  const responded = Promise.withResolvers<void>();
  const queries = cluster.members
    .filter((other) => other !== own)
    .map(async ({ name: peer, peerAddress }) => {
      try {
        const listing = await queryMembers(platform, peerAddress);
        listings.push({ peer, listing, self: findByPeerUrl(listing.members, own) });
        responded.resolve();
      } catch (error) {
        failure = `${peer}: ${error instanceof Error ? error.message : String(error)}`;
      }
    });
  if (waitsFrom === 'first-response') await Promise.race([Promise.all(queries), responded.promise]);
  await untilSettled(platform.clock, queries, slowPeerMillisMax);
  return { listings: [...listings], failure };
}

/** Waits until all queries have succeeded or failed, but for at most `millisMax`. */
export async function untilSettled(
  clock: Clock,
  queries: readonly Promise<unknown>[],
  millisMax: number,
): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  const timer = clock.setTimer(millisMax, () => timeout.resolve());
  await Promise.race([Promise.allSettled(queries), timeout.promise]);
  timer.cancel();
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
 * Queries the member at `address` for its cluster's membership. That member stops if it loses to `claim`.
 *
 * @throws NetworkError, or an Error if the response is missing or invalid
 */
export async function queryMembers(
  platform: Platform,
  address: Address,
  claim?: Claim,
): Promise<MembersResponse> {
  const response = Promise.withResolvers<MembersResponse>();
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
    link.send({ type: 'members', protocol: peerProtocol, ...(claim && { claim }) } satisfies MembersRequest);
    return await response.promise;
  } finally {
    timer.cancel();
    link.close();
  }
}
