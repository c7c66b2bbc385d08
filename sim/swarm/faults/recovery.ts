import { step, type SwarmFault } from '../fault.ts';
import { damagedLog } from './damaged-log.ts';

/** Faults after which members restart at once, so that one run checks many recoveries. */
export const recoveryFaults: readonly SwarmFault[] = [
  {
    name: 'reboot',
    generate: ({ random, servers, atMillis }) => [
      step(atMillis, { restart: random.pick(['servers', ...servers]) }),
    ],
  },
  {
    // The first restart finds unsynced data in the page cache, and the second one loses what is still unsynced.
    name: 'kill before a power loss',
    generate({ random, servers, atMillis }) {
      const host = random.pick(servers);
      const killMillis = atMillis + random.between(1, 300);
      return [
        ...(random.chance(0.5) ? [step(atMillis, { disk: { host, 'sync-error': 'once' } })] : []),
        step(killMillis, { kill: host }),
        step(killMillis + 1, { restart: host }),
        step(killMillis + random.between(5, 800), { restart: host }),
      ];
    },
  },
  damagedLog,
];
