import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import type { Clock } from '../../src/platform/clock.ts';
import { OsClock } from '../../src/platform/os/os-clock.ts';
import { JournalBackends } from '../../sim/engine/backend/journal-backend.ts';
import { World } from '../../sim/engine/world.ts';
import { engine } from '../sim/engine/engine.ts';
import { MemoryDisk } from '../wal/memory-disk.ts';
import { backendCompliance } from './backend.compliance.ts';

const directory = 'member/db';
const options = { commitMillis: 2, checkpointBytes: 4096 };

backendCompliance(
  'journal',
  async () => {
    const backends = new JournalBackends({ disk: new MemoryDisk(), clock: new OsClock() }, options);
    return { open: () => backends.open(directory), remove: async () => {} };
  },
  { durable: true, runs: 60 },
);

/** A clock whose timers fire only when the test calls `fireAll`. */
class ManualClock implements Clock {
  #timers: { fire: () => void; live: boolean }[] = [];

  wallMillis(): number {
    return 0;
  }

  monotonicMillis(): number {
    return 0;
  }

  setTimer(_delayMillis: number, fire: () => void): { cancel(): void } {
    const timer = { fire, live: true };
    this.#timers.push(timer);
    return { cancel: () => void (timer.live = false) };
  }

  sleep(): Promise<boolean> {
    return new Promise(() => {});
  }

  fireAll(): void {
    for (const timer of this.#timers.splice(0)) if (timer.live) timer.fire();
  }
}

/** Step n sets `applied` to n, puts revision n and deletes revision n - 5. */
function takeStep(backend: Awaited<ReturnType<JournalBackends['open']>>, n: number): void {
  backend.put(n, 0, encodeUtf8(`record ${n} ${'x'.repeat((n * 37) % 300)}`));
  if (n > 5) backend.delete(n - 5, 0);
  backend.setValue('applied', encodeUtf8(String(n)));
  backend.commit();
}

describe('a journal', () => {
  it('recovers to some commit after a power loss, never older than the last flush (B2 in backend.ts)', () =>
    fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 120 }),
        fc.array(fc.constantFrom('step', 'step', 'step', 'flush', 'time'), { maxLength: 80 }),
        fc.iterator(fc.nat(1 << 30), { minLength: Infinity }),
        async (operations, events, numbers) => {
          const disk = new MemoryDisk();
          const clock = new ManualClock();
          const backends = new JournalBackends({ disk, clock }, { checkpointBytes: 1500 });
          const backend = await backends.open(directory);
          disk.failAfter(operations);
          let steps = 0;
          let flushed = 0;
          for (const event of events) {
            if (event === 'step') takeStep(backend, ++steps);
            else if (event === 'time') {
              clock.fireAll();
              await new Promise((resolve) => void setImmediate(resolve));
            } else {
              const before = steps;
              try {
                await backend.flush();
                flushed = before;
              } catch {
                break;
              }
            }
          }
          const after = disk.crash((bound) => numbers.next().value! % bound);
          const again = await new JournalBackends({ disk: after, clock }).open(directory);
          const applied = again.value('applied');
          const step = applied === undefined ? 0 : Number(new TextDecoder().decode(applied));
          expect(step).toBeGreaterThanOrEqual(flushed);
          expect(step).toBeLessThanOrEqual(steps);
          const mains: number[] = [];
          again.scan(0, Infinity, (main) => void mains.push(main));
          const wanted = [step - 4, step - 3, step - 2, step - 1, step].filter((main) => main > 0);
          expect(mains).toEqual(wanted);
        },
      ),
      { numRuns: 300 },
    ));

  it('survives crashes of a simulated host at any time, deterministically for a seed', async () => {
    const simulate = async (seed: number): Promise<{ startSteps: number[]; flushed: number[] }> => {
      const world = new World({ seed, engine });
      const host = world.addHost('a');
      const startSteps: number[] = [];
      const flushed: number[] = [];
      host.boot(async (platform) => {
        const backend = await new JournalBackends(platform, { checkpointBytes: 3000 }).open('/member/db');
        const applied = backend.value('applied');
        let step = applied === undefined ? 0 : Number(decodeUtf8(applied));
        startSteps.push(step);
        flushed.push(step);
        for (;;) {
          await platform.clock.sleep(7);
          takeStep(backend, ++step);
          if (step % 5 !== 0) continue;
          const before = step;
          await backend.flush();
          flushed[startSteps.length - 1] = before;
        }
      });
      for (let incarnation = 0; incarnation < 12; incarnation++) {
        await world.run({ forMillis: 150 + ((seed * 31 + incarnation * 97) % 400) });
        host.crash();
        host.restart();
      }
      await world.run({ forMillis: 50 });
      return { startSteps, flushed };
    };
    for (let seed = 1; seed <= 5; seed++) {
      const { startSteps, flushed } = await simulate(seed);
      expect(startSteps.length).toBeGreaterThan(8);
      for (const [incarnation, step] of startSteps.slice(1).entries())
        expect(step).toBeGreaterThanOrEqual(flushed[incarnation]!);
      expect(startSteps.at(-1)).toBeGreaterThan(50);
      expect(await simulate(seed)).toEqual({ startSteps, flushed });
    }
  });

  it('reports a disk failure, and fails every later flush', async () => {
    const disk = new MemoryDisk();
    const clock = new ManualClock();
    const backend = await new JournalBackends({ disk, clock }).open(directory);
    takeStep(backend, 1);
    disk.failAfter(0);
    clock.fireAll();
    expect((await backend.failed).message).toContain('EIO');
    disk.failAfter(Infinity);
    takeStep(backend, 2);
    await expect(backend.flush()).rejects.toThrow('EIO');
    await expect(backend.flush()).rejects.toThrow('EIO');
  });

  it('stays small by rewriting itself when it is mostly garbage', async () => {
    const disk = new MemoryDisk();
    const clock = new ManualClock();
    const backends = new JournalBackends({ disk, clock }, { checkpointBytes: 4096 });
    const backend = await backends.open(directory);
    for (let n = 1; n <= 2000; n++) {
      takeStep(backend, n);
      if (n % 10 === 0) await backend.flush();
    }
    await backend.flush();
    await new Promise((resolve) => void setTimeout(resolve, 5));
    let bytes = 0;
    for (const name of await disk.list(directory)) bytes += disk.peek(`${directory}/${name}`).length;
    expect(bytes).toBeLessThan(40_000);
  });
});
