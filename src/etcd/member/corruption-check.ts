import type { Timer } from '../../platform/clock.ts';
import { replaceMemberRemedy } from '../../platform/errors.ts';
import type { MemberId } from '../../raft/types.ts';
import { DataDirectoryError } from '../storage/data-directory.ts';
import { EtcdError } from '../errors.ts';
import type { EtcdServer } from './etcd-server.ts';

/**
 * A peer's hash at a revision. `hash` is absent if the peer is behind that revision or has compacted past it.
 */
export interface HashResponse {
  readonly hash?: number;
  readonly compactRevision?: number;
}

export interface CorruptionCheckOptions {
  readonly member: EtcdServer;
  /** The member's data directory, for error messages. */
  readonly directory: string;
  /** The interval between the leader's checks. 0 disables them. */
  readonly intervalMillis: number;
  /** Requests a peer's hash at `revision`. @throws EtcdError */
  readonly requestHash: (member: MemberId, revision: number) => Promise<HashResponse>;
  /** Returns when the current link to the member was established, or undefined if there is none. */
  readonly connectedSinceMillis: (member: MemberId) => number | undefined;
  /** Reports whether the member has an inbound link to this one, which its response needs. */
  readonly hasInboundLink: (member: MemberId) => boolean;
}

type OwnHash = Awaited<ReturnType<EtcdServer['hashKv']>>;

/** How long the initial check waits for a link to a peer before it treats the peer as down. */
const linkMillisMax = 1000;
/**
 * How long to wait for the peer's inbound link, which carries the response, before sending the request
 * anyway.
 */
const linkSettledMillis = 400;
/** How long the initial check waits for responses, in addition to twice the local hashing time. */
const responseMillisMax = 3000;
const pollMillis = 10;

/**
 * Detects members whose data differs (etcd's corruption monitor). The leader hashes its history at a revision
 * and requests the same hash from the other voters. Only hashes over the same range of history are
 * comparable. Any mismatch raises the CORRUPT alarm for that follower, even if the leader is in the minority.
 * The cluster then rejects writes until an operator disarms the alarm.
 */
export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions;
  #timer: Timer | undefined;

  constructor(options: CorruptionCheckOptions) {
    this.#options = options;
  }

  /** Starts the periodic check. Called when this member becomes the leader. */
  start(): void {
    const { intervalMillis, member } = this.#options;
    this.#timer?.cancel();
    if (intervalMillis <= 0) return;
    this.#timer = member.platform.clock.setTimer(intervalMillis, () => {
      void this.check().finally(() => {
        if (this.#timer !== undefined) this.start();
      });
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Compares this member's hash with its peers' before it serves clients (etcd's InitialCheck). Skips peers
   * that are down, behind, or compacted to another revision. Despite a mismatch, the member starts if a
   * majority of the voters agrees with it.
   *
   * @throws DataDirectoryError if a peer differs and no majority agrees with this member
   */
  async checkBeforeServing(): Promise<void> {
    const { member, directory } = this.#options;
    const { clock, logger } = member.platform;
    const voters = member.members().filter(({ learner }) => !learner);
    const others = voters.filter(({ id }) => id !== member.id);
    // An empty store has nothing to compare.
    if (others.length === 0 || member.store.revision <= 1) return;
    const startedAt = clock.monotonicMillis();
    let own: OwnHash;
    try {
      own = await member.hashKv(0);
    } catch (error) {
      // The member stopped while hashing.
      if (!(error instanceof EtcdError)) throw error;
      return;
    }
    const hashedAt = clock.monotonicMillis();
    const until = hashedAt + responseMillisMax + 2 * (hashedAt - startedAt);
    const responses = await Promise.all(others.map(({ id }) => this.#fetchHash(id, own.hashRevision, until)));
    const comparable = others.flatMap(({ id, name }, i) => {
      const response = responses[i];
      return response?.hash !== undefined && response.compactRevision === own.compactRevision
        ? [{ id, name, hash: response.hash }]
        : [];
    });
    const differing = comparable.filter(({ hash }) => hash !== own.hash);
    const agreeing = comparable.length - differing.length;
    logger.info('compared hashes with peers', {
      revision: own.hashRevision,
      agreeing,
      differing: differing.length,
      passedOver: others.length - comparable.length,
    });
    const [first] = differing;
    if (first === undefined) return;
    if ((agreeing + 1) * 2 > voters.length) {
      for (const { id, name } of differing)
        logger.error('peer is corrupt: its hash differs from the majority', { member: id, name });
      return;
    }
    throw new DataDirectoryError(
      `${directory} differs from ${first.name || first.id} at revision ${own.hashRevision} (hash ${own.hash} here, ${first.hash} there): ${replaceMemberRemedy}; if the other members are the corrupt ones, start this one with --initial-corrupt-check=false`,
    );
  }

  /** Requests a peer's hash. Resolves with undefined if the peer is down or does not respond in time. */
  async #fetchHash(id: MemberId, revision: number, untilMillis: number): Promise<HashResponse | undefined> {
    const { member, requestHash, connectedSinceMillis, hasInboundLink } = this.#options;
    const { clock } = member.platform;
    const linkUntil = clock.monotonicMillis() + linkMillisMax;
    for (;;) {
      const now = clock.monotonicMillis();
      const since = connectedSinceMillis(id);
      if (since !== undefined && (hasInboundLink(id) || now - since >= linkSettledMillis)) break;
      if (now >= (since === undefined ? linkUntil : untilMillis)) return undefined;
      await clock.sleep(pollMillis);
    }
    return await new Promise((resolve, reject) => {
      const timer = clock.setTimer(Math.max(0, untilMillis - clock.monotonicMillis()), () =>
        resolve(undefined),
      );
      requestHash(id, revision)
        .then(resolve, (error: unknown) => {
          if (error instanceof EtcdError) resolve(undefined);
          else reject(error as Error);
        })
        .finally(() => timer.cancel());
    });
  }

  /** Runs one periodic check. An EtcdError is only logged, because the next check tries again. */
  async check(): Promise<void> {
    const { member } = this.#options;
    try {
      await member.linearizableRead();
      const own = await member.hashKv(0);
      const others = member.members().filter(({ id, learner }) => id !== member.id && !learner);
      for (const { id } of others) await this.#compare(id, own);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      member.platform.logger.debug('failed to compare hashes', { error: error.message });
    }
  }

  async #compare(id: MemberId, own: OwnHash): Promise<void> {
    const { member, requestHash } = this.#options;
    const response = await requestHash(id, own.hashRevision);
    if (response.hash === undefined || response.compactRevision !== own.compactRevision) return;
    if (response.hash === own.hash || !member.leading) return;
    member.platform.logger.error('hash mismatch between members, raising CORRUPT alarm', {
      member: id,
      revision: own.hashRevision,
      ownHash: own.hash,
      hash: response.hash,
    });
    await member.propose({ type: 'alarm', action: 'activate', alarm: 'corrupt', memberId: id });
  }
}
