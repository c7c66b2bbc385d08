import { encodeProtobufMessage } from '../../api/formats/protobuf.ts';
import { partialMetadata } from '../../api/meta/table.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { encodeUtf8, equalBytes } from '../../base/bytes.ts';
import type { Key } from '../../etcd/client/client.ts';
import { storedJsonOf, withResourceVersion } from '../storage/stored-value.ts';
import type { ValueCodec } from '../storage/stored-value.ts';

/**
 * One state of an object as the store has it, and everything that is made of it: each encoding once, when
 * somebody first asks for it, and shared by all lists and watches that show it. Many are never even read.
 */
export class EncodedObject {
  readonly key: Key;
  /** 0 = it was not written: a dry run. */
  readonly revision: number;
  /** With those that came after it in a list. */
  jsonRun: ListRun | undefined;
  protobufRun: ListRun | undefined;
  readonly #value: Uint8Array;
  readonly #codec: ValueCodec;
  readonly #written: ApiObject | undefined;
  #object: ApiObject | undefined;
  #json: Uint8Array | undefined;
  #message: Uint8Array | undefined;
  #metadataJson: Uint8Array | undefined;

  /** `written`: what the value was made of, if that is known. */
  constructor(codec: ValueCodec, key: Key, value: Uint8Array, revision: number, written?: ApiObject) {
    this.key = key;
    this.revision = revision;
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

  /** The whole object, `kind` and `apiVersion` first, and a newline. */
  get json(): Uint8Array {
    return (this.#json ??= this.jsonForOnce);
  }

  /** The same, not kept for whoever asks next. */
  get jsonForOnce(): Uint8Array {
    return (
      this.#json ??
      this.#codec.textOf(this.#value, this.revision) ??
      encodeUtf8(`${storedJsonOf(this.object)}\n`)
    );
  }

  /** The object as a protobuf message, without the envelope that says its kind. */
  get message(): Uint8Array {
    return (this.#message ??= encodeProtobufMessage(this.object));
  }

  /** The object as PartialObjectMetadata: most of its row in a Table. */
  get metadataJson(): Uint8Array {
    return (this.#metadataJson ??= encodeUtf8(JSON.stringify(partialMetadata(this.object))));
  }

  /** Forgets what was made of the stored bytes. */
  shrink(): void {
    this.#object = undefined;
    this.#json = undefined;
    this.#message = undefined;
    this.#metadataJson = undefined;
  }

  /** Whether the store has these very bytes. */
  isStoredAs(value: Uint8Array): boolean {
    return equalBytes(value, this.#value);
  }

  /** The same state with a later revision: what a watch says of an object that is gone. */
  at(revision: number): EncodedObject {
    return new EncodedObject(this.#codec, this.key, this.#value, revision);
  }
}

/** Objects that follow each other in a list, encoded together. The first of them keeps it. */
export interface ListRun {
  readonly objects: readonly EncodedObject[];
  readonly bytes: Uint8Array;
}
