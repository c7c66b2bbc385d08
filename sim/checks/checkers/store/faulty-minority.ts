/**
 * The rule `faulty-minority`: the store keeps working while a minority stays faulty and writes continue.
 *
 * Invariants of the phase:
 * - Writes never stop before a verdict, because an idle store recovers by ways that a loaded one does not have.
 * - Its faults leave a quorum that can commit, so a lasting gap in the writes is a violation.
 */

import { must } from '../../../../src/base/assert.ts';
import { connectEtcd } from '../../../../src/etcd/client/link-client.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import { Member } from '../../../../src/etcd/member/member.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { StoreHosts } from '../../../cluster/store-hosts.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import type { Host } from '../../../engine/host.ts';
import type { World } from '../../../engine/world.ts';
import { awaitProgress, healAllMembers, pickCore } from '../liveness.ts';

/** Disk operations and reconnections from the time of the earlier faults end within this time. */
const recoveryMillis = 20_000;
/** Covers the detection of a stall, a handover and a few elections. */
const writeGapMillisMax = 10_000;
/** The time between two writes of all writers together, which is small against `writeGapMillisMax`. */
const pauseMillis = 100;
/** Long enough to break the links, so that the entries in them are lost and a short log no longer has them. */
const outageMillis = 7000;
/** A slow link carries the whole store in about this time, and always has room for heartbeats and the writes. */
const transferSeconds = 3;
const bytesPerSecondMin = 50_000;
/** These values are written first, so that a transfer takes long even for a store that had few writes. */
const ballast = { count: 30, value: new Uint8Array(4000) };
/** The entries that are applied while a truncation waits for the disk, or that arrive in one batch. */
const logSlackEntries = 40;

/** Runs one combination of lasting faults on a store that has no others. Returns a violation message, if any. */
export async function checkFaultyMinority(
  platform: Platform,
  world: World,
  store: StoreHosts,
  forMillis: number,
): Promise<string | undefined> {
  const unhealthy = await awaitProgress(platform, store, store.hosts, recoveryMillis);
  if (unhealthy !== undefined) return unhealthy;
  const phase = new Phase(platform, world, store, forMillis);
  const message = await phase.run();
  healAllMembers(world, store);
  // A disk operation that began during a hang still waits for its end.
  await platform.clock.sleep(Math.max(0, phase.hungUntilMillis - world.now));
  return message;
}

class Phase {
  hungUntilMillis = 0;
  readonly #platform: Platform;
  readonly #world: World;
  readonly #store: StoreHosts;
  readonly #forMillis: number;
  readonly #random: RandomStream;
  #writes = 0;
  #writtenAtMillis: number;
  #gapMillis = 0;
  #isOver = false;

  constructor(platform: Platform, world: World, store: StoreHosts, forMillis: number) {
    this.#platform = platform;
    this.#world = world;
    this.#store = store;
    this.#forMillis = forMillis;
    this.#random = world.random.stream('faulty minority');
    this.#writtenAtMillis = world.now;
  }

