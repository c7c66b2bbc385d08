import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { concatBytes, emptyBytes, encodeUtf8 } from '../../src/base/bytes.ts';
import { crc32c } from '../../src/base/crc32c.ts';
import { ProtoReader, ProtoWriter } from '../../src/base/protobuf.ts';
import type { Backend, BackendView, VisitRecord } from '../../src/mvcc/backend.ts';
import type { KvHash } from '../../src/mvcc/hash-kv.ts';
import { decodeKeyValue, encodeKeyValue } from '../../src/mvcc/key-value-codec.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import type { StoreEvent } from '../../src/mvcc/store-event.ts';
import { Store } from '../../src/mvcc/store.ts';
import type {
  Compare,
  DeleteRangeRequest,
  Event,
  KeyRange,
  KeyValue,
  LeaseId,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../src/mvcc/types.ts';
import type { StoreWatchRequest, Watcher, WatchSink } from '../../src/mvcc/watcher.ts';
import { propertyRuns } from '../thorough.ts';
import { type NaiveRevision, NaiveStore } from './naive-store.ts';

/** Makes random calls to both the store and the naive model, and compares everything observable. */

const someKey = fc.constantFrom('a', 'a\0', 'ab', 'b', 'c', '\xff');
const anyKey = fc.oneof({ weight: 30, arbitrary: someKey }, { weight: 1, arbitrary: fc.constant('') });
const keyRange: fc.Arbitrary<KeyRange> = fc.oneof(
  fc.record({ key: anyKey }),
  fc.record({ key: anyKey, rangeEnd: fc.constantFrom('', '\0', 'a', 'ab', 'b', 'c', 'd') }),
  fc.constant({ key: '\0', rangeEnd: '\0' }),
);
const value = fc.constantFrom('', 'x', 'y', 'zz').map((text) => new TextEncoder().encode(text));
const lease = fc.constantFrom(0n, 0n, 0n, 1n, 2n, -3n).map((id) => id as LeaseId);
const small = fc.integer({ min: 0, max: 12 });
/** An offset from the current revision at the time of use, so that most revisions are readable. */
const back = fc.oneof(fc.constant(undefined), fc.integer({ min: -2, max: 8 }));
const flag = fc.constantFrom(false, false, true);

const rangeRequest = fc
  .record({
    range: keyRange,
    limit: fc.constantFrom(-1, 0, 1, 2, 3),
    back,
    keysOnly: flag,
    countOnly: flag,
    sort: fc.option(
      fc.record({
        target: fc.constantFrom('key', 'version', 'create', 'mod', 'value'),
        order: fc.constantFrom('none', 'ascend', 'descend'),
      }),
    ),
    filters: fc.option(
      fc.record({
        minModRevision: small,
        maxModRevision: small,
        minCreateRevision: small,
        maxCreateRevision: small,
      }),
      { freq: 3 },
    ),
  })
  .map(({ range, back, sort, filters, ...rest }) => (revision: number): RangeRequest => ({
    ...range,
    ...rest,
    ...filters,
    ...(sort && { sort: sort as NonNullable<RangeRequest['sort']> }),
    ...(back !== undefined && { revision: revision - back }),
  }));

const putRequest: fc.Arbitrary<PutRequest> = fc.record({
  key: anyKey,
  value,
  lease,
  prevKv: flag,
  ignoreValue: fc.constantFrom(false, false, false, true),
  ignoreLease: fc.constantFrom(false, false, false, true),
});
const deleteRequest: fc.Arbitrary<DeleteRangeRequest> = fc
  .record({ range: keyRange, prevKv: flag })
  .map(({ range, prevKv }) => ({ ...range, prevKv }));

const compare: fc.Arbitrary<Compare> = fc
  .record({
    range: keyRange,
    result: fc.constantFrom('equal', 'greater', 'less', 'not-equal'),
    target: fc.constantFrom('version', 'create', 'mod', 'value', 'lease'),
    number: fc.integer({ min: 0, max: 5 }),
    value,
    lease,
  })
  .map(
    ({ range, result, target, number, value, lease }): Compare =>
      ({
        ...range,
        result,
        target,
        version: number,
        createRevision: number,
        modRevision: number,
        value,
        lease,
      }) as Compare,
  );

type AtRevision<T> = (revision: number) => T;
const { txn } = fc.letrec<{ txn: AtRevision<TxnRequest>; op: AtRevision<RequestOp> }>((tie) => ({
  op: fc.oneof(
    { maxDepth: 3, depthIdentifier: 'txn' },
    putRequest.map((request) => () => ({ type: 'put', request }) as const),
    deleteRequest.map((request) => () => ({ type: 'delete-range', request }) as const),
    rangeRequest.map((make) => (revision: number) => ({ type: 'range', request: make(revision) }) as const),
    tie('txn').map((make) => (revision: number) => ({ type: 'txn', request: make(revision) }) as const),
  ),
  txn: fc
    .record({
      compare: fc.array(compare, { maxLength: 2 }),
      success: fc.array(tie('op'), { maxLength: 3, depthIdentifier: 'txn' }),
      failure: fc.array(tie('op'), { maxLength: 3, depthIdentifier: 'txn' }),
    })
    .map(({ compare, success, failure }) => (revision: number) => ({
      compare,
      success: success.map((make) => make(revision)),
      failure: failure.map((make) => make(revision)),
    })),
}));

/**
 * A transaction that puts and deletes the same keys in ways that etcd accepts, possibly with other operations
 * between.
 */
const repeated: fc.Arbitrary<AtRevision<TxnRequest>> = fc
  .record({
    puts: fc.uniqueArray(putRequest, { selector: ({ key }) => key, minLength: 1, maxLength: 3 }),
    wide: fc.array(fc.constantFrom('\0', 'a', 'b'), { minLength: 1, maxLength: 3 }),
    nested: fc.boolean(),
    places: fc.array(fc.nat(5), { minLength: 4, maxLength: 4 }),
    read: rangeRequest,
  })
  .map(({ puts, wide, nested, places, read }) => (revision: number) => {
    const ops: RequestOp[] = puts.map((request) => ({ type: 'put', request }));
    const others: RequestOp[] = wide.map((key) => ({
      type: 'delete-range',
      request: { key, rangeEnd: '\0', prevKv: true },
    }));
    others.push({ type: 'range', request: read(revision) });
    for (const [i, op] of others.entries()) ops.splice(places[i]! % (ops.length + 1), 0, op);
    const success = nested
      ? ops.map((op): RequestOp => ({
          type: 'txn',
          request: { compare: [], success: [op], failure: [] },
        }))
      : ops;
    return { compare: [], success, failure: [] };
  });

const watchRequest = fc
  .record({
    range: keyRange,
    back,
    prevKv: flag,
    filters: fc.constantFrom(
      [],
      [],
      ['no-put'] as const,
      ['no-delete'] as const,
      ['no-put', 'no-delete'] as const,
    ),
  })
  .map(({ range, back, ...rest }) => (revision: number): StoreWatchRequest => ({
    ...range,
    ...rest,
    ...(back !== undefined && { startRevision: Math.max(0, revision - back) }),
  }));

/** One call, made to both sides. */
type Call = (fixture: Fixture) => void;

const call: fc.Arbitrary<Call> = fc.oneof(
  {
    weight: 8,
    arbitrary: putRequest.map(
      (request): Call =>
        (fixture) =>
          fixture.put(request),
    ),
  },
  {
    weight: 3,
    arbitrary: deleteRequest.map(
      (request): Call =>
        (fixture) =>
          fixture.deleteRange(request),
    ),
  },
  {
    weight: 6,
    arbitrary: txn.map(
      (make): Call =>
        (fixture) =>
          fixture.txn(make),
    ),
  },
  {
    weight: 3,
    arbitrary: repeated.map(
      (make): Call =>
        (fixture) =>
          fixture.txn(make),
    ),
  },
  {
    weight: 5,
    arbitrary: rangeRequest.map(
      (make): Call =>
        (fixture) =>
          fixture.range(make),
    ),
  },
  {
    weight: 2,
    arbitrary: fc.integer({ min: -1, max: 6 }).map(
      (n): Call =>
        (fixture) =>
          fixture.compact(n),
    ),
  },
  {
    weight: 2,
    arbitrary: fc.integer({ min: 0, max: 3 }).map((n): Call => (fixture) => {
      fixture.compact(n);
      while (fixture.scrub(3));
    }),
  },
  {
    weight: 2,
    arbitrary: lease.map(
      (id): Call =>
        (fixture) =>
          fixture.leaseGrant(id),
    ),
  },
  {
    weight: 1,
    arbitrary: lease.map(
      (id): Call =>
        (fixture) =>
          fixture.leaseRevoke(id),
    ),
  },
  {
    weight: 3,
    arbitrary: watchRequest.map(
      (make): Call =>
        (fixture) =>
          fixture.watch(make),
    ),
  },
  {
    weight: 1,
    arbitrary: fc.nat(20).map(
      (n): Call =>
        (fixture) =>
          fixture.cancelWatch(n),
    ),
  },
  {
    weight: 3,
    arbitrary: fc.integer({ min: 1, max: 4 }).map(
      (n): Call =>
        (fixture) =>
          fixture.sync(n),
    ),
  },
  {
    weight: 2,
    arbitrary: fc.integer({ min: 1, max: 4 }).map(
      (n): Call =>
        (fixture) =>
          void fixture.scrub(n),
    ),
  },
  {
    weight: 1,
    arbitrary: fc.tuple(lease, small).map(
      ([id, remaining]): Call =>
        (fixture) =>
          fixture.leaseCheckpoint(id, remaining),
    ),
  },
  {
    weight: 2,
    arbitrary: fc.nat(20).map(
      (n): Call =>
        (fixture) =>
          fixture.pauseOrResume(n),
    ),
  },
  {
    weight: 2,
    arbitrary: small.map(
      (back): Call =>
        (fixture) =>
          fixture.hashKv(back),
    ),
  },
  { weight: 1, arbitrary: fc.constant<Call>((fixture) => fixture.reopen()) },
);

class Observer implements WatchSink {
  readonly request: StoreWatchRequest;
  readonly start: number;
  watcher: Watcher | undefined;
  seen = 0;
  ended = false;
  paused = false;
  readonly #world: Fixture;

  constructor(fixture: Fixture, request: StoreWatchRequest) {
    this.#world = fixture;
    this.request = { ...request, key: request.key === '' ? '\0' : request.key };
    this.start = request.startRevision || fixture.naive.revision + 1;
  }

  /** Returns all events that it should have seen so far. */
  expected(): Event[] {
    return this.#world.naive
      .eventsSince(this.request, this.start)
      .filter((event) => !this.request.filters?.includes(event.type === 'put' ? 'no-put' : 'no-delete'));
  }

  /**
   * Returns the events not yet received, except those undone within the compacted revision by a filtered
   * event.
   */
  missing(): readonly Event[] {
    const { naive } = this.#world;
    const all = naive.eventsSince(this.request, this.start);
    const isUndone = ({ type, kv }: Event): boolean => {
      const last = all.findLast(
        (other) => other.kv.key === kv.key && other.kv.modRevision === kv.modRevision,
      );
      return kv.modRevision === naive.compacted && last?.type !== type;
    };
    return this.expected()
      .slice(this.seen)
      .filter((event) => !isUndone(event));
  }

  events(events: readonly StoreEvent[], revision: number): void {
    expect(this.paused).toBe(false);
    // The call has already been applied to the naive store.
    const expected = this.expected();
    const due = this.#survivors(expected, events);
    expect(this.ended).toBe(false);
    expect(events.length).toBeGreaterThan(0);
    const wanted = due.map((event) => this.#withPrevKv(event));
    expect(events.map(plainEvent)).toEqual(wanted);
    expect(events.map(({ encoded }) => decodeEvent(encoded))).toEqual(wanted);
    expect(revision).toBe(events.at(-1)!.kv.modRevision);
    this.seen = expected.indexOf(due.at(-1)!) + 1;
    // No revision is split between two deliveries.
    expect(expected[this.seen]?.kv.modRevision).not.toBe(revision);
  }

  /**
   * Returns the expected events that correspond to `events`. If a revision is exactly the compacted one, a
   * lagging watcher sees only the last change that its transaction made to each key.
   */
  #survivors(expected: readonly Event[], events: readonly StoreEvent[]): readonly Event[] {
    const rest = expected.slice(this.seen);
    const isUndone = ({ kv }: Event, i: number): boolean =>
      kv.modRevision === this.#world.naive.compacted &&
      rest.slice(i + 1).some((later) => later.kv.key === kv.key && later.kv.modRevision === kv.modRevision);
    const isAllThere = rest[0]?.type === events[0]?.type && rest[0]?.kv.key === events[0]?.kv.key;
    return (isAllThere ? rest : rest.filter((event, i) => !isUndone(event, i))).slice(0, events.length);
  }

  compacted(compactRevision: number): void {
    expect(this.ended).toBe(false);
    this.ended = true;
    expect(compactRevision).toBe(this.#world.naive.compacted);
    expect(this.start).toBeLessThan(compactRevision);
    expect(this.watcher?.synced).toBe(false);
  }

  /**
   * Adds the expected `prevKv`, which depends on what is compacted at delivery. A create has none, even if
   * its revision deleted the key first.
   */
  #withPrevKv(event: Event): Event {
    if (!this.request.prevKv || event.kv.createRevision === event.kv.modRevision) return event;
    const { naive } = this.#world;
    const before = event.kv.modRevision - 1;
    const prevKv = before < naive.compacted ? undefined : naive.kvAt(event.kv.key, before);
    return prevKv === undefined ? event : { ...event, prevKv };
  }
}

function plainEvent({ type, kv, prevKv }: StoreEvent): Event {
  return prevKv === undefined ? { type, kv } : { type, kv, prevKv };
}

/** Decodes an mvccpb.Event as a client does. */
function decodeEvent(encoded: Uint8Array): Event {
  const reader = new ProtoReader(encoded);
  let type: Event['type'] = 'put';
  let kv: KeyValue | undefined;
  let prevKv: KeyValue | undefined;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) type = reader.int64() === 1 ? 'delete' : 'put';
    else if (field === 2) kv = decodeWire(reader.bytes());
    else prevKv = decodeWire(reader.bytes());
  }
  return { type, kv: must(kv), ...(prevKv && { prevKv }) };
}

