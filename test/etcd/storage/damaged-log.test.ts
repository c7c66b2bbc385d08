import { describe, expect, it } from 'vitest';

import { JournalBackends } from '../../../sim/engine/backend/journal-backend.ts';
import { DurableRecords } from '../../../sim/engine/disk/durable-records.ts';
import { World } from '../../../sim/engine/world.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { discardDamagedWrites, verifyDataDirectory } from '../../../src/etcd/storage/check.ts';
import { decode } from '../../../src/etcd/storage/codec.ts';
import { DurableLog } from '../../../src/etcd/storage/durable-log.ts';
import { decodeFrame } from '../../../src/wal/frame.ts';
import { WalError } from '../../../src/wal/wal.ts';
import { engine } from '../../sim/engine/engine.ts';

const directory = '/data';

/** Each kind of damage to the frame from `start` to `end`. */
const damages = {
  'a bit of the header': (inode, start) => inode.flipBit(start + 1, 3),
  'a bit of a record': (inode, _start, end) => inode.flipBit(end - 12, 0),
  'several bytes': (inode, start) => inode.overwrite(start + 2, new Uint8Array(30).fill(0xa5)),
  'a zeroed sector': (inode, start) => inode.overwrite(start - (start % 512), new Uint8Array(512)),
  'a zeroed page': (inode, start) => inode.overwrite(start - (start % 4096), new Uint8Array(4096)),
};

/** Simulated members whose backends commit only when they stop, so that the log has the only copy. */
class Members {
  readonly world: World;
  readonly names: string[];
  readonly running: Record<string, Member> = {};
  readonly errors: Record<string, Error> = {};

  constructor(count: number, seed = 1) {
    this.world = new World({ seed, engine });
    this.names = [...'abcde'].slice(0, count);
    for (const name of this.names) this.world.addHost(name);
  }

  static async serving(count: number): Promise<Members> {
    const members = new Members(count);
    await members.start(members.names);
    await members.put('first');
    await members.put('last');
    return members;
  }

  get leader(): string | undefined {
    return Object.keys(this.running).find((name) => this.running[name].leading);
  }

  async start(names: string[], options = {}, forMillis = 8000) {
    const members = this.names.map((name) => ({ name, peerAddress: { host: name, port: 2380 } }));
    for (const name of names) {
      this.kill(name);
      delete this.errors[name];
      this.world.host(name).boot(async (platform) => {
        const backends = new JournalBackends(platform, { commitMillis: 3_600_000 });
        const cluster = { token: 'test', members };
        try {
          const member = await Member.start(platform, {
            name,
            cluster,
            dataDirectory: directory,
            backends,
            ...options,
          });
          this.running[name] = member;
          void member.failed.then((error) => (this.errors[name] = error));
        } catch (error) {
          if (!(error instanceof WalError)) throw error;
          this.errors[name] = error;
        }
      });
    }
    await this.run({ forMillis });
  }

  kill(name: string) {
    this.world.host(name).kill();
    delete this.running[name];
  }

  crash(name: string) {
    this.world.host(name).crash();
    delete this.running[name];
  }

  async run(limits) {
    const { failure } = await this.world.run(limits);
    if (failure !== undefined) throw failure.error;
  }

  async call(work) {
    let result;
    let isDone = false;
    this.world.schedule(
      0,
      'test',
      () => void (result = work().finally(() => (isDone = true))).catch(() => {}),
    );
    await this.run({ until: () => isDone, forMillis: 10_000 });
    return await result;
  }

  /** Runs `work` in place of a member. */
  async offline(name: string, work) {
    this.kill(name);
    let outcome;
    this.world.host(name).boot(async (platform) => {
      outcome = await work(platform, new JournalBackends(platform)).then(
        (value) => ({ value }),
        (error) => ({ value: error }),
      );
    });
    await this.run({ until: () => outcome !== undefined, forMillis: 10_000 });
    this.kill(name);
    return outcome.value;
  }

  async put(key: string) {
    const request = { key, value: encodeUtf8('value'.repeat(20)) };
    await this.call(() => this.running[this.leader!].propose({ type: 'put', request }));
    await this.run({ forMillis: 20 });
  }

  has(name: string, key: string): boolean {
    return this.running[name].store.range({ key }).value.count === 1;
  }

