import { expect, it } from 'vitest';

import { defaultShutdownGrace, shutdownMillisOf } from '../../../src/kubelet/kubelet-options.ts';
import { NodeShutdown } from '../../../src/kubelet/node/shutdown.ts';
import { withSimulatedKubelet } from '../kubelet-fixture.ts';
import { withCsi } from '../volumes/csi-fixture.ts';
import { silent } from '../worlds.ts';

const critical = 2_000_001_000;
const stoppingFor = (seconds) => ({ lifecycle: { preStop: { sleep: { seconds } } } });

/** Shuts down pods that never exit. The pod `nfs` has such a volume. */
async function stopsOf(priorities, grace = defaultShutdownGrace, isWithdrawn?) {
  let nowMillis = 0;
  const clock = { monotonicMillis: () => nowMillis, sleep: async (millis) => (nowMillis += millis) };
  const stops = [];
  const all = Object.entries(priorities).map(([name, priority]) => ({
    pod: { metadata: { name }, spec: { priority } },
    isTerminated: false,
    volumeStates: () => [{ mayHang: name === 'nfs' }],
    withdraw() {},
    shutDown: (_, millis) => stops.push(`${name} at ${nowMillis / 1000} s for ${millis / 1000} s`),
  }));
  const node = {
    workers: { list: () => all, holdNewPods() {} },
    isReleasingVolumes: () => false,
    isWithdrawn,
  };
  await new NodeShutdown({ clock, logger: silent }, node).run(grace);
  expect(nowMillis).toBeLessThan(shutdownMillisOf(grace));
  return stops;
}

it.each([
  [undefined, ['web at 0 s for 20 s', 'critical at 20 s for 10 s']],
  [{ totalMillis: 180_000, criticalMillis: 60_000 }, ['web at 0 s for 120 s', 'critical at 120 s for 60 s']],
  [{ totalMillis: 0, criticalMillis: 0 }, []],
])('divides the grace period %j between ordinary and critical pods', async (grace, expected) => {
  expect(await stopsOf({ critical, web: 0 }, grace)).toEqual(expected);
});

it('gives every group its time if the control plane does not respond', async () => {
  expect(await stopsOf({ critical, web: 0, nfs: critical }, undefined, () => false)).toEqual([
    'nfs at 31 s for 20 s',
    'web at 57 s for 20 s',
    'critical at 78 s for 10 s',
  ]);
});

it.each([
  ['an ordinary pod', 0, false],
  ['a critical pod', critical, false],
  ['a deleted pod with a long grace period', 0, true],
])('unmounts the volume of %s before a driver without a priority stops', (_, priority, isDeleted) =>
  withCsi(async (lab) => {
    await lab.startDriver();
    lab.apply('driver', { does: 'run' });
    lab.bind('d');
    const container = { ...stoppingFor(300), volumeMounts: [{ name: 'v', mountPath: '/v' }] };
    lab.run('db', 'd', { container, priority, terminationGracePeriodSeconds: 600 });
    await lab.sleep(5);
    if (isDeleted) lab.api.delete('pods', 'db', 'default', 600);
    await lab.sleep(1);
    let driver;
    lab.hooks.NodeUnstageVolume = () => void (driver = lab.container('driver'));
    lab.machine.isStopping = true;
    await lab.restart(() => (lab.machine.isStopping = false));
    expect(driver?.ready).toBe(true);
    expect(lab.status('driver').reason).toBe('Terminated');
  }),
);

it('stops a pod only after its endpoints are withdrawn', () => {
  let isWithdrawn = false;
  return withSimulatedKubelet(
    async ({ world, apply, container, machine, restart, until }) => {
      apply('web', { does: 'run' });
      await until('ready', () => container('web')?.ready);
      machine.isStopping = true;
      const stopped = restart(() => (machine.isStopping = false));
      await world.platform.clock.sleep(5000);
      const before = container('web');
      isWithdrawn = true;
      await stopped;
      expect(before).toMatchObject({ ready: false, state: { running: {} } });
      expect(container('web').state.terminated.exitCode).toBe(143);
    },
    { isWithdrawn: () => isWithdrawn },
  );
});

it.each([0, 30_000])(
  'waits until an empty node is reported, with a grace period of %i ms',
  async (totalMillis) => {
    let nowMillis = 0;
    const clock = { monotonicMillis: () => nowMillis, sleep: async (millis) => (nowMillis += millis) };
    const workers = { list: () => [], holdNewPods() {} };
    const node = { workers, isReleasingVolumes: () => false, isWithdrawn: () => nowMillis >= 500 };
    await new NodeShutdown({ clock, logger: silent }, node).run({ totalMillis, criticalMillis: 0 });
    expect(nowMillis).toBe(500);
  },
);

it('does not wait for a worker that has exited with an unwritten status', async () => {
  let nowMillis = 0;
  const clock = { monotonicMillis: () => nowMillis, sleep: async (millis) => (nowMillis += millis) };
  const worker = {
    pod: { metadata: {}, spec: {} },
    isTerminated: false,
    volumeStates: () => [],
    withdraw() {},
    shutDown() {},
  };
  const workers = { list: () => (nowMillis < 3000 ? [worker] : []), holdNewPods() {} };
  await new NodeShutdown({ clock, logger: silent }, { workers, isReleasingVolumes: () => false }).run();
  expect(nowMillis).toBe(3000);
});

it.each([0, critical])('rejects replacements with priority %i, with backoff', (priority) =>
  withSimulatedKubelet(async ({ world, apply, container, machine, restart, status, until }) => {
    const { clock } = world.platform;
    apply('slow', { does: 'run' }, { container: stoppingFor(12) });
    await until('ready', () => container('slow')?.ready);
    machine.isStopping = true;
    const stopped = restart(() => (machine.isStopping = false));
    await clock.sleep(100);
    const pod = { metadata: { ownerReferences: [{ kind: 'ReplicaSet', name: 'r' }] }, spec: { priority } };
    for (const name of ['a', 'b', 'c', 'd']) {
      apply(name, { does: 'run' }, pod);
      await until('a rejection', () => status(name)?.reason === 'NodeShutdown');
      expect(container(name)).toBeUndefined();
    }
    apply('last', { does: 'run' }, pod);
    await stopped;
    expect(container('last')).toBeUndefined();
    await until('a start after the boot', () => container('last')?.ready);
  }),
);
