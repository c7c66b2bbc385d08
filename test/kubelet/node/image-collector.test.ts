import { expect, it } from 'vitest';

import { ImageCollector } from '../../../src/kubelet/node/image-collector.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { podOf, running } from '../objects.ts';
import { silent } from '../worlds.ts';

it('removes the least recently used images from a full disk, and no more than necessary', async () => {
  let nowMillis = 0;
  let freeBytes = 500;
  const images = new Map(
    ['used', 'old', 'older', 'pinned'].map((id) => [
      id,
      { id, tags: [`${id}:1`], digests: [], sizeBytes: 60, pinned: id === 'pinned' },
    ]),
  );
  let inUse = ['used', 'old'];
  const runtime = {
    listContainers: async () => inUse.map((imageRef) => ({ ...running(), imageRef })),
    listImages: async () => [...images.values()],
    imageFsInfo: async () => ({ path: '/images', usedBytes: 0 }),
    removeImage: async (id: string) => void images.delete(id),
  } as unknown as Runtime;
  const space = async () => ({ totalBytes: 1000, freeBytes, totalFiles: 0, freeFiles: 0 });
  const clock = { monotonicMillis: () => nowMillis };
  const platform = { clock, files: { space }, logger: silent } as unknown as Platform;
  const collector = new ImageCollector(platform, runtime);
  await collector.collect();
  nowMillis = 60_000;
  await collector.collect();
  inUse = ['used'];
  freeBytes = 145;
  await collector.collect();
  expect(images.size).toBe(4);
  nowMillis = 200_000;
  await collector.collect();
  expect([...images.keys()]).toEqual(['used', 'old', 'pinned']);
  freeBytes = 100;
  const collectWith = (highPercent, lowPercent) =>
    new ImageCollector(platform, runtime, undefined, { highPercent, lowPercent, ageMillisMin: 0 }).collect();
  await collectWith(95, 50);
  expect(images.size).toBe(3);
  await collector.collect();
  expect([...images.keys()]).toEqual(['used', 'pinned']);
  [inUse, freeBytes] = [[], 500];
  await collectWith(40, 30);
  expect([...images.keys()]).toEqual(['pinned']);
});

it.each([
  ['/images', ['docker.io/library/starting:latest', 'imported', 'last']],
  ['/other-disk', ['docker.io/library/starting:latest', 'imported', 'first', 'last']],
])('reclaims only the images in %s that help, and that no pod or user wants', async (path, expected) => {
  const names = ['docker.io/library/starting:latest', 'imported', 'first', 'last'];
  const images = new Map(
    names.map((id) => [id, { id, tags: [id], digests: [], sizeBytes: 1, pinned: false }]),
  );
  const runtime = {
    listContainers: async () => [],
    listImages: async () => structuredClone([...images.values()]),
    imageFsInfo: async () => {
      images.get('imported').pinned = true;
      return { path, usedBytes: 0 };
    },
    removeImage: async (id) => void images.delete(id),
  };
  const space = async (directory) => ({
    totalBytes: directory === '/other-disk' ? 2000 : 1000,
    freeBytes: 0,
  });
  const platform = { clock: { monotonicMillis: () => 0 }, files: { space }, logger: silent };
  const pods = [podOf({ container: { image: 'starting' } })];
  await new ImageCollector(platform, runtime).reclaim('/data', pods, async () => images.size > 3);
  expect([...images.keys()]).toEqual(expected);
});