  damage(name: string, kind: string) {
    const records = new DurableRecords(this.world.host(name).disk.fileSystem, `${directory}/wal`);
    records.read();
    const { inode, start, end } = records.newestFrame!;
    damages[kind](inode, start, end);
    return start;
  }

  async expectComplete() {
    await this.put('after');
    await this.run({ forMillis: 500 });
    expect(this.errors).toEqual({});
    for (const name of this.names)
      expect(['first', 'last', 'after'].map((key) => this.has(name, key))).toEqual([true, true, true]);
  }
}

const verify = (platform, backends) => verifyDataDirectory(platform, backends, directory);
const discard = (platform, backends) => discardDamagedWrites(platform, backends, directory);

/** Opens the log as `drydock server recover` does. */
async function openOffline(platform, backends) {
  const identity = await DurableLog.readIdentity(platform, directory);
  const options = { directory, segmentBytes: 1_000_000, identity, initialMembers: [] };
  const { log, backend } = await DurableLog.open(platform, backends, options);
  await backend.close();
  await log.close();
  return 'opened';
}

describe.each(Object.keys(damages))('the newest write with %s', (kind) => {
  it('stops a sole member until the operator accepts the loss', async () => {
    const members = await Members.serving(1);
    members.kill('a');
    members.damage('a', kind);
    for (let attempt = 0; attempt < 2; attempt++) {
      await members.start(['a']);
      expect(members.errors.a.message).toMatch(
        /^the log is damaged: \/data\/wal\/0+1\.wal at byte \d+: it has lost entr.*`drydock etcd check --discard-damaged \/data`$/,
      );
    }
    expect((await members.offline('a', verify)).problems).toEqual([members.errors.a.message]);
    await members.offline('a', discard);
    expect((await members.offline('a', verify)).problems).toEqual([]);
    await members.start(['a']);
    await members.put('after');
    expect([members.has('a', 'last'), members.has('a', 'after')]).toEqual([false, true]);
  });

  it('loses nothing if the member had stopped cleanly', async () => {
    const members = await Members.serving(1);
    await members.call(() => members.running.a.stop());
    members.crash('a');
    members.damage('a', kind);
    await members.start(['a']);
    expect(members.errors.a.message).toContain('no entry is lost');
    await members.offline('a', discard);
    await members.start(['a']);
    await members.expectComplete();
  });

  it.each([2, 3, 5])('is repaired on a follower and on the leader of %i members', async (count) => {
    for (const isLeader of [false, true]) {
      const members = await Members.serving(count);
      const name = members.names.find((each) => (each === members.leader) === isLeader)!;
      members.kill(name);
      members.damage(name, kind);
      await members.start([name]);
      await members.expectComplete();
      expect((await members.offline(name, verify)).problems).toEqual([]);
    }
  });
});

