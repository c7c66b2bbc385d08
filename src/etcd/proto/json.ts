import { must } from '../../base/assert.ts';
import { decodeBase64, unwrapBase64 } from '../../base/base64.ts';
import { enumOf, type Field, messageOf, type MessageType, propertyOf } from '../../grpc/message-type.ts';
import { JsonError, type JsonNode } from './json-reader.ts';

/**
 * Converts messages to and from JSON by protobuf's JSON mapping, as etcd's gateway configures it. Output uses
 * the field names of the .proto file, strings for 64-bit integers, names for enums and base64 for bytes, and
 * omits zero values. Input may also use `camelCase` names, numbers instead of strings, and URL-safe base64.
 * Unknown fields are ignored.
 */

type TableField = MessageType<object>['fields'][number];

/** Converts a message to a value for JSON.stringify. */
export function toJson<T extends object>(type: MessageType<T>, value: T): Record<string, unknown> {
  const json: Record<string, unknown> = {};
  for (const field of type.fields) {
    const one = (value as Record<string, unknown>)[field.property];
    if (field.repeated) {
      const list = one as readonly unknown[];
      if (list.length > 0) json[field.protoName] = list.map((item) => oneToJson(field, item));
    } else if (one !== undefined && (field.oneof !== undefined || !isZero(one))) {
      json[field.protoName] = oneToJson(field, one);
    }
  }
  return json;
}

function isZero(value: unknown): boolean {
  if (value instanceof Uint8Array) return value.length === 0;
  return value === 0 || value === 0n || value === false || value === '';
}

function oneToJson(field: Field, value: unknown): unknown {
  const message = messageOf(field);
  if (message !== undefined) return toJson(message, value as object);
  const enumeration = enumOf(field);
  if (enumeration !== undefined) {
    const found = Object.entries(enumeration.values).find(([, number]) => number === value);
    return found === undefined ? value : found[0];
  }
  switch (field.type) {
    case 'bytes':
      return (value as Uint8Array).toBase64();
    case 'int64':
    case 'uint64':
    case 'int64Id':
    case 'uint64Id':
      return String(value as bigint | number);
    default:
      return value;
  }
}

/** Converts a JSON value to a message. @throws JsonError with the text of Go's protojson */
export function fromJson<T extends object>(type: MessageType<T>, node: JsonNode): Partial<T> {
  if (node.type !== 'object') throw unexpected(node);
  const value: Record<string, unknown> = {};
  const set = new Set<string>();
  for (const [name, member] of node.members) {
    if (name.surrogateError !== undefined) throw name.surrogateError();
    const { string: fieldName } = name;
    const field = type.fields.find((known) => known.protoName === fieldName || known.property === fieldName);
    if (field === undefined) {
      validateIgnored(member);
      continue;
    }
    if (set.has(field.property))
      throw new JsonError(`proto: (line ${name.position}): duplicate field ${name.text}`);
    set.add(field.property);
    if (member.type === 'null') continue;
    if (field.oneof !== undefined) {
      if (set.has(`oneof ${field.oneof}`)) {
        throw new JsonError(
          `proto: (line ${name.position}): error parsing ${name.text}, oneof ${type.name}.${field.oneof} is already set`,
        );
      }
      set.add(`oneof ${field.oneof}`);
    }
    if (field.repeated) {
      if (member.type !== 'array') throw unexpected(member);
      value[field.property] = member.items
        .map((item) => oneFromJson(field, item))
        .filter((item) => item !== undefined);
    } else {
      const one = oneFromJson(field, member);
      if (one !== undefined) value[field.property] = one;
    }
  }
  return value as Partial<T>;
}

/** Validates the value of an unknown field, which must be well-formed even though it is ignored. */
function validateIgnored(node: JsonNode): void {
  if (node.type === 'string' && node.surrogateError !== undefined) throw node.surrogateError();
  if (node.type === 'array') node.items.forEach(validateIgnored);
  if (node.type !== 'object') return;
  for (const [name, member] of node.members) {
    validateIgnored(name);
    validateIgnored(member);
  }
}

