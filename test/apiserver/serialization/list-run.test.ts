import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { EncodedObject } from '../../../src/apiserver/serialization/encoded-object.ts';
import { json, prettyJson } from '../../../src/apiserver/serialization/json.ts';
import { protobuf } from '../../../src/apiserver/serialization/protobuf.ts';
import { yaml } from '../../../src/apiserver/serialization/yaml.ts';
import { ValueCodec } from '../../../src/apiserver/storage/stored-value.ts';
import { concatBytes, decodeUtf8, encodeUtf8, equalBytes } from '../../../src/base/bytes.ts';
import { finish } from '../../../src/base/sliced.ts';

const codec = new ValueCodec({}, 'application/json');
let revision = 0;

function configMap(): EncodedObject {
  revision++;
  const text = JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata: { name: `m${revision}` } });
  return new EncodedObject(codec, `/m${revision}`, encodeUtf8(text), revision);
}

const head = { kind: 'ConfigMapList', apiVersion: 'v1', metadata: {} };

it('encodes the current objects in order after any changes, whatever runs are cached', async () => {
  const place = fc.integer({ min: 0, max: 400 });
  const change = fc.record({ at: place, removed: fc.integer({ min: 0, max: 70 }), added: fc.nat(70) });
  await fc.assert(
    fc.property(fc.array(fc.array(change, { maxLength: 4 }), { maxLength: 12 }), (rounds) => {
      const objects = Array.from({ length: 300 }, configMap);
      for (const changes of [[], ...rounds]) {
        for (const { at, removed, added } of changes)
          objects.splice(at, removed, ...Array.from({ length: added }, configMap));
        const list = JSON.parse(decodeUtf8(concatBytes(finish(json.encodeList(head, objects))))) as {
          items: unknown[];
        };
        expect(list.items).toEqual(
          objects.map((each) => ({
            metadata: { name: each.key.slice(1), resourceVersion: String(each.revision) },
          })),
        );
        const whole = { ...head, items: objects.map(({ object }) => object) };
        expect(
          equalBytes(concatBytes(finish(protobuf.encodeList(head, objects))), protobuf.encode(whole)),
        ).toBe(true);
      }
    }),
  );
});

it.each([json, protobuf])('does not encode unchanged objects again: $contentType', (serializer) => {
  const objects = Array.from({ length: 300 }, configMap);
  const before = finish(serializer.encodeList(head, objects));
  objects[100] = configMap();
  const after = finish(serializer.encodeList(head, objects));
  expect(
    after.filter((piece) => !before.some((one) => one.buffer === piece.buffer)).length,
  ).toBeLessThanOrEqual(3);
});

it.each([json, protobuf])('pauses only while it encodes many new objects: $contentType', (serializer) => {
  const objects = Array.from({ length: 2000 }, configMap);
  const countPauses = () => [...serializer.encodeList(head, objects)].length;
  expect([countPauses(), countPauses()]).toEqual([3, 0]);
});

it.each([0, 1, 130])('formats a list of %d objects run by run as it would format the whole', (length) => {
  const objects = Array.from({ length }, configMap);
  const whole = { ...head, items: objects.map(({ object: { metadata } }) => ({ metadata })) };
  for (const serializer of [prettyJson, yaml]) {
    const pieces = finish(serializer.encodeList(head, objects));
    expect(decodeUtf8(concatBytes(pieces))).toBe(decodeUtf8(serializer.encode(whole)));
  }
});

it.each([json, protobuf])('slices a short list of large objects as $contentType', (serializer) => {
  const value = codec.encode({ ...configMap().object, data: { large: 'x'.repeat(600_000) } });
  const objects = Array.from({ length: 6 }, (_, i) => new EncodedObject(codec, `/large${i}`, value, 1));
  expect([...serializer.encodeList(head, objects)]).toHaveLength(3);
});
