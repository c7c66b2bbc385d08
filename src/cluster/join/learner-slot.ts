import { addressOf } from '../../etcd/membership/cluster.ts';
import { queryMembers } from '../../etcd/membership/joining.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import type { Platform } from '../../platform/platform.ts';
import type { MemberId } from '../../raft/types.ts';
import { serverNameOf, type StoreMembership } from '../server/store.ts';

/** Long enough for a server to start after it was added, and half as long as another server tries to join. */
export const learnerSilenceMillisMax = 30_000;

/**
 * The store has room for one learner. This frees that room if the learner never started, or was lost before its
 * promotion. A learner has no vote, so its removal cannot lose a write.
 */
export class LearnerSlot {
  readonly #platform: Platform;
  readonly #administration: StoreMembership;
  #silent: { readonly id: MemberId; readonly sinceMillis: number } | undefined;

  constructor(platform: Platform, administration: StoreMembership) {
    this.#platform = platform;
    this.#administration = administration;
  }

  /** Records a sign of life of the learner. */
  renew(): void {
    this.#silent = undefined;
  }

  /** Removes the learner if it has been silent for too long. Returns the learner that remains. @throws EtcdError */
  async tryFree(): Promise<ClusterMember | undefined> {
    const { clock, logger } = this.#platform;
    const learner = await this.#findLearner();
    if (learner === undefined) return undefined;
    if (this.#silent?.id !== learner.id)
      this.#silent = { id: learner.id, sinceMillis: clock.monotonicMillis() };
    if (clock.monotonicMillis() - this.#silent.sinceMillis < learnerSilenceMillisMax) return learner;
    // A learner that runs may take any time to receive a large store.
    if (await this.#responds(learner)) this.renew();
    // It may have been promoted during the query.
    const current = await this.#findLearner();
    if (current?.id !== learner.id || this.#silent === undefined) return current;
    await this.#administration.remove(learner.id);
    logger.warn('removed a server that did not finish joining', { name: serverNameOf(learner) });
    return undefined;
  }

  async #findLearner(): Promise<ClusterMember | undefined> {
    return (await this.#administration.members()).find(({ learner }) => learner);
  }

  async #responds({ peerUrls }: ClusterMember): Promise<boolean> {
    const address = addressOf(peerUrls[0] ?? '');
    if (address === undefined) return false;
    return await queryMembers(this.#platform, address).then(
      () => true,
      () => false,
    );
  }
}
