import { defineLimit } from '../../base/limits.ts';
import { hasUnfinishedCompaction } from '../../mvcc/compaction.ts';
import type { Revision } from '../../mvcc/types.ts';
import type { Clock } from '../../platform/clock.ts';
import { fromMvccError } from '../errors.ts';
import type { StateMachine } from '../storage/state-machine.ts';
import type { EtcdServer, StoreRead } from './etcd-server.ts';

/** The number of records processed before yielding to other work. */
const recordsPerScrub = defineLimit('etcd.scrub-records', 2000, [1, 32]);
/** How often scrubbing checks whether a sliced write has ended, before which it must not commit. */
const blockedScrubMillis = 1;

/** Scrubs a member's history in batches after a compaction. */
export class HistoryTasks {
  readonly #clock: Clock;
  /** Returns the current state machine. A leader's snapshot may replace it between two batches. */
  readonly #state: () => StateMachine;
  #scrubbing: Promise<void> | undefined;
  /** Set while the state machine is being replaced. */
  #resumed: PromiseWithResolvers<void> | undefined;
  #stopped = false;

  constructor(clock: Clock, state: () => StateMachine) {
    this.#clock = clock;
    this.#state = state;
  }

  /** Starts deleting the records that compactions have made unreadable. */
  scrub(): void {
    this.#scrubbing ??= this.#scrubAll().finally(() => {
      this.#scrubbing = undefined;
    });
  }

  /** Resolves when no scrub is in progress. */
  scrubbed(): Promise<void> {
    return this.#scrubbing ?? Promise.resolve();
  }

  /** Pauses scrubbing until `resume`, because the backend is about to close. */
  suspend(): void {
    if (!this.#stopped) this.#resumed ??= Promise.withResolvers();
  }

  /**
   * Starts work on a state machine that was just loaded. It has an unfinished compaction if a crash interrupted
   * one, or if it comes from a snapshot that was taken during one.
   */
  resume(): void {
    this.#wake();
    if (hasUnfinishedCompaction(this.#state().backend)) this.scrub();
  }

  stop(): void {
    this.#stopped = true;
    this.#wake();
  }

  #wake(): void {
    this.#resumed?.resolve();
    this.#resumed = undefined;
  }

  async #scrubAll(): Promise<void> {
    for (let pauseMillis = 0; ;) {
      await this.#clock.sleep(pauseMillis);
      while (this.#resumed !== undefined) await this.#resumed.promise;
      if (this.#stopped) return;
      const state = this.#state();
      pauseMillis = state.store.isWriting ? blockedScrubMillis : 0;
      if (pauseMillis > 0) continue;
      const more = state.store.scrub(recordsPerScrub.value);
      state.commit();
      if (!more) return;
      await state.backend.drained();
    }
  }
}

/** Returns the read that implements EtcdServer.hashKv. */
export function hashKvRead(revision: number): StoreRead<Awaited<ReturnType<EtcdServer['hashKv']>>> {
  return function* (store, budget) {
    const started = store.hashKv(revision);
    if (!started.ok) throw fromMvccError(started.error.code);
    const run = started.value;
    try {
      while (run.runSlice(budget)) yield;
      return { hash: run.hash, compactRevision: run.compactRevision, hashRevision: run.revision as Revision };
    } finally {
      run.close();
    }
  };
}
