import { equalItems } from '../../base/lists.ts';
import { noMember } from '../../raft/types.ts';
import { EtcdError } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';

const retryMillis = 1000;
const leaderPollMillis = 10;

/**
 * Publishes this member's name and client URLs through the log, unless an earlier run already did. Also waits
 * until the member has applied everything committed so far, because before a restart it may have served data
 * that is newer than what its backend persisted.
 *
 * @returns false if the member stopped first
 */
export async function publish(
  member: EtcdServer,
  clientUrls: readonly string[],
  stopped: () => boolean,
): Promise<boolean> {
  const { clock, logger } = member.platform;
  while (!stopped()) {
    if (member.leader === noMember) {
      await clock.sleep(leaderPollMillis);
      continue;
    }
    try {
      // A member that has just joined may have no link to the leader yet. Read first, because a lost read is
      // retried quickly and a lost proposal is not.
      await member.linearizableRead();
      const known = member.members().find(({ id }) => id === member.id);
      if (known?.started !== true || known.name !== member.name || !equalItems(known.clientUrls, clientUrls))
        await member.propose({
          type: 'member-attributes',
          memberId: member.id,
          name: member.name,
          clientUrls,
        });
      return true;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      logger.debug('failed to publish member attributes, retrying', { error: error.message });
      await clock.sleep(retryMillis);
    }
  }
  return false;
}
