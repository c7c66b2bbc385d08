import { describe, expect, it } from 'vitest';

import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { withDefaults, type MemberOptions } from '../../../src/etcd/member/options.ts';
import type { Backend, Backends } from '../../../src/mvcc/backend.ts';
import { decodeKeyValue } from '../../../src/mvcc/key-value-codec.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { JournalBackends } from '../../../sim/engine/backend/journal-backend.ts';
import type { Host } from '../../../sim/engine/host.ts';
import { StoreCluster } from '../store-cluster.ts';

const names = ['a', 'b', 'c'];

/** Backends that silently corrupt one value. */
class TamperedBackends implements Backends {
  readonly #platform: Platform;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  async open(directory: string): Promise<Backend> {
    const backend = await new JournalBackends(this.#platform).open(directory);
    // Modifies the record in place, because a backend does not accept a put at a past revision.
    const record = must(backend.get(2, 0));
    const { value } = decodeKeyValue(record, 2);
    const at = record.findIndex((_, i) => value.every((byte, j) => record[i + j] === byte));
    record[at]! ^= 1;
    return backend;
  }
}

interface Restarted {
  readonly member: () => Member | undefined;
  readonly startError: () => Error | undefined;
}

/** Restarts a host's member on its own data, with the given options and backends. */
function restartMember(
  host: Host,
  backends: (platform: Platform) => Backends,
  options: Partial<MemberOptions> = {},
): Restarted {
  let member: Member | undefined;
  let failure: Error | undefined;
  host.boot(async (platform) => {
    try {
      member = await Member.start(platform, {
        name: host.name,
        cluster: {
          token: 'test',
          members: names.map((name) => ({ name, peerAddress: { host: name, port: 2380 }, user: name })),
        },
        dataDirectory: '/data',
        backends: backends(platform),
        ...options,
      });
    } catch (error) {
      failure = error as Error;
    }
  });
  return { member: () => member, startError: () => failure };
}

const tampered = (platform: Platform): Backends => new TamperedBackends(platform);
const intact = (platform: Platform): Backends => new JournalBackends(platform);

/** Returns a cluster whose members all have the same history, with one follower down. */
async function clusterWithOneDown(
  seed: number,
  options: Partial<MemberOptions> = {},
): Promise<{ readonly cluster: StoreCluster; readonly leader: Host; readonly down: Host }> {
  const cluster = new StoreCluster(seed, options);
  const leader = await cluster.elect();
  for (let i = 0; i < 5; i++) await cluster.put(leader, `k${i % 3}`, 'value');
  await cluster.until('all members have the same revision', () =>
    cluster.hosts.every((host) => cluster.member(host)?.store.revision === 6),
  );
  await cluster.world.run({ forMillis: 500 });
  const down = must(cluster.hosts.find((host) => host !== leader));
  down.kill();
  return { cluster, leader, down };
}

describe('the initial corruption check', () => {
  it('rejects data that differs from all peers, and gives the remedy', async () => {
    const { cluster, leader, down } = await clusterWithOneDown(1);
    const restarted = restartMember(down, tampered);
    await cluster.until('the startup error', () => restarted.startError() !== undefined);
    expect(String(restarted.startError())).toMatch(
      /^DataDirectoryError: \/data differs from [abc] at revision 6 \(hash \d+ here, \d+ there\): replace this member: .*--initial-corrupt-check=false$/,
    );
    expect(restarted.member()).toBeUndefined();
    // The failed start released its resources, so the member can start again. The others have continued
    // meanwhile.
    down.kill();
    await cluster.put(leader, 'k', 'others');
    const unchecked = restartMember(down, intact, { initialCorruptCheck: false });
    await cluster.until('a start', () => unchecked.member()?.store.revision === 7);
  });

  it('starts a member that agrees with its peers, even if they have advanced since', async () => {
    const { cluster, leader, down } = await clusterWithOneDown(2);
    for (let i = 0; i < 5; i++) await cluster.put(leader, 'k', `${i}`);
    const restarted = restartMember(down, intact);
    await cluster.until('a start', () => restarted.member()?.store.revision === 11, 5000);
    expect(restarted.startError()).toBeUndefined();
  });

  it('starts a member that agrees with a majority, even if another member is corrupt', async () => {
    const { cluster, leader, down } = await clusterWithOneDown(3);
    const corrupt = restartMember(down, tampered, { initialCorruptCheck: false });
    await cluster.until('the corrupt member', () => corrupt.member()?.leader === cluster.member(leader)?.id);
    const other = must(cluster.hosts.find((host) => host !== leader && host !== down));
    other.kill();
    const restarted = restartMember(other, intact);
    await cluster.until(
      'a start',
      () => restarted.member() !== undefined || restarted.startError() !== undefined,
    );
    expect(restarted.startError()).toBeUndefined();
  });

  it('does not wait for members that are down', async () => {
    const { cluster, leader, down } = await clusterWithOneDown(4);
    leader.kill();
    const startedAt = cluster.world.now;
    const restarted = restartMember(down, intact);
    await cluster.until('a start', () => restarted.member() !== undefined);
    expect(cluster.world.now - startedAt).toBeLessThan(2000);
  });

  it('skips peers that have compacted further', async () => {
    const { cluster, leader, down } = await clusterWithOneDown(5);
    await cluster.settle('compact', () =>
      must(cluster.member(leader)).propose({ type: 'compact', revision: 5 }),
    );
    // The member receives the compaction as soon as it is back. Its earlier hash must not be compared with
    // compacted data.
    const restarted = restartMember(down, intact);
    await cluster.until(
      'a start',
      () => restarted.member() !== undefined || restarted.startError() !== undefined,
    );
    expect(restarted.startError()).toBeUndefined();
  });
});

describe('the periodic corruption check', () => {
  it('raises the alarm for the member that differs, and rejects writes until it is disarmed', async () => {
    const { cluster, leader, down } = await clusterWithOneDown(6, { corruptCheckMillis: 10_000 });
    const corrupt = restartMember(down, tampered, { initialCorruptCheck: false, corruptCheckMillis: 10_000 });
    const leading = must(cluster.member(leader));
    await cluster.until('the alarm', () => leading.alarms().length > 0, 30_000);
    expect(leading.alarms()).toEqual([{ alarm: 'corrupt', memberId: must(corrupt.member()).id }]);
    const failure = await cluster
      .settle('a put', () => leading.propose({ type: 'put', request: { key: 'k', value: encodeUtf8('v') } }))
      .catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(EtcdError);
    expect(failure).toMatchObject({ code: 'data-loss', message: 'etcdserver: corrupt cluster' });

    // Removes the corrupt member and disarms the alarm.
    down.kill();
    const { memberId } = must(leading.alarms()[0]);
    await cluster.settle('disarm', () =>
      leading.propose({ type: 'alarm', action: 'deactivate', alarm: 'corrupt', memberId }),
    );
    await cluster.put(leader, 'k', 'again');
  });

  it('raises no alarm while all members agree, even under load', async () => {
    const { cluster, leader, down } = await clusterWithOneDown(7, { corruptCheckMillis: 500 });
    restartMember(down, intact, { corruptCheckMillis: 500 });
    for (let i = 0; i < 40; i++) {
      await cluster.put(leader, `k${i % 7}`, `${i}`);
      await cluster.world.run({ forMillis: 50 });
    }
    expect(must(cluster.member(leader)).alarms()).toEqual([]);
  });

  it('runs every five minutes by default', () => {
    expect(withDefaults({} as MemberOptions).corruptCheckMillis).toBe(5 * 60_000);
  });
});
