import { EtcdError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { serverNameOf, type StoreMembership } from '../server/store.ts';

const retryMillis = 50;

/**
 * Promotes the store member of the server `name` once it has caught up (H3 in join-service.ts). Does nothing
 * if it is already a voter.
 */
export async function promoteLearner(
  { clock, logger }: Platform,
  administration: StoreMembership,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  let loggedReason = '';
  while (!signal.aborted) {
    try {
      const self = (await administration.members()).find((member) => serverNameOf(member) === name);
      if (self?.learner === false) return;
      // The member is not listed until it has published its name, nor after it was removed, which fails the store.
      if (self !== undefined) {
        await administration.promote(self.id);
        logger.info('promoted the store member to a voter', { name });
        return;
      }
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      // A voter that restarts without a quorum must still serve its status and metrics.
      if (await administration.isVoter()) return;
      if (error.message !== loggedReason)
        logger.info('waiting for the store member to catch up', { reason: error.message });
      loggedReason = error.message;
    }
    await clock.sleep(retryMillis, signal);
  }
}
