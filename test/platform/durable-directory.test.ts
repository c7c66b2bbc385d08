import { expect, it } from 'vitest';

import { World } from '../../sim/engine/world.ts';
import { makeDurableDirectory } from '../../src/platform/durable-directory.ts';
import { engine } from '../sim/engine/engine.ts';

it('makes every directory on the path survive a power loss', async () => {
  const world = new World({ seed: 1, engine, disk: { keptProbability: 0 } });
  const host = world.addHost('server');
  let found: boolean | undefined;
  host.boot(async ({ disk }) => {
    found = await disk.exists('/var/lib/drydock/etcd');
    await makeDurableDirectory(disk, '/var/lib/drydock/etcd');
    // The second call finds the directory already there.
    await makeDurableDirectory(disk, '/var/lib/drydock/etcd');
  });
  await world.run({ forMillis: 100 });
  expect(found).toBe(false);
  host.restart();
  await world.run({ forMillis: 100 });
  expect(found).toBe(true);
});

it('also makes durable the directories left by a killed attempt', async () => {
  for (let micros = 0; micros < 4000; micros += 50) {
    const world = new World({ seed: micros, engine, disk: { keptProbability: 0 } });
    const host = world.addHost('server');
    let done = false;
    host.boot(async ({ disk }) => {
      await makeDurableDirectory(disk, '/var/lib/drydock/etcd');
      done = true;
    });
    await world.run({ forMillis: micros / 1000 });
    done = false;
    host.kill();
    host.restart();
    await world.run({ until: () => done, forMillis: 100 });
    host.crash();
    expect(host.disk.fileSystem.exists('/var/lib/drydock/etcd')).toBe(true);
  }
});
