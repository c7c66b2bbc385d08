import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { canonicalize } from '../../src/api/schema/canonical.ts';
import { readJson } from '../../src/api/schema/json-reader.ts';
import { decodeJson, decodeYaml } from '../../src/api/schema/decode.ts';
import type { FieldValidation } from '../../src/api/schema/decode.ts';

function decode(text: string, type = 'v1.Pod', mode: FieldValidation = 'Strict'): unknown {
  const decoded = decodeJson(encodeUtf8(text), type, mode);
  return decoded.ok ? decoded.value.object : decoded.error.message;
}

describe('a JSON body', () => {
  it('is normalized to the JSON that the Go struct would produce', () => {
    const text =
      '{"spec":{"containers":[{"image":"i","name":"c","stdin":false,"env":[]}]},"metadata":{"creationTimestamp":null}}';
    expect(JSON.stringify(decode(text))).toBe(
      '{"kind":"Pod","apiVersion":"v1","metadata":{},"spec":{"containers":[{"name":"c","image":"i","resources":{}}]},"status":{}}',
    );
  });

  it.each([
    [
      '{"spec":{"nodeName":3}}',
      'json: cannot unmarshal number into Go struct field PodSpec.spec.nodeName of type string',
    ],
    [
      '{"spec":{"containers":[{"name":"c","tty":"x"}]}}',
      'json: cannot unmarshal string into Go struct field Container.spec.containers.tty of type bool',
    ],
    [
      '{"metadata":{"labels":["a"]}}',
      'json: cannot unmarshal array into Go struct field ObjectMeta.metadata.labels of type map[string]string',
    ],
    [
      '{"spec":{"containers":[{"name":"c","resources":{"limits":{"cpu":"x"}}}]}}',
      "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
    ],
    [
      '{"spec":{"bogus":1,"containers":[{"x":1}]}}',
      'strict decoding error: unknown field "spec.bogus", unknown field "spec.containers[0].x"',
    ],
    ['{"spec":{},"spec":{}}', 'strict decoding error: duplicate field "spec"'],
  ])('%s is rejected', (text, message) => {
    expect(decode(text)).toBe(`Pod in version "v1" cannot be handled as a Pod: ${message}`);
  });

  it('is decoded as an options type, with errors that name no object', () => {
    expect(decode('nope', 'meta/v1.DeleteOptions')).toBe(
      "couldn't get version/kind; json parse error: invalid character 'o' in literal null (expecting 'u')",
    );
    expect(
      decode(
        '{"kind":"DeleteOptions","apiVersion":"apps/v1","gracePeriodSeconds":0}',
        'meta/v1.DeleteOptions',
      ),
    ).toEqual({
      kind: 'DeleteOptions',
      apiVersion: 'apps/v1',
      gracePeriodSeconds: 0,
    });
  });

  it('is unchanged by a second canonicalization', async () => {
    const spec = fc.record(
      {
        nodeName: fc.string(),
        hostNetwork: fc.boolean(),
        priority: fc.integer({ min: -10, max: 10 }),
        nodeSelector: fc.dictionary(fc.string(), fc.string()),
        containers: fc.array(
          fc.record({ name: fc.string(), command: fc.array(fc.string()) }, { requiredKeys: [] }),
        ),
      },
      { requiredKeys: [] },
    );
    await fc.assert(
      fc.property(spec, (one) => {
        const once = canonicalize({ kind: 'Pod', apiVersion: 'v1', spec: one }, 'v1.Pod');
        if (!once.ok) throw new Error(once.error);
        const twice = canonicalize(once.value.value, 'v1.Pod');
        expect(twice.ok && JSON.stringify(twice.value.value)).toBe(JSON.stringify(once.value.value));
      }),
    );
  });
});

describe('a YAML body', () => {
  it('is decoded like JSON', () => {
    const text = 'kind: ConfigMap\nmetadata: {name: a}\ndata:\n  k: "1"\n  k: "2"\n';
    const decoded = decodeYaml(encodeUtf8(text), 'v1.ConfigMap', 'Warn');
    expect(decoded).toMatchObject({
      value: {
        object: { metadata: { name: 'a' }, data: { k: '2' } },
        warnings: ['line 5: key "k" already set in map'],
      },
    });
    expect(decodeYaml(encodeUtf8('a: ]'), 'v1.ConfigMap', 'Warn').ok).toBe(false);
  });
});

describe('the JSON reader', () => {
  it.each([
    ['', 'unexpected end of JSON input'],
    ['{', 'unexpected end of JSON input'],
    ['hello', "invalid character 'h' looking for beginning of value"],
    ['{"a" 1}', "invalid character '1' after object key"],
    ['{"a":1 "b"}', "invalid character '\"' after object key:value pair"],
    ['{a:1}', "invalid character 'a' looking for beginning of object key string"],
    ['[1 2]', "invalid character '2' after array element"],
    ['{} x', "invalid character 'x' after top-level value"],
    ['"\\q"', "invalid character 'q' in string escape code"],
    ['"\\u12g4"', "invalid character 'g' in \\u hexadecimal character escape"],
    ['"a\nb"', "invalid character '\\x0a' in string literal"],
    ['-', 'unexpected end of JSON input'],
    ['['.repeat(10_050), "invalid character '[' exceeded max depth"],
  ])('%.20s: %s', (text, message) => {
    expect(readJson(text)).toEqual({ ok: false, error: message });
  });

  it('agrees with JSON.parse and reports every duplicate key', async () => {
    await fc.assert(
      fc.property(fc.json(), (text) => {
        // fc.json writes each integer above 2^53 as the shortest representation of a float.
        const isInt64 = (one) => Math.abs(one) > Number.MAX_SAFE_INTEGER && Math.abs(one) < 2 ** 63;
        const expected = JSON.parse(text, (_, one) =>
          typeof one === 'number' && isInt64(one) ? BigInt(String(one)) : one,
        );
        expect(readJson(text)).toEqual({
          ok: true,
          value: { value: expected, duplicates: [] },
        });
        const twice = readJson(`{"x":${text},"x":${text}}`);
        expect(twice).toEqual({
          ok: true,
          value: { value: { x: expected }, duplicates: ['x'] },
        });
      }),
    );
  });
});

it.each([
  [
    '"unknown":1,"replicas":2,"replicas":3',
    ['unknown field "spec.unknown"', 'duplicate field "spec.replicas"'],
  ],
  [
    '"replicas":2,"replicas":3,"unknown":1',
    ['duplicate field "spec.replicas"', 'unknown field "spec.unknown"'],
  ],
  ['"unknown":{"a":1,"a":2},"unknown":2', ['unknown field "spec.unknown"']],
  ['"paused":true,"paused":true,"paused":true', ['duplicate field "spec.paused"']],
])('reports the strict errors of %s in document order, each once', (fields, warnings) => {
  const bytes = encodeUtf8(`{"spec":{${fields}}}`);
  expect(decodeJson(bytes, 'apps/v1.Deployment', 'Warn')).toMatchObject({ value: { warnings } });
});
