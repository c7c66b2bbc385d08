import { describe, expect, it } from 'vitest';

import { JournalBackends } from '../../../sim/engine/backend/journal-backend.ts';
import { World } from '../../../sim/engine/world.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { engine } from '../../sim/engine/engine.ts';

const urlOf = (address) => `http://${address}:2380`;

/** Starts members that by default announce their address. Each starts at `NAME-old`. */
async function startMembers(names, { announces = true } = {}) {
  const world = new World({ seed: 1, engine });
  const settings = new Map(names.map((name) => [name, { address: `${name}-old`, hints: [] }]));
  const members = new Map();
  for (const name of names) {
    const host = world.addHost(name, { identity: { user: name, groups: [] }, addresses: [`${name}-old`] });
    host.boot(async (platform) => {
      const { address, announced = address, hints } = settings.get(name);
      const configured = names.map((each) => ({
        name: each,
        peerAddress: { host: `${each}-old`, port: 2380 },
        user: each,
      }));
      const member = await Member.start(platform, {
        name,
        cluster: { token: 'test', members: configured },
        dataDirectory: '/data',
        backends: new JournalBackends(platform),
        listenPeer: [{ host: '0.0.0.0', port: 2380 }],
        announcedPeerUrl: announces ? urlOf(announced) : undefined,
        peerHints: hints.map((hint) => ({ host: hint, port: 2380 })),
      });
      members.set(name, member);
    });
  }
  const run = async (options) => {
    const { reason, failure } = await world.run({ forMillis: 30_000, ...options });
    if (failure !== undefined) throw failure.error;
    return reason;
  };
  const recordedBy = (name) =>
    names.map(
      (each) =>
        members
          .get(name)
          ?.members()
          .find((one) => one.name === each)?.peerUrls[0],
    );
  const cluster = {
    world,
    run,
    recordedBy,
    /** Waits for a call to one member, which receives a function from names to IDs. */
    async call(name, operation) {
      let isDone = false;
      const idOf = (other) => members.get(other).id;
      world.schedule(0, 'call', () => void operation(members.get(name), idOf).then(() => (isDone = true)));
      expect(await run({ until: () => isDone })).toBe('until');
    },
    leader: () => names.find((name) => members.get(name).id === members.get(name).leader),
    /** Restarts members with other settings, all at the same time. */
    move(changes) {
      for (const name of Object.keys(changes)) {
        world.host(name).crash();
        members.delete(name);
        world.removeAddress(world.host(name), settings.get(name).address);
      }
      for (const [name, change] of Object.entries(changes)) {
        settings.set(name, { hints: [], ...change });
        world.addAddress(world.host(name), change.address);
        world.host(name).restart();
      }
    },
    /** Waits until all of `running` have the current addresses on record, and writes through each. */
    async expectSettled(running = names) {
      const expected = names.map((name) => urlOf(settings.get(name).address));
      const isLed = (name) => running.some((each) => members.get(each)?.id === members.get(name).leader);
      await run({
        until: () => running.every((name) => `${recordedBy(name)}` === `${expected}` && isLed(name)),
      });
      expect(running.map(recordedBy)).toEqual(running.map(() => expected));
      let written = 0;
      world.schedule(1000, 'writes', () => {
        for (const name of running) {
          const request = { key: name, value: emptyBytes };
          void members
            .get(name)
            .propose({ type: 'put', request })
            .then(() => written++);
        }
      });
      expect(await run({ until: () => written === running.length })).toBe('until');
    },
  };
  await cluster.expectSettled();
  await run({ forMillis: 2000 });
  return cluster;
}

describe('a member that restarts at another address', () => {
  const three = ['a', 'b', 'c'];
  const hints = ['a-new'];

  it.each([
    ['the only member', ['a'], { a: { address: 'a-new' } }],
    ['one of two, which the quorum needs', ['a', 'b'], { a: { address: 'a-new' } }],
    ['one of three', three, { b: { address: 'b-new' } }],
    ['two of three', three, { a: { address: 'a-new' }, b: { address: 'b-new' } }],
    ['two that swap addresses', three, { a: { address: 'b-old' }, b: { address: 'a-old' } }],
    [
      'all, given the address of one',
      three,
      { a: { address: 'a-new' }, b: { address: 'b-new', hints }, c: { address: 'c-new', hints } },
    ],
  ])('is followed: %s', async (_, names, changes) => {
    const cluster = await startMembers(names);
    cluster.move(changes);
    await cluster.expectSettled();
  });

  it('is followed while a third member is down, which learns the address later', async () => {
    const cluster = await startMembers(three);
    cluster.world.host('c').crash();
    cluster.move({ a: { address: 'a-new' } });
    await cluster.expectSettled(['a', 'b']);
    cluster.move({ c: { address: 'c-old' } });
    await cluster.expectSettled();
  });

  it.each(['nowhere', 'b-old'])('keeps its recorded address if it announces %s', async (announced) => {
    const cluster = await startMembers(three);
    cluster.move({ a: { address: 'a-old', announced } });
    await cluster.run({ forMillis: 10_000 });
    await cluster.expectSettled();
  });
});

describe('a member that announces no address, and is moved with MemberUpdate', () => {
  it('is followed as the leader by a member that has missed the update', async () => {
    const cluster = await startMembers(['a', 'b', 'c'], { announces: false });
    const leader = cluster.leader();
    const [lagging, other] = ['a', 'b', 'c'].filter((name) => name !== leader);
    cluster.world.host(lagging).crash();
    await cluster.call(leader, (member) => member.memberUpdate(member.id, [urlOf('new')]));
    await cluster.run({ forMillis: 1000 });
    cluster.move({ [leader]: { address: 'new' } });
    await cluster.expectSettled([leader, other]);
    if (cluster.leader() !== leader)
      await cluster.call(other, (member, idOf) => member.moveLeader(idOf(leader)));
    cluster.move({ [lagging]: { address: `${lagging}-old` } });
    await cluster.expectSettled();
  });

  it('keeps its new address if it has missed the update itself', async () => {
    const cluster = await startMembers(['a', 'b', 'c'], { announces: false });
    const lagging = cluster.leader() === 'a' ? 'b' : 'a';
    cluster.world.host(lagging).crash();
    await cluster.call(cluster.leader(), (member, idOf) =>
      member.memberUpdate(idOf(lagging), [urlOf('new')]),
    );
    cluster.move({ [lagging]: { address: 'new' } });
    await cluster.expectSettled();
  });
});
