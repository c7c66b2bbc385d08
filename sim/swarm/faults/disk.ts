import { step, type SwarmContext, type SwarmFault } from '../fault.ts';
import { damagedLog } from './damaged-log.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** Returns steps that inject a disk fault and clear it after a random time. */
function transient(context: SwarmContext, fault: object, healed: object): readonly ReturnType<typeof step>[] {
  const host = context.random.pick(context.servers);
  return [
    step(context.atMillis, { disk: { host, ...fault } }),
    step(context.atMillis + context.random.between(200, 6000), { disk: { host, ...healed } }),
  ];
}

/** Faults of disks. sim/engine/fault-atlas.ts limits where they may destroy durable data. */
export const diskFaults: readonly SwarmFault[] = [
  {
    name: 'slow sync',
    generate: (context) =>
      transient(
        context,
        { 'slow-sync': formatMillis(context.random.between(50, 3000)) },
        { 'slow-sync': '0ms' },
      ),
  },
  {
    name: 'slow disk',
    generate: (context) =>
      transient(
        context,
        {
          'slow-read': formatMillis(context.random.between(1, 100)),
          'slow-write': formatMillis(context.random.between(1, 100)),
        },
        { 'slow-read': '0ms', 'slow-write': '0ms' },
      ),
  },
  {
    name: 'stall',
    generate: (context) => [
      step(context.atMillis, {
        disk: {
          host: context.random.pick(context.servers),
          stall: formatMillis(context.random.between(100, 5000)),
        },
      }),
    ],
  },
  {
    name: 'full disk',
    generate(context) {
      const host = context.random.pick(context.servers);
      const at = context.atMillis + context.random.between(500, 4000);
      const fault = context.random.chance(0.5)
        ? { full: true }
        : { room: `${1 + context.random.integer(20)}KiB` };
      return [
        step(context.atMillis, { disk: { host, ...fault } }),
        step(at, { disk: { host, full: false } }),
        step(at + 1, { restart: host }),
      ];
    },
  },
  {
    name: 'a sync that fails once',
    generate(context) {
      const host = context.random.pick(context.servers);
      return [
        step(context.atMillis, { disk: { host, 'sync-error': 'once' } }),
        step(context.atMillis + context.random.between(100, 3000), { restart: host }),
      ];
    },
  },
  {
    name: 'errors',
    generate(context) {
      const host = context.random.pick(context.servers);
      const kind = context.random.pick(['read-error', 'write-error', 'sync-error']);
      const at = context.atMillis + context.random.between(100, 3000);
      return [
        step(context.atMillis, { disk: { host, [kind]: `${1 + context.random.integer(50)}%` } }),
        step(at, { 'clear-faults': host }),
        step(at + 1, { restart: host }),
      ];
    },
  },
  damagedLog,
  {
    name: 'rot',
    destroysData: true,
    generate: (context) => [
      step(context.atMillis, {
        disk: { host: context.random.pick(context.servers), rot: context.random.pick(['any', 'wal', 'db']) },
      }),
    ],
  },
  {
    name: 'rot on read',
    destroysData: true,
    generate: (context) =>
      transient(context, { 'read-rot': `${1 + context.random.integer(20)}%` }, { 'read-rot': '0%' }),
  },
  {
    name: 'misdirected writes',
    destroysData: true,
    generate: (context) =>
      transient(context, { misdirect: `${1 + context.random.integer(20)}%` }, { misdirect: '0%' }),
  },
];
