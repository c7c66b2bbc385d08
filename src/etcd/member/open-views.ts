/**
 * Limits the views that a member holds for another party, such as a follower, a client or a backup's disk. The
 * backend reuses no page while a view is open, so its file grows with every write.
 *
 * Invariants:
 * - A view is revoked once it has not been read for `idleMillisMax`, or has cost more space than its limit.
 * - Every read of a revoked view throws an EtcdError, so a reader never takes a part of the data for the whole.
 * - Time is counted in Raft ticks, so that a pause of the process is not idle time.
 */

import type { Backend, BackendView, NamedValue } from '../../mvcc/backend.ts';
import { DiskError } from '../../platform/errors.ts';
import { EtcdError } from '../errors.ts';
import type { MemberContext } from './context.ts';

/** Readers take at most a megabyte at a time, so even a slow link or disk returns for more within this time. */
const idleMillisMax = 30_000;
/** A view may cost as much space as the live data, but at least this much, which suffices for a small store. */
const wastedBytesAllowedMin = 256 * 1024 * 1024;
/** Less space than this is not worth a rewrite of the file. */
const reclaimedBytesMin = 1024 * 1024;

export interface RevocableView extends BackendView {
  /** Closes the view because its reader has stopped, and returns the space that it has cost. */
  revoke(reason: string): void;
}

export class OpenViews {
  readonly #context: MemberContext;
  /** Each open view has a function that checks its limits. */
  readonly #checks = new Set<() => void>();

  constructor(context: MemberContext) {
    this.#context = context;
  }

  get size(): number {
    return this.#checks.size;
  }

  tick(): void {
    for (const check of this.#checks) check();
  }

  open(backend: Backend): RevocableView {
    const { metrics, options, platform } = this.#context;
    const view = metrics.countView(backend.view());
    const { fileBytes, liveBytes } = backend;
    const wastedBytes = (): number =>
      backend.fileBytes - fileBytes - Math.max(0, backend.liveBytes - liveBytes);
    let idleMillis = 0;
    let revokedReason: string | undefined;
    const use = (): BackendView => {
      if (revokedReason !== undefined)
        throw new EtcdError('unavailable', `the snapshot was abandoned, because ${revokedReason}: try again`);
      idleMillis = 0;
      return view;
    };
    const check = (): void => {
      idleMillis += options.tickMillis;
      if (idleMillis > idleMillisMax) revoke(`it was not read for ${idleMillisMax / 1000} s`);
      else if (wastedBytes() > Math.max(wastedBytesAllowedMin, liveBytes))
        revoke('it was read too slowly for the rate of writes');
    };
    const close = (): void => {
      this.#checks.delete(check);
      view.close();
    };
    const revoke = (reason: string): void => {
      if (!this.#checks.has(check)) return;
      revokedReason = reason;
      platform.logger.warn('closed the view of an unfinished snapshot', { reason });
      close();
      // A file never shrinks by itself.
      if (wastedBytes() > Math.max(reclaimedBytesMin, backend.fileBytes / 3)) this.#rewrite(backend);
    };
    function* values(prefix: string): Iterable<NamedValue> {
      for (const value of use().values(prefix)) {
        yield value;
        use();
      }
    }
    this.#checks.add(check);
    return {
      get: (main, sub) => use().get(main, sub),
      scan: (from, end, visit, fromSub) => use().scan(from, end, visit, fromSub),
      value: (name) => use().value(name),
      values,
      close,
      revoke,
    };
  }

  #rewrite(backend: Backend): void {
    backend.rewrite?.().catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error;
      this.#context.platform.logger.warn('failed to defragment after a snapshot', { error: error.message });
    });
  }
}
