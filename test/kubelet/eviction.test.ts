import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { DiskGuard } from '../../src/kubelet/eviction/disk-guard.ts';
import { defaultEvictionThresholds, isEvictable } from '../../src/kubelet/eviction/eviction.ts';
import { largestIn } from '../../src/kubelet/eviction/largest-directories.ts';
import { storageExcessOf } from '../../src/kubelet/eviction/local-storage.ts';
import { rankForEviction, requestedBytes } from '../../src/kubelet/eviction/ranking.ts';
import { isShort, readingsOf } from '../../src/kubelet/eviction/signals.ts';
import { UsageHistory } from '../../src/kubelet/eviction/usage-history.ts';
import { stopWorkloadCommand } from '../../src/kubelet/eviction/workload-command.ts';
import type { MachineUsage } from '../../src/kubelet/node/usage.ts';
import { EmbeddedRuntime } from '../../src/kubelet/runtime/embedded-runtime.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';
import { withSimulatedKubelet } from './kubelet-fixture.ts';
import { podOf } from './objects.ts';
import { simWorld } from './worlds.ts';

const system = 2_000_000_000;

/**
 * Runs a node with 4,000 units and a threshold of 400 for an hour, and returns the evicted users. A user has `used` units
 * at first, and takes `rate` a second from the second `from`, up to `max`. The user `host` is not a pod.
 */
function evictionsOf(users, { isMeasured = true } = {}) {
  const state = Object.entries(users).map(([key, user]) => ({ key, used: 0, rate: 0, from: 1, ...user }));
  const availableNow = () => state.reduce((rest, { used }) => rest - used, 4000);
  const [history, evicted] = [new UsageHistory(), []];
  for (let second = 0; second < 3600; second += 2) {
    const active = state.filter(({ key }) => !evicted.includes(key));
    for (const user of active.filter(({ from }) => second >= from))
      user.used = Math.min(user.used + Math.min(2 * user.rate, availableNow()), user.max ?? Infinity);
    const reading = { total: 4000, threshold: 400, available: availableNow() };
    if (!history.isDue(reading, isMeasured) && !isShort(reading)) {
      history.confirm(second * 1000);
      continue;
    }
    const consumers = active
      .filter(({ key }) => key !== 'host')
      .map(({ key, used, priority, claim, requested = claim ?? 0, isLog }) => ({
        key,
        pods: [podOf({ spec: { priority } })],
        isVolume: claim !== undefined,
        used,
        requested,
        unbounded: isLog ? 0 : used,
        initial: 0,
      }));
    const baselines = history.record(reading, consumers, second * 1000);
    expect(baselines.length).toBeLessThanOrEqual(18);
    const [first] = isShort(reading) ? rankForEviction(reading, consumers, baselines) : [];
    if (first === undefined) continue;
    expect(reading.available).toBeGreaterThan(0);
    evicted.push(first.key);
    if (!first.isVolume) state.find(({ key }) => key === first.key).used = 0;
  }
  return evicted;
}

