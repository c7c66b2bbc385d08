import { describe, expect, it, vi } from 'vitest';

import { JournalBackends } from '../../../sim/engine/backend/journal-backend.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import {
  clusterIdOf,
  initialMembersOf,
  hasStarted,
  memberIdOf,
  nameBasedClusterId,
  type ClusterConfig,
} from '../../../src/etcd/membership/cluster.ts';
import { LostDataError } from '../../../src/etcd/storage/data-directory.ts';
import { DurableLog } from '../../../src/etcd/storage/durable-log.ts';
import { restoreDataDirectory } from '../../../src/etcd/storage/restore.ts';
import { configOf, Hosts } from './hosts.ts';

function expectRejected(hosts: Hosts, name: string, evidence = /reports that it has run before/) {
  expect(hosts.errors[name]).toBeInstanceOf(LostDataError);
  expect(hosts.errors[name].message).toMatch(evidence);
  expect(hosts.errors[name].message).toMatch(/already been bootstrapped.*member remove.*add it again/);
}

async function startWithMajority(hosts, names, config?) {
  hosts.options = { startsWithMajority: true };
  await hosts.start(names, config);
  hosts.options = {};
}

/** Returns the distinct lists of members for which a host has logged that it waits. */
function waitsOf(hosts, name) {
  const lines = hosts.world.logs.lines.filter(
    ({ host, message }) => host === name && message.startsWith('waiting for members'),
  );
  return [...new Set(lines.map(({ fields }) => fields.names))];
}

describe('a new cluster', () => {
  it('is created only when all initial members have responded, and they log whom they wait for', async () => {
    const hosts = new Hosts();
    await hosts.start('ab');
    await expect(hosts.put('a', 'k')).rejects.toThrow('timed out');
    expect([waitsOf(hosts, 'a'), waitsOf(hosts, 'b')]).toEqual([['c'], ['c']]);
    await hosts.start('c');
    await hosts.put('a', 'k');
    expect([hosts.errors, hosts.has('c', 'k')]).toEqual([{}, true]);
  });

  it('is not created again by all initial members while a later member has the data', async () => {
    const hosts = new Hosts();
    await hosts.start('ab', configOf('ab'));
    await hosts.call(() => hosts.members.a.memberAdd(['http://c:2380'], false));
    await hosts.start('c', configOf('abc', { state: 'existing' }));
    for (const name of 'ab') hosts.wipe(name);
    await hosts.start('ab', configOf('ab'));
    for (const name of 'ab') expectRejected(hosts, name);
  });

  it('is not created again by a majority that has lost its data', async () => {
    const hosts = new Hosts();
    await hosts.start('abc');
    await hosts.put('a', 'old');
    hosts.crash('a');
    for (const name of 'bc') hosts.wipe(name);
    await hosts.start('bc');
    await expect(hosts.put('b', 'new')).rejects.toThrow('timed out');
    await hosts.start('a');
    for (const name of 'bc') expectRejected(hosts, name);
    expect(hosts.has('a', 'old')).toBe(true);
  });

  it('is not created again by an emptied member and one that has never run', async () => {
    const hosts = new Hosts();
    await startWithMajority(hosts, 'ab');
    await hosts.put('a', 'old');
    hosts.crash('a');
    hosts.wipe('b');
    await hosts.start('bc');
    await expect(hosts.put('b', 'new')).rejects.toThrow('timed out');
    await hosts.start('a');
    expectRejected(hosts, 'b');
  });

  it('that the flag has created again exchanges no entries with a member of the first one', async () => {
    const hosts = new Hosts();
    await hosts.start('abc');
    await hosts.put('a', 'old');
    hosts.crash('a');
    for (const name of 'bc') hosts.wipe(name);
    await startWithMajority(hosts, 'bc');
    for (const key of ['new', 'newer', 'newest']) await hosts.put('b', key);
    hosts.options = { initialCorruptCheck: false };
    await hosts.start('a');
    await expect(hosts.put('a', 'mixed')).rejects.toThrow('timed out');
    expect(['old', 'newest'].map((key) => [hosts.has('a', key), hosts.has('b', key)])).toEqual([
      [true, false],
      [false, true],
    ]);
    expect(hosts.world.logs.lines.some(({ fields }) => fields.reason?.startsWith('history mismatch'))).toBe(
      true,
    );
  });

  it.each([
    ['another snapshot', 'other'],
    ['no snapshot', undefined],
  ])('waits while one member was restored from %s', async (_, last) => {
    const hosts = new Hosts();
    hosts.options = { initialCorruptCheck: false };
    const restore = (keys) => async (platform, name) => {
      if (keys[name] === undefined) return;
      const source = { batches: [], edit: (store) => store.put({ key: keys[name], value: encodeUtf8('v') }) };
      const options = { directory: '/data', name, cluster: configOf('abc') };
      await restoreDataDirectory(platform, new JournalBackends(platform), source, options);
    };
    await hosts.start('abc', configOf('abc'), restore({ a: 'k', b: 'k', c: last }));
    await expect(hosts.put('a', 'next')).rejects.toThrow('timed out');
    expect(
      hosts.world.logs.lines.findLast(({ host, level }) => host === 'a' && level === 'warn').fields.problem,
    ).toMatch(/^c: .* same snapshot/);
    hosts.wipe('c');
    await hosts.start('c', configOf('abc'), restore({ c: 'k' }));
    await hosts.put('c', 'next');
    expect([hosts.has('c', 'k'), hosts.has('a', 'next')]).toEqual([true, true]);
  });
});

