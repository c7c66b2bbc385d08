import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { JournalBackends } from '../../../sim/engine/backend/journal-backend.ts';
import { queryMembers } from '../../../src/etcd/membership/joining.ts';
import { ClusterReplacedError } from '../../../src/etcd/membership/replaced-clusters.ts';
import { losesTo } from '../../../src/etcd/membership/succession.ts';
import { restoreDataDirectory } from '../../../src/etcd/storage/restore.ts';
import { configOf, Hosts } from './hosts.ts';

async function stoppedCluster() {
  const hosts = new Hosts();
  await hosts.start('abc');
  await hosts.put('a', 'old');
  hosts.crash('abc');
  return hosts;
}

async function force(hosts, names, config?) {
  hosts.options = { forceNewCluster: true };
  await hosts.start(names, config);
  hosts.options = {};
}

/** Adds a voter on a new host through the member `via`, and starts it. */
async function join(hosts, via, name) {
  hosts.world.addHost(name);
  await hosts.call(() => hosts.members[via].memberAdd([`http://${name}:2380`], false));
  await hosts.start(name, configOf(via + name, { state: 'existing' }));
}

/** Replaces the cluster by an empty one on each of the hosts, and starts those at the same time. */
async function restore(hosts, names, replaced) {
  for (const name of names) hosts.wipe(name);
  const formerPeers = configOf('abc').members.map(({ peerAddress }) => peerAddress);
  await hosts.start(names, configOf(names), async (platform, name) => {
    const source = { batches: [], replacedClusters: [replaced], formerPeers };
    const options = { directory: '/data', name, cluster: configOf(name) };
    await restoreDataDirectory(platform, new JournalBackends(platform), source, options);
  });
}

const running = (hosts) => Object.keys(hosts.members).toSorted().join('');
const leaders = (hosts, sinceMillis) =>
  hosts.world.logs.lines
    .filter(({ atMillis, fields }) => atMillis >= sinceMillis && fields.role === 'leader')
    .map(({ host }) => host);

it('exactly one of two successors of a cluster loses', async () => {
  const claim = (id) =>
    fc.record({
      id: fc.constant(id),
      predecessors: fc.constantFrom(['old'], ['other', 'old']),
      createdAtMillis: fc.constantFrom(0, 1, 3_600_000),
      hasLed: fc.boolean(),
      hasPeers: fc.boolean(),
    });
  await fc.assert(
    fc.property(claim('x'), claim('y'), (x, y) => {
      expect(losesTo(x, y)).toBe(!losesTo(y, x));
      if (x.hasLed !== y.hasLed) expect(losesTo(x, y)).toBe(y.hasLed);
      expect(losesTo(x, { ...y, predecessors: ['unrelated'] })).toBe(false);
    }),
  );
});

it('prefers the successor that servers have joined, unless the other one is a much later decision', () => {
  const joined = { id: 'x', predecessors: ['old'], createdAtMillis: 0, hasLed: true, hasPeers: true };
  const after = (minutes) => ({ ...joined, id: 'y', createdAtMillis: minutes * 60_000, hasPeers: false });
  expect([losesTo(joined, after(9)), losesTo(joined, after(11))]).toEqual([false, true]);
});

describe('restored successors', () => {
  it('leave one cluster if they start at the same time, and only that one ever has a leader', async () => {
    const hosts = new Hosts();
    await restore(hosts, 'abc', 'old');
    expect(running(hosts)).toHaveLength(1);
    expect(leaders(hosts, 0)).toEqual([running(hosts)]);
  });

  it('keep the one that has served, and the loser does not start while the winner is down', async () => {
    const hosts = new Hosts();
    await restore(hosts, 'b', 'old');
    await hosts.put('b', 'k');
    await restore(hosts, 'a', 'old');
    expect([running(hosts), hosts.errors.a]).toEqual(['b', expect.any(ClusterReplacedError)]);
    hosts.crash('b');
    await hosts.start('a');
    expect(hosts.errors.a.message).toMatch(/^cannot use \/data: .* delete \/data\/cluster-replaced/);
  });

  it('keep the one that has served at an address that the later one does not know', async () => {
    const hosts = new Hosts();
    hosts.world.addHost('d');
    await restore(hosts, 'd', 'old');
    const { now } = hosts.world;
    await restore(hosts, 'a', 'old');
    expect([running(hosts), leaders(hosts, now)]).toEqual(['d', []]);
  });

  it('leave one cluster when a partition between them ends', async () => {
    const hosts = new Hosts();
    hosts.world.cut(hosts.world.host('a'), hosts.world.host('b'));
    await restore(hosts, 'a', 'old');
    await restore(hosts, 'b', 'old');
    expect(running(hosts)).toBe('ab');
    hosts.world.healAll();
    await hosts.run(15_000);
    expect(running(hosts)).toBe('b');
  });

  it('stop the old cluster, which does not know their address', async () => {
    const hosts = new Hosts();
    await hosts.start('ab', configOf('ab'));
    await restore(hosts, 'c', hosts.members.a.clusterId);
    expect(running(hosts)).toBe('c');
  });

  it('are not stopped by a sender outside the group of the servers', async () => {
    const hosts = new Hosts();
    hosts.options = { peerGroup: 'servers' };
    await hosts.start('a', configOf('a'));
    const claim = {
      id: 'x',
      predecessors: [hosts.members.a.clusterId],
      createdAtMillis: 0,
      hasLed: true,
      hasPeers: true,
    };
    for (const [group, expected] of [
      ['nodes', 'a'],
      ['servers', ''],
    ]) {
      const sender = hosts.world.addHost(group, { identity: { user: group, groups: [group] } });
      sender.boot((platform) => queryMembers(platform, { host: 'a', port: 2380 }, claim).catch(() => {}));
      await hosts.run(1000);
      expect(running(hosts)).toBe(expected);
    }
  });
});

