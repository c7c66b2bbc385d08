import { describe, expect, it } from 'vitest';

import { World } from '../../../sim/engine/world.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import { engine } from '../../sim/engine/engine.ts';
import { openEmbedded } from './embedded.ts';

const pod = { namespace: 'default', name: 'web', uid: 'u1' };

type Incarnation = (runtime: Runtime) => Promise<void>;

const start =
  (attempt: number): Incarnation =>
  async (runtime) => {
    const config = { name: 'main', attempt, image: 'host', command: ['run'], environment: {} };
    await runtime.startContainer(await runtime.createContainer(await runtime.runPodSandbox(pod), config));
  };

const replace: Incarnation = async (runtime) => {
  for (const { id } of await runtime.listPodSandbox()) await runtime.removePodSandbox(id);
  await start(1)(runtime);
};

/** Cuts the power after each incarnation, and returns the attempts that the runtime then recovers. */
async function recoveredAttempts(seed: number, incarnations: readonly Incarnation[]): Promise<unknown> {
  const world = new World({ seed, engine, loop: { traps: false } });
  world.programs.set('run', () => new Promise(() => {}));
  const host = world.addHost('node-1', { disk: { reordersDirectories: true } });
  let attempts: unknown;
  const list: Incarnation = async (runtime) => {
    attempts = (await runtime.listContainers()).map(({ attempt }) => attempt);
  };
  for (const incarnation of [...incarnations, list]) {
    let isDone = false;
    host.boot(async (platform) => {
      await incarnation(await openEmbedded({ platform, directory: '/data', programPath: '/bin' }));
      isDone = true;
    });
    const { failure } = await world.run({ until: () => isDone, forMillis: 60_000 });
    if (failure !== undefined) throw failure.error;
    host.crash();
  }
  return attempts;
}

describe('the embedded runtime after a power loss', () => {
  it.each([
    ['knows a container that it has started', [start(0)], [0]],
    ['recovers the replacement of a sandbox', [start(0), replace], [1]],
  ])('%s, whichever unsynced changes are lost', async (_name, incarnations, expected) => {
    for (let seed = 1; seed <= 30; seed++)
      expect(await recoveredAttempts(seed, incarnations), `seed ${seed}`).toEqual(expected);
  });
});
