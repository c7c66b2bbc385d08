import type { Clock, Timer } from '../../platform/clock.ts';

/** etcd's --auto-compaction-mode and --auto-compaction-retention. */
export type AutoCompaction =
  | { readonly mode: 'periodic'; readonly retentionMillis: number }
  | { readonly mode: 'revision'; readonly retentionRevisions: number };

const revisionCheckMillis = 5 * 60_000;
const hourMillis = 60 * 60_000;

export interface AutoCompactorOptions {
  readonly clock: Clock;
  readonly compaction: AutoCompaction;
  readonly revision: () => number;
  /** Only the leader compacts. Followers still sample revisions, so that a new leader has the history. */
  readonly leading: () => boolean;
  /** Compacts to `revision`. Resolves with false if another attempt is needed, and never rejects. */
  readonly compact: (revision: number) => Promise<boolean>;
}

/**
 * Compacts the store automatically (etcd's v3compactor).
 *
 * Periodic mode samples the revision ten times per retention period, or per hour if that is shorter, and
 * compacts to the revision that was current one period ago. Revision mode compacts every five minutes and
 * retains the newest `retentionRevisions`.
 */
export class AutoCompactor {
  readonly #options: AutoCompactorOptions;
  readonly #checkMillis: number;
  /** The revisions sampled during the last retention period, oldest first. */
  #samples: number[] = [];
  #compacted = 0;
  #timer: Timer | undefined;

  constructor(options: AutoCompactorOptions) {
    this.#options = options;
    const { compaction } = options;
    this.#checkMillis =
      compaction.mode === 'revision'
        ? revisionCheckMillis
        : Math.min(compaction.retentionMillis, hourMillis) / 10;
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer = this.#options.clock.setTimer(this.#checkMillis, () => {
      void this.#check();
      this.#schedule();
    });
  }

  async #check(): Promise<void> {
    const target = this.#target();
    if (target === undefined || target <= this.#compacted || !this.#options.leading()) return;
    this.#compacted = target;
    // An idle store keeps the same target, so the next check must try it again.
    if (!(await this.#options.compact(target)) && this.#compacted === target) this.#compacted = 0;
  }

  #target(): number | undefined {
    const { compaction, revision } = this.#options;
    if (compaction.mode === 'revision') {
      const target = revision() - compaction.retentionRevisions;
      return target > 0 ? target : undefined;
    }
    const sampleCount = Math.ceil(compaction.retentionMillis / this.#checkMillis);
    this.#samples.push(revision());
    if (this.#samples.length <= sampleCount) return undefined;
    return this.#samples.shift();
  }
}
