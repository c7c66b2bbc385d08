import type { ApiObject } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import type { Key } from '../../etcd/client/client.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import type { Serializer } from '../serialization/serializer.ts';

export type WatchEventType = 'ADDED' | 'MODIFIED' | 'DELETED';

/** A change as clients see it. It is encoded at most once per media type and shared among watchers. */
export class SeenEvent {
  readonly type: WatchEventType;
  readonly object: EncodedObject;
  readonly #frames = new Map<Serializer, Uint8Array>();

  constructor(type: WatchEventType, object: EncodedObject) {
    this.type = type;
    this.object = object;
  }

  /** Returns the encoded event with the full object. */
  frame(serializer: Serializer): Uint8Array {
    let frame = this.#frames.get(serializer);
    if (frame === undefined) {
      frame = serializer.frame(this.type, serializer.encodeObject(this.object));
      this.#frames.set(serializer, frame);
    }
    return frame;
  }
}

/** One change of one object. */
export class CacheEvent {
  readonly revision: number;
  /** Undefined if the object was deleted. */
  readonly current: EncodedObject | undefined;
  readonly previous: EncodedObject | undefined;
  #seen: Partial<Record<WatchEventType, SeenEvent>> = {};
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

  get key(): Key {
    return (this.current ?? this.previous)!.key;
  }

  /**
   * Returns the change as a selector sees it. An object that stops matching is DELETED, and one that starts
   * matching is ADDED.
   */
  seenThrough(matches: ((object: ApiObject) => boolean) | undefined): SeenEvent | undefined {
    const isSeen = this.current !== undefined && (matches?.(this.current.object) ?? true);
    const wasSeen = this.previous !== undefined && (matches?.(this.previous.object) ?? true);
    if (isSeen) return this.#as(wasSeen ? 'MODIFIED' : 'ADDED');
    return wasSeen ? this.#as('DELETED') : undefined;
  }

  /**
   * Drops the cached encodings. Current watchers have received the event, and few will resume from before it.
   */
  shrink(): void {
    this.#seen = {};
    this.previous?.shrink();
  }

  #as(type: WatchEventType): SeenEvent {
    return (this.#seen[type] ??= new SeenEvent(type, type === 'DELETED' ? this.#deleted() : this.current!));
  }

  /** Returns the object of a DELETED event: the previous state with the revision of the change. */
  #deleted(): EncodedObject {
    assert(this.previous !== undefined, 'a deletion must have a previous object');
    return this.previous.at(this.revision);
  }
}
