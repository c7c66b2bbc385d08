import { expect, it } from 'vitest';

import { resetWithdrawnServers } from '../../src/cluster/agent/server-resets.ts';
import { createFakePlatform } from '../client/fake-platform.ts';

function start() {
  const platform = createFakePlatform();
  const metadata = { namespace: 'default', labels: { 'kubernetes.io/service-name': 'kubernetes' } };
  const proxy = { behindMillis: 0 };
  const resets = [];
  let slice, handler;
  const slices = { lister: { list: () => [slice] }, addHandler: (each) => (handler = each) };
  const reset = async ({ host, port }) => void resets.push(`${host}:${port}`);
  void resetWithdrawnServers(platform, { slices, proxy, reset }, new AbortController().signal);
  async function list(hosts, millis) {
    slice = {
      metadata,
      ports: [{ port: 6443 }],
      endpoints: hosts.map((n) => ({ addresses: [`10.0.0.${n}`] })),
    };
    handler.added(slice);
    await platform.clock.advance(millis);
    return resets;
  }
  return { list, proxy };
}

it('resets the connections to a withdrawn server once, after it could drain them', async () => {
  const { list } = start();
  await list([1, 2, 3], 9000);
  expect(await list([1, 2], 1500)).toEqual([]);
  expect(await list([1, 2], 1000)).toEqual(['10.0.0.3:6443']);
  expect(await list([1, 2], 9000)).toHaveLength(1);
});

it('spares a server that returns, and waits until the rules no longer lead to a lost one', async () => {
  const { list, proxy } = start();
  await list([1, 2, 3], 0);
  await list([1], 1000);
  proxy.behindMillis = 1;
  expect(await list([1, 2], 9000)).toEqual([]);
  proxy.behindMillis = 0;
  expect(await list([1, 2], 500)).toEqual(['10.0.0.3:6443']);
});