function decodeWire(record: Uint8Array): KeyValue {
  const reader = new ProtoReader(record);
  let modRevision = 0;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 3) modRevision = reader.int64();
    else reader.skip();
  }
  return decodeKeyValue(record, modRevision);
}

/** Computes etcd's hash of these revisions. */
function sumOf(revisions: readonly NaiveRevision[]): number {
  let crc = crc32c(encodeUtf8('key'));
  for (const { main, sub, event } of revisions) {
    const tombstone = event.type === 'delete';
    crc = crc32c(revisionKey(main, sub, tombstone), crc);
    // A tombstone's record has only its key.
    const { key } = event.kv;
    const record = tombstone
      ? Uint8Array.of(10, key.length, ...Array.from(key, (unit) => unit.charCodeAt(0)))
      : encodeKeyValue(event.kv);
    crc = crc32c(record, crc);
  }
  return crc;
}

/** Returns the encoded `kvs` of a range response. */
function runsOf(store: Store, request: RangeRequest): Uint8Array {
  const result = store.rangeRuns(request);
  if (!result.ok) throw new Error(result.error.code);
  const { runs, length } = result.value;
  const bytes = concatBytes([emptyBytes, ...runs]);
  expect(bytes.length).toBe(length);
  return bytes;
}

/** Encodes RangeResponse.kvs with ProtoWriter. */
function kvsField(records: readonly Uint8Array[]): Uint8Array {
  const writer = new ProtoWriter();
  for (const record of records) writer.elementBytes(2, record);
  return writer.finish();
}