describe.each(['new', 'existing'] as const)('a member on an emptied disk, with state %s', (state) => {
  it('is rejected before it writes anything, and can then be replaced', async () => {
    const hosts = new Hosts();
    await hosts.start('abc');
    await hosts.put('a', 'k');
    const { id } = hosts.members.b;
    hosts.wipe('b');
    await hosts.start('b', configOf('abc', { state }));
    expectRejected(hosts, 'b');
    expect(hosts.world.host('b').disk.usedBytes).toBe(0);

    await hosts.call(() => hosts.members.a.memberRemove(id));
    const added = await hosts.call(() => hosts.members.a.memberAdd(['http://b:2380'], false));
    await hosts.start('b', configOf('abc', { state }));
    expect([hosts.members.b.id, hosts.has('b', 'k')]).toEqual([added.id, true]);

    hosts.wipe('b');
    await hosts.start('b', configOf('abc', { state }));
    expectRejected(hosts, 'b');
  });

  it('does not elect a lagging member that was unreachable when it started', async () => {
    const hosts = new Hosts();
    await hosts.start('abc');
    hosts.crash('c');
    await hosts.run(5000);
    await hosts.put('a', 'acknowledged');
    hosts.crash('a');
    hosts.wipe('b');
    await hosts.start('b', configOf('abc', { state }));
    expect(hosts.errors).toEqual({});
    await hosts.start('c');
    expectRejected(hosts, 'b');
    // The directory that it created in the meantime does not let it in either.
    await hosts.start('b', configOf('abc', { state }));
    expectRejected(hosts, 'b');
    expect(hosts.members.c.leading).toBe(false);
    await hosts.start('a');
    expect(hosts.has('c', 'acknowledged')).toBe(true);
  });
});

describe('a member that replaces one which never started', () => {
  it('does not take the removed ID from a lagging peer', async () => {
    const hosts = new Hosts();
    hosts.options = { strictReconfigCheck: false };
    for (const name of 'de') hosts.world.addHost(name);
    await hosts.start('abcd', configOf('abcd'));
    const removed = await hosts.call(() => hosts.members.b.memberAdd(['http://e:2380'], true));
    hosts.crash('a');
    await hosts.run(8000);
    await hosts.call(() => hosts.members.b.memberRemove(removed.id));
    const added = await hosts.call(() => hosts.members.b.memberAdd(['http://e:2380'], true));
    for (const name of 'bcd') hosts.world.cut(hosts.world.host('a'), hosts.world.host(name));
    await hosts.start('a', configOf('abcd'));
    await hosts.start('e', configOf('abcde', { state: 'existing' }));
    expect([hosts.errors, hosts.members.e.id]).toEqual([{}, added.id]);
  });
});

describe.each(['new', 'existing'] as const)('an initial member that starts late, with state %s', (state) => {
  it('joins the running cluster', async () => {
    const hosts = new Hosts();
    await startWithMajority(hosts, 'ab');
    await hosts.put('a', 'k');
    await hosts.start('c', configOf('abc', { state }));
    expect([hosts.errors, hosts.has('c', 'k')]).toEqual([{}, true]);
  });

  it('restores the quorum of a cluster that has lost another member, but only with the flag', async () => {
    const hosts = new Hosts();
    await startWithMajority(hosts, 'ab');
    await hosts.put('a', 'k');
    hosts.crash('a');
    await hosts.start('c', configOf('abc', { state }));
    expect([hosts.has('c', 'k'), waitsOf(hosts, 'c')]).toEqual([false, ['a']]);
    await startWithMajority(hosts, 'c', configOf('abc', { state }));
    await hosts.put('c', 'next');
    expect(hosts.has('c', 'k')).toBe(true);
  });
});

it('rebuilds a cluster at the same URLs under a new token, one member at a time', async () => {
  const hosts = new Hosts();
  await hosts.start('abc');
  await hosts.put('a', 'old');
  for (const name of 'abc') {
    hosts.wipe(name);
    await hosts.start(name, configOf('abc', { token: 'new' }));
    expect(hosts.errors).toEqual({});
  }
  await hosts.put('a', 'new');
  for (const name of 'abc') expect([hosts.has(name, 'old'), hosts.has(name, 'new')]).toEqual([false, true]);
});

it.each([true, false])('replaces one member of five by adding first (learner: %s)', async (learner) => {
  const hosts = new Hosts();
  for (const name of 'def') hosts.world.addHost(name);
  await hosts.start('abcde', configOf('abcde'));
  const add = () => hosts.call(() => hosts.members.a.memberAdd(['http://f:2380'], learner));
  hosts.crash('de');
  await hosts.run(15_000);
  await expect(add()).rejects.toThrow('unhealthy cluster');
  await hosts.start('d', configOf('abcde'));
  expect(await add()).toMatchObject({ learner });
});

