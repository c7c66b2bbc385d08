import { beforeAll, expect, it } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { Harness, configMap, configMaps } from '../harness.ts';
import type { TestResponse } from '../harness.ts';

let h: Harness;
beforeAll(async () => {
  h = await Harness.start();
  await h.must('POST', configMaps, configMap('a', { key: '' }));
});

function send(method: string, name: string, type: string, text: string): Promise<TestResponse> {
  const options = { headers: { 'content-type': `application/${type}` }, raw: encodeUtf8(text) };
  return h.call(method, `${configMaps}${name}?dryRun=All&fieldManager=m`, undefined, options);
}

const whole = (text: string): string =>
  `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "b"}, "data": {"key": "${text}"}}`;
const part = (text: string): string => `{"data": {"key": "${text}"}}`;

it.each<[string, string, string, (text: string) => string]>([
  ['json', 'POST', '', whole],
  ['merge-patch+json', 'PATCH', '/a', part],
  ['strategic-merge-patch+json', 'PATCH', '/a', part],
  ['json-patch+json', 'PATCH', '/a', (text) => `[{"op": "add", "path": "/data/key", "value": "${text}"}]`],
])('half a surrogate pair in %s becomes U+FFFD', async (type, method, name, bodyOf) => {
  const { json } = await send(
    method,
    name,
    type,
    bodyOf(String.raw`\ud800\uD83D\ude00\uDC00 \\ud800\udc00 \ud7ff`),
  );
  expect(json['data']).toEqual({ key: '\ufffd😀\ufffd \\ud800\ufffd \ud7ff' });
});

it.each([
  ['yaml', 'POST', ''],
  ['apply-patch+yaml', 'PATCH', '/b'],
])('half a surrogate pair in %s is rejected', async (type, method, name) => {
  for (const half of [String.raw`\ud800`, String.raw`\U0000dc00`]) {
    const { json } = await send(method, name, type, `\n${whole(half)}`);
    expect(json['message']).toContain('yaml: line 2: found invalid Unicode character escape code');
  }
  expect((await send(method, name, type, whole(String.raw`😀\\ud800`))).status).toBe(201);
});