/** Returns a record's key in etcd's key bucket. */
function revisionKey(main: number, sub: number, tombstone: boolean): Uint8Array {
  const key = new Uint8Array(tombstone ? 18 : 17);
  const view = new DataView(key.buffer);
  view.setBigUint64(0, BigInt(main));
  key[8] = 0x5f;
  view.setBigUint64(9, BigInt(sub));
  if (tombstone) key[17] = 0x74;
  return key;
}

interface Kind {
  readonly kind: string;
  readonly newBackend: () => Backend;
  readonly cacheBytesMax: number;
}

class Fixture {
  store: Store;
  readonly #kind: Kind;
  readonly #backend: Backend;
  readonly naive = new NaiveStore();
  readonly observers: Observer[] = [];
  #hashing: KvHash | undefined;
  #hashes: KvHash[] = [];

  constructor(kind: Kind) {
    this.#kind = kind;
    this.#backend = kind.newBackend();
    this.store = this.#open();
  }

  #open(): Store {
    return new Store(this.#backend, { cacheBytesMax: this.#kind.cacheBytesMax });
  }

  put(request: PutRequest): void {
    const expected = this.naive.put(request);
    this.same(
      this.store.put(request),
      expected.ok ? { ok: true, value: responseOf(expected.value) } : expected,
    );
  }

