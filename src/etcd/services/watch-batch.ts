import { emptyBytes } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { varintBytes } from '../../base/protobuf.ts';
import type { StoreEvent } from '../../mvcc/store-event.ts';
import { encodeEvents } from '../wire/responses.ts';

/** An encoding above this size is cached for as long as its events exist. */
const largeEncodingBytes = defineLimit('etcd.large-event-bytes', 16_384, [1, 256]);

/** Caches the encodings of events, because all watchers of one prefix receive the same ones. */
export class SharedEncoding {
  readonly #large = new WeakMap<readonly StoreEvent[], Uint8Array>();
  #events: readonly StoreEvent[] = [];
  #encoded: Uint8Array = emptyBytes;
  #isShared = false;

  of(events: readonly StoreEvent[]): Uint8Array {
    if (!sameEvents(events, this.#events)) {
      this.#events = events;
      this.#encoded = this.#large.get(events) ?? encodeEvents(events);
      this.#isShared = this.#encoded.length > largeEncodingBytes.value;
      if (this.#isShared) this.#large.set(events, this.#encoded);
    } else if (!this.#isShared) {
      // A small encoding is part of a slab, which every queue of a slow client would copy.
      this.#encoded = this.#encoded.slice();
      this.#isShared = true;
    }
    return this.#encoded;
  }
}

function sameEvents(a: readonly StoreEvent[], b: readonly StoreEvent[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** The encoded events of one WatchResponse. */
export interface Fragment {
  readonly pieces: Uint8Array[];
  length: number;
}

/**
 * The events of one delivery to one watch, which may arrive in parts. It holds only their encoding, split into
 * fragments of at most `fragmentBytesMax`. Each fragment has at least one event.
 */
export class WatchBatch {
  readonly fragments: Fragment[] = [{ pieces: [], length: 0 }];
  readonly #fragmentBytesMax: number;

  constructor(fragmentBytesMax: number) {
    this.#fragmentBytesMax = fragmentBytesMax;
  }

  add(events: readonly StoreEvent[], encoded: Uint8Array): void {
    let fragment = this.fragments.at(-1)!;
    if (fragment.length + encoded.length <= this.#fragmentBytesMax) {
      fragment.pieces.push(encoded);
      fragment.length += encoded.length;
      return;
    }
    let start = 0;
    let end = 0;
    for (const event of events) {
      const length = 1 + varintBytes(event.encoded.length) + event.encoded.length;
      if (fragment.length > 0 && fragment.length + length > this.#fragmentBytesMax) {
        if (end > start) fragment.pieces.push(encoded.subarray(start, end));
        fragment = { pieces: [], length: 0 };
        this.fragments.push(fragment);
        start = end;
      }
      fragment.length += length;
      end += length;
    }
    fragment.pieces.push(encoded.subarray(start, end));
  }
}
