import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, it, vi } from 'vitest';

import { emptyBytes } from '../../../src/base/bytes.ts';
import { gzipIfLarge } from '../../../src/platform/os/http/gzip.ts';
import { configMap, configMaps, Harness } from '../harness.ts';

const headers = { 'accept-encoding': 'br, gzip' };
let harness: Harness;

beforeAll(async () => {
  harness = await Harness.start({ more: { compress: gzipIfLarge } });
  await harness.must('POST', configMaps, configMap('long', { a: 'x'.repeat(128 * 1024) }));
  await harness.must('POST', configMaps, configMap('short', { a: 'x'.repeat(127 * 1024) }));
});

it.each([configMaps, `${configMaps}/long`])('compresses %s for a client that accepts gzip', async (path) => {
  const response = await harness.respond('GET', path, undefined, { headers });
  expect(response.headers).toMatchObject({ 'content-encoding': 'gzip', vary: 'Accept-Encoding' });
  expect(response.headers).not.toHaveProperty('content-length');
  const bytes = await buffer(response.body as AsyncIterable<Uint8Array>);
  expect(gunzipSync(bytes).toString()).toBe((await harness.get(path)).text);
});

it.each([
  [`${configMaps}/short`, 'gzip'],
  [`${configMaps}?watch=true`, 'gzip'],
  [configMaps, 'gzip;q=0'],
])('does not compress %s for Accept-Encoding %s', async (path, accepted) => {
  const response = await harness.respond('GET', path, undefined, {
    headers: { 'accept-encoding': accepted },
  });
  expect(response.headers).not.toHaveProperty('content-encoding');
});

it('compresses little more than is read, and closes the source when the client disconnects', async () => {
  const chunk = randomBytes(64 * 1024);
  const source = { chunks: 0, isClosed: false };
  async function* body(): AsyncGenerator<Uint8Array> {
    try {
      for (; source.chunks < 1000; source.chunks++) yield chunk;
    } finally {
      source.isClosed = true;
    }
  }
  const response = gzipIfLarge(
    { method: 'GET', path: '/', headers, body: emptyBytes },
    { status: 200, headers: { 'content-length': String(1000 * chunk.length) }, body: body() },
  );
  const reader = (response.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
  await reader.next();
  await sleep(50);
  expect(source.chunks).toBeLessThan(8);
  await reader.return?.();
  await vi.waitFor(() => expect(source.isClosed).toBe(true));
});

it('compresses a shared chunk once, wherever it is in a response', async () => {
  const [shared, own] = [Buffer.from('shared'.repeat(30_000)), Buffer.from('own')];
  const compressed = async (...chunks: readonly Buffer[]): Promise<readonly Uint8Array[]> => {
    const whole = Buffer.concat(chunks);
    const { body } = gzipIfLarge(
      { method: 'GET', path: '/', headers, body: emptyBytes },
      { status: 200, headers: { 'content-length': String(whole.length) }, body: Readable.from(chunks) },
    );
    const pieces = (await Readable.from(body as AsyncIterable<Uint8Array>).toArray()) as Uint8Array[];
    expect(gunzipSync(Buffer.concat(pieces)).equals(whole)).toBe(true);
    return pieces;
  };
  const [, first] = await compressed(shared, own);
  const [, , second] = await compressed(own, shared, Buffer.alloc(0));
  expect(second).toBe(first);
});
