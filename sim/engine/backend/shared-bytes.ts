import { compactBytes, equalBytes } from '../../../src/base/bytes.ts';
import type { Watch, WatchEvents, WatchRequest } from '../../../src/etcd/client/client.ts';
import { LocalEtcdClient } from '../../../src/etcd/client/local-client.ts';
import type { Member } from '../../../src/etcd/member/member.ts';
import type { Event } from '../../../src/mvcc/types.ts';

/** Number of recent revisions to deduplicate. A server that lags further behind uses its own copies. */
const revisionsMax = 4096;
/**
 * Values of at least this size are copied to their own buffer so that they do not retain a larger one.
 * Copying smaller values costs more than it saves.
 */
const largeBytes = 512;

/**
 * Deduplicates the data that a cluster's servers hold for recent revisions. All simulated servers live in one
 * heap, so they can share identical bytes. Shared bytes must not be modified.
 */
export class SharedBytes {
  /** Indexed by main revision, then by a caller-defined part number. */
  readonly #revisions: ({ readonly main: number; readonly parts: Uint8Array[] } | undefined)[] = [];

  /**
   * Returns another server's identical copy of `bytes` if there is one. Otherwise registers and returns this
   * copy.
   */
  share(main: number, part: number, bytes: Uint8Array): Uint8Array {
    const slot = main % revisionsMax;
    let revision = this.#revisions[slot];
    if (revision?.main !== main) this.#revisions[slot] = revision = { main, parts: [] };
    const other = revision.parts[part];
    if (other !== undefined && equalBytes(other, bytes)) return other;
    return (revision.parts[part] = bytes.length < largeBytes ? bytes : compactBytes(bytes));
  }
}

/** An etcd client whose watch events share their values with the watchers of other members. */
export class SharingEtcdClient extends LocalEtcdClient {
  readonly #values: SharedBytes;

  constructor(member: Member, values: SharedBytes) {
    super(member);
    this.#values = values;
  }

  override watch(request: WatchRequest, watcher: WatchEvents): Watch {
    return super.watch(request, {
      created: (revision) => watcher.created(revision),
      events: (events, revision) =>
        watcher.events(
          events.map((event) => this.#shared(event)),
          revision,
        ),
      progress: (revision) => watcher.progress(revision),
      closed: (end) => watcher.closed(end),
    });
  }

  #shared(event: Event): Event {
    const { type, kv, prevKv } = event;
    if (type === 'delete') return event;
    const value = this.#values.share(kv.modRevision, 0, kv.value);
    return { type, kv: { ...kv, value }, ...(prevKv !== undefined && { prevKv }) };
  }
}
