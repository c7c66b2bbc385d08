import { RandomStreams, type RandomStream } from '../engine/core/random-streams.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { RawStep } from '../scenario/read-timeline.ts';
import { generateEnvironment } from './environment.ts';
import { backupFaults, gracefulRestart } from './faults/maintenance.ts';
import { laggingMember } from './faults/network.ts';
import { recoveryFaults } from './faults/recovery.ts';
import { releaseFaults } from './faults/release.ts';
import { swarmFaults } from './registry.ts';
import { step, type SwarmFault } from './fault.ts';
import { formatMillis } from '../scenario/scenario-text.ts';

const endMillis = 14_000;
/** A cluster that changes its release must start on the older one, and a lost disk together with a removal can cost the quorum. */
const anyFaults = swarmFaults.filter(
  (fault) => fault.destroysData !== true && !releaseFaults.includes(fault),
);
const briefFaults = [...recoveryFaults, gracefulRestart, laggingMember].filter(
  (fault) => fault.destroysData !== true,
);

/** Generates a cluster without nodes, whose servers rotate keys, join, leave and move. Faults are aimed at these. */
export function generateServerOperations(seed: number): RawScenario {
  const streams = new RandomStreams(seed);
  const random = streams.stream('swarm/server operations');
  const servers = Array.from({ length: random.pick([1, 3, 3]) }, (_, i) => `server-${i + 1}`);
  const spares = random.pick([0, 1, 1, 2]);
  const isUpgraded = random.chance(0.3);
  const requests = [
    ...Array.from({ length: 1 + random.integer(4) }, () => ({ 'secrets-encrypt': 'rotate-keys' })),
    ...Array.from({ length: spares }, (_, i) => ({ join: `server-${servers.length + i + 1}` })),
    ...(spares > 0 && servers.length > 1 && random.chance(0.7)
      ? [{ 'remove-server': random.pick(['leader', ...servers]) }]
      : []),
  ];
  const inBackground = { wait: false, timeout: '6s' };
  const someMillis = (): number => random.between(3000, endMillis - 2000);
  const steps = [
    ...(isUpgraded
      ? [
          ...servers.map((upgrade) => step(random.between(2500, 4000), { upgrade })),
          ...withFault(random, servers, random.between(3500, 6000), {
            'secrets-encrypt': 'enable',
            ...inBackground,
          }),
        ]
      : []),
    ...requests.flatMap((request) =>
      withFault(random, servers, someMillis(), { ...request, ...inBackground }),
    ),
    ...(spares === 0 && random.chance(0.7)
      ? withFault(random, servers, someMillis(), { 'change-address': random.pick(servers) })
      : []),
    ...(random.chance(0.3)
      ? random.pick(backupFaults).generate({ random, servers, atMillis: someMillis() })
      : []),
  ];
  return {
    name: `swarm-${seed}`,
    cluster: {
      servers: servers.length,
      agents: 0,
      timing: 'fast-failover',
      ...(spares > 0 && { spares }),
      'secrets-encryption': true,
      ...(isUpgraded && { release: 'older' }),
      ...generateEnvironment(streams),
    },
    objects: [],
    workload: { secrets: { clients: 3, count: random.pick([2, 8, 40]) } },
    timeline: [
      ...inOrder(steps, endMillis),
      { at: formatMillis(endMillis), 'secrets-encrypt': 'wait', wait: false, timeout: '90s' },
      step(endMillis, { 'clear-faults': 'all' }),
      step(endMillis, { heal: 'all' }),
    ],
    expect: {
      always: ['election-safety', 'state-machine-safety'],
      liveness: '20s',
      finally: [{ converged: true }],
    },
    duration: formatMillis(endMillis),
  };
}

/** Returns the steps before `untilMillis`, sorted by time. */
export function inOrder(steps: readonly RawStep[], untilMillis: number): readonly RawStep[] {
  const millisOf = ({ at }: RawStep): number => Number.parseFloat(at!);
  return steps.filter((each) => millisOf(each) < untilMillis).toSorted((a, b) => millisOf(a) - millisOf(b));
}

/** Picks a fault that servers with encrypted Secrets must tolerate. */
export function pickServerFault(random: RandomStream): SwarmFault {
  return random.pick(random.pick([anyFaults, briefFaults]));
}

function withFault(
  random: RandomStream,
  servers: readonly string[],
  startMillis: number,
  action: Readonly<Record<string, unknown>>,
): readonly RawStep[] {
  const atMillis = startMillis + random.pick([-300, 30, 30, 400]) * random.between(0, 1);
  const fault = pickServerFault(random);
  return [
    step(startMillis, action),
    ...(random.chance(0.6) ? fault.generate({ random, servers, atMillis }) : []),
  ];
}
