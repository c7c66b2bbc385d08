import { stringifyJson } from '../../api/formats/large-integers.ts';
import { encodeProtobufMessage } from '../../api/formats/protobuf.ts';
import { partialMetadata } from '../../api/meta/table.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { concatBytes, encodeUtf8, equalBytes } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Key } from '../../etcd/client/client.ts';
import { isBulky, usageOf, type Usage } from '../storage/object-usage.ts';
import { exactOf, storedJsonOf, withResourceVersion } from '../storage/stored-value.ts';
import type { ValueCodec } from '../storage/stored-value.ts';

/** A larger object does not cache its forms again after `shrink`, because the history counts only its value. */
const recachedBytesMax = defineLimit('apiserver.recached-bytes', 16 * 1024, [1, 2048]);
/** A larger protobuf message is not cached, because its list run holds a copy. */
const cachedMessageBytesMax = defineLimit('apiserver.cached-protobuf-bytes', 64 * 1024, [1, 2048]);
const newline = encodeUtf8('\n');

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
  /** Whether the watch cache has a later revision. No run is cached on the object then. */
  isSuperseded = false;
  /** Whether forms are retained once they are computed. */
  #isCaching: boolean;
  /** Whether only the value and the outline are retained, so that the object takes little more than its size. */
  readonly isBulky: boolean;
  readonly #value: Uint8Array;
  readonly #codec: ValueCodec;
  readonly #written: ApiObject | undefined;
  #object: ApiObject | undefined;
  #outline: ApiObject | undefined;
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
    this.isBulky = isBulky(codec.resource, value.length);
    this.#isCaching = !this.isBulky;
  }

  /** The size of the stored value. */
  get byteLength(): number {
    return this.#value.length;
  }

  get usage(): Usage {
    return usageOf(this.#codec.resource, this.byteLength);
  }

  get object(): ApiObject {
    const object =
      this.#object ??
      (this.#written === undefined
        ? this.#codec.decode(this.#value, this.revision)
        : withResourceVersion(this.#written, this.revision));
    if (this.#isCaching) this.#object = object;
    return object;
  }

  /** The object to serialize. It differs from `object` only if kube-apiserver stored a typed field beyond 2^53. */
  get exactObject(): ApiObject {
    return exactOf(this.object);
  }

  /** The object with at least its metadata and the fields that selectors can read. */
  get outline(): ApiObject {
    if (!this.isBulky) return this.object;
    if (this.#outline !== undefined) return this.#outline;
    const { apiVersion, kind, metadata, type } = this.object as ApiObject & { readonly type?: unknown };
    return (this.#outline = { apiVersion, kind, metadata, ...(kind === 'Secret' && { type }) });
  }

  /** The object as a client would parse it. That differs from `object` only by rounding 64-bit integers. */
  get clientObject(): ApiObject {
    const { object } = this;
    return this.#codec.hasLargeInteger(object) ? (JSON.parse(storedJsonOf(object)) as ApiObject) : object;
  }

  /** The JSON of the object, with `kind` and `apiVersion` first and a trailing newline. */
  get json(): Uint8Array {
    return this.#isCaching ? (this.#json ??= this.uncachedJson) : this.uncachedJson;
  }

  /** Like `json`, but the result is not cached. */
  get uncachedJson(): Uint8Array {
    return this.#json ?? concatBytes([...this.jsonPieces, newline]);
  }

  /** The JSON without its newline, for a caller that copies it anyway. The first piece has `kind` and `apiVersion`. */
  get jsonPieces(): readonly Uint8Array[] {
    if (this.#json !== undefined) return [this.#json.subarray(0, -1)];
    return (
      this.#codec.jsonPiecesOf(this.#value, this.revision) ?? [encodeUtf8(storedJsonOf(this.exactObject))]
    );
  }

  /** The protobuf message of the object, without the envelope that names its kind. */
  get message(): Uint8Array {
    const message = this.#message ?? encodeProtobufMessage(this.exactObject);
    if (this.#isCaching && message.length <= cachedMessageBytesMax.value) this.#message = message;
    return message;
  }

  /** The object as PartialObjectMetadata, which is most of its row in a Table. */
  get metadataJson(): Uint8Array {
    const json = this.#metadataJson ?? encodeUtf8(stringifyJson(partialMetadata(exactOf(this.outline))));
    if (this.#isCaching) this.#metadataJson = json;
    return json;
  }

  /** Drops the runs, which hold other objects and can be much larger than this one. */
  supersede(): void {
    this.isSuperseded = true;
    this.jsonRun = undefined;
    this.protobufRun = undefined;
  }

  /** Drops the JSON that watchers have received. It is as large as the stored value, and quick to derive from it. */
  dropJson(): void {
    this.#json = undefined;
  }

  /** Drops the cached forms of a superseded object. */
  shrink(): void {
    this.#isCaching &&= this.byteLength <= recachedBytesMax.value;
    this.#object = undefined;
    this.#outline = undefined;
    this.#json = undefined;
    this.#message = undefined;
    this.#metadataJson = undefined;
  }

  /** Reports whether the stored value equals `value`. */
  isStoredAs(value: Uint8Array): boolean {
    return equalBytes(value, this.#value);
  }

  /** Returns the same state with a later revision, for a DELETED event. */
  at(revision: number): EncodedObject {
    return new EncodedObject(this.#codec, this.key, this.#value, revision, this.#written);
  }
}

/** Consecutive list items, encoded together. The run is cached on its first object. */
export interface ListRun {
  readonly objects: readonly EncodedObject[];
  readonly bytes: Uint8Array;
}
