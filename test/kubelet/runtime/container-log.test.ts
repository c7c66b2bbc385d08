import { describe, expect, it, vi } from 'vitest';

import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { ContainerLog, defaultLogBounds } from '../../../src/kubelet/runtime/container-log.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { ProgramProcess } from '../../../sim/engine/core/programs.ts';
import { World } from '../../../sim/engine/world.ts';
import { engine } from '../../sim/engine/engine.ts';
import { osWorld } from '../worlds.ts';
import { openEmbedded } from './embedded.ts';
import { readStreams, type Streams } from './logged-output.ts';

const expectedStdout = Array.from({ length: 400 }, (_, i) => `${i} ${'~'.repeat((i * 37) % 700)}\n`).join('');

const pieces = expectedStdout.match(/[^]{1,997}/g)!;
const expectedStderr = pieces.map((_piece, i) => `piece ${i}\n`).join('');

/** Writes `expectedStdout` in pieces that split lines, and one numbered line on stderr for each piece. */
async function writeOutput(self: ProgramProcess): Promise<number> {
  for (const [i, piece] of pieces.entries()) {
    self.write('stdout', piece);
    self.write('stderr', `piece ${i}\n`);
    await self.platform.clock.sleep(3);
  }
  return 7;
}

describe('a container log', () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8])(
    'contains each byte exactly once, whenever the agent is killed (seed %i)',
    async (seed) => {
      const world = new World({ seed, engine, loop: { traps: false } });
      world.programs.set('talk', writeOutput);
      const host = world.addHost('node-1', { identity: { user: 'node-1', groups: ['drydock:hosts'] } });
      const random = world.random.stream('test/kills');
      let result: (Streams & { readonly exitCode: number | undefined }) | undefined;
      let incarnations = 0;
      const agent = async (platform: Platform): Promise<void> => {
        incarnations++;
        // The size limit causes some rotations, but few enough that all files are retained.
        const options = { platform, directory: '/data', programPath: '/bin' };
        const runtime = await openEmbedded(options, 60_000);
        const [known] = await runtime.listContainers();
        let id = known?.id;
        if (id === undefined) {
          const sandbox = await runtime.runPodSandbox({ namespace: 'default', name: 'web', uid: 'u1' });
          const config = { name: 'main', attempt: 0, image: 'host', command: ['talk'], environment: {} };
          id = await runtime.createContainer(sandbox, config);
          await runtime.startContainer(id);
        }
        while ((await runtime.containerStatus(id)).state !== 'Exited') await platform.clock.sleep(10);
        const { exitCode, sandboxId } = await runtime.containerStatus(id);
        result = { exitCode, ...(await readStreams(platform, `/data/pods/${sandboxId}/main`)) };
      };
      host.boot(agent);
      const isDone = (): boolean => result !== undefined;
      for (let kills = 0; kills < 12; kills++) {
        await world.run({ until: isDone, forMillis: 5 + random.float() * 80 });
        if (isDone()) break;
        host.kill();
        host.boot(agent);
      }
      await world.run({ until: isDone, forMillis: 60_000 });
      expect(incarnations).toBeGreaterThan(3);
      expect(must(result).exitCode).toBe(7);
      expect(must(result).stdout).toBe(expectedStdout);
      expect(must(result).stderr).toBe(expectedStderr);
    },
  );

  it('retries a rotation that fails on a full disk', async () => {
    const world = new World({ seed: 1, engine, loop: { traps: false } });
    world.programs.set('talk', async (self) => {
      await writeOutput(self);
      await self.platform.clock.sleep(10_000);
      return 0;
    });
    let result: Streams | undefined;
    world.addHost('node-1', { identity: { user: 'node-1', groups: [] } }).boot(async (platform) => {
      const runtime = await openEmbedded({ platform, directory: '/data', programPath: '/bin' }, 60_000);
      const sandbox = await runtime.runPodSandbox({ namespace: 'default', name: 'web', uid: 'u1' });
      const config = { name: 'main', attempt: 0, image: 'host', command: ['talk'], environment: {} };
      await runtime.startContainer(await runtime.createContainer(sandbox, config));
      const rename = platform.disk.rename.bind(platform.disk);
      const failedOnce = new Set<string>();
      vi.spyOn(platform.disk, 'rename').mockImplementation(async (from, to) => {
        if (failedOnce.has(to)) return rename(from, to);
        failedOnce.add(to);
        throw new DiskError('ENOSPC', to, 'full');
      });
      await platform.clock.sleep(9000);
      result = await readStreams(platform, `/data/pods/${sandbox}/main`);
    });
    const { failure } = await world.run({ until: () => result !== undefined, forMillis: 60_000 });
    expect(failure).toBeUndefined();
    expect(result).toEqual({ stdout: expectedStdout, stderr: expectedStderr });
  });

  it('reads no output that arrives while it is being closed, because that would leave files open', async () => {
    const world = await osWorld();
    let notify = () => {};
    const program = {
      onOutput: (changed) => (notify = changed),
      hold() {},
      read: vi.fn(async (stream, next) => ({ bytes: encodeUtf8(stream), next, hasMore: false })),
    };
    const { platform, directory } = world;
    const open = platform.disk.open.bind(platform.disk);
    // The log file is first opened for the last, unterminated line.
    vi.spyOn(platform.disk, 'open').mockImplementation((...args) => {
      notify();
      return open(...args);
    });
    const options = { directory, name: '0.log', positionDirectory: directory, bounds: defaultLogBounds };
    await ContainerLog.begin({ ...platform, ...options, program }).close();
    notify();
    expect(program.read).toHaveBeenCalledTimes(2);
    expect(await readStreams(platform, directory)).toEqual({ stdout: 'stdout', stderr: 'stderr' });
    await world.close();
  });
});