  deleteRange(request: DeleteRangeRequest): void {
    const expected = this.naive.deleteRange(request);
    this.same(
      this.store.deleteRange(request),
      expected.ok ? { ok: true, value: responseOf(expected.value) } : expected,
    );
  }

  txn(make: AtRevision<TxnRequest>): void {
    const request = make(this.naive.revision);
    const expected = this.naive.txn(request);
    this.same(this.store.txn(request), expected);
  }

  range(make: AtRevision<RangeRequest>): void {
    const request = make(this.naive.revision);
    const expected = this.naive.range(request);
    this.same(this.store.range(request), expected);
    const result = this.store.rangeRecords(request);
    if (!result.ok) {
      this.same(result, expected);
      return;
    }
    const { records, ...rest } = result.value;
    this.same({ ok: true, value: { kvs: records.map(decodeWire), ...rest } }, expected);
    if (expected.ok) expect(records).toEqual(expected.value.kvs.map(encodeKeyValue));
    expect(this.store.rangeRuns(request)).toMatchObject({
      ok: true,
      value: { ...rest, kvCount: records.length },
    });
    this.same(runsOf(this.store, request), kvsField(records));
  }

  hashKv(back: number): void {
    const at = this.naive.revision - back;
    const started = this.store.hashKv(Math.max(0, at));
    if (at > 0 && at < this.naive.compacted) {
      this.same(started, { ok: false, error: { code: 'compacted' } });
      return;
    }
    if (!started.ok) throw new Error(started.error.code);
    const run = started.value;
    while (run.step(2));
    const hashed = at > 0 ? at : this.naive.revision;
    const crc = sumOf(this.naive.hashed(hashed));
    this.same([run.hash, run.revision, run.compactRevision], [crc, hashed, this.naive.compacted]);
    run.close();
  }

