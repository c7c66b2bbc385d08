import { describe, expect, it } from 'vitest';

import { decodeUtf8 } from '../../src/base/bytes.ts';
import { ProtoReader, wire } from '../../src/base/protobuf.ts';
import { openApiV2 } from '../../src/api/openapi/openapi.ts';
import { v2Protobuf } from '../../src/api/openapi/protobuf.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import { encodeOutline, entriesOf } from './openapi-outline.ts';

/** Returns the values of a message by field number. Length-delimited values are returned as bytes. */
function fieldsOf(bytes: Uint8Array): Map<number, (Uint8Array | bigint)[]> {
  const reader = new ProtoReader(bytes);
  const fields = new Map<number, (Uint8Array | bigint)[]>();
  for (let number = reader.tag(); number !== 0; number = reader.tag()) {
    const value = reader.wireType === wire.varint ? reader.uint64Big() : reader.bytes();
    fields.set(number, [...(fields.get(number) ?? []), value]);
  }
  return fields;
}

/** Descends into nested messages, following the first occurrence of each field number. */
const at = (bytes: Uint8Array, ...path: readonly number[]): Uint8Array =>
  path.reduce((message, number) => fieldsOf(message).get(number)![0] as Uint8Array, bytes);
const textAt = (bytes: Uint8Array, ...path: readonly number[]): string => decodeUtf8(at(bytes, ...path));

/** Returns the value of the map entry with the key `name`. */
function entry(map: Uint8Array, name: string, field = 1): Uint8Array {
  const pairs = fieldsOf(map).get(field)! as Uint8Array[];
  return at(
    pairs.find((pair) => textAt(pair, 1) === name)!,
    2,
  );
}

describe('OpenAPI v2 in protobuf', async () => {
  const document = openApiV2(builtinResources);
  const bytes = await encodeOutline(document, v2Protobuf);

  it('has every definition and every path', () => {
    expect(textAt(bytes, 1)).toBe('2.0');
    const names = (map: Uint8Array, field: number) =>
      (fieldsOf(map).get(field)! as Uint8Array[]).map((pair) => textAt(pair, 1));
    expect(names(at(bytes, 9), 1)).toEqual(Object.keys(entriesOf(document.schemas)));
    expect(names(at(bytes, 8), 2)).toEqual(Object.keys(entriesOf(document.paths)));
  });

  it('encodes the parts of a definition that clients use for validation', () => {
    const spec = entry(at(bytes, 9), 'io.k8s.api.core.v1.PodSpec');
    expect((fieldsOf(spec).get(19)! as Uint8Array[]).map((name) => decodeUtf8(name))).toEqual(['containers']);
    const containers = entry(at(spec, 25), 'containers');
    expect(textAt(containers, 22, 1)).toBe('array');
    expect(textAt(containers, 23, 1, 1)).toBe('#/definitions/io.k8s.api.core.v1.Container');
    const extensions = (fieldsOf(containers).get(31)! as Uint8Array[]).map((pair) => [
      textAt(pair, 1),
      textAt(pair, 2, 2),
    ]);
    expect(extensions).toContainEqual(['x-kubernetes-patch-merge-key', '"name"']);
    expect(textAt(entry(at(spec, 25), 'nodeSelector'), 21, 1, 22, 1)).toBe('string');
  });

  it('advertises fieldValidation on PATCH', () => {
    const patch = at(entry(at(bytes, 8), '/api/v1/namespaces/{namespace}/pods/{name}', 2), 8);
    const parameters = fieldsOf(patch).get(8)! as Uint8Array[];
    const query = parameters
      .filter((one) => fieldsOf(at(one, 1)).has(2))
      .map((one) => textAt(one, 1, 2, 3, 4));
    expect(query).toContain('fieldValidation');
    expect(textAt(patch, 13, 1)).toBe('x-kubernetes-action');
  });

  it('omits unknown keys and values of the wrong type', () => {
    const odd = { properties: 1, required: [2, 'size'], nullable: true, type: 'object' };
    const small = v2Protobuf.part('schemas', { odd, none: 3 });
    const definitions = fieldsOf(small).get(1)!;
    expect(definitions).toHaveLength(1);
    const fields = fieldsOf(entry(small, 'odd'));
    expect([...fields.keys()]).toEqual([19, 22]);
    expect(fields.get(19)).toHaveLength(1);
  });
});

it('omits schema keys that are named like Object.prototype properties', () => {
  expect(v2Protobuf.part('schemas', { Pot: { constructor: 1 } })).toEqual(
    v2Protobuf.part('schemas', { Pot: {} }),
  );
});
