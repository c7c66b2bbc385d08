import { expect, it } from 'vitest';

import { ImageCollector } from '../../../src/kubelet/node/image-collector.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { running } from '../objects.ts';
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
