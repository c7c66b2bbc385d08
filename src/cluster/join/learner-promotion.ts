import { must } from '../../base/assert.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { StoreAdministration } from '../../host/store/store-administration.ts';
import { nameOf } from './join-service.ts';

const retryMillis = 50;

/** Waits until the store member of the server `name` has the data, and its vote (H3). Does nothing for one that votes already. */
export async function becomeVoter(
  { clock, logger }: Platform,
  administration: StoreAdministration,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  let told = '';
  while (!signal.aborted) {
    try {
      const self = must((await administration.members()).find((member) => nameOf(member) === name));
      if (!self.learner) return;
      await administration.promote(self.id);
      logger.info('the store member has caught up and votes', { name });
      return;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.message !== told) logger.info('waits for its data', { reason: error.message });
      told = error.message;
      await clock.sleep(retryMillis, signal);
    }
  }
}
