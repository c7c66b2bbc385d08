import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { World } from '../../../sim/engine/world.ts';
import { propertyRuns } from '../../thorough.ts';
import { engine } from './engine.ts';

function worldOf(rate = 1) {
  const world = new World({ seed: 1, engine });
  const host = world.addHost('a', { clock: { offsetMillis: 0, rate } });
  host.boot();
  return { world, host, clock: host.platform.clock };
}

describe('HostClock', () => {
  it('applies its rate to monotonic and wall time, and never goes back when the rate changes', async () => {
    const { world, host, clock } = worldOf();
    const wallStart = clock.wallMillis();
    await world.run({ forMillis: 10_000 });
    host.clock.rate = 2;
    // The new rate applies only from now on, although the clock was not read for ten seconds.
    expect(clock.monotonicMillis()).toBeCloseTo(10_000, 6);
    await world.run({ forMillis: 1000 });
    expect(clock.monotonicMillis()).toBeCloseTo(12_000, 6);
    expect(clock.wallMillis() - wallStart).toBe(12_000);
    expect(world.hits.count('clock-rate')).toBe(1);
    world.clearFaults(host);
    await world.run({ forMillis: 1000 });
    expect(clock.monotonicMillis()).toBeCloseTo(13_000, 6);
  });

  it('keeps the error that faults have caused after they are undone', async () => {
    const { world, host } = worldOf();
    const other = world.addHost('b');
    await world.run({ forMillis: 1000 });
    expect(world.clockErrorMillis).toBe(0);
    host.clock.rate = 0.5;
    host.clock.offsetMillis = -3000;
    other.clock.strobe(200, 10, 100);
    await world.run({ forMillis: 1000 });
    host.clock.offsetMillis = 0;
    world.clearFaults(host);
    await world.run({ forMillis: 1000 });
    expect([host.clock.driftMillis, other.clock.driftMillis]).toEqual([500, 0]);
    expect(world.clockErrorMillis).toBeCloseTo(3700, 6);
  });

  it('fires each timer on time and never early, however the rate changes', () =>
    fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 0, max: 5000 }), { minLength: 1, maxLength: 10 }),
        fc.array(
          fc.record({
            at: fc.integer({ min: 0, max: 5000 }),
            rate: fc.double({ min: 0.5, max: 2, noNaN: true }),
          }),
          { maxLength: 6 },
        ),
        async (delays, changes) => {
          const { world, host, clock } = worldOf();
          const late: number[] = [];
          for (const delay of delays) {
            clock.setTimer(delay, () => late.push(clock.monotonicMillis() - delay));
          }
          for (const { at, rate } of changes) world.schedule(at, 'rate', () => void (host.clock.rate = rate));
          await world.run({ forMillis: 20_000 });
          expect(late).toHaveLength(delays.length);
          for (const millis of late) {
            expect(millis).toBeGreaterThan(0);
            expect(millis).toBeLessThan(0.1);
          }
        },
      ),
      { numRuns: propertyRuns(100) },
    ));

  it('preserves timer order and cancellations when the rate changes', async () => {
    const { world, host, clock } = worldOf();
    const fired: number[] = [];
    const timers = [0, 1, 2, 3].map((i) => clock.setTimer(1000, () => fired.push(i)));
    world.schedule(500, 'rate', () => void (host.clock.rate = 0.7));
    world.schedule(600, 'cancel', () => timers[2]!.cancel());
    await world.run({ forMillis: 5000 });
    expect(fired).toEqual([0, 1, 3]);
  });

  it('steps the wall clock in either direction without affecting monotonic time', async () => {
    const { world, host, clock } = worldOf();
    const before = clock.wallMillis();
    host.clock.offsetMillis -= 30_000;
    expect(clock.wallMillis() - before).toBe(-30_000);
    host.clock.offsetMillis += 60_000;
    expect(clock.wallMillis() - before).toBe(30_000);
    expect(clock.monotonicMillis()).toBe(0);
    expect(world.hits.count('clock-jump')).toBe(2);
  });

  it('strobes the wall clock until the duration ends or faults are cleared', async () => {
    const { world, host, clock } = worldOf();
    const wrongAfter = async (millis: number): Promise<number> => {
      await world.run({ forMillis: millis });
      return Math.round(host.clock.wallMillis() - clock.monotonicMillis() - start);
    };
    const start = clock.wallMillis();
    host.clock.strobe(200, 100, 1000);
    const seen: number[] = [];
    for (let i = 0; i < 14; i++) seen.push(await wrongAfter(i === 0 ? 50 : 100));
    expect(seen).toEqual([200, 0, 200, 0, 200, 0, 200, 0, 200, 0, 0, 0, 0, 0]);
    expect(world.hits.count('clock-strobe')).toBe(10);
    host.clock.strobe(-200, 100, 60_000);
    expect(await wrongAfter(50)).toBe(-200);
    world.clearFaults(host);
    expect(await wrongAfter(100)).toBe(0);
  });
});
