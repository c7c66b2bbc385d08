import { RandomStreams } from '../engine/core/random-streams.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { RawStep } from '../scenario/read-timeline.ts';
import { generateEnvironment } from './environment.ts';
import { pickServerFault, inOrder } from './server-operations.ts';
import { step } from './fault.ts';
import { formatMillis } from '../scenario/scenario-text.ts';

const endMillis = 22_000;

const tokenSecret = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'robot', annotations: { 'kubernetes.io/service-account.name': 'robot' } },
  type: 'kubernetes.io/service-account-token',
};

/** Generates a cluster that rotates its CA while hosts lose power, and servers join, leave and rotate other keys. */
export function generateCaRotation(seed: number): RawScenario {
  const streams = new RandomStreams(seed);
  const random = streams.stream('swarm/CA rotation');
  const namesOf = (role: string, length: number) => Array.from({ length }, (_, i) => `${role}-${i + 1}`);
  const [servers, agents] = [namesOf('server', random.pick([1, 3, 3])), namesOf('agent', random.integer(3))];
  const startMillis = random.between(4000, 6000);
  const someMillis = (): number => startMillis + random.between(0, random.pick([1000, 8000, 14_000]));
  const request = (atMillis: number, action: Readonly<Record<string, unknown>>): RawStep =>
    step(atMillis, { ...action, wait: false, timeout: '90s' });
  const powerCut = (): readonly RawStep[] => {
    const [host, atMillis] = [random.pick(['servers', ...servers, ...agents, ...agents]), someMillis()];
    const restartMillis = Math.min(atMillis + random.between(10, random.pick([500, 6000])), endMillis - 1);
    return [step(atMillis, { crash: host }), step(restartMillis, { restart: host })];
  };
  const change = random.pick(['none', 'none', 'join', servers.length > 1 ? 'remove' : 'none']);
  const steps = [
    request(startMillis, { 'rotate-ca': 'start' }),
    // An idle agent would notice the rotation only after the faults have ended.
    ...agents.map((restart) => step(startMillis + random.between(500, 2000), { restart })),
    ...Array.from({ length: 1 + random.integer(4) }, powerCut).flat(),
    ...(random.chance(0.5)
      ? pickServerFault(random).generate({ random, servers, atMillis: someMillis() })
      : []),
    ...(random.chance(0.4) ? [request(someMillis(), { 'rotate-ca': 'start' })] : []),
    ...(random.chance(0.2) ? [request(someMillis(), { 'rotate-ca': 'force' })] : []),
    ...(random.chance(0.4) ? [request(someMillis(), { 'secrets-encrypt': 'rotate-keys' })] : []),
    ...(change === 'join'
      ? [request(startMillis + random.between(-600, 200), { join: `server-${servers.length + 1}` })]
      : []),
    ...(change === 'remove' ? [request(someMillis(), { 'remove-server': random.pick(servers) })] : []),
  ];
  return {
    name: `swarm-${seed}`,
    cluster: {
      servers: servers.length,
      agents: agents.length,
      timing: 'fast-failover',
      ...(change !== 'none' && { spares: 1 }),
      'secrets-encryption': true,
      ...generateEnvironment(streams),
    },
    objects: [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'robot' } }, tokenSecret],
    workload: { secrets: { clients: 1, count: random.pick([2, 20]) } },
    timeline: [
      ...inOrder(steps, endMillis),
      { at: formatMillis(endMillis), 'rotate-ca': 'wait', wait: false, timeout: '180s' },
      step(endMillis, { 'clear-faults': 'all' }),
      step(endMillis, { heal: 'all' }),
    ],
    expect: { always: ['election-safety', 'state-machine-safety'], finally: [{ converged: true }] },
    duration: formatMillis(endMillis),
  };
}