  compact(back: number): void {
    const at = Math.max(0, this.naive.revision - back);
    const previous = this.naive.compacted;
    // A member that has not compacted yet returns this hash for the same pair of revisions.
    const hash = sumOf(this.naive.hashed(Math.min(at, this.naive.revision)));
    const expected = this.naive.compact(at);
    this.same(this.store.compact(at), expected);
    if (!expected.ok) return;
    this.#hashing = { hash, revision: at, compactRevision: previous };
  }

  /** Scrubs one batch, and checks that the hashes of the last ten finished compactions are available. */
  scrub(recordsMax: number): boolean {
    const more = this.store.scrub(recordsMax);
    if (!more) {
      if (this.#hashing !== undefined) this.#hashes.push(this.#hashing);
      this.#hashing = undefined;
    }
    for (const [i, hash] of this.#hashes.toReversed().entries()) {
      this.same(this.store.compactionHash(hash.revision), i < 10 ? hash : undefined);
    }
    this.same(this.store.compactionHash(this.naive.revision + 1), undefined);
    return more;
  }

  leaseGrant(id: LeaseId): void {
    if (id === 0n) return;
    this.same(this.store.leaseGrant(id, 10), this.naive.leaseGrant(id, 10));
  }

  leaseCheckpoint(id: LeaseId, remaining: number): void {
    this.naive.leaseCheckpoint(id, remaining);
    this.store.leaseCheckpoint(id, remaining);
  }

  leaseRevoke(id: LeaseId): void {
    const expected = this.naive.leaseRevoke(id);
    this.same(this.store.leaseRevoke(id), expected);
  }

  watch(make: AtRevision<StoreWatchRequest>): void {
    const request = make(this.naive.revision);
    const observer = new Observer(this, request);
    this.observers.push(observer);
    observer.watcher = this.store.watch(request, observer);
  }

  cancelWatch(n: number): void {
    const observer = this.observers[n];
    if (observer === undefined) return;
    observer.watcher?.cancel();
    expect(observer.watcher?.synced).toBe(false);
    observer.ended = true;
  }

  pauseOrResume(n: number): void {
    const observer = this.observers[n];
    if (observer === undefined || observer.ended) return;
    if (observer.paused) this.#resume(observer);
    else {
      observer.watcher?.pause();
      observer.paused = true;
      expect(observer.watcher?.synced).toBe(false);
    }
  }

  #resume(observer: Observer): void {
    observer.paused = false;
    observer.watcher?.resume();
  }

  sync(revisionsMax: number): void {
    const behind = this.store.syncWatchers(revisionsMax);
    expect(behind).toBe(
      this.observers.some(({ ended, paused, watcher }) => !ended && !paused && !watcher?.synced),
    );
  }

  /** Reopens the store as after a restart, but keeps the watchers. */
  reopen(): void {
    const hash = this.store.hash();
    const reopened = this.#open();
    expect(reopened.hash()).toEqual(hash);
    reopened.adoptWatchers(this.store);
    expect(this.store.watcherCount).toBe(0);
    this.store = reopened;
    this.#hashes = [];
    this.#hashing = undefined;
  }