describe('the ranking', () => {
  const [db, small, fast] = [{ claim: 500, used: 519, rate: 0.02 }, { used: 8 }, { rate: 30 }];
  const many = (count, user) => Object.fromEntries(Array.from({ length: count }, (_, i) => [`p${i}`, user]));

  it.each([
    ['a fast writer, and not the database above its claim', { db, small, fast }, ['fast']],
    ['a fast writer with a higher priority', { db, small, fast: { ...fast, priority: 9 } }, ['fast']],
    ['a slow leak', { db, small, host: { used: 2500 }, leak: { rate: 0.2 } }, ['leak']],
    ['no pod for a program of the host', { db, small, idle: { used: 300 }, host: fast }, []],
    ['no pod for a slow program of the host', { db, small, host: { used: 2800, rate: 0.2 } }, []],
    ['none of many small pods for a program of the host', { ...many(40, { used: 50 }), host: fast }, []],
    ['no pod for a system pod', { db, small, fast: { ...fast, priority: system } }, []],
    ['no pod for its bounded log', { log: { rate: 1, max: 150, isLog: true }, host: { used: 3550 } }, []],
    [
      'a writer that follows the host',
      { db, host: { ...fast, max: 3150 }, late: { ...fast, from: 900 } },
      ['late'],
    ],
    ['a volume that grows', { db, small, volume: { ...fast, claim: 100 } }, ['volume']],
    [
      'a volume that grows within its claim',
      { db, idle: { used: 300 }, big: { ...fast, claim: 9000 } },
      ['big'],
    ],
    ['no volume that has stopped growing', { small, full: { claim: 100, used: 3700 } }, []],
    ['no volume that has an hour left', { small, slow: { claim: 100, used: 3400, rate: 0.1 } }, []],
    ['a writer before a larger idle pod', { idle: { used: 2000 }, fast }, ['fast']],
    ['a lower priority first', { low: { used: 1500, priority: -1 }, fast }, ['low', 'fast']],
    [
      'a pod above its request for one that grows within its own',
      { small, host: { used: 2000 }, batch: { used: 300 }, db: { ...fast, requested: 1500, max: 1500 } },
      ['batch'],
    ],
    [
      'a pod within its request last',
      { small, host: { used: 2000 }, db: { ...fast, requested: 3000 } },
      ['db'],
    ],
  ])('evicts %s', (_, users, expected) => {
    expect(evictionsOf(users)).toEqual(expected);
  });

  it('evicts as many of the pods that together are the cause as it must', () => {
    expect(evictionsOf({ host: { used: 500 }, small, ...many(50, { rate: 1, max: 64 }) })).toEqual([
      'p0',
      'p1',
    ]);
  });

  it('ranks a shortage whose beginning it has not measured by priority, and then by the excess', () => {
    const users = {
      small: { used: 8, priority: -1 },
      modest: { used: 1000, requested: 1000 },
      important: { used: 1500, priority: 1 },
      greedy: { used: 600 },
      greediest: { used: 700 },
    };
    expect(evictionsOf(users, { isMeasured: false })).toEqual(['greediest']);
    const critical = many(3, { used: 1250, priority: system });
    expect(evictionsOf({ ...critical, small }, { isMeasured: false })).toEqual([]);
  });

  it("reads the pod's own request, and does not add those of init containers", () => {
    const resources = (memory) => ({ requests: { memory } });
    const initContainers = [{ name: 'init', image: 'i', resources: resources('300') }];
    const bytesOf = (spec) =>
      requestedBytes(
        podOf({ spec: { containers: [{ name: 'a', resources: resources('200') }], ...spec } }),
        'memory',
      );
    expect([bytesOf({ initContainers }), bytesOf({ resources: resources('900') })]).toEqual([300, 900]);
  });
});

