import { encodeProtobufMessage } from '../../api/formats/protobuf.ts';
import { partialMetadata } from '../../api/meta/table.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { encodeUtf8, equalBytes } from '../../base/bytes.ts';
import type { Key } from '../../etcd/client/client.ts';
import { storedJsonOf, withResourceVersion } from '../storage/stored-value.ts';
import type { ValueCodec } from '../storage/stored-value.ts';

/**
 * One revision of a stored object, with its decoded and encoded forms. Each form is computed on first use and
 * shared by all lists and watches. Many objects are never decoded at all.
 */
export class EncodedObject {
  readonly key: Key;
  /** 0 for a dry run, which writes nothing. */
  readonly revision: number;
  /** Whether the value was encrypted with an old key, so that even a no-op update must write it. */
  readonly isStale: boolean;
  /** The cached run of list items that starts with this object. */
  jsonRun: ListRun | undefined;
  protobufRun: ListRun | undefined;
  readonly #value: Uint8Array;
  readonly #codec: ValueCodec;
  readonly #written: ApiObject | undefined;
  #object: ApiObject | undefined;
  #json: Uint8Array | undefined;
  #message: Uint8Array | undefined;
  #metadataJson: Uint8Array | undefined;

  /** `written` is the object that `value` was encoded from, if it is known. */
  constructor(
    codec: ValueCodec,
    key: Key,
    value: Uint8Array,
    revision: number,
    written?: ApiObject,
    isStale = false,
  ) {
    this.key = key;
    this.revision = revision;
    this.isStale = isStale;
    this.#value = value;
    this.#codec = codec;
    this.#written = written;
  }

  get object(): ApiObject {
    return (this.#object ??=
      this.#written === undefined
        ? this.#codec.decode(this.#value, this.revision)
        : withResourceVersion(this.#written, this.revision));
  }

  /** The JSON of the object, with `kind` and `apiVersion` first and a trailing newline. */
  get json(): Uint8Array {
    return (this.#json ??= this.uncachedJson);
  }

  /** Like `json`, but the result is not cached. */
  get uncachedJson(): Uint8Array {
    return (
      this.#json ??
      this.#codec.textOf(this.#value, this.revision) ??
      encodeUtf8(`${storedJsonOf(this.object)}\n`)
    );
  }

  /** The protobuf message of the object, without the envelope that names its kind. */
  get message(): Uint8Array {
    return (this.#message ??= encodeProtobufMessage(this.object));
  }

  /** The object as PartialObjectMetadata, which is most of its row in a Table. */
  get metadataJson(): Uint8Array {
    return (this.#metadataJson ??= encodeUtf8(JSON.stringify(partialMetadata(this.object))));
  }

  /** Drops the cached forms. */
  shrink(): void {
    this.#object = undefined;
    this.#json = undefined;
    this.#message = undefined;
    this.#metadataJson = undefined;
  }

  get storedBytes(): number {
    return this.#value.length;
  }

  /** Reports whether the stored value equals `value`. */
  isStoredAs(value: Uint8Array): boolean {
    return equalBytes(value, this.#value);
  }

  /** Returns the same state with a later revision, for a DELETED event. */
  at(revision: number): EncodedObject {
    return new EncodedObject(this.#codec, this.key, this.#value, revision);
  }
}

/** Consecutive list items, encoded together. The run is cached on its first object. */
export interface ListRun {
  readonly objects: readonly EncodedObject[];
  readonly bytes: Uint8Array;
}
