import { expect, it, vi } from 'vitest';

import { World } from '../../../sim/engine/world.ts';
import { isPeerMessage } from '../../../src/etcd/peer/message-validation.ts';
import { Peers } from '../../../src/etcd/peer/peers.ts';
import type { MemberId } from '../../../src/raft/types.ts';
import { engine } from '../../sim/engine/engine.ts';

const address = { host: 'b', port: 2380 };
const members = new Map([['b' as MemberId, { address, user: 'b' }]]);

/** Runs a member that dials a peer for one second. */
async function dial(onHello, options, afterStart = async (_peers, _clock) => {}): Promise<void> {
  const world = new World({ seed: 1, engine });
  world.addHost('b', { identity: { user: 'b', groups: [] } }).boot(async ({ network }) => {
    await network.links.listen(address, (link) => ({
      message: (hello) => onHello(hello, link),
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
      removed() {},
      ...options,
    });
    await peers.start();
    peers.setMembers(members);
    await afterStart(peers, platform.clock);
  });
  await world.run({ forMillis: 1000 });
}

/**
 * Returns the removals that a member reports when the peer that it dials responds to its hello with
 * `response`.
 */
async function removalsAfter(response: unknown): Promise<unknown[]> {
  const onHello = vi.fn((_hello, link) => link.send(response));
  const removed = vi.fn<(reason: string) => void>();
  await dial(onHello, { removed });
  expect(onHello).toHaveBeenCalled();
  return [...new Set(removed.mock.calls.flat())];
}

it('repeats its handshake only when its own recorded URL has changed', async () => {
  const sent: string[] = [];
  let url: string | undefined = 'http://old:2380';
  const onHello = ({ recordedUrl }) => sent.push(recordedUrl);
  await dial(onHello, { recordedUrl: () => url }, async (peers, clock) => {
    for (url of ['http://old:2380', 'http://new:2380', 'http://new:2380', undefined]) {
      peers.setMembers(members);
      await clock.sleep(100);
    }
  });
  expect(sent).toEqual(['http://old:2380', 'http://new:2380']);
});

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

it.each(['MsgVote', 'MsgPreVote'])('accepts a %s with a valid commit index or with none', (type) => {
  const request = { type, from: 'a', to: 'b', term: 2, index: 1, logTerm: 1, transfer: false };
  const isValid = (fields) => isPeerMessage({ type: 'raft', packed: { ...request, ...fields } });
  expect([{}, { commit: 1, commitTerm: 1 }].map(isValid)).toEqual([true, true]);
  expect([{ commit: 'x' }, { commit: 1, commitTerm: -1 }].map(isValid)).toEqual([false, false]);
});
