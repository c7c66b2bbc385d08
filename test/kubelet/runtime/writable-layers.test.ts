import { existsSync, readdirSync } from 'node:fs';

import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';

import { DiskError } from '../../../src/platform/errors.ts';
import { describeRuntimes, openImageRuntime, platform, shellLayer } from './image-runtimes.ts';
import type { ImageRuntime } from './image-runtimes.ts';

const image = 'drydock.test/writer:1';
const mebibyte = 1024 * 1024;
/** 3 MiB with a second hard link, in a directory that its owner cannot read and whose name is not UTF-8. */
const write = `d=$(printf '/\\377'); mkdir $d
head -c ${3 * mebibyte} /dev/zero >$d/a; ln $d/a $d/b; chmod 0 $d`;

describeRuntimes('the writable layer under %s', (kind) => {
  let subject: ImageRuntime;
  beforeAll(async () => {
    subject = await openImageRuntime(kind);
    await subject.import(image, [shellLayer('mkdir', 'head', 'ln', 'chmod', 'printf')]);
  }, 120_000);
  afterAll(() => subject.close(), 120_000);
  afterEach(() => void vi.restoreAllMocks());

  const runDirectoryOf = async (id: string) => {
    const { name } = await subject.runtime.containerStatus(id);
    return `${subject.directory}/pods/${subject.sandbox}/${name}/0.run`;
  };

  it('is measured without the image, next to the log', async () => {
    const id = await subject.start(image, `${write}; printf '%0900d\\n' 0; exec sleep 600`);
    await vi.waitFor(
      async () => {
        const stats = (await subject.runtime.containerStats()).find(({ containerId }) => containerId === id)!;
        expect(stats.writableLayer!.usedBytes).toBeGreaterThanOrEqual(3 * mebibyte);
        expect(stats.writableLayer!.usedBytes).toBeLessThan(3.5 * mebibyte);
        expect(stats.writableLayer!.inodesUsed).toBeGreaterThanOrEqual(3);
        expect(stats.logs!.usedBytes).toBeGreaterThan(900);
      },
      { timeout: 60_000, interval: 200 },
    );
    await subject.runtime.stopContainer(id, 0);
    if (kind !== 'containerd') expect(existsSync(await runDirectoryOf(id))).toBe(false);
  });

  if (kind !== 'containerd')
    it('is freed at exit even if the disk is too full to record that', async () => {
      const id = await subject.start(image, `${write}; exec sleep 600`);
      const runDirectory = await runDirectoryOf(id);
      expect(readdirSync(runDirectory)).toContain('up');
      vi.spyOn(platform.disk, 'rename').mockRejectedValue(
        new DiskError('ENOSPC', '', 'no space left on device'),
      );
      await subject.runtime.stopContainer(id, 0);
      expect(await subject.runtime.containerStatus(id)).toMatchObject({ state: 'Exited', exitCode: 137 });
      expect(readdirSync(runDirectory)).not.toContain('up');
    });

  if (kind !== 'containerd')
    it('does not hide an exit when a bug throws while it is freed', async () => {
      const id = await subject.start(image, 'exec sleep 600');
      const bug = new TypeError('injected');
      vi.spyOn(platform.disk, 'removeTree').mockRejectedValueOnce(bug);
      const contain = vi.spyOn(platform.containment, 'contain').mockReturnValue();
      await subject.runtime.stopContainer(id, 0);
      expect(await subject.runtime.containerStatus(id)).toMatchObject({ state: 'Exited', exitCode: 137 });
      expect(contain).toHaveBeenCalledExactlyOnceWith('background-task', bug, expect.anything());
      expect(existsSync(await runDirectoryOf(id))).toBe(false);
    });
});
