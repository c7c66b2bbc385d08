import type { Timer } from '../../platform/clock.ts';
import { inMicrotask } from '../../base/microtask.ts';
import type { CallEvents, GrpcMethods, ServerCall } from '../../grpc/service.ts';
import { endOf, isSingleKey } from '../../mvcc/key-range.ts';
import type { StoreEvent } from '../../mvcc/store-event.ts';
import { noMember } from '../../raft/types.ts';
import type { Event } from '../client/client.ts';
import { EtcdError, grpcCodes, noLeaderError, notSupportedForLearnerError, timeoutError } from '../errors.ts';
import type { MemberWatch } from '../member/watch.ts';
import type { WatchId } from '../wire/ids.ts';
import { decodeWatchRequest, type WatchCall } from '../wire/requests.ts';
import { encodeWatchHead, encodeWatchNotice, type WatchResponseHead } from '../wire/responses.ts';
import { requiresLeader } from './leader.ts';
import { costPerIterationMax, PacedTasks } from './paced-tasks.ts';
import { holdReadAccess } from './read-access.ts';
import { streamStatusOf, type ServiceContext } from './service.ts';
import { SharedEncoding, WatchBatch } from './watch-batch.ts';

/** Go's names for the codes that appear in the cancel reason of a rejected watch. */
const goCodes: Readonly<Record<string, string>> = {
  'permission-denied': 'PermissionDenied',
  unauthenticated: 'Unauthenticated',
  'invalid-argument': 'InvalidArgument',
};
const compactedReason = 'etcdserver: mvcc: required revision has been compacted';
/**
 * A stream that requires a leader ends after this many election timeouts without one (etcd's maxNoLeaderCnt).
 */
const leaderlessTimeoutsMax = 3;
/** The allowance for a fragment beyond the request size limit. */
const fragmentOverheadBytes = 512 * 1024;
/** Each of these adds 1 to the cost of a request: its bytes, and the watches that a progress request checks. */
const requestBytesPerCost = 256;
const checkedWatchesPerCost = 200;

/** Returns the methods of etcdserverpb.Watch. */
export function watchService(context: ServiceContext): GrpcMethods {
  const shared = new SharedEncoding();
  const tasks = new PacedTasks(context.member.platform.clock);
  const open = (call: ServerCall): WatchStream => new WatchStream(context, shared, tasks, call);
  return new Map([['/etcdserverpb.Watch/Watch', { open }]]);
}

interface StreamWatch {
  readonly watch: MemberWatch;
  readonly releaseAccess: () => void;
  readonly startRevision: number;
  readonly fragment: boolean;
  /** The parts of the delivery in progress. */
  batch: WatchBatch | undefined;
  progressTimer: Timer | undefined;
  /** Whether events were sent since the progress timer last fired. */
  busy: boolean;
  /**
   * Whether a compaction ended the watch. Its ID stays in use, and the stream gets no progress notifications,
   * until the client cancels it (etcd's watchStream).
   */
  compacted: boolean;
}

/**
 * One Watch call. Its watches share the stream's flow control: while the client does not read, a watch that
 * has new events is paused, and reads them from the store later. Watches without events stay synced.
 *
 * Each request is answered before the next is served, because clients match responses to requests by order.
 */
class WatchStream implements CallEvents {
  readonly #context: ServiceContext;
  readonly #shared: SharedEncoding;
  readonly #tasks: PacedTasks;
  readonly #call: ServerCall;
  readonly #watches = new Map<WatchId, StreamWatch>();
  readonly #paused = new Set<StreamWatch>();
  #nextId = 0;
  /** Whether the call has signalled backpressure. */
  #isFull = false;
  /** The events that have just filled the queue. Other watches still send them, because they share them. */
  #queuedEvents: readonly Event[] | undefined;
  #ended = false;
  #leaderTimer: Timer | undefined;
  #leaderless = 0;
  readonly #unsubscribe: () => void;

