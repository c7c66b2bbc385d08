import { assert } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import { connectEtcd } from '../../../src/etcd/client/link-client.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Host } from '../../engine/host.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { StoreHosts } from '../../cluster/store-hosts.ts';
import type { World } from '../../engine/world.ts';

const key = '/liveness';
const retryMillis = 100;

/**
 * Clears all faults on a random majority of the members (the core), and on their paths to each other and to
 * non-members. The other members stay partitioned, down, slow or paused, as in TigerBeetle's liveness mode.
 * Healing all members would hide bugs in which faulty members disrupt healthy ones.
 */
export function healCore(world: World, store: StoreHosts): readonly Host[] {
  const { hosts } = store;
  const random = world.random.stream('liveness');
  // A member with a damaged disk may never recover. The fault atlas ensures that the others are a majority.
  const rest = hosts.filter((host) => !world.atlas.damaged.has(host));
  // With membership changes the set of voters is not known here, so heal all undamaged members.
  const size = store.hasMembershipChanges ? rest.length : Math.floor(hosts.length / 2) + 1;
  const core = pickCore(random, rest, size);
  const healthy = [...core, ...world.hosts.filter((host) => !hosts.includes(host))];
  for (const host of core) {
    world.clearFaults(host);
    for (const other of healthy) if (other !== host) world.heal(host, other);
    if (!host.isUp) host.restart();
  }
  return core;
}

/** Returns `size` random hosts, in the order in which they were picked. */
export function pickCore<T>(random: RandomStream, hosts: readonly T[], size: number): readonly T[] {
  const rest = [...hosts];
  const core: T[] = [];
  while (core.length < size) core.push(...rest.splice(random.integer(rest.length), 1));
  return core;
}

const restartIntervalMillis = 500;

/**
 * Periodically restarts hosts that are down, because a disk operation issued before the faults were cleared
 * can still fail and stop its member.
 */
export function restartDownHosts(world: World, hosts: () => readonly Host[]): void {
  world.schedule(restartIntervalMillis, 'look after', () => {
    for (const host of hosts()) if (!host.isUp) host.restart();
    restartDownHosts(world, hosts);
  });
}

/** Clears all faults and restarts the members that are down. */
export function healAllMembers(world: World, { hosts }: StoreHosts): void {
  world.healAll();
  for (const host of hosts) {
    world.clearFaults(host);
    if (!host.isUp) host.restart();
  }
}

/**
 * Writes through the core's members until one responds, then waits until each member that the leader can
 * reach has applied that write. A write rejected for lack of a user also counts as progress, because that
 * check happens when the entry is applied.
 *
 * @returns a violation message, or undefined if the core made progress within `withinMillis`
 */
export async function awaitProgress(
  platform: Platform,
  store: StoreHosts,
  core: readonly Host[],
  withinMillis: number,
): Promise<string | undefined> {
  const { clock } = platform;
  const startedAt = clock.monotonicMillis();
  const overdue = (): boolean => clock.monotonicMillis() - startedAt > withinMillis;
  const names = core.map(({ name }) => name).join(', ');
  let applied: number | undefined;
  while (applied === undefined) {
    if (overdue())
      return `${names} are healthy and connected, but acknowledged no write within ${withinMillis} ms`;
    for (const host of core) {
      if (await tryWrite(platform, store, host)) applied = store.member(host)?.applied;
      if (applied !== undefined) break;
    }
    if (applied === undefined) await clock.sleep(retryMillis);
  }
  for (const host of core) {
    // A removed member does not need to catch up.
    const caughtUp = (): boolean =>
      !store.hosts.includes(host) || (store.member(host)?.applied ?? 0) >= applied;
    // A leader outside the core may be partitioned from a core member, which then cannot and need not catch
    // up.
    while (core.includes(store.leader() ?? host) && !caughtUp()) {
      if (overdue())
        return `${host.name} is healthy, but did not reach index ${applied} within ${withinMillis} ms`;
      await clock.sleep(retryMillis);
    }
  }
  return undefined;
}

/** Reports whether the member responds to a write. */
async function tryWrite(platform: Platform, store: StoreHosts, host: Host): Promise<boolean> {
  let etcd: Awaited<ReturnType<typeof connectEtcd>> | undefined;
  try {
    etcd = await connectEtcd(platform.network.links, store.etcdAddress(host));
    await etcd.put({ key, value: encodeUtf8('progress') });
    return true;
  } catch (error) {
    assert(
      error instanceof EtcdError || error instanceof NetworkError,
      () => `unexpected write error: ${String(error)}`,
    );
    return error instanceof EtcdError && error.code === 'invalid-argument';
  } finally {
    etcd?.close();
  }
}