describe('--force-new-cluster', () => {
  it.each([
    ['a committed addition', (member) => member.memberAdd(['http://b:2380'], false)],
    ['a learner', (member) => member.memberAdd(['http://b:2380'], true)],
    [
      "another member's alarm",
      (member) => member.propose({ type: 'alarm', action: 'activate', alarm: 'corrupt', memberId: 'ff' }),
    ],
  ])(
    'leaves one member that accepts writes, with %s in the log but not in the backend',
    async (_, change) => {
      const hosts = new Hosts();
      hosts.backendCommitMillis = 600_000;
      await hosts.start('a', configOf('a'));
      await hosts.put('a', 'old');
      await hosts.call(() => change(hosts.members.a));
      hosts.crash('a');
      await force(hosts, 'a', configOf('a'));
      await hosts.put('a', 'forced');
      hosts.crash('a');
      await hosts.start('a', configOf('a'));
      await hosts.put('a', 'restarted');
      expect(hosts.members.a.members()).toHaveLength(1);
      expect(['old', 'forced', 'restarted'].filter((key) => !hosts.has('a', key))).toEqual([]);
    },
  );

  it('works on a member that was removed', async () => {
    const hosts = new Hosts();
    hosts.backendCommitMillis = 1;
    await hosts.start('abc');
    const leader = ['a', 'b', 'c'].find((name) => hosts.members[name].leading);
    await hosts.call(() => hosts.members[leader].memberRemove(hosts.members[leader].id));
    hosts.crash('abc');
    await hosts.start(leader);
    expect(hosts.errors[leader].message).toMatch(/permanently removed/);
    await force(hosts, leader);
    await hosts.put(leader, 'k');
    expect(hosts.members[leader].members()).toMatchObject([{ name: leader }]);
  });

  it('leaves one cluster if all members are forced at once', async () => {
    const hosts = await stoppedCluster();
    const { now } = hosts.world;
    await force(hosts, 'abc');
    expect(leaders(hosts, now)).toEqual([running(hosts)]);
    expect(hosts.has(running(hosts), 'old')).toBe(true);
  });

  it('is refused on a second member, also later while the first is down', async () => {
    const hosts = await stoppedCluster();
    await force(hosts, 'a');
    await force(hosts, 'b');
    expect(hosts.errors.b.message).toMatch(/forced on another member/);
    hosts.crash('a');
    await force(hosts, 'b');
    expect(running(hosts)).toBe('');
  });

  it('is refused while the cluster has a quorum, and changes nothing', async () => {
    const hosts = await stoppedCluster();
    await hosts.start('b');
    await force(hosts, 'a');
    expect(hosts.errors.a.message).toMatch(/has a quorum with the running members \(b\)/);
    await hosts.start('a');
    await hosts.put('a', 'k');
    expect(hosts.members.a.members()).toHaveLength(3);
  });

  it('stops the former members through those that joined, while the forced one is down', async () => {
    const hosts = await stoppedCluster();
    await force(hosts, 'a');
    for (const name of 'de') await join(hosts, 'a', name);
    hosts.crash('a');
    await hosts.start('bc');
    expect(running(hosts)).toBe('de');
  });

  it('is not stopped by an earlier forced member whose added member never started', async () => {
    const hosts = await stoppedCluster();
    await force(hosts, 'a');
    await hosts.call(() => hosts.members.a.memberAdd(['http://d:2380'], false));
    hosts.crash('a');
    await force(hosts, 'b');
    await hosts.start('a');
    expect(running(hosts)).toBe('b');
  });

  it('stops members whose addition the forced one has missed', async () => {
    const hosts = new Hosts();
    hosts.options = { strictReconfigCheck: false };
    await hosts.start('abc');
    hosts.crash('a');
    await hosts.run(8000);
    for (const name of 'de') await join(hosts, 'b', name);
    for (const name of 'bc') await hosts.call(() => hosts.members.d.memberRemove(hosts.members[name].id));
    await force(hosts, 'a');
    expect(running(hosts)).toBe('a');
  });

  it('keeps the former members from continuing the old cluster, and lets them join again', async () => {
    const hosts = await stoppedCluster();
    await force(hosts, 'a');
    await hosts.start('bc');
    hosts.crash('a');
    await hosts.start('bc');
    expect(running(hosts)).toBe('');
    await hosts.start('a');
    hosts.wipe('b');
    await hosts.call(() => hosts.members.a.memberAdd(['http://b:2380'], false));
    await hosts.start('b', configOf('ab', { state: 'existing' }));
    await hosts.put('b', 'k');
    expect([running(hosts), hosts.has('b', 'old')]).toEqual(['ab', true]);
  });
});
