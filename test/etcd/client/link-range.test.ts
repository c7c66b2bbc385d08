import { expect, it } from 'vitest';

import { LinkEtcdClient } from '../../../src/etcd/client/link-client.ts';
import { serveEtcdLink } from '../../../src/etcd/server/link-server.ts';

it.each([
  [2000, 1, [2000]],
  [4500, 1, [2000, 2000, 500]],
  [6, 1024 * 1024, [4, 2]],
])('a range of %i values of %i bytes crosses a link in parts of %j', async (count, bytes, expected) => {
  const value = new Uint8Array(bytes);
  const kvs = Array.from({ length: count }, (_, i) => ({ key: `k${i}`, value }));
  const sizes: number[] = [];
  const client = new LinkEtcdClient((events) => {
    const send = (message) => {
      sizes.push((message.kvs ?? message.value.kvs).length);
      queueMicrotask(() => events.message(message));
    };
    const server = serveEtcdLink({ range: async () => ({ kvs, count, more: false }) }, { send });
    return { send: (message) => server.message(message) };
  });
  const response = await client.range({ key: 'k', rangeEnd: 'l' });
  expect(sizes).toEqual(expected);
  expect(response.kvs.map(({ key }) => key)).toEqual(kvs.map(({ key }) => key));
  expect(response.count).toBe(count);
});
