import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';

import { stopOutdatedPods } from '../../src/host/agent/outdated-pods.ts';
import { removePods } from '../../src/host/runtime/node-cleanup.ts';
import { EmbeddedRuntime } from '../../src/kubelet/runtime/embedded-runtime.ts';
import { ProcessIsolation } from '../../src/kubelet/runtime/isolation/process-isolation.ts';
import { LoopbackNetwork } from '../../src/kubelet/runtime/loopback-network.ts';
import { osWorld } from '../kubelet/worlds.ts';

it('stops the pods that cannot be adopted, gracefully, and no others', async () => {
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
  for (const name of ['current', 'empty', 'memory', 'tools']) {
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
  for (const [name, toolsPath] of [['current', '/.drydock'], ['tools']]) {
    const path = join(directory, 'pods', sandboxes[name], 'state.json');
    const state = JSON.parse(readFileSync(path, 'utf8'));
    Object.assign(state.containers[0].place, { boundingSet: '-all', toolsPath });
    writeFileSync(path, JSON.stringify(state));
  }

  await stopOutdatedPods(platform, runtime, { directory, abandonedMemory });
  const states = {};
  for (const { id, config, state } of await runtime.listPodSandbox())
    states[config.name] = [state, ...(await runtime.listContainers(id)).map(({ exitCode }) => exitCode)];
  expect(states).toEqual({
    current: ['Ready', undefined],
    empty: ['NotReady'],
    memory: ['NotReady', 5],
    tools: ['NotReady', 5],
  });
  expect(existsSync(abandonedMemory)).toBe(false);
});