  async run(): Promise<string | undefined> {
    const { hosts } = this.#store;
    const leader = this.#store.leader() ?? hosts[0]!;
    const followers = hosts.filter((host) => host !== leader);
    const fault = this.#random.pick(['slow links', 'hung followers', 'a hung leader and cuts'] as const);
    const faulty =
      fault === 'a hung leader and cuts'
        ? [leader]
        : pickCore(this.#random, followers, Math.floor((hosts.length - 1) / 2));
    const healthy = hosts.filter((host) => !faulty.includes(host));
    const writers = healthy.map((host) => this.#write(host, healthy.length * pauseMillis));
    const message = await {
      'slow links': () => this.#returnOverSlowLinks(faulty, healthy),
      'hung followers': () => this.#hangFollowers(faulty, healthy),
      'a hung leader and cuts': () => this.#hangLeader(leader, followers),
    }[fault]();
    this.#isOver = true;
    const gapMillis = Math.max(this.#gapMillis, this.#world.now - this.#writtenAtMillis);
    await Promise.all(writers);
    const problem =
      gapMillis > writeGapMillisMax ? `no write succeeded for ${Math.round(gapMillis)} ms` : message;
    return problem && `with ${fault} (${faulty.map(({ name }) => name).join(', ')}), ${problem}`;
  }

  async #returnOverSlowLinks(faulty: readonly Host[], healthy: readonly Host[]): Promise<string | undefined> {
    await this.#cutOff(faulty, healthy);
    const storeBytes = this.#member(healthy[0]!).dbSizeInUseBytes;
    const bytesPerSecond = Math.max(bytesPerSecondMin, storeBytes / transferSeconds);
    for (const from of healthy)
      for (const to of faulty) this.#world.path(from, to).faults.bytesPerSecond = bytesPerSecond;
    const deadlineMillis = this.#world.now + this.#forMillis;
    // A member that only installs one snapshot after another is always further behind than this.
    const lagMillisMax = 5 * pauseMillis;
    let behind = faulty;
    while (behind.length > 0 && this.#world.now < deadlineMillis) {
      const { applied } = this.#member(healthy[0]!);
      await this.#platform.clock.sleep(lagMillisMax);
      behind = behind.filter((host) => this.#member(host).applied < applied);
    }
    return behind[0] && `${behind[0].name} did not catch up within ${this.#forMillis} ms`;
  }

  async #hangFollowers(faulty: readonly Host[], healthy: readonly Host[]): Promise<string | undefined> {
    if (this.#random.chance(0.6)) await this.#cutOff(faulty, healthy);
    await this.#hang(faulty);
    for (const host of healthy) {
      const { openViews, logEntries } = this.#member(host);
      if (openViews > 0) return `${host.name} still holds a view of its data`;
      if (logEntries > this.#store.logEntriesMax + logSlackEntries)
        return `${host.name} still holds ${logEntries} entries of its log`;
    }
    const unnoticed = faulty.find((host) => !this.#member(host).isStalled);
    if (unnoticed !== undefined) return `${unnoticed.name} does not report its stall`;
    return await this.#removeNeededMember(healthy);
  }

  /** Cuts paths between the followers, so that some or all of them cannot win an election without the leader. */
  async #hangLeader(leader: Host, followers: readonly Host[]): Promise<string | undefined> {
    const share = this.#random.pick([0.3, 0.6, 1]);
    for (const from of followers)
      for (const to of followers)
        if (from !== to && this.#random.chance(share)) this.#world.path(from, to).cut(this.#world.now);
    await this.#hang([leader]);
    return this.#member(leader).isStalled ? undefined : `${leader.name} does not report its stall`;
  }

  /** Requests a removal that would leave no quorum of healthy members. */
  async #removeNeededMember(healthy: readonly Host[]): Promise<string | undefined> {
    if (this.#store.hosts.length % 2 === 0) return undefined;
    const [via, removed] = pickCore(this.#random, healthy, 2) as [Host, Host];
    const isAccepted = await new Promise<boolean>((resolve) => {
      via.runTask('remove a member', () =>
        this.#member(via)
          .memberRemove(this.#member(removed).id)
          .then(
            () => resolve(true),
            (error: unknown) =>
              resolve(!(error instanceof EtcdError) || !error.message.includes('unhealthy')),
          ),
      );
    });
    return isAccepted ? `${via.name} did not reject the removal of the healthy ${removed.name}` : undefined;
  }

  async #cutOff(faulty: readonly Host[], healthy: readonly Host[]): Promise<void> {
    for (const host of faulty) for (const other of healthy) this.#world.cut(host, other);
    await this.#platform.clock.sleep(outageMillis);
    this.#world.healAll();
  }

  /** Hangs disks, and resolves shortly before they resume, so that the caller can inspect the members. */
  async #hang(hosts: readonly Host[]): Promise<void> {
    this.hungUntilMillis = this.#world.now + this.#forMillis + pauseMillis;
    for (const { disk } of hosts) disk.faults.stalledUntilMillis = this.hungUntilMillis;
    await this.#platform.clock.sleep(this.#forMillis);
  }

  async #write(host: Host, everyMillis: number): Promise<void> {
    const { clock, network } = this.#platform;
    let etcd: Awaited<ReturnType<typeof connectEtcd>> | undefined;
    while (!this.#isOver) {
      try {
        etcd ??= await connectEtcd(network.links, this.#store.etcdAddress(host));
        const value =
          this.#writes < ballast.count && this.hungUntilMillis === 0 ? ballast.value : Uint8Array.of(1);
        await etcd.put({ key: `/faulty-minority/${this.#writes++}`, value });
        this.#gapMillis = Math.max(this.#gapMillis, this.#world.now - this.#writtenAtMillis);
        this.#writtenAtMillis = this.#world.now;
      } catch (error) {
        if (!(error instanceof EtcdError || error instanceof NetworkError)) throw error;
        etcd?.close();
        etcd = undefined;
      }
      await clock.sleep(everyMillis);
    }
    etcd?.close();
  }

  #member(host: Host): Member {
    const member = this.#store.member(host);
    return must(member instanceof Member ? member : undefined, `${host.name} must run a member`);
  }
}
