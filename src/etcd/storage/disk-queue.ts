import { DiskError } from '../../platform/errors.ts';
import type { MsgStorageAppend } from '../../raft/messages.ts';
import type { Ready } from '../../raft/ready.ts';
import type { Snapshot } from '../../raft/types.ts';
import { WalError } from '../../wal/wal.ts';
import type { DurableLog } from './durable-log.ts';

export interface DiskQueueOptions {
  readonly log: DurableLog;
  /** Replaces the log and the state with a leader's snapshot. */
  readonly install: (snapshot: Snapshot, ready: Ready) => Promise<void>;
  /** Called when a Ready's append is durable, in the order of the `write` calls. */
  readonly written: (ready: Ready, append: MsgStorageAppend) => void;
  /** Called when the disk has failed. Pending writes are neither retried nor acknowledged. */
  readonly failed: (error: WalError | DiskError) => void;
}

/**
 * Writes the appends of Raft's Readys to disk. Writes start immediately, several Readys can share an fsync,
 * and completions are reported in order. Only a snapshot blocks the writes after it.
 */
export class DiskQueue {
  readonly #options: DiskQueueOptions;
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;
  #snapshots = 0;
  /** Resolves when the newest snapshot is installed. */
  #installed: Promise<void> = Promise.resolve();
  /** The number of appends that wait for a snapshot. A later append must not reach the log before them. */
  #blocked = 0;
  #truncating: Promise<void> | undefined;
  #closed = false;

  constructor(options: DiskQueueOptions) {
    this.#options = options;
  }

  /** Whether a snapshot is queued or being installed, which will replace the log. */
  get installing(): boolean {
    return this.#snapshots > 0;
  }

  write(ready: Ready, append: MsgStorageAppend): void {
    const { log, install, written } = this.#options;
    const { entries, hardState, snapshot, mustSync } = ready;
    if (snapshot === undefined && this.#waiting === 0 && !mustSync) {
      // No fsync is needed, so a heartbeat response does not have to wait for the event loop.
      void log.append(entries, hardState, false);
      written(ready, append);
      return;
    }
    this.#waiting++;
    let write: Promise<void>;
    if (snapshot !== undefined) {
      this.#snapshots++;
      write = this.#last.then(() => install(snapshot, ready));
    } else if (this.#waiting === 1) {
      write = this.#append(ready);
    } else {
      const durable = this.#append(ready);
      // A failure is handled below, once the earlier writes have completed.
      durable.catch(() => {});
      write = this.#last.then(() => durable);
    }
    this.#last = write.then(
      () => {
        this.#waiting--;
        if (snapshot !== undefined) this.#snapshots--;
        if (!this.#closed) written(ready, append);
      },
      (error: unknown) => this.#fail(error),
    );
    if (snapshot !== undefined) this.#installed = this.#last;
  }

  /** Passes an append to the log, after all earlier appends and snapshots. */
  #append({ entries, hardState, mustSync }: Ready): Promise<void> {
    const { log } = this.#options;
    if (!this.installing && this.#blocked === 0) return log.append(entries, hardState, mustSync);
    this.#blocked++;
    return this.#installed.then(() => {
      this.#blocked--;
      return log.append(entries, hardState, mustSync);
    });
  }

  /** Runs `truncate` unless an earlier truncation is still in progress. */
  truncate(truncate: () => Promise<void>): void {
    this.#truncating ??= truncate()
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#truncating = undefined;
      });
  }

  get truncating(): boolean {
    return this.#truncating !== undefined;
  }

  /** Stops reporting completed writes. */
  close(): void {
    this.#closed = true;
  }

  /** Resolves when the writes and the truncation in progress have finished. */
  async idle(): Promise<void> {
    await this.#last;
    await this.#truncating;
  }

  /** Reports a disk failure. Any other error is a bug, and is rethrown to stop the process. */
  #fail(error: unknown): void {
    if (!(error instanceof WalError || error instanceof DiskError)) throw error;
    this.#options.failed(error);
  }
}
