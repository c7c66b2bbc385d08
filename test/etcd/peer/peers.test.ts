import { expect, it, vi } from 'vitest';

import { World } from '../../../sim/engine/world.ts';
import { Peers } from '../../../src/etcd/peer/peers.ts';
import type { MemberId } from '../../../src/raft/types.ts';
import { engine } from '../../sim/engine/engine.ts';

/**
 * Returns the removals that a member reports when the peer that it dials responds to its hello with
 * `response`.
 */
async function removalsAfter(response: unknown): Promise<unknown[]> {
  const world = new World({ seed: 1, engine });
  const address = { host: 'b', port: 2380 };
  const [onHello, removed] = [vi.fn(), vi.fn<(reason: string) => void>()];
  world.addHost('b', { identity: { user: 'b', groups: [] } }).boot(async ({ network }) => {
    await network.links.listen(address, (link) => ({
      message() {
        onHello();
        link.send(response);
      },
      closed() {},
    }));
  });
  world.addHost('a', { identity: { user: 'a', groups: [] } }).boot(async (platform) => {
    const peers = new Peers(platform, {
      clusterId: 'c',
      self: 'a' as MemberId,
      release: '1.0.0',
      listen: [],
      peer: () => undefined,
      isRemoved: () => false,
      receive() {},
      receiveSnapshot: () => ({ message() {}, closed() {} }),
      listMembers() {},
      unreachable() {},
      reachable() {},
      unknownPeer() {},
      identified() {},
      removed,
    });
    await peers.start();
    peers.setMembers(new Map([['b' as MemberId, { address, user: 'b' }]]));
  });
  await world.run({ forMillis: 1000 });
  expect(onHello).toHaveBeenCalled();
  return [...new Set(removed.mock.calls.flat())];
}

it.each<[string, unknown, unknown[]]>([
  ['a removal', { type: 'refused', removed: true, reason: 'gone' }, ['gone']],
  ['another rejection', { type: 'refused', removed: false, reason: 'unknown' }, []],
  ['nothing', null, []],
  ['a removal flag that is not a boolean', { type: 'refused', removed: 'no', reason: 'gone' }, []],
  [
    'a reason that cannot be converted to a string',
    { type: 'refused', removed: true, reason: { toString: 1 } },
    [''],
  ],
])('a dialled member responds with %s', async (_, response, removals) => {
  expect(await removalsAfter(response)).toEqual(removals);
});
