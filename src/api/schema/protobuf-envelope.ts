import { equalBytes } from '../../base/bytes.ts';
import { ProtoReader, ProtoWriter } from '../../base/protobuf.ts';

/**
 * The envelope of `application/vnd.kubernetes.protobuf`: four bytes `k8s\0`, then runtime.Unknown
 * { 1: typeMeta { 1: apiVersion, 2: kind }, 2: raw, 3: contentEncoding, 4: contentType }.
 */

export interface Unknown {
  readonly apiVersion: string;
  readonly kind: string;
  readonly raw: Uint8Array;
}

const magic = new Uint8Array([0x6b, 0x38, 0x73, 0x00]);

export function startsWithMagic(bytes: Uint8Array): boolean {
  return equalBytes(bytes.subarray(0, magic.length), magic);
}

/**
 * Decodes an envelope. `bytes` must start with the magic prefix.
 *
 * @throws ProtoError
 */
export function readUnknown(bytes: Uint8Array): Unknown {
  const reader = new ProtoReader(bytes.subarray(magic.length));
  let apiVersion = '';
  let kind = '';
  let raw: Uint8Array = new Uint8Array(0);
  for (let number = reader.tag(); number !== 0; number = reader.tag()) {
    if (number === 1) {
      const meta = reader.message();
      for (let inner = meta.tag(); inner !== 0; inner = meta.tag()) {
        if (inner === 1) apiVersion = meta.string();
        else if (inner === 2) kind = meta.string();
        else meta.skip();
      }
    } else if (number === 2) {
      raw = reader.bytes();
    } else {
      reader.skip();
    }
  }
  return { apiVersion, kind, raw };
}

/** Writes an envelope around the output of `writeRaw`. */
export function writeUnknown(
  writer: ProtoWriter,
  apiVersion: string,
  kind: string,
  writeRaw: () => void,
): Uint8Array {
  writeType(writer, apiVersion, kind);
  writer.message(2, writeRaw);
  writer.literal(emptyLastFields);
  return writer.finish();
}

/** Returns the chunks of an envelope around `raw`, without copying it. */
export function unknownAround(
  apiVersion: string,
  kind: string,
  raw: readonly Uint8Array[],
): readonly Uint8Array[] {
  const writer = new ProtoWriter();
  writeType(writer, apiVersion, kind);
  writer.fieldHeader(
    2,
    raw.reduce((sum, { length }) => sum + length, 0),
  );
  return [writer.finish(), ...raw, emptyLastFields];
}

/** Go always writes the empty contentEncoding and contentType fields. */
const emptyLastFields = new Uint8Array([0x1a, 0, 0x22, 0]);

function writeType(writer: ProtoWriter, apiVersion: string, kind: string): void {
  writer.literal(magic);
  writer.message(1, () => {
    writer.elementString(1, apiVersion);
    writer.elementString(2, kind);
  });
}