describe('lost data', () => {
  it('is detected with a longer list of members under the same token', async () => {
    const hosts = new Hosts();
    await hosts.start('ab', configOf('ab'));
    hosts.wipe('b');
    await hosts.start('b', configOf('abc'));
    expectRejected(hosts, 'b');
  });

  it('is reported by a peer that has the publication in its log, but no longer in its backend', async () => {
    const hosts = new Hosts();
    hosts.backendCommitMillis = 600_000;
    // Whether the commit index reaches the disk otherwise depends on the timing of later writes.
    const { append } = DurableLog.prototype;
    const spy = vi
      .spyOn(DurableLog.prototype, 'append')
      .mockImplementation(function (entries, state, mustSync) {
        return append.call(this, entries, state && { ...state, commit: 1 }, mustSync);
      });
    await hosts.start('abc');
    spy.mockRestore();
    hosts.crash('ac');
    hosts.wipe('b');
    await hosts.start('c');
    expect(hosts.members.c.members().some(({ started }) => started)).toBe(false);
    await hosts.start('b');
    expectRejected(hosts, 'b');
  });

  it('stops a member on an old copy of its disk with an error, and the others continue', async () => {
    const hosts = new Hosts();
    await hosts.start('abc');
    const [follower, other] = ['a', 'b', 'c'].filter((name) => !hosts.members[name].leading);
    hosts.world.host(follower).disk.copy();
    await hosts.put(other, 'k');
    hosts.crash(follower);
    hosts.world.host(follower).disk.restore();
    await hosts.start(follower);
    expectRejected(hosts, follower, /acknowledged entry \d+ to the leader, but its log ends at \d+/);
    await hosts.put(other, 'next');
  });

  it('stops the first member of a grown cluster, whose configuration lists no peers', async () => {
    const hosts = new Hosts();
    await hosts.start('a', configOf('a'));
    await hosts.call(() => hosts.members.a.memberAdd(['http://b:2380'], true));
    await hosts.start('b', configOf('ab', { state: 'existing' }));
    hosts.wipe('a');
    for (const _ of ['first start', 'restart']) {
      await hosts.start('a', configOf('a'));
      expectRejected(hosts, 'a', /belongs to this cluster, but the log has no record of it/);
    }
  });

  it('is recognized in the member lists of older releases, which do not record starts', () => {
    const existing = configOf('abc', { state: 'existing' });
    const [initialMember] = initialMembersOf(existing, 'names');
    const joiner = { ...initialMember, id: memberIdOf('random', 'a') };
    expect(hasStarted(initialMember, existing)).toBe(false);
    expect(hasStarted({ ...initialMember, clientUrls: ['http://a:2379'] }, configOf('abc'))).toBe(true);
    expect(hasStarted({ ...joiner, name: '' }, existing)).toBe(false);
    expect(hasStarted(joiner, existing)).toBe(true);
  });
});

describe('cluster and member IDs', () => {
  const idsOf = (config: ClusterConfig) => [
    clusterIdOf(config),
    ...initialMembersOf(config)
      .map(({ id }) => id)
      .toSorted(),
  ];
  const withUrls = (urlsOf: (name: string) => string[], names = 'abc') => {
    const config = configOf(names);
    return { ...config, members: config.members.map((one) => ({ ...one, peerUrls: urlsOf(one.name) })) };
  };

  it('depend on the peer URLs, but not on their order or spelling', () => {
    const ids = idsOf(withUrls((name) => [`http://${name}:1`, `http://${name}:2`]));
    expect(idsOf(withUrls((name) => [`http://${name}:2/`, `http://${name.toUpperCase()}:1`], 'cba'))).toEqual(
      ids,
    );
    const others = idsOf(withUrls((name) => [`http://${name}:1`, `http://${name}:3`]));
    expect(new Set([...ids, ...others]).size).toBe(8);
  });

  it('of an older release are kept, and adopted by an initial member that starts late', async () => {
    const config = configOf('abc', { bootstrapOnly: false });
    const clusterId = nameBasedClusterId(config);
    expect([clusterId, memberIdOf('test', 'a')]).toEqual(['637d0f712a5557cb', '9e6d0c6857b8266']);
    const hosts = new Hosts();
    hosts.options = { startsWithMajority: true };
    await hosts.start('ab', config, async (platform, name) => {
      const { log, backend } = await DurableLog.open(platform, new JournalBackends(platform), {
        directory: '/data',
        segmentBytes: 100_000,
        identity: { clusterId, memberId: memberIdOf('test', name), name },
        initialMembers: initialMembersOf(config, 'names'),
      });
      await log.close();
      await backend.close();
    });
    await hosts.put('a', 'k');
    await hosts.start('c', config);
    await hosts.start('c', config);
    for (const name of 'abc') {
      expect(hosts.members[name]).toMatchObject({ clusterId, id: memberIdOf('test', name) });
      expect(hosts.has(name, 'k')).toBe(true);
    }
  });
});