  same(actual: unknown, expected: unknown): void {
    expect(actual).toEqual(expected);
  }

  /** Checks what must hold after each call. */
  check(): void {
    const { naive, store } = this;
    store.checkInvariants();
    expect(store.revision).toBe(naive.revision);
    expect(store.compactRevision).toBe(Math.max(0, naive.compacted));
    expect(store.leases()).toEqual([...naive.leases.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1)));
    const newest = must(naive.states.at(-1));
    for (const id of naive.leases.keys()) {
      const keys = newest.filter((kv) => kv.lease === id).map(({ key }) => key);
      expect(store.leaseKeys(id)).toEqual(keys);
    }
    for (const observer of this.observers) {
      if (observer.watcher?.synced) expect(observer.missing()).toEqual([]);
    }
    expect(store.watcherCount).toBe(this.observers.filter(({ ended }) => !ended).length);
  }

  /** Checks that every readable revision is correct, and that all watchers receive their remaining events. */
  finish(): void {
    for (let at = Math.max(1, this.naive.compacted); at <= this.naive.revision; at++) {
      this.range(() => ({ key: '\0', rangeEnd: '\0', revision: at }));
    }
    for (const observer of this.observers) {
      if (observer.paused && !observer.ended) this.#resume(observer);
    }
    while (this.store.syncWatchers(2));
    while (this.scrub(2));
    this.check();
    for (const { ended, watcher } of this.observers) expect(watcher?.synced).toBe(!ended);
  }
}

function responseOf(op: { readonly response: unknown }): unknown {
  return op.response;
}

/**
 * A backend that overwrites the bytes it returns as early as the Backend interface allows, as reused pages
 * would.
 */
class ReusingBackend implements Backend {
  readonly #memory = new MemoryBackend();
  readonly failed = this.#memory.failed;

  get liveBytes(): number {
    return this.#memory.liveBytes;
  }

  get fileBytes(): number {
    return this.#memory.fileBytes;
  }

  get recordCount(): number {
    return this.#memory.recordCount;
  }

  get(main: number, sub: number): Uint8Array | undefined {
    return this.#memory.get(main, sub)?.slice();
  }

  put(main: number, sub: number, record: Uint8Array): void {
    this.#memory.put(main, sub, record.slice());
  }

  delete(main: number, sub: number): void {
    this.#memory.delete(main, sub);
  }

  scan(fromMain: number, endMain: number, visit: VisitRecord, fromSub?: number): void {
    const lend: VisitRecord = (main, sub, record) => {
      const lent = record.slice();
      const proceed = visit(main, sub, lent);
      lent.fill(0xff);
      return proceed;
    };
    this.#memory.scan(fromMain, endMain, lend, fromSub);
  }

  value(name: string): Uint8Array | undefined {
    return this.#memory.value(name);
  }

  values(prefix: string): ReturnType<MemoryBackend['values']> {
    return this.#memory.values(prefix);
  }

  setValue(name: string, value: Uint8Array | undefined): void {
    this.#memory.setValue(name, value);
  }

  commit(): void {
    throw new Error('store must not commit its backend');
  }

  async flush(): Promise<void> {}

  async drained(): Promise<void> {}

  view(): BackendView {
    return this.#memory.view();
  }

  async close(): Promise<void> {}
}

const kinds: (Kind & { readonly numRuns: number })[] = [
  {
    kind: 'memory',
    newBackend: () => new MemoryBackend(),
    cacheBytesMax: 1 << 20,
    numRuns: propertyRuns(300),
  },
  // The cache holds four records, so that it always has something to evict.
  { kind: 'reusing', newBackend: () => new ReusingBackend(), cacheBytesMax: 900, numRuns: propertyRuns(200) },
  { kind: 'uncached', newBackend: () => new ReusingBackend(), cacheBytesMax: 0, numRuns: propertyRuns(50) },
];

it.each(kinds)(
  'matches the naive store on every call, with a $kind backend',
  async ({ numRuns, ...kind }) => {
    await fc.assert(
      fc.property(fc.array(call, { maxLength: 40, size: 'max' }), (calls) => {
        const fixture = new Fixture(kind);
        for (const make of calls) {
          make(fixture);
          fixture.check();
        }
        fixture.finish();
      }),
      { numRuns },
    );
  },
);
