import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { ProtoError, ProtoWriter } from '../../base/protobuf.ts';
import type { JsonMap } from './json.ts';
import { structNamed } from '../schema/library.ts';
import { readUnknown, startsWithMagic, unknownAround, writeUnknown } from '../schema/protobuf-envelope.ts';
import { readMessage, type ReadLargeInteger } from '../schema/protobuf-reader.ts';
import { writeStruct } from '../schema/protobuf-writer.ts';
import { isReadAs, kindOfType, unrecognized, wrongKind } from '../schema/decode-errors.ts';
import type { Decoded } from '../schema/decode.ts';
import type { ApiError } from '../meta/status.ts';
import type { ApiObject } from '../types/meta.ts';

/**
 * Encodes and decodes `application/vnd.kubernetes.protobuf` bodies of built-in kinds, driven by the schema.
 */

/**
 * Decodes a body as `type` ('v1.ConfigMap', 'meta/v1.DeleteOptions'). The envelope must name the same kind.
 */
export function decodeProtobuf(bytes: Uint8Array, type: string): Result<Decoded, ApiError> {
  if (!startsWithMagic(bytes)) {
    const why = 'provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]';
    return err(unrecognized(why, bytes, type));
  }
  const expected = kindOfType(type);
  try {
    const { apiVersion, kind, raw } = readUnknown(bytes);
    const isVersioned = !type.startsWith('meta/');
    if (kind !== expected.kind || (isVersioned && !isReadAs(apiVersion, expected))) {
      return err(wrongKind(apiVersion, kind, expected));
    }
    return ok({
      object: withKind(
        readMessage(structNamed(type), raw),
        kind,
        isVersioned ? expected.apiVersion : apiVersion,
      ),
      warnings: [],
    });
  } catch (problem) {
    if (problem instanceof ProtoError) return err(unrecognized(problem.message, bytes, type));
    throw problem;
  }
}

/** Reused between calls because its buffer grows on demand. It is replaced after a very large object. */
let writer = new ProtoWriter(16 * 1024);
const retainedBytesMax = 1024 * 1024;

/** Encodes a canonical `object` as a body. `type` is a schema type such as 'v1.Pod'. */
export function encodeProtobuf(object: JsonMap, type: string): Uint8Array {
  const { apiVersion, kind } = kindOfType(type);
  const struct = structNamed(type);
  writer.clear();
  const bytes = writeUnknown(
    writer,
    typeof object['apiVersion'] === 'string' ? object['apiVersion'] : apiVersion,
    typeof object['kind'] === 'string' ? object['kind'] : kind,
    () => writeStruct(writer, struct, object),
  );
  if (bytes.length > retainedBytesMax) writer = new ProtoWriter(16 * 1024);
  return bytes;
}

/**
 * Decodes a stored object as the kind in its envelope. `versionOf` maps the envelope's apiVersion to the
 * version to decode as. By default, an int64 field beyond 2^53 is rounded.
 *
 * @throws ProtoError, AssertionError
 */
export function decodeProtobufObject(
  bytes: Uint8Array,
  versionOf = (envelopeVersion: string): string => envelopeVersion,
  readLarge: ReadLargeInteger = Number,
): ApiObject {
  const { apiVersion: envelopeVersion, kind, raw } = readUnknown(bytes);
  const apiVersion = versionOf(envelopeVersion);
  const object = readMessage(structNamed(`${apiVersion}.${kind}`), raw, readLarge);
  return withKind(object, kind, apiVersion) as unknown as ApiObject;
}

/** Encodes a canonical `object` as a message without an envelope, for use as a list item. */
export function encodeProtobufMessage(object: ApiObject): Uint8Array {
  writer.clear();
  writeStruct(writer, structNamed(schemaTypeOfObject(object)), object as unknown as JsonMap);
  return writer.finish();
}

/**
 * Returns the chunks of an encoded list. `items` are chunks from `protobufListItem`, which may be
 * concatenated.
 */
export function encodeProtobufList(
  head: { readonly kind: string; readonly apiVersion: string; readonly metadata: object },
  items: readonly Uint8Array[],
): readonly Uint8Array[] {
  writer.clear();
  writer.message(1, () => writeStruct(writer, structNamed('meta/v1.ListMeta'), head.metadata as JsonMap));
  return unknownAround(head.apiVersion, head.kind, [writer.finish(), ...items]);
}

/** Returns the chunks that embed an encoded message in a list. */
export function protobufListItem(message: Uint8Array): readonly Uint8Array[] {
  writer.clear();
  writer.fieldHeader(2, message.length);
  return [writer.finish(), message];
}

/**
 * Returns the schema type of an object. Types that belong to no group are in `meta/v1`. The discovery
 * documents of the core group have no `apiVersion`.
 */
export function schemaTypeOfObject({ apiVersion = 'v1', kind }: Partial<ApiObject>): string {
  const isMeta =
    apiVersion === 'meta.k8s.io/v1' || kind === 'Status' || (apiVersion === 'v1' && kind?.startsWith('API'));
  return isMeta ? `meta/v1.${kind}` : `${apiVersion}.${kind}`;
}

/** Puts `kind` and `apiVersion` first, as in all other objects. */
function withKind(object: JsonMap, kind: string, apiVersion: string): JsonMap {
  return { kind, apiVersion, ...object };
}
