/** The rule `hung-disk`: with any one disk hung, reads, writes, watches and leases work through the other members. */

import { connectEtcd } from '../../../../src/etcd/client/link-client.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { StoreHosts } from '../../../cluster/store-hosts.ts';
import type { Host } from '../../../engine/host.ts';
import type { World } from '../../../engine/world.ts';
import { awaitProgress } from '../liveness.ts';

/** Disk operations and reconnections from the time of the faults end within this time. */
const recoveryMillis = 20_000;
const retryMillis = 200;
const ttlSeconds = 2;
/** The TTL, an election timeout, and the leader's periodic check. */
const expiryMillis = 5000;
/** A backend buffers some megabytes before its disk holds up the state machine. */
const ballast = { count: 4, value: new Uint8Array(1_000_000) };

/** Hangs a disk of a store that has no other faults. Returns a violation message, if there is one. */
export async function checkHungDisk(
  platform: Platform,
  world: World,
  store: StoreHosts,
  withinMillis: number,
): Promise<string | undefined> {
  const { clock } = platform;
  const { hosts } = store;
  const unhealthy = await awaitProgress(platform, store, hosts, recoveryMillis);
  if (unhealthy !== undefined) return unhealthy;
  const random = world.random.stream('hung disk');
  const victim = (random.chance(0.7) ? store.leader() : undefined) ?? random.pick(hosts);
  const part = random.pick(['disk', 'disk', 'log', 'state machine'] as const);
  const others = hosts.filter((host) => host !== victim);
  const deadlineMillis = world.now + withinMillis;
  const endMillis = deadlineMillis + expiryMillis;
  victim.disk.faults.stalledUntilMillis = endMillis;
  victim.disk.stalledPath = { disk: '', log: '/wal', 'state machine': '/db-' }[part];
  const missing = new Map(others.map((host) => [host, 'a connection']));
  let ballastCount = part === 'state machine' ? ballast.count : 0;

  const probe = async (host: Host): Promise<void> => {
    const key = `/hung-disk/${host.name}`;
    const etcd = await connectEtcd(platform.network.links, store.etcdAddress(host));
    try {
      missing.set(host, 'a write');
      for (; ballastCount > 0; ballastCount--) await etcd.put({ key, value: ballast.value });
      const { id: lease } = await etcd.leaseGrant(ttlSeconds);
      const { header } = await etcd.put({ key, value: Uint8Array.of(1), lease });
      let isDeleted = false;
      etcd.watch(
        { key, startRevision: header.revision + 1 },
        { created() {}, progress() {}, closed() {}, events: () => void (isDeleted = true) },
      );
      missing.set(host, 'a read');
      await etcd.range({ key });
      missing.set(host, 'a lease renewal');
      if ((await etcd.leaseKeepAlive(lease)) === 0 || world.now > deadlineMillis) return;
      missing.set(host, "the watch event of a lease's expiry");
      const isWaiting = (): boolean => !isDeleted && world.now < endMillis;
      while (isWaiting()) await clock.sleep(retryMillis);
      if (world.now < endMillis) missing.delete(host);
    } finally {
      etcd.close();
    }
  };
  await Promise.all(
    others.map(async (host) => {
      while (missing.has(host) && world.now < deadlineMillis) {
        await probe(host).catch((error: unknown) => {
          if (!(error instanceof EtcdError || error instanceof NetworkError)) throw error;
        });
        await clock.sleep(retryMillis);
      }
    }),
  );
  await clock.sleep(Math.max(0, endMillis - world.now));
  victim.disk.stalledPath = '';
  const [failure] = missing;
  return (
    failure && `the ${part} of ${victim.name} hangs, and ${failure[1]} through ${failure[0].name} is overdue`
  );
}
