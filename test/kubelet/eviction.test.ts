import { describe, expect, it } from 'vitest';

import { defaultEvictionThresholds, isEvictable } from '../../src/kubelet/eviction/eviction.ts';
import { storageExcessOf } from '../../src/kubelet/eviction/local-storage.ts';
import { rankForEviction } from '../../src/kubelet/eviction/ranking.ts';
import { shortagesOf } from '../../src/kubelet/eviction/signals.ts';
import type { MachineUsage } from '../../src/kubelet/node/usage.ts';
import { podOf } from './objects.ts';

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