/** Converts one field value. Returns undefined for an unknown enum name, which is ignored. */
function oneFromJson(field: TableField, node: JsonNode): unknown {
  if (node.type === 'string' && node.surrogateError !== undefined) throw node.surrogateError();
  const message = messageOf(field);
  if (message !== undefined) return fromJson(message, node);
  const enumeration = enumOf(field);
  if (enumeration !== undefined) {
    const { values } = enumeration;
    if (node.type === 'string') return Object.hasOwn(values, node.string) ? values[node.string] : undefined;
    return Number(integer(field, node, 'enum', -(2n ** 31n), 2n ** 31n - 1n));
  }
  switch (field.type) {
    case 'bool':
      if (node.type !== 'true' && node.type !== 'false') throw invalid(field, node, 'bool');
      return node.type === 'true';
    case 'string':
      if (node.type !== 'string') throw invalid(field, node, 'string');
      return node.string;
    case 'bytes': {
      const decoded = node.type === 'string' ? decodeBase64(unwrapBase64(node.string)) : undefined;
      if (decoded === undefined) throw invalid(field, node, 'bytes');
      return decoded;
    }
    case 'int32':
      return Number(integer(field, node, 'int32', -(2n ** 31n), 2n ** 31n - 1n));
    case 'uint32':
      return Number(integer(field, node, 'uint32', 0n, 2n ** 32n - 1n));
    case 'int64':
      return numberIfExact(integer(field, node, 'int64', -(2n ** 63n), 2n ** 63n - 1n));
    case 'uint64':
      return numberIfExact(integer(field, node, 'uint64', 0n, 2n ** 64n - 1n));
    case 'int64Id':
      return integer(field, node, 'int64', -(2n ** 63n), 2n ** 63n - 1n);
    default:
      return integer(field, node, 'uint64', 0n, 2n ** 64n - 1n);
  }
}

/** A larger value stays a bigint for the encoder, because 2^63 - 1 would be rounded to a negative int64. */
function numberIfExact(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/**
 * The limit on a number's exponent and on its digit count. Numbers beyond it are rejected as 64-bit integers.
 */
const exponentMax = 40;

function integer(field: TableField, node: JsonNode, type: string, min: bigint, max: bigint): bigint {
  const text = node.type === 'string' ? node.string : node.type === 'number' ? node.text : '';
  const value = integerOf(text);
  if (value === undefined || value < min || value > max) throw invalid(field, node, type);
  return value;
}

/** Parses an integer, which may be written as `12` or as `1.2e1`. */
function integerOf(text: string): bigint | undefined {
  const parts = /^(-?)(0|[1-9][0-9]*)(?:\.([0-9]+))?(?:[eE]([+-]?[0-9]+))?$/.exec(text);
  if (parts === null) return undefined;
  const fraction = (parts[3] ?? '').replace(/0+$/, '');
  const exponent = Number(parts[4] ?? 0);
  const digits = `${must(parts[2])}${fraction}`;
  if (/^0*$/.test(digits)) return 0n;
  if (Math.abs(exponent) > exponentMax || digits.length > exponentMax) return undefined;
  const zeros = exponent - fraction.length;
  const whole = zeros >= 0 ? `${digits}${'0'.repeat(zeros)}` : digits.slice(0, zeros);
  if (zeros < 0 && /[^0]/.test(digits.slice(zeros))) return undefined;
  const value = BigInt(whole === '' ? '0' : whole);
  return parts[1] === '-' ? -value : value;
}

function invalid({ protoName }: TableField, node: JsonNode, type: string): JsonError {
  return new JsonError(
    `proto: (line ${node.position}): invalid value for ${type} field ${propertyOf(protoName)}: ${tokenOf(node)}`,
  );
}

function unexpected(node: JsonNode): JsonError {
  if (node.type === 'string' && node.surrogateError !== undefined) return node.surrogateError();
  return new JsonError(`proto: syntax error (line ${node.position}): unexpected token ${tokenOf(node)}`);
}

/** Returns the token that Go has read when it detects a type mismatch. */
function tokenOf({ type, text }: JsonNode): string {
  return type === 'object' || type === 'array' ? text[0]! : text;
}