describe('a member that has lost an acknowledged entry', () => {
  /** Only `complete`, which is down, and `damaged` have stored the key `last`. */
  async function besideLaggingMember() {
    const members = new Members(3);
    await members.start(members.names);
    await members.put('first');
    const complete = members.leader!;
    const [damaged, lagging] = members.names.filter((name) => name !== complete);
    members.crash(lagging);
    await members.put('last');
    await members.run({ forMillis: 250 });
    members.crash(complete);
    members.kill(damaged);
    members.damage(damaged, 'several bytes');
    return { members, complete, damaged, lagging };
  }

  it('elects no leader without it, also after restarts', async () => {
    const { members, complete, damaged, lagging } = await besideLaggingMember();
    for (let restart = 0; restart < 3; restart++) {
      // Without PreVote, each election makes the member store another hard state.
      await members.start([damaged, lagging], { preVote: false });
      expect(members.leader).toBeUndefined();
      members.crash(damaged);
    }
    await members.start([complete, damaged, lagging]);
    await members.expectComplete();
    members.crash(complete);
    members.crash(lagging);
    await members.start([damaged]);
    expect(members.running[damaged].campaign()).toBe(true);
  });

  it('declares a version of the log that 0.7.0 rejects, unlike the other members', async () => {
    const { members, damaged } = await besideLaggingMember();
    await members.start([damaged]);
    const versionOf = (name) => {
      const files = [...members.world.host(name).disk.fileSystem.files()].filter(({ path }) =>
        path.endsWith('.wal'),
      );
      const { inode } = files.toSorted((a, b) => a.path.localeCompare(b.path)).at(-1);
      return decode(decodeFrame(inode.read(0, 4096), 0).records[0].payload).format;
    };
    expect(members.names.map(versionOf)).toEqual(members.names.map((name) => (name === damaged ? 3 : 2)));
  });

  it('is rejected by offline tools until the loss is accepted, and then still protects the entry', async () => {
    const { members, complete, damaged, lagging } = await besideLaggingMember();
    expect(await members.offline(damaged, openOffline)).toBeInstanceOf(WalError);
    await members.start([damaged]);
    expect((await members.offline(damaged, openOffline)).message).toContain('--discard-damaged');
    await members.offline(damaged, discard);
    expect(await members.offline(damaged, openOffline)).toBe('opened');
    await members.start([damaged, lagging]);
    expect(members.leader).toBeUndefined();
    await members.start([complete]);
    await members.expectComplete();
  });

  it('accepts writes after --force-new-cluster, and after the next restart', async () => {
    const { members, damaged } = await besideLaggingMember();
    await members.start([damaged], { forceNewCluster: true });
    await members.start([damaged]);
    await members.put('after');
    expect(['first', 'last', 'after'].map((key) => members.has(damaged, key))).toEqual([true, false, true]);
  });

  it('remembers the loss after a power loss at any step of its start', async () => {
    for (let events = 0, isStarted = false; !isStarted; events += 2) {
      const { members, damaged } = await besideLaggingMember();
      await members.start([damaged], {}, 0);
      members.world.host(damaged).crashAfterEvents(events);
      await members.run({ forMillis: 100 });
      isStarted = damaged in members.running;
      members.crash(damaged);
      await members.start([damaged]);
      expect(members.running[damaged].campaign()).toBe(false);
    }
  });
});

describe('a power loss', () => {
  it('does not hide damage to a write that is older than the background sync', async () => {
    const members = await Members.serving(1);
    await members.run({ forMillis: 250 });
    members.crash('a');
    members.damage('a', 'a zeroed sector');
    await members.start(['a']);
    expect(members.errors.a.message).toContain('may have been acknowledged');
  });

  it('does not hide a flipped bit, even without the persist record', async () => {
    const members = await Members.serving(1);
    members.crash('a');
    members.world.host('a').disk.fileSystem.remove(`${directory}/wal/persist-record`);
    const offset = members.damage('a', 'a bit of a record');
    await members.start(['a']);
    expect(members.errors.a.message).toContain(`at byte ${offset}: it has lost entry`);
  });

  it('does not hide damage to a vote that has just become durable', async () => {
    for (let seed = 1; seed <= 10; seed++) {
      const members = new Members(3, seed);
      const vote = { term: 7, vote: 'b', commit: 1 };
      const open = (platform, backends) =>
        DurableLog.open(platform, backends, {
          directory,
          segmentBytes: 1_000_000,
          identity: { clusterId: 'c', memberId: 'a', name: 'a' },
          initialMembers: members.names.map((id) => ({ id, name: id, peerUrls: [id], clientUrls: [] })),
          onDamage: 'repair',
        });
      await members.offline('a', async (...args) => (await open(...args)).log.append([], vote, true));
      members.crash('a');
      members.damage('a', 'several bytes');
      const { log } = await members.offline('a', open);
      expect(log.storage.initialState().hardState).toEqual(vote);
    }
  });

  it.each([1, 3])('of all %i members in the middle of writes needs no operator', async (count) => {
    const members = await Members.serving(count);
    for (let round = 0; round < 40; round++) {
      const request = { key: 'busy', value: new Uint8Array(1 + round * 97).fill(round + 1) };
      members.world.schedule(0, 'test', () => {
        members.running[members.leader!].propose({ type: 'put', request }).catch(() => {});
      });
      await members.run({ forMillis: 0.3 + (round % 5) * 0.3 });
      for (const name of members.names) members.crash(name);
      await members.start(members.names, {}, 5000);
      expect(members.errors).toEqual({});
    }
    expect(members.world.hits.count('write-torn')).toBeGreaterThan(0);
    await members.expectComplete();
  });
});
