/**
 * Follows members whose peer address has changed.
 *
 * A member receives only on links that its peers dial, so after a move it can send but not receive, and cannot
 * change the membership itself. It therefore announces its peer URL in every handshake. A peer that has another URL on
 * record dials the announced one, and proposes it for the membership.
 *
 * A member that announces no URL is moved with MemberUpdate instead. A peer that has missed the update could not
 * respond to it as the leader, and so would never receive the update. Such a member therefore sends the URL that it
 * has on record, and the peer dials that one until its own log has caught up.
 *
 * Invariants:
 * - A1: An announced URL is used only after this cluster has responded there, so a wrong one changes nothing.
 * - A2: Following a member needs no quorum, so several members can move at the same time.
 * - A3: A recorded URL is never proposed, because its sender may be the one that lags.
 */

import type { Platform } from '../../platform/platform.ts';
import type { MemberId } from '../../raft/types.ts';
import { EtcdError } from '../errors.ts';
import { addressOf } from './cluster.ts';
import { queryMembers } from './joining.ts';
import type { ClusterMember } from './membership.ts';

const retryMillis = 1000;

export interface MovedPeersOptions {
  readonly platform: Platform;
  readonly clusterId: string;
  readonly self: MemberId;
  /** Returns the members as they are on record. */
  readonly members: () => readonly ClusterMember[];
  /** Returns the URL that a member announces on its newest open link. For this member, it is its own URL. */
  readonly announcedUrlOf: (member: MemberId) => string | undefined;
  /** Returns the URL that a member which announces none has for itself, by its newest open link. */
  readonly recordedUrlOf: (member: MemberId) => string | undefined;
  /** Changes a member's peer URL in the membership. Rejects with an EtcdError. */
  readonly update: (member: MemberId, peerUrl: string) => Promise<void>;
  /** Called when the result of `withCurrentUrl` has changed for a member. */
  readonly changed: () => void;
  readonly isStopped: () => boolean;
}

export class MovedPeers {
  readonly #options: MovedPeersOptions;
  /** The announced URLs at which the cluster has responded, while they differ from the membership. */
  readonly #verified = new Map<MemberId, string>();
  /** The members that `#follow` is running for. */
  readonly #followed = new Set<MemberId>();

  constructor(options: MovedPeersOptions) {
    this.#options = options;
  }

  /** Returns the member with the URL at which to dial it. */
  withCurrentUrl(member: ClusterMember): ClusterMember {
    const url = this.#verified.get(member.id);
    return url === undefined ? member : { ...member, peerUrls: [url] };
  }

  /** Compares the announcements with the membership. Call it whenever either has changed. */
  reconcile(): void {
    const { members, platform } = this.#options;
    for (const { id } of members()) {
      if (this.#followed.has(id) || this.#newUrlOf(id) === undefined) continue;
      this.#followed.add(id);
      this.#follow(id)
        .catch((error: unknown) => platform.containment.contain('background-task', error, { member: id }))
        .finally(() => this.#followed.delete(id));
    }
  }

  #newUrlOf(id: MemberId): string | undefined {
    const { self, members, announcedUrlOf, recordedUrlOf } = this.#options;
    // Only another member can verify this member's URL, unless there is none.
    if (id === self && members().length > 1) return undefined;
    const member = members().find((each) => each.id === id);
    if (member === undefined) return undefined;
    const url = announcedUrlOf(id);
    if (url !== undefined) return member.peerUrls.includes(url) ? undefined : url;
    return recordedUrlOf(id) === member.peerUrls[0] ? undefined : recordedUrlOf(id);
  }

  #holderOf(url: string): ClusterMember | undefined {
    return this.#options.members().find(({ peerUrls }) => peerUrls.includes(url));
  }

  async #follow(id: MemberId): Promise<void> {
    const { platform, announcedUrlOf, changed, isStopped } = this.#options;
    const object = `new address of the member ${id}`;
    let loggedProblem: string | undefined;
    for (let url = this.#newUrlOf(id); url !== undefined && !isStopped(); url = this.#newUrlOf(id)) {
      if (announcedUrlOf(id) === undefined) {
        await this.#verifyRecorded(id, url);
        await platform.clock.sleep(retryMillis);
        continue;
      }
      const problem = (await this.#verify(id, url)) ?? (await this.#record(id, url));
      if (problem === undefined) continue;
      platform.lastingErrors?.publish({ component: 'store', object, cause: problem });
      if (problem !== loggedProblem) {
        platform.logger.warn('failed to record the new address of a member, retrying', {
          member: id,
          peerUrl: url,
          problem,
        });
      }
      loggedProblem = problem;
      await platform.clock.sleep(retryMillis);
    }
    platform.lastingErrors?.clear('store', object);
    if (this.#verified.delete(id) && !isStopped()) changed();
  }

  /** Starts to dial `url` if this cluster responds there. Otherwise returns the problem. */
  async #verify(id: MemberId, url: string): Promise<string | undefined> {
    const { platform, clusterId, self, announcedUrlOf, changed, isStopped } = this.#options;
    if (id === self || this.#verified.get(id) === url) return undefined;
    const address = addressOf(url);
    if (address === undefined) return 'it is not a valid peer URL';
    const holder = this.#holderOf(url);
    if (holder !== undefined && announcedUrlOf(holder.id) === url)
      return `member ${holder.name} has this URL`;
    try {
      if ((await queryMembers(platform, address)).clusterId !== clusterId) return 'another cluster is there';
    } catch (error) {
      return String(error);
    }
    this.#verified.set(id, url);
    if (!isStopped()) changed();
    return undefined;
  }

  /** Starts to dial `url` if the member that responds there has the same record. It fails if the sender lags. */
  async #verifyRecorded(id: MemberId, url: string): Promise<void> {
    const { platform, clusterId, changed, isStopped } = this.#options;
    const address = addressOf(url);
    if (address === undefined || this.#verified.get(id) === url) return;
    try {
      const listing = await queryMembers(platform, address);
      const listedUrl = listing.members.find((member) => member.id === id)?.peerUrls[0];
      if (listing.clusterId !== clusterId || listedUrl !== url) return;
    } catch (error) {
      platform.logger.debug('failed to verify the URL of a member', { member: id, error: String(error) });
      return;
    }
    this.#verified.set(id, url);
    if (!isStopped()) changed();
  }

  /** Proposes the URL. Returns the problem if the membership does not have it afterwards. */
  async #record(id: MemberId, url: string): Promise<string | undefined> {
    const { platform, update } = this.#options;
    if (this.#newUrlOf(id) !== url) return undefined;
    const holder = this.#holderOf(url);
    if (holder !== undefined && this.#newUrlOf(holder.id) === undefined)
      return `member ${holder.name} had this URL, and has not announced another one`;
    try {
      // URLs are unique, so two members that have swapped addresses would wait for each other. Another spelling of
      // the URL releases this member's previous one.
      await update(id, holder === undefined ? url : `${url}/`);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return error.message;
    }
    if (holder !== undefined) return `member ${holder.name} has not released this URL yet`;
    platform.logger.info('recorded the new address of a member', { member: id, peerUrl: url });
    return undefined;
  }
}
