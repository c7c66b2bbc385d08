import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { ProtoError, ProtoWriter } from '../../base/protobuf.ts';
import type { JsonMap } from './json.ts';
import { structNamed } from '../schema/library.ts';
import { readUnknown, startsWithMagic, unknownAround, writeUnknown } from '../schema/protobuf-envelope.ts';
import { readMessage } from '../schema/protobuf-reader.ts';
import { writeStruct } from '../schema/protobuf-writer.ts';
import { isReadAs, kindOfType, unrecognized, wrongKind } from '../schema/decode-errors.ts';
import type { Decoded } from '../schema/walker.ts';
import type { ApiError } from '../meta/status.ts';
import type { ApiObject } from '../types/meta.ts';

/** `application/vnd.kubernetes.protobuf` bodies of built-in kinds, read and written by the schema. */

/** Reads a body as `type` ('v1.ConfigMap', 'meta/v1.DeleteOptions'); the envelope must say the same kind. */
export function decodeProtobuf(bytes: Uint8Array, type: string): Result<Decoded, ApiError> {
  if (!startsWithMagic(bytes)) {
    const why = 'provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]';
    return err(unrecognized(why, bytes, type));
  }
  const wanted = kindOfType(type);
  try {
    const { apiVersion, kind, raw } = readUnknown(bytes);
    const isVersioned = !type.startsWith('meta/');
    if (kind !== wanted.kind || (isVersioned && !isReadAs(apiVersion, wanted))) {
      return err(wrongKind(apiVersion, kind, wanted));
    }
    return ok({
      object: withKind(
        readMessage(structNamed(type), raw, true),
        kind,
        isVersioned ? wanted.apiVersion : apiVersion,
      ),
      warnings: [],
    });
  } catch (problem) {
    if (problem instanceof ProtoError) return err(unrecognized(problem.message, bytes, type));
    throw problem;
  }
}

/** Reused, for it grows to the size of what it writes; what a very large object made of it is not kept. */
let writer = new ProtoWriter(16 * 1024);
const keptBytesMax = 1024 * 1024;

/** `object`, in canonical form, as a body; `type` is a schema type: 'v1.Pod'. */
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
  if (bytes.length > keptBytesMax) writer = new ProtoWriter(16 * 1024);
  return bytes;
}

/** What the store holds: an object of whatever kind its envelope says, in the version that `versionOf` makes of that. @throws ProtoError, AssertionError */
export function decodeProtobufObject(
  bytes: Uint8Array,
  versionOf = (said: string): string => said,
): ApiObject {
  const { apiVersion: said, kind, raw } = readUnknown(bytes);
  const apiVersion = versionOf(said);
  const object = readMessage(structNamed(`${apiVersion}.${kind}`), raw);
  return withKind(object, kind, apiVersion) as unknown as ApiObject;
}

/** `object`, in canonical form, as a message without an envelope: an item of a list. */
export function encodeProtobufMessage(object: ApiObject): Uint8Array {
  writer.clear();
  writeStruct(writer, structNamed(schemaTypeOfObject(object)), object as unknown as JsonMap);
  return writer.finish();
}

/** The pieces of a list around `items`, which are those of `protobufListItem`, joined or not. */
export function encodeProtobufList(
  head: { readonly kind: string; readonly apiVersion: string; readonly metadata: object },
  items: readonly Uint8Array[],
): readonly Uint8Array[] {
  writer.clear();
  writer.message(1, () => writeStruct(writer, structNamed('meta/v1.ListMeta'), head.metadata as JsonMap));
  return unknownAround(head.apiVersion, head.kind, [writer.finish(), ...items]);
}

/** The pieces of a message as it stands in a list. */
export function protobufListItem(message: Uint8Array): readonly Uint8Array[] {
  writer.clear();
  writer.announce(2, message.length);
  return [writer.finish(), message];
}

/**
 * The schema's name of an object's type. Types that belong to no group are in `meta/v1`. The discovery
 * documents of the core group have no `apiVersion`.
 */
export function schemaTypeOfObject({ apiVersion = 'v1', kind }: Partial<ApiObject>): string {
  const isMeta =
    apiVersion === 'meta.k8s.io/v1' || kind === 'Status' || (apiVersion === 'v1' && kind?.startsWith('API'));
  return isMeta ? `meta/v1.${kind}` : `${apiVersion}.${kind}`;
}

/** kind and apiVersion stand first, as everywhere. */
function withKind(object: JsonMap, kind: string, apiVersion: string): JsonMap {
  return { kind, apiVersion, ...object };
}
