import { describe, expect, it } from 'vitest';

import { JournalBackends } from '../../../sim/engine/backend/journal-backend.ts';
import type { Host } from '../../../sim/engine/host.ts';
import { MemberRemovedError } from '../../../src/etcd/storage/data-directory.ts';
import { LocalEtcdClient } from '../../../src/etcd/client/local-client.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { StoreCluster } from '../store-cluster.ts';

const urlOf = (name: string): string => `http://${name}:2380`;

/** Adds a host that joins `cluster`. The member must already have been added. */
function join(cluster: StoreCluster, name: string): { readonly host: Host; member(): Member | undefined } {
  const host = cluster.world.addHost(name, { identity: { user: name, groups: [] } });
  let member: Member | undefined;
  host.boot(async (platform) => {
    member = await Member.start(platform, {
      name,
      cluster: {
        token: 'test',
        state: 'existing',
        members: [...cluster.hosts.map((one) => one.name), name].map((one) => ({
          name: one,
          peerAddress: { host: one, port: 2380 },
          peerUrls: [urlOf(one)],
        })),
      },
      dataDirectory: '/data',
      backends: new JournalBackends(platform),
      snapshotEntries: 20,
      catchUpEntries: 5,
    });
  });
  return { host, member: () => member };
}

describe('membership', () => {
  it('accepts a leader that joined during a partition, if another member knows it', async () => {
    const cluster = new StoreCluster(33);
    const leader = await cluster.elect();
    const at = cluster.member(leader)!;
    await cluster.world.run({ forMillis: 6000 });
    const away = cluster.hosts.find((host) => host !== leader)!;
    cluster.world.partition([away]);
    const added = await cluster.settle('add', () => at.memberAdd([urlOf('d')], true));
    // Otherwise the messages in flight would inform it as soon as the partition heals.
    away.crash();
    const joined = join(cluster, 'd');
    await cluster.until(
      'the new member has caught up',
      () => joined.member()?.store.revision === at.store.revision,
    );
    await cluster.world.run({ forMillis: 1000 });
    await cluster.settle('promote', () => at.memberPromote(added.id));
    await cluster.until('the new member is a voter', () => joined.member()!.learner === false);
    await cluster.settle('lead', () => at.moveLeader(added.id));
    await cluster.world.run({ forMillis: 500 });
    // Only the new leader sends the log, so the returning member can learn of the addition only from it.
    for (const host of cluster.hosts) if (host !== away) cluster.world.heal(host, away);
    away.restart();
    expect(joined.member()!.leading).toBe(true);
    await cluster.until('the returning member has caught up', () => {
      const member = cluster.member(away);
      return member !== undefined && member.applied === joined.member()!.applied;
    });
    expect(
      cluster
        .member(away)!
        .members()
        .some(({ id }) => id === added.id),
    ).toBe(true);
  });

  it('adds a learner through a snapshot, promotes it once it has caught up, and removes another member', async () => {
    const cluster = new StoreCluster(21, { snapshotEntries: 20, catchUpEntries: 5 });
    const leader = await cluster.elect();
    for (let i = 0; i < 50; i++) await cluster.put(leader, `k${i}`, 'v');
    const at = cluster.member(leader)!;
    // Members count as healthy only after they have been connected for 5 s.
    await cluster.world.run({ forMillis: 6000 });
    const added = await cluster.settle('add', () => at.memberAdd([urlOf('d')], true));
    expect(added).toMatchObject({ name: '', learner: true, peerUrls: [urlOf('d')] });
    await expect(cluster.settle('add another', () => at.memberAdd([urlOf('e')], true))).rejects.toThrow(
      'etcdserver: too many learner members in cluster',
    );
    const joined = join(cluster, 'd');
    await cluster.until(
      'the learner has caught up',
      () => joined.member()?.store.revision === at.store.revision,
    );
    expect(joined.member()!.id).toBe(added.id);
    expect(joined.member()!.learner).toBe(true);
    await cluster.until('the learner has published its name', () =>
      at.members().some(({ name }) => name === 'd'),
    );
    await cluster.settle('promote', () => at.memberPromote(added.id));
    await cluster.until('the new member is a voter', () => joined.member()!.learner === false);
    const gone = cluster.hosts.find((host) => host !== leader)!;
    await cluster.settle('remove', () => at.memberRemove(cluster.member(gone)!.id));
    await cluster.until('the removed member stops', () => cluster.failures.has(gone.name));
    expect(cluster.failures.get(gone.name)).toBeInstanceOf(MemberRemovedError);
    expect(cluster.failures.get(gone.name)!.message).toMatch(/removed from the cluster/);
    await cluster.put(leader, 'after', 'v');
    await cluster.until(
      'the new member has the write',
      () => joined.member()!.store.revision === at.store.revision,
    );
    const { kvs } = await cluster.settle('read', () =>
      new LocalEtcdClient(joined.member()!).range({ key: 'after' }),
    );
    expect(kvs).toHaveLength(1);
    joined.member()!.checkInvariants();
  });

  it('replaces a member that lost its data, while the others accept writes', async () => {
    const cluster = new StoreCluster(22, { snapshotEntries: 20, catchUpEntries: 5 });
    const leader = await cluster.elect();
    await cluster.world.run({ forMillis: 6000 });
    const lost = cluster.hosts.find((host) => host !== leader)!;
    const lostId = cluster.member(lost)!.id;
    const at = cluster.member(leader)!;
    lost.kill();
    for (let i = 0; i < 30; i++) await cluster.put(leader, `k${i}`, 'v');
    await cluster.settle('remove', () => at.memberRemove(lostId));
    await cluster.put(leader, 'between', 'v');
    const added = await cluster.settle('add', () => at.memberAdd([urlOf('d')], false));
    const joined = join(cluster, 'd');
    await cluster.until(
      'the new member has caught up',
      () => joined.member()?.store.revision === at.store.revision,
    );
    expect(joined.member()!.id).toBe(added.id);
    for (let i = 0; i < 30; i++) await cluster.put(leader, `l${i}`, 'v');
    await cluster.until(
      'the new member has the later writes',
      () => joined.member()!.store.revision === at.store.revision,
    );
    expect(
      at
        .members()
        .map(({ name }) => name)
        .toSorted(),
    ).toEqual([...cluster.hosts.filter((host) => host !== lost).map(({ name }) => name), 'd'].toSorted());
  });

  it("drops a follower's removal that another one has overtaken", async () => {
    let onProposal = () => {};
    const isLost = ({ type }) => (type === 'MsgProp' && onProposal(), false);
    const cluster = new StoreCluster(24, { isLost });
    const { world } = cluster;
    const leader = await cluster.elect();
    await world.run({ forMillis: 6000 });
    const [slow, other] = cluster.hosts.filter((host) => host !== leader);
    const [at, follower] = [leader, slow].map((host) => cluster.member(host)!);
    let isSent = false;
    onProposal = () => {
      world.path(slow, leader).cut(world.now);
      isSent = true;
    };
    let outcome;
    slow.runTask('remove', () =>
      follower.memberRemove(at.id).catch((error) => void (outcome = error.message)),
    );
    await cluster.until('the proposal is sent', () => isSent);
    await cluster.settle('remove', () => at.memberRemove(cluster.member(other)!.id));
    world.healAll();
    await world.run({ forMillis: 10_000 });
    expect([outcome, at.members().length]).toEqual(['etcdserver: request timed out', 2]);
  });

  it('rejects duplicate and unknown members, and changes that would lose the quorum', async () => {
    const cluster = new StoreCluster(23);
    const leader = await cluster.elect();
    await cluster.world.run({ forMillis: 6000 });
    const at = cluster.member(leader)!;
    const errorOf = async (work: () => Promise<unknown>): Promise<string> =>
      await cluster.settle('membership change', work).then(
        () => 'accepted',
        (error: Error) => error.message,
      );
    expect(await errorOf(() => at.memberAdd([urlOf('a')], false))).toBe(
      'etcdserver: Peer URLs already exists',
    );
    expect(await errorOf(() => at.memberRemove('abc' as never))).toBe('etcdserver: member not found');
    expect(await errorOf(() => at.memberPromote(at.id))).toBe(
      'etcdserver: can only promote a learner member',
    );
    const follower = cluster.hosts.find((host) => host !== leader)!;
    follower.kill();
    await cluster.world.run({ forMillis: 2000 });
    expect(await errorOf(() => at.memberAdd([urlOf('d')], false))).toBe('etcdserver: unhealthy cluster');
  });
});