  constructor(context: ServiceContext, shared: SharedEncoding, tasks: PacedTasks, call: ServerCall) {
    this.#context = context;
    this.#shared = shared;
    this.#tasks = tasks;
    this.#call = call;
    // After this error, unlike after `no leader`, etcd's client resumes its watches on another member.
    this.#unsubscribe = context.member.onStall(() => this.#end(timeoutError()));
    if (context.member.learner) this.#end(notSupportedForLearnerError());
    if (context.member.isStalled) this.#end(timeoutError());
    if (this.#ended || !requiresLeader(call)) return;
    if (context.member.leader === noMember) this.#end(noLeaderError());
    else this.#watchLeader();
  }

  message(bytes: Uint8Array): void {
    if (this.#ended) return;
    // The copy does not keep the connection's whole buffer in memory while the request waits.
    const request = bytes.slice();
    this.#tasks.run(() => this.#serve(request), 1 + Math.floor(bytes.length / requestBytesPerCost));
  }

  /** Serves a request, possibly in a later iteration of the event loop. An exception ends the stream. */
  #serve(bytes: Uint8Array): void {
    if (this.#ended) return;
    try {
      const request = decodeWatchRequest(bytes);
      if (request !== undefined) this.#handle(request);
    } catch (error) {
      this.#finish();
      this.#call.end(streamStatusOf(error));
    }
  }

  #handle(request: WatchCall): void {
    switch (request.type) {
      case 'create':
        this.#create(request);
        return;
      case 'cancel':
        this.#cancel(request.watchId);
        return;
      case 'progress':
        this.#tasks.spend(this.#watches.size / checkedWatchesPerCost);
        this.#sendStreamProgress();
    }
  }

  halfClosed(): void {
    // The client sends no more requests but keeps reading. JSON gateway clients send one request and wait,
    // which etcd allows.
  }

  cancelled(): void {
    this.#finish();
  }

  drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    for (const { watch } of this.#paused) this.#tasks.run(() => watch.resume());
    this.#paused.clear();
  }

  #create(request: WatchCall & { readonly type: 'create' }): void {
    const { member } = this.#context;
    let releaseAccess: () => void;
    const reject = (cancelReason: string): void =>
      this.#notify(member.store.revision, { watchId: -1, created: true, canceled: true, cancelReason });
    if (request.startRevision < 0) {
      reject(compactedReason);
      return;
    }
    // etcd treats an empty key as the smallest key.
    const range = { key: request.key === '' ? '\0' : request.key, rangeEnd: request.rangeEnd };
    try {
      releaseAccess = holdReadAccess(this.#context, this.#call, range, (error) => this.#end(error));
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      const code = goCodes[error.code] ?? 'Unknown';
      reject(`rpc error: code = ${code} desc = ${error.message}`);
      return;
    }
    if (!isSingleKey(range) && endOf(range) <= range.key) {
      releaseAccess();
      reject('mvcc: watcher range is empty');
      return;
    }
    if (request.watchId !== 0 && this.#watches.has(request.watchId)) {
      releaseAccess();
      reject('mvcc: duplicate watch ID provided on the WatchStream');
      return;
    }
    const id = request.watchId === 0 ? this.#freeId() : request.watchId;
    const { startRevision, prevKv, filters, fragment } = request;
    const watch = member.watch(
      { ...range, startRevision, prevKv, filters },
      {
        created: (revision) => this.#notify(revision, { watchId: id, created: true }),
        events: (events) => this.#sendEvents(id, events),
        parts: {
          add: (events) => void this.#collect(entry, events),
          discard: () => void (entry.batch = undefined),
        },
        progress: (revision) => this.#notify(revision, { watchId: id }),
        closed: ({ compactRevision, reason }) => this.#closed(id, compactRevision, reason),
      },
    ) as MemberWatch;
    const entry: StreamWatch = {
      watch,
      releaseAccess,
      startRevision,
      fragment,
      batch: undefined,
      progressTimer: undefined,
      busy: false,
      compacted: false,
    };
    this.#watches.set(id, entry);
    if (request.progressNotify) this.#scheduleProgress(entry);
    watch.flush();
  }

  #freeId(): number {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(id: WatchId): void {
    const entry = this.#watches.get(id);
    if (entry === undefined) return;
    entry.watch.flush();
    this.#drop(id, entry);
    this.#notify(this.#context.member.store.revision, { watchId: id, canceled: true });
  }

