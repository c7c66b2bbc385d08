import { compactBytes, equalBytes } from '../../src/base/bytes.ts';
import type { Watch, WatchEvents, WatchRequest } from '../../src/etcd/client/client.ts';
import { LocalEtcdClient } from '../../src/etcd/client/local-client.ts';
import type { Member } from '../../src/etcd/member/member.ts';
import type { Event } from '../../src/mvcc/types.ts';

/** Servers are seldom further apart. Who is keeps bytes of its own. */
const revisionsMax = 4096;
/** What is as long gets a buffer of its own, so that it keeps nothing else alive; for less that would cost more than it saves. */
const largeBytes = 512;

/**
 * What the servers of one cluster each keep of the latest revisions. At sea everyone has it in a memory of its own; here they all live
 * in one, and share what is the same. Nobody changes such bytes.
 */
export class SharedBytes {
  /** By main revision, then by what the caller tells apart within it. */
  readonly #revisions: ({ readonly main: number; readonly parts: Uint8Array[] } | undefined)[] = [];

  /** The same bytes as another server has them, or else these. */
  share(main: number, part: number, bytes: Uint8Array): Uint8Array {
    const place = main % revisionsMax;
    let revision = this.#revisions[place];
    if (revision?.main !== main) this.#revisions[place] = revision = { main, parts: [] };
    const other = revision.parts[part];
    if (other !== undefined && equalBytes(other, bytes)) return other;
    return (revision.parts[part] = bytes.length < largeBytes ? bytes : compactBytes(bytes));
  }
}

/** Who watches gets the values that the watchers of other members got. */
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
