import { DiskError } from '../../platform/errors.ts';
import { EtcdError, stoppedError } from '../errors.ts';
import type { Lifecycle } from './context.ts';
import type { EtcdServer } from './etcd-server.ts';
import type { LocalState } from './local-state.ts';
import type { LogApplier } from './log-applier.ts';

/**
 * Removes everything that has been compacted from a member's files, while the member keeps serving. A
 * compaction alone leaves old values in the write-ahead log and in the backend's free pages. Followers that
 * still need the removed entries receive a snapshot instead.
 *
 * @throws EtcdError; `unavailable` if it should be tried again
 */
export async function purgeCompactedData(
  lifecycle: Lifecycle,
  server: Pick<EtcdServer, 'propose'>,
  state: LocalState,
  applier: LogApplier,
): Promise<void> {
  const { log, history, machine } = state;
  const requireUninterrupted = (isComplete = true): void => {
    if (lifecycle.stopped) throw stoppedError();
    if (state.machine !== machine || !isComplete)
      throw new EtcdError('unavailable', 'the purge was interrupted by a snapshot or a log truncation');
  };
  history.scrub();
  await history.scrubbed();
  requireUninterrupted();

  // Only whole segments can be removed, and only a write starts a new one.
  log.requestNewSegment();
  do {
    await server.propose({ type: 'txn', request: { compare: [], success: [], failure: [] } });
    requireUninterrupted();
  } while (state.appliedIndex <= (log.lastIndexOfOlderSegments ?? 0));
  await applier.truncateLog(state.appliedIndex - (log.lastIndexOfOlderSegments ?? 0));
  requireUninterrupted(log.lastIndexOfOlderSegments === undefined);

  try {
    await machine.backend.rewrite?.();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new EtcdError('internal', error.message, { cause: error });
  }
  requireUninterrupted();
}
