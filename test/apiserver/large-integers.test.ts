import { beforeAll, describe, expect, it } from 'vitest';

import { valueOfJson, jsonOfValue } from '../../src/api/cel/json-values.ts';
import { parseManifests } from '../../src/api/manifest.ts';
import { decodeProtobuf, decodeProtobufObject, encodeProtobuf } from '../../src/api/protobuf.ts';
import { encodeUtf8 } from '../../src/base/bytes.ts';
import { Harness } from './harness.ts';
import type { Answer } from './harness.ts';
import { settle } from './test-platform.ts';

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const counters = '/apis/example.com/v1/counters';
const int64Max = '9223372036854775807';
const refusal = (integer: string): string => `the integer ${integer} is beyond 2^53`;

const definition = (count: string): string => `{
  "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "counters.example.com"},
  "spec": {"group": "example.com", "scope": "Cluster", "names": {"plural": "counters", "kind": "Counter"}, "versions": [
    {"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema":
      {"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": {"count": {"type": "integer", ${count}}}}}}]}}`;
const bounded = definition(`"maximum": ${int64Max}, "minimum": -9223372036854775808`);

const counter = (name: string, value: string): string =>
  `{"apiVersion": "example.com/v1", "kind": "Counter", "metadata": {"name": "${name}"}, "maximum": ${value}}`;

let harness: Harness;

function send(method: string, path: string, type: string, text: string): Promise<Answer> {
  const headers = { 'content-type': `application/${type}` };
  return harness.call(method, `${path}?dryRun=All&fieldManager=m`, undefined, {
    headers,
    raw: encodeUtf8(text),
  });
}

beforeAll(async () => {
  harness = await Harness.start();
  await harness.must('POST', definitions, undefined, { raw: encodeUtf8(bounded) });
  await settle();
  await harness.must('POST', counters, undefined, { raw: encodeUtf8(counter('a', '1')) });
});

describe.each<[string, string, string, (value: string) => string]>([
  ['POST', '', 'json', (value) => counter('b', value)],
  ['POST', '', 'yaml', (value) => counter('b', value)],
  ['PATCH', '/a', 'merge-patch+json', (value) => `{"maximum": ${value}}`],
  ['PATCH', '/a', 'json-patch+json', (value) => `[{"op": "add", "path": "/maximum", "value": ${value}}]`],
  ['PATCH', '/b', 'apply-patch+yaml', (value) => counter('b', value)],
])('a custom resource by %s%s of %s', (method, name, type, bodyOf) => {
  it('is refused sooner than rounded', async () => {
    for (const value of ['9007199254740993', '4611686018427387904', int64Max, '-9223372036854775808']) {
      const { status, json } = await send(method, counters + name, type, bodyOf(value));
      expect([status, json['message']]).toEqual([400, expect.stringContaining(refusal(value))]);
    }
  });

  it('keeps large numbers that come back as from the real server', async () => {
    for (const [sent, shown = sent] of [
      ['1700000000000000000'],
      ['1e300', '1e+300'],
      ['9007199254740993.0', '9007199254740992'],
      ['9223372036854775808', '9223372036854776000'],
    ]) {
      expect((await send(method, counters + name, type, bodyOf(sent!))).text).toContain(`"maximum":${shown}`);
    }
  });
});

it('takes any bound of a schema, but no default that would be rounded', async () => {
  const apply = (text: string): Promise<Answer> =>
    send('PATCH', `${definitions}/counters.example.com`, 'apply-patch+yaml', text);
  expect((await apply(bounded)).text).toContain('"maximum":9223372036854776000');
  expect((await apply(definition(`"default": ${int64Max}`))).text).toContain(refusal(int64Max));
});

it('refuses protobuf that would be rounded, unless it is stored already', () => {
  const revision = { kind: 'ControllerRevision', apiVersion: 'apps/v1', metadata: {}, revision: 1 };
  const type = 'apps/v1.ControllerRevision';
  const large = encodeProtobuf({ ...revision, revision: 2 ** 60 }, type);
  const even = Buffer.from(encodeProtobuf({ ...revision, data: { a: 9_007_199_254_740_992 } }, type));
  const odd = Buffer.from(even.toString('latin1').replace('992}', '993}'), 'latin1');
  for (const bytes of [large, odd]) {
    expect(decodeProtobuf(bytes, type)).toMatchObject({
      error: { message: expect.stringContaining('2^53') },
    });
    expect(decodeProtobufObject(bytes).kind).toBe('ControllerRevision');
  }
});

it('lets no policy make an integer that would be rounded', () => {
  expect(() => jsonOfValue(BigInt(int64Max))).toThrow(refusal(int64Max));
  expect(jsonOfValue(valueOfJson(1e300))).toBe(1e300);
});

it('rounds nothing in a manifest before the server sees it', () => {
  expect(parseManifests(bounded, 'a.yaml').ok).toBe(true);
  expect(parseManifests(counter('a', int64Max), 'a.yaml')).toMatchObject({
    error: expect.stringContaining(`a.yaml:1: ${refusal(int64Max)}`),
  });
});
