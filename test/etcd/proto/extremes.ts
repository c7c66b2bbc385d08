/** Derives extreme requests from the message tables. Requests are in the gateway's JSON form. */

import { ProtoWriter } from '../../../src/base/protobuf.ts';
import { enumOf, messageOf, type Field, type MessageType } from '../../../src/grpc/message-type.ts';

export const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');

const int32s = [-(2 ** 31), -1, 2 ** 31 - 1];
const naturals = [0n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n];
const int64s = [-(2n ** 63n), -(2n ** 53n) - 1n, -1n, ...naturals].map(String);
const uint64s = [...naturals, 2n ** 63n, 2n ** 64n - 1n].map(String);
/** The lengths exceed 8 and 16 bits. The second also exceeds the key sizes of LMDB and bbolt. */
const longTexts = [256, 65_536].map((length) => 'x'.repeat(length));
const scalars = {
  bool: [false, true],
  int32: int32s,
  int64: int64s,
  int64Id: int64s,
  uint64Id: uint64s,
  string: ['', '\0', '__proto__', '\uFEFF\u{10FFFF}', ...longTexts],
  bytes: ['', '\0', '\xff\xff', ...longTexts].map(base64),
};
/** Around the limit of operations in a transaction. */
const listLengths = [0, 128, 129];

/**
 * Returns the values that differ from `ordinary(type)` in one field, at any depth, each with the field's path.
 * It does not descend into a message that contains itself.
 */
export function extremesOf(
  type: MessageType<object>,
  ordinary: (type: MessageType<object>) => object,
  parents: readonly MessageType<object>[] = [],
): [path: string, value: object][] {
  if (parents.includes(type)) return [];
  const variants = type.fields.flatMap((field) => {
    const inner = messageOf(field);
    let values = inner
      ? extremesOf(inner, ordinary, [...parents, type])
      : scalarsOf(field).map((value) => [`=${JSON.stringify(value).slice(0, 24)}`, value]);
    if (field.repeated) {
      const element = inner ? ordinary(inner) : values[0][1];
      values = [
        ...values.map(([path, value]) => [path, [value]]),
        ...listLengths.map((length) => [`[${length}]`, Array.from({ length }, () => element)]),
      ];
    }
    const rest = { ...ordinary(type) };
    for (const { oneof, protoName } of type.fields)
      if (oneof !== undefined && oneof === field.oneof) delete rest[protoName];
    return values.map(([path, value]) => [
      `.${field.protoName}${path}`,
      { ...rest, [field.protoName]: value },
    ]);
  });
  return [['', ordinary(type)], ['={}', {}], ...variants];
}

function scalarsOf(field: Field): readonly unknown[] {
  const enumeration = enumOf(field);
  return enumeration ? [...Object.values(enumeration.values), ...int32s] : scalars[field.type];
}

/** Encodes a request as protobuf, without the conversions that the gateway uses. */
export function encodeRequest(type: MessageType<object>, request: object): Uint8Array {
  const writer = new ProtoWriter();
  for (const field of type.fields) {
    const inner = messageOf(field);
    for (const value of [request[field.protoName] ?? []].flat()) {
      if (inner) writer.elementBytes(field.number, encodeRequest(inner, value));
      else if (field.type === 'bytes') writer.elementBytes(field.number, Buffer.from(value, 'base64'));
      else if (field.type === 'string') writer.elementString(field.number, value);
      else writer.elementBig(field.number, BigInt(value));
    }
  }
  return writer.finish();
}
