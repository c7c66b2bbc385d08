import type { ApiObject } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Key } from '../../etcd/client/client.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import { json } from '../serialization/json.ts';
import type { Serializer } from '../serialization/serializer.ts';

/** A watch does not leave the JSON of a larger object cached, because the frame is a copy of it. */
const cachedJsonBytesMax = defineLimit('apiserver.cached-json-bytes', 64 * 1024, [1, 2048]);

export type WatchEventType = 'ADDED' | 'MODIFIED' | 'DELETED';

/** A change as clients see it. It is encoded at most once per media type and shared among watchers. */
export class SeenEvent {
  readonly type: WatchEventType;
  readonly object: EncodedObject;
  readonly byteLength: number;
  /** Undefined if frames are no longer cached. */
  #frames: Map<Serializer, Uint8Array> | undefined = new Map();

  constructor(type: WatchEventType, object: EncodedObject) {
    this.type = type;
    this.object = object;
    this.byteLength = object.byteLength;
  }

  /** Returns the encoded event with the full object. */
  frame(serializer: Serializer): Uint8Array {
    let frame = this.#frames?.get(serializer);
    if (frame === undefined) {
      const { type, object } = this;
      const isLargeJson = serializer === json && this.byteLength > cachedJsonBytesMax.value;
      frame = serializer.frame(type, isLargeJson ? object.uncachedJson : serializer.encodeObject(object));
      this.#frames?.set(serializer, frame);
    }
    return frame;
  }

  /** Drops the cached frames, which the queue of a slow watcher would otherwise retain. */
  shrink(): void {
    this.#frames = undefined;
    if (this.type === 'DELETED') this.object.shrink();
    else this.object.dropJson();
  }
}

/** One change of one object. */
export class CacheEvent {
  readonly revision: number;
  /** Undefined if the object was deleted. */
  readonly current: EncodedObject | undefined;
  readonly previous: EncodedObject | undefined;
  /** Undefined after `shrink`. */
  #seen: Partial<Record<WatchEventType, SeenEvent>> | undefined = {};
  #parentKey: Key | undefined;

  constructor(revision: number, current: EncodedObject | undefined, previous: EncodedObject | undefined) {
    assert(
      current !== undefined || previous !== undefined,
      'a change must have a previous or a current object',
    );
    this.revision = revision;
    this.current = current;
    this.previous = previous;
  }

  /**
   * The key without the object's name. It is cached, because a prefix comparison would be a tenth of each
   * watcher's cost.
   */
  get parentKey(): Key {
    return (this.#parentKey ??= this.key.slice(0, this.key.lastIndexOf('/')));
  }

  /** The stored size of the larger of the two states. */
  get byteLength(): number {
    return Math.max(this.current?.byteLength ?? 0, this.previous?.byteLength ?? 0);
  }

  get key(): Key {
    return (this.current ?? this.previous)!.key;
  }

  /**
   * Returns the change as a selector sees it. An object that stops matching is DELETED, and one that starts
   * matching is ADDED.
   */
  seenThrough(matches: ((object: ApiObject) => boolean) | undefined): SeenEvent | undefined {
    const isSeen = this.current !== undefined && (matches?.(this.current.outline) ?? true);
    const wasSeen = this.previous !== undefined && (matches?.(this.previous.outline) ?? true);
    if (isSeen) return this.#as(wasSeen ? 'MODIFIED' : 'ADDED');
    return wasSeen ? this.#as('DELETED') : undefined;
  }

  /**
   * Drops the cached encodings. Current watchers have received the event, and few will resume from before it.
   */
  shrink(): void {
    for (const seen of Object.values(this.#seen ?? {})) seen.shrink();
    this.#seen = undefined;
    this.previous?.shrink();
  }

  #as(type: WatchEventType): SeenEvent {
    const seen =
      this.#seen?.[type] ?? new SeenEvent(type, type === 'DELETED' ? this.#deleted() : this.current!);
    if (this.#seen !== undefined) this.#seen[type] = seen;
    return seen;
  }

  /** Returns the object of a DELETED event: the previous state with the revision of the change. */
  #deleted(): EncodedObject {
    assert(this.previous !== undefined, 'a deletion must have a previous object');
    return this.previous.at(this.revision);
  }
}
