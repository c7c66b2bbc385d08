import { describe, expect, it } from 'vitest';

import { DiskGuard } from '../../src/kubelet/eviction/disk-guard.ts';
import { chooseDiskUser } from '../../src/kubelet/eviction/disk-users.ts';
import { defaultEvictionThresholds, isEvictable } from '../../src/kubelet/eviction/eviction.ts';
import { storageExcessOf } from '../../src/kubelet/eviction/local-storage.ts';
import { rankForEviction } from '../../src/kubelet/eviction/ranking.ts';
import { shortagesOf } from '../../src/kubelet/eviction/signals.ts';
import { deleteWorkloadCommand } from '../../src/kubelet/eviction/workload-command.ts';
import type { MachineUsage } from '../../src/kubelet/node/usage.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';
import { podOf } from './objects.ts';
import { simWorld } from './worlds.ts';

const consumer = (name: string, usedBytes: number, memory: string, priority = 0) => ({
  pod: podOf({
    metadata: { name },
    spec: {
      priority,
      containers: [{ name: 'main', image: 'i', resources: { requests: { memory } } }],
    },
  }),
  used: usedBytes,
});

describe('eviction', () => {
  it('ranks pods by usage above requests, then by priority, then by the size of the excess', () => {
    const ranked = rankForEviction(
      [
        consumer('modest', 10, '100'),
        consumer('important', 900, '100', 10),
        consumer('greedy', 500, '100'),
        consumer('greediest', 600, '100'),
        consumer('unimportant', 10, '100', -1),
      ],
      'memory',
    );
    expect(ranked.map(({ pod }) => pod.metadata.name)).toEqual([
      'greediest',
      'greedy',
      'important',
      'unimportant',
      'modest',
    ]);
  });

  it('detects crossed thresholds given as quantities and as percentages', () => {
    const machine = { cpuUsageNanos: 0, memoryTotalBytes: 1000, memoryAvailableBytes: 90 };
    const diskSpace = { totalBytes: 1000, freeBytes: 100, totalFiles: 1000, freeFiles: 49 };
    const thresholds = { ...defaultEvictionThresholds, 'memory.available': '80' };
    const namesOf = (processes: MachineUsage['processes']) =>
      shortagesOf(thresholds, { ...machine, ...(processes && { processes }) }, diskSpace).map(
        ({ signal, threshold, available }) => `${signal} ${available} < ${threshold}`,
      );
    expect(namesOf(undefined)).toEqual(['nodefs.inodesFree 49 < 50']);
    expect(namesOf({ running: 951, max: 1000 })).toContain('pid.available 49 < 50');
    expect(namesOf({ running: 950, max: 1000 })).toHaveLength(1);
  });

  it('applies the PID threshold to the common limit of all pods', () => {
    const disk = { totalBytes: 1, freeBytes: 1, totalFiles: 0, freeFiles: 0 };
    const shortages = (available) =>
      shortagesOf(defaultEvictionThresholds, undefined, disk, undefined, { total: 1000, available });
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
  const use = (name, used, more = {}) => ({ pod: podOf({ metadata: { name } }), used, grown: 0, ...more });
  const volume = (name, used, more = {}) => use(name, used, { claimed: 1000, ...more });
  const requesting = podOf({ container: { resources: { requests: { 'ephemeral-storage': '9000' } } } });

  it.each([
    [
      'the volume furthest above its claim',
      0,
      [volume('a', 3000), volume('b', 9000)],
      [use('c', 50_000)],
      'b',
    ],
    ['ephemeral storage after that', 0, [volume('a', 1000)], [use('b', 500), use('c', 9000)], 'c'],
    ['no pod with a negligible excess', 0, [volume('a', 1050)], [use('b', 50)], undefined],
    ['no pod within its request', 0, [], [use('a', 9000, { pod: requesting })], undefined],
    ['no pod for what stopped pods hold', 80_000, [volume('a', 3000)], [use('b', 5000)], undefined],
    ['a pod that still grows', 80_000, [volume('a', 3000)], [use('b', 5000, { grown: 500 })], 'b'],
    ['a pod that would cause the pressure alone', 40_000, [volume('a', 40_000)], [], 'a'],
  ])('chooses %s', (_, stoppedExcess, volumes, ephemeral, expected) => {
    const shortage = { total: 100_000, threshold: 10_000, available: 0, stoppedExcess };
    const chosen = chooseDiskUser(shortage, volumes, ephemeral);
    expect((chosen?.volume ?? chosen?.ephemeral)?.pod.metadata.name).toBe(expected);
  });

  it.each([
    ['ephemeral-storage', '10%', { freeBytes: 0 }, { bytes: 9e8, files: 2 }, { freeBytes: 2e8 }],
    ['inodes', '5%', { freeFiles: 0 }, { bytes: 4e6, files: 9000 }, { freeFiles: 1000 }],
  ])(
    'closes a volume that takes the %s, across restarts, until there is room',
    async (resource, threshold, full, usage, roomy) => {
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
      const user = (name, more) => ({
        pod: podOf({ metadata: { name } }),
        hasContainers: true,
        volumes: [],
        ephemeral: { usedBytes: 5e6, inodesUsed: 50 },
        ...more,
      });
      const [bystander, ...writers] = [user('bystander'), user('a', { volumes }), user('b', { volumes })];
      await world.run(async () => {
        await platform.disk.makeDirectory(world.directory);
        const first = await open();
        const { pods } = await first.choose(resource, threshold, [bystander, ...writers]);
        expect(pods).toEqual(writers.map(({ pod }) => pod));
        await first.publish();
        lastingErrors.clear('disk usage');

        const guard = await open();
        expect(guard.holdFor(volumes)).toContain('the claim data is closed');
        expect(lastingErrors.list()).toMatchObject([{ object: 'PersistentVolumeClaim default/data' }]);
        const waiting = { ...writers[0], hasContainers: false };
        expect((await guard.choose(resource, threshold, [bystander, waiting])).pods).toEqual([]);
        for (const [name, amount] of Object.entries(roomy)) space[name] = amount - 1;
        await guard.refresh();
        expect([guard.isShort, guard.holdFor(volumes)]).toEqual([false, expect.any(String)]);
        Object.assign(space, roomy);
        await guard.refresh();
        expect([guard.holdFor(volumes), lastingErrors.list()]).toEqual([undefined, []]);
      });
    },
  );

  it.each([
    ['StatefulSet', 'db', 'statefulset db'],
    ['ReplicaSet', 'web-5d8', 'deployment web'],
    ['ReplicaSet', 'web', 'replicaset web'],
    ['Job', 'a; reboot', 'pod one'],
    ['Node', 'h1', 'pod one'],
  ])('names the command that ends a pod of the %s %s', (kind, name, expected) => {
    const metadata = {
      name: 'one',
      labels: { 'pod-template-hash': '5d8' },
      ownerReferences: [{ kind, name, controller: true }],
    };
    expect(deleteWorkloadCommand(podOf({ metadata }))).toBe(`kubectl delete ${expected} -n default`);
  });
});
