import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { requires } from '../requirements.ts';
import { EtcdProcess, freePorts, startCluster, type EtcdOptions, type Ports } from './etcd-process.ts';
import { etcdctl, etcdctlOk, eventually, gateway, fetchHashes, runDrydock, Writers } from './etcd-tools.ts';

/**
 * Adds, removes, kills and replaces members of real `drydock etcd` clusters under continuous writes. No
 * acknowledged write may be lost, revisions may never decrease, and all members must end with the same
 * HashKV.
 */

const cleanups: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

function closeAfterTest<T extends EtcdProcess | Writers>(one: T): T {
  cleanups.push(() => (one instanceof Writers ? one.stop() : one.close()));
  return one;
}

async function startTestCluster(count: number, flags: readonly string[] = []): Promise<EtcdProcess[]> {
  const members = await startCluster('drydock', count, flags);
  for (const member of members) closeAfterTest(member);
  return members;
}

interface MemberList {
  readonly members: readonly {
    readonly ID: string;
    readonly name?: string;
    readonly peerURLs: readonly string[];
    readonly isLearner?: boolean;
  }[];
}

/** Returns the membership as `member` sees it, with IDs in the hexadecimal form that etcdctl accepts. */
async function listMembers(
  member: EtcdProcess,
): Promise<{ id: string; name: string; peerUrl: string; learner: boolean }[]> {
  const { members } = await gateway<MemberList>(member, '/v3/cluster/member/list', {});
  return members.map(({ ID, name = '', peerURLs, isLearner = false }) => ({
    id: BigInt(ID).toString(16),
    name,
    peerUrl: must(peerURLs[0]),
    learner: isLearner,
  }));
}

async function findMemberId(member: EtcdProcess, seenBy: EtcdProcess): Promise<string> {
  const found = (await listMembers(seenBy)).find(({ peerUrl }) => peerUrl === member.peerUrl);
  return must(found, `${member.name} is a member`).id;
}

async function findLeader(members: readonly EtcdProcess[]): Promise<EtcdProcess> {
  return await eventually('a leader', async () => {
    const status = await gateway<{ leader: string }>(must(members[0]), '/v3/maintenance/status', {});
    const leading = (await listMembers(must(members[0]))).find(
      ({ id }) => id === BigInt(status.leader).toString(16),
    );
    return must(members.find(({ name }) => name === leading?.name));
  });
}

/**
 * Creates a member with the flags that `etcdctl member add` prints: all members listed, and state `existing`.
 */
async function createJoiningMember(
  name: string,
  members: readonly EtcdProcess[],
  ports: Ports | undefined = undefined,
  more: Partial<EtcdOptions> = {},
): Promise<EtcdProcess> {
  const own = ports ?? (await freePorts());
  const initialCluster = [
    ...members.map((one) => `${one.name}=${one.peerUrl}`),
    `${name}=http://127.0.0.1:${own.peer}`,
  ];
  return closeAfterTest(
    await EtcdProcess.create({
      flavour: 'drydock',
      name,
      ports: own,
      initialCluster: initialCluster.join(','),
      initialClusterState: 'existing',
      ...more,
    }),
  );
}

/**
 * Adds a member. It retries because strict reconfiguration, as in etcd, requires links that have been up for
 * 5 s.
 */
async function add(via: EtcdProcess, member: EtcdProcess, ...flags: readonly string[]): Promise<void> {
  await eventually(`adding ${member.name}`, async () => {
    await etcdctlOk(via, 'member', 'add', member.name, `--peer-urls=${member.peerUrl}`, ...flags);
  });
}

async function expectEqual(members: readonly EtcdProcess[]): Promise<void> {
  const hashes = await fetchHashes(members);
  expect(new Set(hashes.values()).size, JSON.stringify([...hashes])).toBe(1);
}

