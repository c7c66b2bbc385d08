import type { Store } from '../../../../src/mvcc/store.ts';
import type { Event } from '../../../../src/mvcc/types.ts';
import type { StoreWatchRequest, Watcher } from '../../../../src/mvcc/watcher.ts';
import { covers } from '../../../checks/checkers/store-history.ts';
import { canonicalText } from '../../../checks/checkers/store/canonical-text.ts';
import { checkerTable } from '../../../checks/rules/checker-table.ts';
import type { Run } from '../run.ts';
import type { Change, ModelHistory } from './model-history.ts';

/** A watcher whose events are compared with the model's changes. */
export class CheckedWatcher {
  readonly watcher: Watcher;
  readonly #run: Run;
  readonly #model: ModelHistory;
  readonly #request: StoreWatchRequest;
  /** The first revision that has not been compared yet. */
  #next: number;
  /** The deliveries since the last `check`. One can arrive before the model has the write that caused it. */
  readonly #delivered: Event[][] = [];
  #parts: Event[] = [];
  #compacted: number | undefined;

  constructor(
    run: Run,
    model: ModelHistory,
    store: Store,
    request: StoreWatchRequest,
    acceptsParts: boolean,
  ) {
    this.#run = run;
    this.#model = model;
    this.#request = request;
    this.#next = request.startRevision || model.revision + 1;
    this.watcher = store.watch(request, {
      events: (events) => void this.#delivered.push([...this.#parts.splice(0), ...events]),
      compacted: (revision) => (this.#compacted = revision),
      parts: acceptsParts
        ? { add: (events) => void this.#parts.push(...events), discard: () => (this.#parts = []) }
        : undefined,
    });
  }

  /** Compares what has arrived. Returns false once the watcher has ended. */
  check(): boolean {
    for (const events of this.#delivered.splice(0)) this.#compare(events, events.at(-1)!.kv.modRevision);
    if (this.watcher.synced) this.#compare([], this.#model.revision);
    if (this.#compacted === undefined) return true;
    this.#require(
      this.#next < this.#compacted && this.#compacted <= this.#model.compacted,
      () => `ended at revision ${this.#next}, because of a compaction at ${this.#compacted}`,
    );
    return false;
  }

  #compare(events: readonly Event[], revision: number): void {
    const request = this.#request;
    const expected = this.#model.changes
      .slice(this.#next, revision + 1)
      .flat()
      .filter(({ type, kv }) => covers(request, kv.key) && request.filters?.includes(`no-${type}`) !== true);
    this.#next = Math.max(this.#next, revision + 1);
    if (events.length + expected.length === 0) return;
    const [got, wanted] = [events, expected].map((list: readonly Change[]) =>
      list
        .map(({ type, kv, prevKv }, i) => {
          // A previous value that is compacted may be missing.
          const mayLack = kv.modRevision <= this.#model.compacted && events[i]?.prevKv === undefined;
          const isOmitted = list === expected && (request.prevKv !== true || mayLack);
          return canonicalText([
            type === 'put' ? kv : [kv.key, kv.modRevision],
            isOmitted ? undefined : prevKv,
          ]);
        })
        .join(),
    );
    this.#require(got === wanted, () => `received ${got} instead of ${wanted}`);
  }

  #require(holds: boolean, problem: () => string): void {
    this.#run.check(
      checkerTable['watch-guarantees'],
      holds,
      () => `the watch ${JSON.stringify(this.#request)} ${problem()}`,
    );
  }
}
