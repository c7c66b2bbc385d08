import type { EtcdClient, Watch } from '../../../../src/etcd/client/client.ts';
import type { Event } from '../../../../src/mvcc/types.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import { differenceOf } from '../store-history.ts';

const allKeys = { key: '\0', rangeEnd: '\0' };
const retryMillis = 200;

/**
 * Collects a real store's history by watching every member from the first revision, starting before any
 * compaction. A revision that one member has compacted is read from another, and revisions read from several
 * must be identical.
 */
export class HistoryCollector {
  readonly revisions = new Map<number, readonly Event[]>();
  readonly #clock: Clock;
  readonly #onMismatch: (message: string) => void;
  readonly #onRevision: (revision: number, events: readonly Event[]) => void;
  readonly #watches = new Map<string, Watch>();
  #closed = false;

  /**
   * `onMismatch` is called if two members report a revision differently. `onRevision` is called when each
   * revision is first read.
   */
  constructor(
    clock: Clock,
    onMismatch: (message: string) => void,
    onRevision: (revision: number, events: readonly Event[]) => void = () => {},
  ) {
    this.#clock = clock;
    this.#onMismatch = onMismatch;
    this.#onRevision = onRevision;
  }

  follow(member: string, etcd: EtcdClient, after = 0): void {
    let seen = after;
    const watch = etcd.watch(
      { ...allKeys, startRevision: seen + 1 },
      {
        created: () => {},
        events: (events) => {
          for (const [revision, changes] of byRevision(events)) {
            this.#add(member, revision, changes);
            seen = revision;
          }
        },
        progress: () => {},
        closed: ({ compactRevision }) => {
          const from = Math.max(seen, (compactRevision ?? 1) - 1);
          this.#clock.setTimer(retryMillis, () => {
            if (!this.#closed) this.follow(member, etcd, from);
          });
        },
      },
    );
    this.#watches.set(member, watch);
  }

  close(): void {
    this.#closed = true;
    for (const watch of this.#watches.values()) watch.cancel();
  }

  #add(member: string, revision: number, events: readonly Event[]): void {
    const onRevision = this.revisions.get(revision);
    if (onRevision === undefined) {
      this.revisions.set(revision, events);
      this.#onRevision(revision, events);
      return;
    }
    const difference = differenceOf(onRevision, events);
    if (difference !== undefined) this.#onMismatch(`${member} has ${difference} in revision ${revision}`);
  }
}

function byRevision(events: readonly Event[]): ReadonlyMap<number, readonly Event[]> {
  return Map.groupBy(events, ({ kv }) => kv.modRevision);
}