describe('eviction', () => {
  it('detects crossed thresholds given as quantities and as percentages', () => {
    const machine = { cpuUsageNanos: 0, memoryTotalBytes: 1000, memoryAvailableBytes: 90 };
    const diskSpace = { totalBytes: 1000, freeBytes: 100, totalFiles: 1000, freeFiles: 49 };
    const thresholds = { ...defaultEvictionThresholds, 'memory.available': '80' };
    const namesOf = (processes: MachineUsage['processes']) =>
      readingsOf(thresholds, { ...machine, ...(processes && { processes }) }, diskSpace)
        .filter(isShort)
        .map(({ signal, threshold, available }) => `${signal} ${available} < ${threshold}`);
    expect(namesOf(undefined)).toEqual(['nodefs.inodesFree 49 < 50']);
    expect(namesOf({ running: 951, max: 1000 })).toContain('pid.available 49 < 50');
    expect(namesOf({ running: 950, max: 1000 })).toHaveLength(1);
  });

  it('applies the PID threshold to the common limit of all pods', () => {
    const disk = { totalBytes: 1, freeBytes: 1, totalFiles: 0, freeFiles: 0 };
    const shortages = (available) =>
      readingsOf(defaultEvictionThresholds, undefined, disk, undefined, { total: 1000, available }).filter(
        isShort,
      );
    expect([shortages(50), shortages(49)]).toMatchObject([[], [{ signal: 'pid.available' }]]);
  });

  it('never evicts static pods or pods with system priorities', () => {
    expect(isEvictable(podOf())).toBe(true);
    expect(isEvictable(podOf({ spec: { priority: 2_000_000_000 } }))).toBe(false);
    const annotations = { 'kubernetes.io/config.source': 'file' };
    expect(isEvictable(podOf({ metadata: { annotations } }))).toBe(false);
  });

  it('detects pods that exceed a storage limit', () => {
    const cache = { name: 'cache', usedBytes: 2048 };
    const limited = { resources: { limits: { 'ephemeral-storage': '1Ki' } } };
    expect(storageExcessOf(podOf(), [{ ...cache, sizeLimit: '2Ki' }])).toBeUndefined();
    expect(storageExcessOf(podOf(), [{ ...cache, sizeLimit: '1Ki' }])).toEqual({
      signal: 'emptydirfs.limit',
      message: 'Usage of EmptyDir volume "cache" exceeds the limit "1Ki".',
    });
    expect(storageExcessOf(podOf({ container: limited }), [cache]).message).toContain(
      'exceeds the total limit',
    );
    expect(storageExcessOf(podOf({ container: limited }), [{ ...cache, medium: 'Memory' }])).toBeUndefined();
  });

  it('counts writable layers and logs against the limits of the pod and of each container', () => {
    const containers = ['a', 'b'].map((name) => ({
      name,
      image: 'i',
      resources: { limits: { 'ephemeral-storage': '1Ki' } },
    }));
    const excess = (layerBytes, emptyDirBytes) =>
      storageExcessOf(
        podOf({ spec: { containers } }),
        [{ name: 'cache', usedBytes: emptyDirBytes }],
        [{ name: 'a', writableLayer: { usedBytes: layerBytes }, logs: { usedBytes: 24 } }, { name: 'b' }],
      )?.message;
    expect(excess(1000, 1024)).toBeUndefined();
    expect(excess(1001, 0)).toBe('Container a exceeded its local ephemeral storage limit "1Ki".');
    expect(excess(1000, 1025)).toBe(
      'Pod ephemeral local storage usage exceeds the total limit of containers 2Ki.',
    );
  });
});

