import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';

import { AssertionError } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Engine } from '../../../sim/engine/core/event-loop.ts';
import type { Host } from '../../../sim/engine/host.ts';
import { compareRuns, type RunRecord } from '../../../sim/engine/core/trace.ts';
import { World } from '../../../sim/engine/world.ts';
import { engine, slowEngine } from './engine.ts';

/**
 * Runs three hosts that gossip, write to disk and use randomness while a nemesis cuts, crashes and pauses
 * them.
 */
async function storm(seed: number, runOn: Engine, disturb = false): Promise<RunRecord> {
  const world = new World({
    seed,
    engine: runOn,
    network: { lossProbability: 0.02 },
    trace: { keepEvents: true },
  });
  const names = ['server-1', 'server-2', 'server-3'];
  for (const name of names) world.addHost(name);
  for (const host of world.hosts) {
    host.boot(async (platform) => {
      await platform.network.links.listen({ host: host.name, port: 7000 }, () => ({
        message: (message) => world.trace('got', host, String(message)),
        closed: () => {},
      }));
      const file = (await platform.disk.exists('/log'))
        ? await platform.disk.open('/log', 'update')
        : await platform.disk.open('/log', 'create');
      for (let round = 0; ; round++) {
        await platform.clock.sleep(10 + platform.random.integer(20));
        await file.write(await file.size(), encodeUtf8(`${round};`));
        await file.sync();
        const peer = names[platform.random.integer(names.length)]!;
        try {
          const link = await platform.network.links.connect(
            { host: peer, port: 7000 },
            { message: () => {}, closed: () => {} },
          );
          link.send(`${platform.hostname} ${round}`);
          link.close();
        } catch (error) {
          platform.logger.info('failed to connect', { error: (error as Error).message });
        }
      }
    });
  }
  const [one, two, three] = names.map((name) => world.host(name)) as [Host, Host, Host];
  world.schedule(300, 'cut', () => world.cut(one, two));
  world.schedule(400, 'crash', () => three.crash());
  world.schedule(600, 'restart', () => three.restart());
  world.schedule(700, 'heal', () => world.healAll());
  world.schedule(800, 'pause', () => two.pause(100));
  if (disturb) world.schedule(1500, 'disturb', () => void one.platform.random.integer(6));
  const result = await world.run({ forMillis: 2000 });
  expect(result.failure).toBeUndefined();
  expect(result.reason).toBe('time');
  return world.record();
}

describe('World', () => {
  it('reproduces a run exactly, and differs for another seed', async () => {
    const first = await storm(1, engine);
    const again = await storm(1, engine);
    const other = await storm(2, engine);
    expect(compareRuns(first, again)).toBeUndefined();
    expect(first.events.length).toBeGreaterThan(1000);
    expect(other.hash).not.toBe(first.hash);
  });

  it('gives the same trace when every event uses its own macrotask', async () => {
    expect((await storm(3, slowEngine)).hash).toBe((await storm(3, engine)).hash);
  });

  it('locates the first difference of two runs', async () => {
    const clean = await storm(1, engine);
    const disturbed = await storm(1, engine, true);
    const { index, events } = compareRuns(clean, disturbed)!;
    expect(clean.events.slice(0, index)).toEqual(disturbed.events.slice(0, index));
    expect(events[0]!.atMillis).toBeGreaterThanOrEqual(1500);
    expect(events[1]).toMatchObject({ atMillis: 1500, host: -1, kind: 'disturb' });
  });

  it('fails the run on an assertion, with the host and time', async () => {
    const world = new World({ seed: 1, engine });
    world.addHost('a').boot(async (platform) => {
      await platform.clock.sleep(5);
      throw new AssertionError('broken invariant');
    });
    const result = await world.run({ forMillis: 100 });
    expect(result.reason).toBe('failed');
    expect(result.failure).toMatchObject({ host: 'a', error: { message: 'broken invariant' } });
    expect(result.failure!.atMillis).toBeCloseTo(5, 1);
  });

  it('fails the run on an unhandled rejection', async () => {
    const world = new World({ seed: 1, engine });
    world.addHost('a').boot((platform) => {
      platform.clock.setTimer(5, () => void Promise.reject(new Error('floating')));
    });
    const result = await world.run({ forMillis: 100 });
    expect(result.reason).toBe('failed');
    expect(result.failure).toMatchObject({ host: 'a', error: { message: 'floating' } });
    expect(result.failure!.atMillis).toBeCloseTo(5, 1);
  });

  it('rejects scheduling from outside the event loop', async () => {
    const world = new World({ seed: 1, engine, loop: { traps: false } });
    let thrown: unknown;
    world.addHost('a').boot((platform) => {
      setImmediate(() => {
        try {
          platform.clock.setTimer(1, () => {});
        } catch (error) {
          thrown = error;
        }
      });
      const tick = () => void platform.clock.setTimer(0.01, tick);
      tick();
    });
    await world.run({ forMillis: 200 });
    expect(thrown).toBeInstanceOf(AssertionError);
  });

  it('stops a livelock', async () => {
    const world = new World({ seed: 1, engine, loop: { eventsPerMilliMax: 500 } });
    world.addHost('a').boot((platform) => {
      const spin = () => void platform.clock.setTimer(0, spin);
      spin();
    });
    const { failure } = await world.run({ forMillis: 10 });
    expect(failure).toMatchObject({
      host: 'a',
      error: { message: expect.stringContaining('livelock') as string },
    });
  });

  it('gives the same hash in another process', async () => {
    const script = `
      import { hashOfSmallRun } from './test/sim/scenario/small-run.ts';
      console.log(await hashOfSmallRun(7));
    `;
    const flags = ['--input-type=module'];
    const output = execFileSync(process.execPath, [...flags, '-e', script], {
      encoding: 'utf8',
    });
    const { hashOfSmallRun } = await import('../scenario/small-run.ts');
    expect(output.trim()).toBe(await hashOfSmallRun(7));
  });
});
