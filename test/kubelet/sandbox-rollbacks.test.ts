import { expect, it, vi } from 'vitest';

import { DiskError } from '../../src/platform/errors.ts';
import { simWorld } from './worlds.ts';
import { openEmbedded } from './runtime/embedded.ts';

const pod = { namespace: 'default', name: 'web', uid: 'u1' };
const error = new DiskError('EIO', '/data', 'injected fault');

/** Runs `work` after a creation has failed, and while `method` keeps the runtime from undoing it. */
async function afterFailedRollback(method: string, work): Promise<void> {
  const world = await simWorld();
  const { disk, clock } = world.platform;
  await world.run(async () => {
    const runtime = await openEmbedded(world);
    vi.spyOn(disk, 'rename').mockRejectedValueOnce(error);
    const fault = vi.spyOn(disk, method).mockRejectedValue(error);
    await expect(runtime.runPodSandbox(pod)).rejects.toThrow(error);
    await clock.sleep(12_000);
    const files = async () => [...(await disk.list('/data/addresses')), ...(await disk.list('/data/pods'))];
    expect(await files()).not.toEqual([]);
    await work({ runtime, clock, files, repair: () => fault.mockRestore() });
  });
}

it.each(['remove', 'removeTree'])('frees an incomplete sandbox once %s works again', (method) =>
  afterFailedRollback(method, async ({ clock, files, repair }) => {
    repair();
    await clock.sleep(5000);
    expect(await files()).toEqual([]);
  }),
);

it('completes the rollback before the next creation, and leaves that sandbox alone', () =>
  afterFailedRollback('remove', async ({ runtime, clock, files, repair }) => {
    await expect(runtime.runPodSandbox(pod)).rejects.toThrow(error);
    repair();
    await runtime.runPodSandbox(pod);
    await clock.sleep(60_000);
    expect(await files()).toEqual(['127.20.0.2_u1', 'default_web_u1']);
  }));