describe('a guarded disk', () => {
  it('removes unused images, then dead containers, and then reports that no pod is at fault', () => {
    const images = new Map(['unused', 'host'].map((id) => [id, { id, tags: [], digests: [], sizeBytes: 1 }]));
    const space = { totalBytes: 4e9, freeBytes: 3e9, totalFiles: 0, freeFiles: 0 };
    const { prototype: runtime } = EmbeddedRuntime;
    vi.spyOn(runtime, 'listImages').mockImplementation(async () => [...images.values()]);
    vi.spyOn(runtime, 'imageFsInfo').mockResolvedValue({ path: '/images', usedBytes: 0 });
    vi.spyOn(runtime, 'removeImage').mockImplementation(async (id) => {
      images.delete(id);
      space.freeBytes += 3e8;
    });
    onTestFinished(() => void vi.restoreAllMocks());
    const lastingErrors = new LastingErrors({ monotonicMillis: () => 0 });
    const prepare = (world) => {
      vi.spyOn(world.platform.files, 'space').mockImplementation(async () => ({ ...space }));
      return { ...world, platform: { ...world.platform, lastingErrors } };
    };
    return withSimulatedKubelet(
      async ({ world, api, apply, status, container, until }) => {
        const { clock, disk } = world.platform;
        const sandboxes = () => disk.list(`${world.directory}/pods`);
        apply('small', { does: 'run' });
        apply('done', { does: 'exit', code: 0 }, { spec: { restartPolicy: 'Never' } });
        await until('both', () => status('done')?.phase === 'Succeeded' && container('small')?.ready);
        const [before, ended] = [await sandboxes(), container('done')];
        const pressure = () =>
          api.get('nodes', 'node-1').status.conditions.find(({ type }) => type === 'DiskPressure').status;

        space.freeBytes = 3.3e8;
        await clock.sleep(3000);
        expect([[...images.keys()], await sandboxes(), pressure()]).toEqual([['host'], before, 'False']);

        space.freeBytes = 3.3e8;
        await clock.sleep(5000);
        expect([(await sandboxes()).length, pressure()]).toEqual([before.length / 2, 'True']);
        expect([status('small').phase, status('done').phase, container('done')]).toEqual([
          'Running',
          'Succeeded',
          ended,
        ]);
        expect(lastingErrors.list()).toMatchObject([
          { component: 'node pressure', cause: expect.stringContaining('evicting a pod would not help') },
        ]);
        space.freeBytes = 3e9;
        await until('the end of the report', () => lastingErrors.list().length === 0);
      },
      { prepare, guardsDisk: true, eviction: { hard: defaultEvictionThresholds } },
    );
  });

  it('lists each of the largest directories without its listed subdirectories', () => {
    const output = ['500\t/var/log', '90\t/var/a\u001B[2J', '600\t/var', '620\t/', ''].join('\0');
    expect(largestIn(output).map(({ path, amount }) => `${path} ${amount}`)).toEqual([
      '/var/log 500',
      '/var/a?[2J 90',
      '/ 20',
      '/var 10',
    ]);
  });

  it.each([
    ['bytes', { freeBytes: 0 }, { bytes: 9e8, files: 2 }, { freeBytes: 2e8 }],
    ['inodes', { freeFiles: 0 }, { bytes: 4e6, files: 9000 }, { freeFiles: 1000 }],
  ])(
    'closes a volume that takes the %s, across restarts, until there is room',
    async (_, full, usage, roomy) => {
      const world = await simWorld();
      const space = { totalBytes: 1e9, freeBytes: 9e8, totalFiles: 10_000, freeFiles: 9000, ...full };
      const files = {
        space: async () => ({ ...space }),
        usage: async () => usage,
        resolve: async (path) => path,
      };
      const lastingErrors = new LastingErrors({ monotonicMillis: () => 0 });
      const platform = { disk: world.platform.disk, logger: world.platform.logger, files, lastingErrors };
      const open = () => DiskGuard.open(platform, world.directory, defaultEvictionThresholds);
      const volumes = [{ path: '/volumes/a', claimName: 'data', claimedBytes: 1e8 }];
      const writers = ['a', 'b'].map((name) => ({
        pod: podOf({ metadata: { name } }),
        hasContainers: true,
        volumes,
      }));
      await world.run(async () => {
        await platform.disk.makeDirectory(world.directory);
        const first = await open();
        const [volume] = await first.measureVolumes(writers);
        expect(volume.pods).toEqual(writers.map(({ pod }) => pod));
        await first.close(volume, () => {});
        lastingErrors.clear('disk usage');

        const guard = await open();
        expect(guard.admit(volumes)).toContain('the claim data is closed');
        expect(lastingErrors.list()).toMatchObject([{ object: 'PersistentVolumeClaim default/data' }]);
        const waiting = { ...writers[0], hasContainers: false };
        expect(await guard.measureVolumes([waiting])).toEqual([]);
        for (const [name, amount] of Object.entries(roomy)) space[name] = amount - 1;
        await guard.refresh([]);
        expect([guard.isShort, guard.admit(volumes)]).toEqual([false, expect.any(String)]);
        Object.assign(space, roomy);
        await guard.refresh([]);
        expect([guard.admit(volumes), lastingErrors.list()]).toEqual([undefined, []]);
      });
    },
  );

  it.each([
    [
      'StatefulSet',
      'db',
      'statefulset db',
      '"replicas":0,"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Retain"}',
    ],
    ['ReplicaSet', 'web-5d8', 'deployment web', '"replicas":0'],
    ['ReplicaSet', 'web', 'replicaset web', '"replicas":0'],
    ['Job', 'a; reboot', 'pod one', '"activeDeadlineSeconds":1'],
    ['Node', 'h1', 'pod one', '"activeDeadlineSeconds":1'],
  ])('names the command that stops a pod of the %s %s', (kind, name, object, spec) => {
    const metadata = {
      name: 'one',
      labels: { 'pod-template-hash': '5d8' },
      ownerReferences: [{ kind, name, controller: true }],
    };
    expect(stopWorkloadCommand(podOf({ metadata }))).toBe(
      `kubectl patch ${object} -n default -p '{"spec":{${spec}}}'`,
    );
  });
});
