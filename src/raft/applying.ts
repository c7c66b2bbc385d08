import { none } from '../base/lists.ts';
import type { Config } from './config.ts';
import type { RaftLog } from './log.ts';
import { entryBytes } from './storage.ts';
import type { Entry } from './types.ts';

/** Tracks the committed entries that are being applied, and limits their size to `committedBytesMax`. */
export class Applying {
  readonly #log: RaftLog;
  readonly #bytesMax: number;
  /**
   * Whether unstable entries may be applied. A synchronous driver writes before it applies. With asynchronous
   * storage writes, an entry must first be acknowledged as stable.
   */
  readonly #allowUnstable: boolean;
  /** Size of the entries that were handed out but are not applied yet. */
  #bytes = 0;

  constructor(log: RaftLog, config: Config) {
    this.#log = log;
    this.#bytesMax = config.committedBytesMax ?? config.maxSizePerMessageBytes;
    this.#allowUnstable = config.asyncStorageWrites !== true;
  }

  get hasNext(): boolean {
    const room = this.#bytes === 0 || this.#bytes < this.#bytesMax;
    return room && this.#log.hasNextCommitted(this.#allowUnstable);
  }

  /** Returns the next entries to apply and marks them as applying. */
  take(): readonly Entry[] {
    if (!this.hasNext) return none;
    const room = Math.max(0, this.#bytesMax - this.#bytes);
    const entries = this.#log.nextCommitted(room, this.#allowUnstable);
    const last = entries.at(-1);
    if (last === undefined) return entries;
    for (const entry of entries) this.#bytes += entryBytes(entry);
    this.#log.acceptApplying(last.index);
    return entries;
  }

  /** Releases the quota of entries that have been applied. */
  release(entries: readonly Entry[]): void {
    for (const entry of entries) this.#bytes -= entryBytes(entry);
  }
}
