import type { ApiObject } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import type { Key } from '../../etcd/client/client.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import type { Serializer } from '../serialization/serializer.ts';

export type WatchEventType = 'ADDED' | 'MODIFIED' | 'DELETED';

/** What clients see of a change: encoded at most once per media type, for all who see the same. */
export class SeenEvent {
  readonly type: WatchEventType;
  readonly object: EncodedObject;
  readonly #frames = new Map<Serializer, Uint8Array>();

  constructor(type: WatchEventType, object: EncodedObject) {
    this.type = type;
    this.object = object;
  }

  /** The event with the whole object. */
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
  /** Absent when the object was deleted. */
  readonly current: EncodedObject | undefined;
  readonly previous: EncodedObject | undefined;
  #seen: Partial<Record<WatchEventType, SeenEvent>> = {};
  #folder: Key | undefined;

  constructor(revision: number, current: EncodedObject | undefined, previous: EncodedObject | undefined) {
    assert(current !== undefined || previous !== undefined, 'a change has a before or an after');
    this.revision = revision;
    this.current = current;
    this.previous = previous;
  }

  /** The key without the object's name. Made once: to look at the key's start would be a tenth of what a watcher costs. */
  get folder(): Key {
    return (this.#folder ??= this.key.slice(0, this.key.lastIndexOf('/')));
  }

  get key(): Key {
    return (this.current ?? this.previous)!.key;
  }

  /** The change as a selector shows it: an object that stops matching is DELETED, one that starts is ADDED. */
  seenThrough(matches: ((object: ApiObject) => boolean) | undefined): SeenEvent | undefined {
    const isSeen = this.current !== undefined && (matches?.(this.current.object) ?? true);
    const wasSeen = this.previous !== undefined && (matches?.(this.previous.object) ?? true);
    if (isSeen) return this.#as(wasSeen ? 'MODIFIED' : 'ADDED');
    return wasSeen ? this.#as('DELETED') : undefined;
  }

  /** Keeps no more than it takes to make everything again: those who watch have been told, and few come back for it. */
  shrink(): void {
    this.#seen = {};
    this.previous?.shrink();
  }

  #as(type: WatchEventType): SeenEvent {
    return (this.#seen[type] ??= new SeenEvent(type, type === 'DELETED' ? this.#deleted() : this.current!));
  }

  /** The state before the change, with the change's revision: what DELETED carries. */
  #deleted(): EncodedObject {
    assert(this.previous !== undefined, 'what was never there cannot be deleted');
    return this.previous.at(this.revision);
  }
}
