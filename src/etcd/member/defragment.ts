import { DiskError } from '../../platform/errors.ts';
import { WalError } from '../../wal/errors.ts';
import { EtcdError, stoppedError } from '../errors.ts';
import type { Lifecycle } from './context.ts';
import type { LocalState } from './local-state.ts';

/**
 * Returns the backend's free pages to the file system, while the member keeps serving. It first completes the
 * last compaction.
 *
 * @throws EtcdError
 */
export async function defragmentBackend(lifecycle: Lifecycle, state: LocalState): Promise<void> {
  if (state.machine.backend.rewrite !== undefined) await state.history.scrubbed();
  const { backend } = state.machine;
  try {
    await (backend.rewrite?.() ?? backend.flush());
  } catch (error) {
    if (!(error instanceof WalError || error instanceof DiskError)) throw error;
    // A failed write stops the member. A copy that fails, usually for lack of space, does not.
    if (lifecycle.stopped || backend.rewrite === undefined) throw stoppedError();
    throw new EtcdError('internal', error.message, { cause: error });
  }
  // Stopping cancels a rewrite.
  if (lifecycle.stopped) throw stoppedError();
}