describe('a drydock etcd cluster that is reconfigured under load', requires('etcdctl'), () => {
  it('grows from one member to three with a learner and a voter, removes its first leader, and replaces a member', async () => {
    const first = must((await startTestCluster(1))[0]);
    const writers = closeAfterTest(new Writers([first]));
    await writers.progress();

    const second = await createJoiningMember('second', [first]);
    await add(first, second, '--learner');
    await second.start();
    // The leader rejects the promotion until the learner has caught up.
    await eventually('the promotion', async () => {
      await etcdctlOk(first, 'member', 'promote', await findMemberId(second, first));
    });
    writers.switchTo([first, second]);
    await writers.progress();

    const third = await createJoiningMember('third', [first, second]);
    await add(first, third);
    await third.start();
    writers.switchTo([first, second, third]);
    await writers.progress();
    expect((await listMembers(third)).map(({ name, learner }) => [name, learner]).toSorted()).toEqual([
      [first.name, false],
      ['second', false],
      ['third', false],
    ]);

    // Remove the first member, which is the leader, through another member.
    expect((await findLeader([first, second, third])).name).toBe(first.name);
    writers.switchTo([second, third]);
    const removed = await findMemberId(first, second);
    await eventually('the removal', () => etcdctlOk(second, 'member', 'remove', removed));
    await eventually('the removed member to exit', async () => expect(first.running).toBe(false));
    expect(first.exitCode).toBe(1);
    expect(first.output.trim().split('\n').at(-1)).toMatch(/^drydock: .* removed from the cluster/);
    await writers.progress();
    // A removed member cannot rejoin with its old data.
    await expect(first.start()).rejects.toThrow(
      /drydock: .* was permanently removed from the cluster: to rejoin, add it again/,
    );

    // Add a fourth member. Then the third loses its disk and is replaced under the same name and address.
    const fourth = await createJoiningMember('fourth', [second, third]);
    await add(second, fourth);
    await fourth.start();
    writers.switchTo([second, fourth]);
    await third.stop('SIGKILL');
    rmSync(third.dataDirectory, { recursive: true });
    await etcdctlOk(second, 'member', 'remove', await findMemberId(third, second));
    const replacement = await createJoiningMember('third', [second, fourth], third.ports);
    await add(second, replacement);
    await replacement.start();
    writers.switchTo([second, fourth, replacement]);
    await writers.progress();
    await writers.stop();
    for (const member of [second, fourth, replacement]) await writers.check(member);
    await expectEqual([second, fourth, replacement]);
  }, 120_000);

  it('loses no write when its leader, a follower and then all members are killed', async () => {
    const members = await startTestCluster(3, ['--snapshot-count=200']);
    const writers = closeAfterTest(new Writers(members));
    await writers.progress();

    const leader = await findLeader(members);
    await leader.stop('SIGKILL');
    writers.switchTo(members.filter((member) => member !== leader));
    await writers.progress();
    await leader.start();
    writers.switchTo(members);

    const follower = must(members.find((member) => member !== leader));
    await follower.stop('SIGKILL');
    await writers.progress(300);
    await follower.start();
    await writers.progress();

    await Promise.all(members.map((member) => member.stop('SIGKILL')));
    await Promise.all(members.map((member) => member.start()));
    await writers.progress();
    await writers.stop();
    for (const member of members) await writers.check(member);
    await expectEqual(members);
  }, 120_000);

  it('of five members tolerates the loss of two, and recovers them', async () => {
    const members = await startTestCluster(5, ['--snapshot-count=100']);
    const writers = closeAfterTest(new Writers(members));
    await writers.progress();
    const leader = await findLeader(members);
    const lost = [leader, must(members.find((member) => member !== leader))];
    await Promise.all(lost.map((member) => member.stop('SIGKILL')));
    const left = members.filter((member) => !lost.includes(member));
    writers.switchTo(left);
    await writers.progress(200);
    // Losing a third member loses the quorum: no write is acknowledged, but serializable reads still succeed.
    const third = must(left[0]);
    await third.stop('SIGKILL');
    await sleep(200);
    const before = writers.acknowledged;
    await sleep(1500);
    expect(writers.acknowledged).toBe(before);
    const serializable = await etcdctl(
      must(left[1]),
      'get',
      'w/',
      '--prefix',
      '--count-only',
      '--write-out=fields',
      '--consistency=s',
    );
    expect(serializable.output).toContain('"Count" : 40');
    await Promise.all([third, ...lost].map((member) => member.start()));
    writers.switchTo(members);
    await writers.progress();
    await writers.stop();
    for (const member of members) await writers.check(member);
    await expectEqual(members);
  }, 120_000);
});

describe('a member of a drydock etcd cluster', () => {
  it('fails with a clear error if its token, ID or data belong to another cluster or member', async () => {
    const members = await startTestCluster(1);
    const one = must(members[0]);
    const flagsOf = (directory: string, ports: Ports, name = one.name): string[] => [
      'etcd',
      '--name',
      name,
      '--data-dir',
      directory,
      '--listen-client-urls',
      `http://127.0.0.1:${ports.client}`,
      '--advertise-client-urls',
      `http://127.0.0.1:${ports.client}`,
      '--listen-peer-urls',
      `http://127.0.0.1:${ports.peer}`,
      '--initial-advertise-peer-urls',
      `http://127.0.0.1:${ports.peer}`,
    ];
    const own = (ports: Ports, name = one.name): string => `${name}=http://127.0.0.1:${ports.peer}`;

    // The data directory is in use.
    const ports = await freePorts();
    const used = await runDrydock([...flagsOf(one.dataDirectory, ports), '--initial-cluster', own(ports)]);
    expect(used.code).toBe(1);
    expect(used.output).toMatch(/drydock: .*(in use|uses|runs)/);

    await one.stop();
    // The data directory belongs to another member.
    const another = await runDrydock([
      ...flagsOf(one.dataDirectory, ports, 'other'),
      '--initial-cluster',
      `${own(ports, 'other')},${own(one.ports)}`,
    ]);
    expect(another.code).toBe(1);
    expect(another.output).toMatch(/drydock: .* holds (the )?data of/);

    // The cluster rejects a member with another cluster token, and a member that was never added.
    await one.start();
    const stranger = await runDrydock(
      [
        ...flagsOf(`${one.dataDirectory}-stranger`, ports, 'stranger'),
        '--initial-cluster',
        `${own(ports, 'stranger')},${own(one.ports)}`,
        '--initial-cluster-token',
        'other',
      ],
      { millisMax: 60_000, until: /cluster ID mismatch.*\n/ },
    );
    expect(stranger.output).toMatch(/rejected by peer: cluster ID mismatch: got \w+, expected \w+/);
    expect(stranger.output).not.toContain('ready to serve');
    const unknown = await runDrydock(
      [
        ...flagsOf(`${one.dataDirectory}-unknown`, ports, 'unknown'),
        '--initial-cluster',
        `${own(ports, 'unknown')},${own(one.ports)}`,
        '--initial-cluster-state',
        'existing',
      ],
      { millisMax: 90_000 },
    );
    expect(unknown.code).toBe(1);
    expect(unknown.output).toMatch(/drydock: unknown cannot join: .* add it first with `etcdctl member add`/);
  }, 120_000);
});
