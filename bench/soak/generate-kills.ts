import type { RandomStream } from '../../sim/engine/core/random-streams.ts';
import type { RawScenario } from '../../sim/scenario/raw-scenario.ts';
import type { RawStep } from '../../sim/scenario/read-timeline.ts';

export interface KillOptions {
  readonly cycles: number;
  readonly members: number;
  readonly workers: number;
}

const startSecondsMax = 60;
const killAgainChance = 0.25;

/**
 * Generates the scenario of `npm run soak`, for a paced run. Each cycle lets clients write, and then kills and
 * restarts one member, a majority or all, sometimes again during their startup.
 */
export function generateKills(random: RandomStream, { cycles, members, workers }: KillOptions): RawScenario {
  const servers = Array.from({ length: members }, (_, i) => `server-${i + 1}`);
  const after = (min: number, max: number): string => `+${Math.round(random.between(min, max))}ms`;
  // A step that only waits needs an action too. This one changes nothing, because no link has a fault.
  const mark = (name: string): RawStep => ({ heal: 'servers', as: name });
  const cycle = (number: number): RawStep[] => {
    const one = random.pick(servers);
    const isMajority = members > 1 && random.chance(0.33);
    const some = isMajority ? servers.filter((name) => name !== one) : [one];
    const victims = random.chance(0.25) ? servers : some;
    const kill = (at: string): RawStep[] => [
      { at, kill: victims },
      { at: after(0, 200), restart: victims },
    ];
    return [
      ...kill(after(100, 1000)),
      ...(random.chance(killAgainChance) ? kill(after(0, 600)) : []),
      { when: { leader: 'present' }, within: `${startSecondsMax}s`, ...mark(`cycle-${number}`) },
    ];
  };
  return {
    name: 'member-kills',
    modes: ['real'],
    // A low snapshot count makes the members truncate their logs often.
    cluster: { store: members, 'snapshot-entries': 100 + random.integer(5000) },
    workload: {
      kv: {
        clients: workers,
        keys: 16,
        watchers: 2,
        pause: '2ms',
        'large-values': '1KiB..40KiB',
        mix: { get: 3, put: 8, cas: 2, txn: 3, delete: 2, range: 1, stale: 1, past: 1, lease: 1 },
      },
      watch: { watchers: 2 },
      lease: { holders: 4, keys: 3, irregular: true },
      compact: { every: '10s', keep: 200 },
    },
    timeline: [
      ...Array.from({ length: cycles }, (_, i) => cycle(i + 1)).flat(),
      { at: '+1s', ...mark('end') },
    ],
    expect: {
      always: [
        'election-safety',
        'no-lost-ack',
        'linearizable',
        'no-time-travel',
        'watch-guarantees',
        'lease-rules',
        ...(members > 1 ? (['hash-kv-equal'] as const) : []),
      ],
      liveness: '30s',
      finally: [{ converged: true }],
      within: '30s',
    },
    // This is only a limit, because a paced run ends with its last step.
    duration: `${2 * cycles * startSecondsMax}s`,
  };
}
