import type { JsonMap } from '../../api/formats/json.ts';
import type { ListMeta } from '../../api/types/meta.ts';
import type { EncodedObject } from './encoded-object.ts';

/**
 * serialization/: how answers are written. A media type is one file that implements Serializer and one line in
 * negotiation.ts; presentation.ts says what is shown of objects (all, a Table, metadata alone), in whichever media type.
 *
 * Boundary: bytes from values. What is answered, and to whom, is decided before.
 *
 * Invariants
 *   Z1  What many clients are told is encoded once (EncodedObject, CacheEvent).
 *   Z2  A refusal is written in the media type that was asked for, as far as that can be told.
 */
export interface Serializer {
  readonly contentType: string;
  /** The Content-Type of a watch; undefined where there is no way to tell one event from the next. */
  readonly streamType: string | undefined;
  /** Any API value: its `kind` and `apiVersion` say which. */
  encode(value: JsonMap): Uint8Array;
  encodeObject(object: EncodedObject): Uint8Array;
  /** Pieces of a list's body. */
  encodeList(head: ListHead, objects: readonly EncodedObject[]): readonly Uint8Array[];
  /** An event of a watch around what `encode` or `encodeObject` made. */
  frame(type: string, encoded: Uint8Array): Uint8Array;
}

export interface ListHead {
  /** Of the list: `PodList`. */
  readonly kind: string;
  readonly apiVersion: string;
  readonly metadata: Partial<ListMeta>;
  /** Items of custom resources say their kind themselves. */
  readonly isCustom?: boolean;
}
