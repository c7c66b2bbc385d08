import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:http2';

import { expect, it, onTestFinished } from 'vitest';

import { withHttp2 } from '../../src/cluster/http2.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { UnfinishedBodies, unfinishedBytesMax } from '../../src/platform/unfinished-bodies.ts';

const chunk = new Uint8Array(unfinishedBytesMax / 16);

it('drops the oldest body of the client that holds the most', () => {
  const bodies = new UnfinishedBodies();
  const dropped: unknown[] = [];
  const other = bodies.open('other', () => dropped.push('other'));
  for (const byte of [1, 2, 3]) other.append(Uint8Array.of(byte));
  for (let i = 0; i < 17; i++) bodies.open('greedy', () => dropped.push(i)).append(chunk);
  expect(dropped).toEqual([0, 1]);
  expect([...other.take()]).toEqual([1, 2, 3]);
});

it.each(['HTTP/1.1', 'HTTP/2'])(
  'responds with 429 to stalled uploads beyond the limit over %s',
  async (protocol) => {
    const listener = await withHttp2(createOsPlatform({ hostname: 'test' })).network.http.serve(
      { host: '127.0.0.1', port: 0 },
      async ({ body }) => ({
        status: body.length === chunk.length ? 200 : 400,
        headers: {},
        body: new Uint8Array(),
      }),
      { tls: 'none' },
    );
    const session = connect(`http://127.0.0.1:${listener.address.port}`, { maxSessionMemory: 200 });
    onTestFinished(async () => {
      session.destroy();
      await listener.close();
    });
    const begin = () => {
      const upload =
        protocol === 'HTTP/2'
          ? session.request({ ':path': '/', ':method': 'POST' })
          : request({ ...listener.address, method: 'POST' });
      const status = once(upload, 'response').then(([head]) => head.statusCode ?? head[':status']);
      const sent = Promise.race([status, new Promise((resolve) => upload.write(chunk, resolve))]);
      return { sent, finish: () => (upload.end(), status) };
    };
    const uploads = Array.from({ length: 30 }, begin);
    await Promise.all(uploads.map(({ sent }) => sent));
    const statuses = [];
    for (const { finish } of uploads) statuses.push(await finish());
    expect(new Set(statuses)).toEqual(new Set([200, 429]));
    expect(await begin().finish()).toBe(200);
  },
);
