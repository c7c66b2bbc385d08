import type { Store } from '../../mvcc/store.ts';
import type { Revision } from '../../mvcc/types.ts';
import type { Clock } from '../../platform/clock.ts';
import { fromMvccError, stoppedError } from '../errors.ts';
import type { StateMachine } from '../storage/state-machine.ts';

/** The number of records processed before yielding to other work. */
const recordsPerScrub = 2000;
const recordsPerHashStep = 5000;

/**
 * Runs the tasks that scan a member's whole history in batches: scrubbing after a compaction, and hashing.
 */
export class HistoryTasks {
  readonly #clock: Clock;
  /** Returns the current state machine. A leader's snapshot may replace it between two batches. */
  readonly #state: () => StateMachine;
  #scrubbing: Promise<void> | undefined;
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

  /** Implements EtcdServer.hashKv. @throws EtcdError */
  async hashKv(
    revision: number,
  ): Promise<{ readonly hash: number; readonly compactRevision: number; readonly hashRevision: Revision }> {
    for (;;) {
      const store = this.#store;
      const started = store.hashKv(revision);
      if (!started.ok) throw fromMvccError(started.error.code);
      const run = started.value;
      try {
        while (run.step(recordsPerHashStep)) {
          await this.#clock.sleep(0);
          if (this.#stopped) throw stoppedError();
        }
        // A compaction or a snapshot during the scan invalidates the hash, so start again.
        if (store !== this.#store || Math.max(0, run.compactRevision) !== store.compactRevision) continue;
        return {
          hash: run.hash,
          compactRevision: run.compactRevision,
          hashRevision: run.revision as Revision,
        };
      } finally {
        run.close();
      }
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  get #store(): Store {
    return this.#state().store;
  }

  async #scrubAll(): Promise<void> {
    for (;;) {
      await this.#clock.sleep(0);
      if (this.#stopped) return;
      const more = this.#store.scrub(recordsPerScrub);
      this.#state().commit();
      if (!more) return;
      await this.#state().backend.drained();
    }
  }
}
