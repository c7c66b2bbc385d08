import { defineLimit } from '../base/limits.ts';
import { putVarint, varintBytes } from '../base/protobuf.ts';
import { Slab } from '../base/slab.ts';
import { decodeKey, decodeKeyValue } from './key-value-codec.ts';
import type { KeyValue, KvRuns } from './types.ts';

/** Collects the kvs of one result, in order. */
export interface KvCollector<List> {
  /** Adds a record. `main` is its revision. */
  add(record: Uint8Array, main: number): void;
  /** If present, accepts `count` records that are already encoded as the `kvs` field of a RangeResponse. */
  addRun?(run: Uint8Array, count: number): void;
  finish(): List;
}

/** The form in which a request returns its lists of kvs. */
export interface KvFormat<List> {
  /** False if the response is not used. Ranges and previous kvs are then not read at all. */
  readonly isWanted: boolean;
  /** Starts a list. `field` is the list's field number in its protobuf message. */
  collect(field: number): KvCollector<List>;
}

/** The field numbers of RangeResponse.kvs and DeleteRangeResponse.prev_kvs. */
export const kvsField = 2;
export const prevKvsField = 3;

/** Returns decoded KeyValues. */
export const decodedKvs: KvFormat<readonly KeyValue[]> = {
  isWanted: true,
  collect() {
    const kvs: KeyValue[] = [];
    return { add: (record, main) => void kvs.push(decodeKeyValue(record, main)), finish: () => kvs };
  },
};

/** Returns empty lists, for a member that applies a write on behalf of another member's client. */
export const discardedKvs: KvFormat<readonly KeyValue[]> = { ...decodedKvs, isWanted: false };

/** Returns the stored records, which callers must not modify. */
export const recordKvs: KvFormat<readonly Uint8Array[]> = {
  isWanted: true,
  collect() {
    const records: Uint8Array[] = [];
    return { add: (record) => void records.push(record), finish: () => records };
  },
};

/** The largest message that gRPC can send (Go's math.MaxInt32). */
export const responseBytesMax = 2 ** 31 - 1;
/** Records are joined into a run once they reach this size, so that they die young. */
const runBytes = defineLimit('mvcc.range-run-bytes', 64 * 1024, [1, 1024]);

const slab = new Slab();

/**
 * Returns encoded runs, which are outside the JavaScript heap and can be sent with no work per key. Use one
 * instance per request. Once the request's lists exceed `bytesMax`, their contents are dropped and only their
 * lengths are counted, so the caller must check the length before it sends them.
 */
export class EncodedKvs implements KvFormat<KvRuns> {
  readonly isWanted = true;
  #bytesLeft: number;

  constructor(bytesMax = responseBytesMax) {
    this.#bytesLeft = bytesMax;
  }

  collect(field: number): KvCollector<KvRuns> {
    return new RunCollector(field, (bytes) => (this.#bytesLeft -= bytes) >= 0);
  }
}

/** Encodes byte arrays as the elements of a repeated field. */
export class RunWriter {
  readonly #tag: number;
  readonly #emit: (run: Uint8Array) => void;
  #elements: Uint8Array[] = [];
  #length = 0;

  /** `field` must be below 16, so that its tag is one byte. */
  constructor(field: number, emit: (run: Uint8Array) => void) {
    this.#tag = field * 8 + 2;
    this.#emit = emit;
  }

  add(element: Uint8Array): void {
    this.#elements.push(element);
    this.#length += 1 + varintBytes(element.length) + element.length;
    if (this.#length >= runBytes.value) this.flush();
  }

  /** Emits the elements that were added since the last run. */
  flush(): void {
    if (this.#length === 0) return;
    const run = slab.take(this.#length);
    let at = 0;
    for (const element of this.#elements) {
      run[at] = this.#tag;
      at = putVarint(run, at + 1, element.length);
      run.set(element, at);
      at += element.length;
    }
    this.#elements = [];
    this.#length = 0;
    this.#emit(run);
  }
}

class RunCollector implements KvCollector<KvRuns> {
  readonly #writer: RunWriter;
  readonly #reserve: (bytes: number) => boolean;
  readonly #runs: Uint8Array[] = [];
  #length = 0;
  #kvCount = 0;
  #lastRun: Uint8Array | undefined;

  constructor(field: number, reserve: (bytes: number) => boolean) {
    this.#writer = new RunWriter(field, (run) => this.#push(run));
    this.#reserve = reserve;
  }

  add(record: Uint8Array): void {
    this.#writer.add(record);
    this.#kvCount++;
  }

  addRun(run: Uint8Array, count: number): void {
    this.#writer.flush();
    this.#push(run);
    this.#kvCount += count;
  }

  finish(): KvRuns {
    this.#writer.flush();
    const lastKey = this.#lastRun === undefined ? '' : decodeKey(lastElementOf(this.#lastRun));
    return { runs: this.#runs, length: this.#length, kvCount: this.#kvCount, lastKey };
  }

  #push(run: Uint8Array): void {
    this.#length += run.length;
    this.#lastRun = run;
    // A short list is always complete, because it is copied into its response instead of being counted.
    if (this.#reserve(run.length) || this.#length <= runBytes.value) this.#runs.push(run);
  }
}

/** Returns the last element of a run, which must not be empty. Each has a tag of one byte and a length. */
function lastElementOf(run: Uint8Array): Uint8Array {
  for (let at = 0; ;) {
    let length = 0;
    let byte = 0x80;
    for (let scale = 1; byte >= 0x80; scale *= 0x80) {
      byte = run[++at]!;
      length += (byte & 0x7f) * scale;
    }
    at += 1 + length;
    if (at >= run.length) return run.subarray(at - length);
  }
}
