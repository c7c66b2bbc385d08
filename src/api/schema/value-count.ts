import { ProtoError, ProtoReader, wire } from '../../base/protobuf.ts';
import { nestingMax } from '../formats/nesting.ts';
import { isKnownType, structNamed } from './library.ts';
import { readUnknown, startsWithMagic } from './protobuf-envelope.ts';
import { variantNumbers } from './protobuf-reader.ts';
import type { FieldType, Struct } from './schema.ts';

/**
 * Counts values, which are fields, map entries and list items at any depth. They determine the cost of an
 * object far more than its bytes do. Encoded objects are counted without being decoded.
 */

/** Counts the values within a decoded value. */
export function countValues(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  let count = 0;
  if (Array.isArray(value)) for (const item of value) count += 1 + countValues(item);
  else for (const key in value) count += 1 + countValues((value as Record<string, unknown>)[key]);
  return count;
}

const [space, quote, comma, backslash] = [0x20, 0x22, 0x2c, 0x5c];
const [listStart, listEnd, mapStart, mapEnd] = [0x5b, 0x5d, 0x7b, 0x7d];

/** Counts the values in JSON text, which need not be valid, and finds how deeply they nest. */
export function measureJson(bytes: Uint8Array): { readonly count: number; readonly depthMax: number } {
  let [count, depth, depthMax] = [0, 0, 0];
  let isFirst = false;
  for (let at = 0; at < bytes.length; at++) {
    const code = bytes[at]!;
    if (code <= space) continue;
    if (code === comma || (isFirst && code !== listEnd && code !== mapEnd)) count++;
    isFirst = code === listStart || code === mapStart;
    if (isFirst) depthMax = Math.max(depthMax, ++depth);
    else if (code === listEnd || code === mapEnd) depth--;
    if (code !== quote) continue;
    for (at++; at < bytes.length && bytes[at] !== quote; at++) if (bytes[at] === backslash) at++;
  }
  return { count, depthMax };
}

/**
 * Counts the values in a protobuf envelope, up to its first error or until there are more than `max`. Scalar
 * fields are left out, because Go also sends those that are unset.
 */
export function countProtobufValues(bytes: Uint8Array, max: number): number {
  const counter = new ProtobufCounter(max);
  try {
    counter.envelope(bytes, 0);
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
  }
  return counter.count;
}

class ProtobufCounter {
  count = 0;
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  envelope(bytes: Uint8Array, depth: number): void {
    const { apiVersion, kind, raw } = readUnknown(bytes);
    const type = `${apiVersion}.${kind}`;
    if (isKnownType(type)) this.#struct(structNamed(type), new ProtoReader(raw), depth);
    // The decoder also accepts some other versions. A value takes at least two bytes.
    else this.count += raw.length >> 1;
  }

  #struct(struct: Struct, reader: ProtoReader, depth: number): void {
    if (depth > nestingMax) throw new ProtoError('protobuf message nests too deeply');
    for (let number = this.#tag(reader); number !== 0; number = this.#tag(reader)) {
      const part = struct.byNumber[number];
      if (part === undefined) reader.skip();
      else if ('inline' in part) this.#struct(part.inline, reader.message(), depth + 1);
      else {
        if (part.type.kind !== 'scalar') this.count++;
        this.#value(part.type, reader, depth + 1);
      }
    }
  }

  #value(type: FieldType, reader: ProtoReader, depth: number): void {
    if (reader.wireType !== wire.bytes) reader.skip();
    else if (type.kind === 'struct') this.#struct(type.struct, reader.message(), depth);
    else if (type.kind === 'list' && type.wrapped !== true) this.#value(type.element, reader, depth);
    else if (type.kind !== 'scalar' || type.scalar === 'raw' || type.scalar === 'FieldsV1')
      this.#wrapper(type, reader.message(), depth);
    // An integer of a packed list takes at least one byte.
    else if (type.scalar.startsWith('int')) this.count += reader.bytes().length;
    else reader.skip();
  }

  /** Counts within a map entry, a wrapped list, a variant or a raw value. */
  #wrapper(type: FieldType, reader: ProtoReader, depth: number): void {
    for (let number = this.#tag(reader), index = 0; number !== 0; number = this.#tag(reader)) {
      // The caller has counted the first two fields, such as a key and its value.
      if (++index > 2) this.count++;
      if ((type.kind === 'map' && number === 2) || (type.kind === 'list' && number === 1))
        this.#value(type.element, reader, depth);
      else if (
        type.kind === 'variant' &&
        (number === variantNumbers(type)[0] || (type.form === 'object|array' && number === 2))
      )
        this.#value(type.object, reader, depth);
      else if (type.kind === 'scalar' && number === 1) this.#raw(reader.bytes(), depth);
      else reader.skip();
    }
  }

  #raw(bytes: Uint8Array, depth: number): void {
    this.count++;
    if (startsWithMagic(bytes)) this.envelope(bytes, depth);
    else this.count += measureJson(bytes).count;
  }

  #tag(reader: ProtoReader): number {
    return this.count > this.#max ? 0 : reader.tag();
  }
}
