import { describe, expect, it } from 'vitest';

import { setTraps } from '../../../sim/engine/core/traps.ts';
import { World } from '../../../sim/engine/world.ts';
import { engine } from './engine.ts';

const uses: Readonly<Record<string, () => unknown>> = {
  'Date.now()': () => Date.now(),
  'new Date()': () => new Date(),
  'Date()': () => Date(),
  'Math.random()': () => Math.random(),
  'setTimeout()': () => setTimeout(() => {}, 0),
  'setInterval()': () => setInterval(() => {}, 0),
  'setImmediate()': () => setImmediate(() => {}),
  'performance.now()': () => performance.now(),
  'process.hrtime()': () => process.hrtime(),
  'process.uptime()': () => process.uptime(),
  'crypto.randomUUID()': () => crypto.randomUUID(),
  'crypto.getRandomValues()': () => crypto.getRandomValues(new Uint8Array(1)),
  'fetch()': () => fetch('http://localhost'),
};

describe('traps', () => {
  for (const [name, use] of Object.entries(uses)) {
    it(`throw on ${name}, naming the host and the remedy`, async () => {
      const world = new World({ seed: 1, engine });
      world.addHost('server-1').boot(({ clock }) => void clock.setTimer(1, () => void use()));
      const { failure } = await world.run({ forMillis: 10 });
      const message = expect.stringMatching(/server-1 used .*: use platform\./) as string;
      expect(failure).toMatchObject({ host: 'server-1', error: { message } });
    });
  }

  it('allow formatting dates, and preserve instanceof', async () => {
    const restore = setTraps(() => 'no host');
    try {
      const date = new Date(0);
      expect(date.toISOString()).toBe('1970-01-01T00:00:00.000Z');
      expect(date).toBeInstanceOf(Date);
      expect(Date.UTC(1970, 0)).toBe(0);
    } finally {
      restore();
    }
  });

  it('can be nested, and are all removed at the end', () => {
    const before = [Date, Math.random, setTimeout, performance.now] as unknown[];
    const outer = setTraps(() => 'outer');
    const inner = setTraps(() => 'inner');
    expect(() => Math.random()).toThrow('inner');
    inner();
    inner();
    expect(() => Math.random()).toThrow('outer');
    outer();
    expect([Date, Math.random, setTimeout, performance.now]).toEqual(before);
    expect(Math.random()).toBeLessThan(1);
  });
});