  #closed(id: WatchId, compactRevision: number | undefined, reason: string): void {
    const entry = this.#watches.get(id);
    if (entry === undefined) return;
    if (compactRevision === undefined) {
      // The member is stopping.
      this.#end(new EtcdError('unavailable', reason));
      return;
    }
    entry.compacted = true;
    entry.batch = undefined;
    this.#paused.delete(entry);
    entry.progressTimer?.cancel();
    this.#notify(0, { watchId: id, canceled: true, compactRevision });
  }

  #drop(id: WatchId, entry: StreamWatch): void {
    this.#watches.delete(id);
    this.#paused.delete(entry);
    entry.progressTimer?.cancel();
    entry.releaseAccess();
    entry.watch.cancel();
  }

  /** Adds events to the watch's batch and returns it, or pauses the watch if the client is not reading. */
  #collect(entry: StreamWatch, events: readonly Event[]): WatchBatch | undefined {
    if (this.#ended) return undefined;
    const stored = events as readonly StoreEvent[];
    if (entry.batch === undefined) {
      if (this.#isFull && events !== this.#queuedEvents) {
        entry.watch.rewind(stored[0]!.modRevision);
        this.#paused.add(entry);
        return undefined;
      }
      const { requestBytesMax } = this.#context.options;
      entry.batch = new WatchBatch(entry.fragment ? requestBytesMax + fragmentOverheadBytes : Infinity);
    }
    entry.batch.add(stored, this.#shared.of(stored));
    return entry.batch;
  }

  #sendEvents(id: WatchId, events: readonly Event[]): void {
    const entry = this.#watches.get(id);
    const fragments = entry && this.#collect(entry, events)?.fragments;
    if (entry === undefined || fragments === undefined) return;
    entry.batch = undefined;
    entry.busy = true;
    const { header, member } = this.#context;
    const fields = { revision: member.store.revision, raftTerm: member.term };
    for (let i = 0; i < fragments.length; i++) {
      const { pieces, length } = fragments[i]!;
      const head = encodeWatchHead(header, fields, id, i < fragments.length - 1);
      if (this.#call.send({ pieces: [head, ...pieces], length: head.length + length }) || this.#isFull)
        continue;
      this.#isFull = true;
      this.#queuedEvents = events;
      // The events must not stay in memory for a client that never reads.
      inMicrotask(() => (this.#queuedEvents = undefined));
    }
  }

  #notify(revision: number, head: WatchResponseHead): void {
    if (this.#ended) return;
    const { header, member } = this.#context;
    if (!this.#call.send(encodeWatchNotice(header, { revision, raftTerm: member.term }, head)))
      this.#isFull = true;
  }

  /**
   * Sends one progress response for the whole stream if every watch is synced, and otherwise none (etcd's
   * RequestProgressAll). It is sent after the events that are already queued (etcd#15220).
   */
  #sendStreamProgress(): void {
    if (this.#watches.size === 0) return;
    const { revision } = this.#context.member.store;
    for (const { watch, startRevision } of this.#watches.values()) {
      watch.flush();
      if (!watch.synced || revision + 1 < startRevision) return;
    }
    this.#notify(revision, { watchId: -1 });
  }

  #scheduleProgress(entry: StreamWatch): void {
    const { member, options } = this.#context;
    // Adds up to 10% of jitter, so that watches do not all notify at once.
    const jitter = 1 + member.platform.random.float() / 10;
    entry.progressTimer = member.platform.clock.setTimer(options.progressNotifyMillis * jitter, () => {
      if (this.#ended) return;
      if (!entry.busy) this.#tasks.run(() => entry.watch.requestProgress());
      entry.busy = false;
      this.#scheduleProgress(entry);
    });
  }

  #watchLeader(): void {
    const { member } = this.#context;
    this.#leaderTimer = member.platform.clock.setTimer(member.electionTimeoutMillis, () => {
      this.#leaderless = member.leader === noMember ? this.#leaderless + 1 : 0;
      if (this.#leaderless >= leaderlessTimeoutsMax) this.#end(noLeaderError());
      else this.#watchLeader();
    });
  }

  #end(error: EtcdError): void {
    if (this.#ended) return;
    this.#finish();
    this.#call.end({ code: grpcCodes.indexOf(error.code), message: error.message });
  }

  #finish(): void {
    this.#ended = true;
    this.#leaderTimer?.cancel();
    this.#unsubscribe();
    this.#dropAll(this.#watches.entries());
  }

  /** Drops the watches in batches, so that the queue of tasks does not get an entry for each. */
  #dropAll(rest: Iterator<[WatchId, StreamWatch]>): void {
    const count = Math.min(this.#watches.size, costPerIterationMax.value);
    if (count === 0) return;
    this.#tasks.run(() => {
      for (let i = 0; i < count; i++) {
        const next = rest.next();
        if (next.done === true) return;
        this.#drop(...next.value);
      }
      this.#dropAll(rest);
    }, count);
  }
}
