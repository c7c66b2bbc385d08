import type { StoreMembership } from '../../cluster/server/store.ts';

const pollMillis = 1000;
/** Polls are counted instead of time, so that a pause of the whole process is not a stall. */
const missedPollsMax = 4;

/**
 * Calls `listener` when the member on the store's thread stalls or resumes, until `exited` resolves. A hung disk can
 * also block that thread, in a page fault of LMDB's files. That counts as a stall if other servers can take over.
 */
export function pollStalls(
  store: Pick<StoreMembership, 'contacts'>,
  exited: Promise<unknown>,
  listener: (isStalled: boolean) => void,
): void {
  let wasStalled = false;
  let isDispensable = false;
  let missedPolls = 0;
  const report = (isStalled: boolean): void => {
    if (isStalled !== wasStalled) listener(isStalled);
    wasStalled = isStalled;
  };
  const poll = async (): Promise<void> => {
    const { isStalled = false, peers } = await store.contacts();
    missedPolls = 0;
    isDispensable = peers.length >= 2;
    report(isStalled);
  };
  const timer = setInterval(() => {
    if (missedPolls++ === 0) void poll();
    else if (missedPolls > missedPollsMax && isDispensable) report(true);
  }, pollMillis).unref();
  void exited.then(() => clearInterval(timer));
}
