import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';

import { removeAbandonedMemory } from '../../src/host/agent/abandoned-memory.ts';
import { removePods } from '../../src/host/runtime/node-cleanup.ts';
import { EmbeddedRuntime } from '../../src/kubelet/runtime/embedded-runtime.ts';
import { ProcessIsolation } from '../../src/kubelet/runtime/isolation/process-isolation.ts';
import { LoopbackNetwork } from '../../src/kubelet/runtime/loopback-network.ts';
import { osWorld } from '../kubelet/worlds.ts';

it('stops the pods with volumes in the abandoned directory, gracefully, and no others', async () => {
  const world = await osWorld();
  const { platform, directory } = world;
  const runtime = await EmbeddedRuntime.open(platform, {
    directory,
    network: await LoopbackNetwork.open(platform.disk, join(directory, 'addresses'), '127.113.0.0/24'),
    isolation: new ProcessIsolation(platform),
    programPath: process.env['PATH'],
  });
  onTestFinished(async () => {
    await removePods(runtime);
    await world.close();
  });
  const sandboxes = {};
  for (const name of ['current', 'empty', 'memory']) {
    sandboxes[name] = await runtime.runPodSandbox({ namespace: 'shop', name, uid: name });
    if (name === 'empty') continue;
    const ready = join(directory, `${name}.ready`);
    const command = ['sh', '-c', `trap "exit 5" TERM; : >${ready}; sleep 60 & wait`];
    const config = { name: 'main', attempt: 0, image: 'host', command, environment: {} };
    await runtime.startContainer(await runtime.createContainer(sandboxes[name], config));
    await vi.waitFor(() => expect(existsSync(ready)).toBe(true), 10_000);
  }
  const abandonedMemory = join(directory, 'shm');
  mkdirSync(join(abandonedMemory, 'memory'), { recursive: true });

  await removeAbandonedMemory(platform, runtime, abandonedMemory);
  const states = {};
  for (const { id, config, state } of await runtime.listPodSandbox())
    states[config.name] = [state, ...(await runtime.listContainers(id)).map(({ exitCode }) => exitCode)];
  expect(states).toEqual({
    current: ['Ready', undefined],
    empty: ['Ready'],
    memory: ['NotReady', 5],
  });
  expect(existsSync(abandonedMemory)).toBe(false);
});
