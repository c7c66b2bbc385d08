import { crashPoints } from '../../../src/platform/fault-points.ts';
import { pickHost, step, type SwarmContext, type SwarmFault } from '../fault.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** Returns the step that restarts a host, or none if the host stays down until all faults are cleared. */
export function restartSteps(
  { random, atMillis }: SwarmContext,
  host: string,
): readonly ReturnType<typeof step>[] {
  if (random.chance(0.2)) return [];
  // Often restart almost immediately, because a quick restart finds different data in the page cache than a
  // slow one on disk.
  const after = random.chance(0.5) ? random.between(1, 50) : random.between(50, 4000);
  return [step(atMillis + after, { restart: host })];
}

/** Faults that crash, kill or pause a host, or enable rare branches. */
export const hostFaults: readonly SwarmFault[] = [
  {
    name: 'power',
    generate(context) {
      const host = context.random.pick(context.servers);
      return [step(context.atMillis, { crash: host }), ...restartSteps(context, host)];
    },
  },
  { name: 'power of the leader', generate: (context) => [step(context.atMillis, { crash: 'leader' })] },
  {
    name: 'power of all',
    generate: (context) => [
      step(context.atMillis, { crash: 'servers' }),
      step(context.atMillis + context.random.between(1, 500), { restart: 'servers' }),
    ],
  },
  {
    name: 'power without a word',
    generate(context) {
      const host = context.random.pick(context.servers);
      return [step(context.atMillis, { crash: { host, silently: true } }), ...restartSteps(context, host)];
    },
  },
  {
    name: 'crash between two events',
    generate(context) {
      const host = context.random.pick(context.servers);
      const events = 1 + context.random.integer(200);
      return [
        step(context.atMillis, { crash: { host, 'after-events': events } }),
        step(context.atMillis + context.random.between(500, 3000), { restart: host }),
      ];
    },
  },
  {
    name: 'crash at a point',
    generate: (context) => [
      step(context.atMillis, {
        'crash-point': {
          host: context.random.pick(context.servers),
          point: context.random.pick(crashPoints),
          nth: 1 + context.random.integer(3),
          'restart-after': formatMillis(context.random.between(1, 2000)),
        },
      }),
    ],
  },
  {
    name: 'kill',
    generate(context) {
      const host = context.random.pick(context.servers);
      return [step(context.atMillis, { kill: host }), ...restartSteps(context, host)];
    },
  },
  {
    name: 'pause',
    generate: (context) => [
      step(context.atMillis, {
        pause: { host: pickHost(context), for: formatMillis(context.random.between(100, 3500)) },
      }),
    ],
  },
  {
    name: 'rare branches',
    generate: (context) => [
      step(context.atMillis, { 'rare-paths': { host: 'servers' } }),
      step(context.atMillis + context.random.between(500, 5000), { 'clear-faults': 'servers' }),
    ],
  },
];
