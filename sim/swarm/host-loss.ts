import { failoverConfigMap } from '../../src/api/nodes/failover-settings.ts';
import { RandomStreams, type RandomStream } from '../engine/core/random-streams.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import { manifest, type Actions, type Fields, type Manifest } from './cluster/application.ts';
import { count, sometimes } from './cluster/features.ts';
import { inOrder } from './server-operations.ts';
import { step } from './fault.ts';
import { formatMillis } from '../scenario/scenario-text.ts';

/** By then the pods run, and `suspicion-timely` applies. */
const startMillis = 9000;

interface FaultContext {
  readonly random: RandomStream;
  /** A role or a name. `as` names its hosts for the step that ends the fault. */
  readonly host: string;
  readonly as: string;
  readonly server: string;
  readonly agent: string;
  readonly millis: number;
}

type HostFault = (context: FaultContext) => Actions;

const lasting =
  (start: (context: FaultContext) => Fields, end = 'heal'): HostFault =>
  (context) => [
    [0, { ...start(context), as: context.as }],
    [context.millis, { [end]: context.as }],
  ];
const passing =
  (action: string, fields: Fields = {}): HostFault =>
  ({ host, millis }) => [[0, { [action]: { host, for: formatMillis(millis), ...fields } }]];

const losses: readonly HostFault[] = [
  lasting(({ host, random }) => ({ crash: { host, silently: random.chance(0.8) } }), 'restart'),
  lasting(({ host }) => ({ cut: host })),
  lasting(({ host }) => ({ cut: { from: host, to: 'servers' } })),
  passing('pause'),
];

/** Unlike `restart`, `upgrade` does not cut the power of a process that is still stopping. */
const plannedRestart = lasting(({ host }) => ({ terminate: host }), 'upgrade');

const disturbances: readonly HostFault[] = [
  plannedRestart,
  lasting(({ host }) => ({ kill: host }), 'restart'),
  lasting(({ host }) => ({ cut: { from: 'servers', to: host } })),
  lasting(({ server }) => ({ cut: { from: 'agents', to: server } })),
  lasting(({ server, agent }) => ({ cut: [server, agent] })),
  lasting(() => ({ cut: { nodes: { 'kubernetes.io/os': 'linux' }, count: 2 } })),
  lasting(({ random }) => ({ partition: { kind: 'random', 'one-way': random.chance(0.5) } })),
  lasting(({ host }) => ({ network: { host, loss: '5%..30%' } })),
  lasting(({ host }) => ({ disk: { host, 'slow-sync': '100ms..3s' } }), 'clear-faults'),
  lasting(({ host }) => ({ clock: { host, rate: '0.7..1.4', jump: '-10m..+10m' } }), 'clear-faults'),
  ({ host }) => [[0, { reset: { host } }]],
  passing('clog'),
  passing('pause', { host: 'servers' }),
  passing('flap', { every: '2500ms..3500ms', for: '25s' }),
];

/** Generates a small cluster with suspicion, whose hosts fall silent, only seem to, or restart as planned. */
export function generateHostLoss(seed: number): RawScenario {
  const random = new RandomStreams(seed).stream('swarm/host loss');
  const names = (prefix: string, length: number): string[] =>
    Array.from({ length }, (_, i) => `${prefix}-${i + 1}`);
  const [servers, agents] = [
    names('server', random.pick([1, 3, 3, 3])),
    names('agent', random.pick([2, 3, 3, 3, 4])),
  ];
  const [isPlanned, isMixed] = [random.chance(0.1), random.chance(0.2)];
  // These upgrades kill the processes, so they are not planned.
  const upgraded = [...servers, ...agents].filter(() => isMixed && !isPlanned && random.chance(0.7));
  const steps = upgraded.map((upgrade) => step(random.between(1000, startMillis), { upgrade }));
  let [atMillis, endMillis] = [startMillis + (upgraded.length > 0 ? 4000 : 0), 0];
  for (let i = count(random, 2, 5); i > 0; i--) {
    const [server, agent] = [random.pick(['leader', 'controller-leader', ...servers]), random.pick(agents)];
    const millis = random.between(2000, random.pick([5000, 7000, 10_000]));
    const isLoss = random.chance(endMillis === 0 ? 0.7 : 0.35);
    const fault = isPlanned ? plannedRestart : random.pick(isLoss ? losses : disturbances);
    const actions = fault({
      random,
      host: random.pick([server, agent, agent]),
      as: `fault-${i}`,
      server,
      agent,
      millis,
    });
    steps.push(...actions.map(([afterMillis, action]) => step(atMillis + afterMillis, action)));
    if (!isPlanned)
      steps.push(step(atMillis + random.between(0, 5000), { ...generateOperation(random), wait: false }));
    endMillis = Math.max(endMillis, atMillis + Math.max(millis, 'flap' in actions[0]![1] ? 25_000 : 5000));
    atMillis += isPlanned
      ? millis + random.between(1000, 3000)
      : random.pick([0, 2000, 4500, 4500]) + random.between(0, 2000);
  }
  if (!isPlanned) steps.push(...generatePodPathFault(seed, agents, endMillis));
  const extra = generateLongLoss(seed, [...agents, ...servers], endMillis);
  if (!isPlanned && extra !== undefined) {
    steps.push(...extra.steps);
    ({ endMillis } = extra);
  }
  const kept = 'pods.all(p, p.status.?containerStatuses.orValue([]).all(c, c.restartCount == 0))';
  const scenario = {
    name: `swarm-${seed}`,
    cluster: {
      servers: servers.length,
      agents: agents.length,
      suspicion: true,
      'shared-hosts': random.chance(0.6),
      timing: isPlanned || random.chance(0.6) ? 'default' : 'fast-failover',
      ...(isMixed && { release: 'older' }),
    },
    objects: [
      ...generateApplication(random, 'web', agents.length),
      ...(isPlanned ? [] : (extra?.objects ?? [])),
      ...generateApplication(random, 'pinned', 1, {
        nodeSelector: { 'kubernetes.io/hostname': random.pick(agents) },
      }),
    ],
    ...(isPlanned && { workload: { service: [{ name: 'web' }] } }),
    timeline: [
      ...inOrder(steps, Infinity),
      step(endMillis, { 'clear-faults': 'all' }),
      step(endMillis, { heal: 'all' }),
    ],
    expect: {
      always: [
        'leader-leases',
        'no-stalls',
        ...(steps.some((one) => 'crash' in one || 'restart' in one)
          ? []
          : [{ name: 'no-restarts', cel: kept }]),
      ],
      ...(isPlanned && { bounds: { availability: '100%' } }),
      liveness: '20s',
    },
    duration: formatMillis(endMillis),
  };
  return scenario as unknown as RawScenario;
}

/** Sometimes loses a host for long enough that its pods get extra pods, under a budget, a quota or a rollout. */
function generateLongLoss(seed: number, hosts: readonly string[], afterMillis: number) {
  const random = new RandomStreams(seed).stream('swarm/extra pods');
  if (!random.chance(0.5)) return undefined;
  const host = random.pick(hosts.slice(0, 3));
  const steps = [];
  let atMillis = afterMillis + random.between(0, 6000);
  for (let i = count(random, 1, 2); i > 0; i--) {
    // A suspicion begins after about 2 s, and an extra pod 5 s later.
    const millis = random.between(8000, 14_000);
    const actions = random.pick(losses)({ random, host, as: `loss-${i}`, server: host, agent: host, millis });
    const data = {
      'extra-pods': random.pick(['on', 'on', 'on', 'off']),
      ...sometimes(random, 0.4, {
        'grace-period': random.pick(['0s', '20s', '30s']),
        'eviction-delay': '1s',
      }),
    };
    const operation = random.pick([
      generateOperation(random),
      { apply: manifest('v1 ConfigMap', failoverConfigMap, { data }) },
      { apply: generateApplication(random, 'web', count(random, 1, 5), { hostname: `v${i}` })[0] },
    ]);
    steps.push(
      ...actions.map(([laterMillis, action]) => step(atMillis + laterMillis, action)),
      step(atMillis + random.between(0, millis), { ...operation, wait: false }),
    );
    atMillis += millis + random.between(1000, 8000);
  }
  const selector = { matchLabels: { app: 'web' } };
  const objects = [
    manifest('policy/v1 PodDisruptionBudget', { name: 'web' }, { spec: { selector, maxUnavailable: 1 } }),
    manifest('v1 ResourceQuota', { name: 'pods' }, { spec: { hard: { pods: `${count(random, 6, 9)}` } } }),
  ].filter(() => random.chance(0.5));
  objects.push(manifest('v1 ConfigMap', failoverConfigMap, { data: { 'extra-pods': 'on' } }));
  return { steps, objects, endMillis: atMillis };
}

/** Sometimes cuts two agents from each other until `endMillis`, which no heartbeat shows. */
function generatePodPathFault(seed: number, agents: readonly string[], endMillis: number) {
  const random = new RandomStreams(seed).stream('swarm/pod paths');
  const from = random.pick(agents);
  const to = random.pick(agents.filter((other) => other !== from));
  const cut = random.pick([{ from, to }, [from, to]]);
  return random.chance(0.3) ? [step(random.between(startMillis, endMillis - 5000), { cut })] : [];
}

function generateOperation(random: RandomStream): Fields {
  const data = {
    'extra-pods': 'on',
    'eviction-delay': random.pick(['0s', '1s', '4s', '30s']),
    ...sometimes(random, 0.15, { suspicion: 'off' }),
  };
  return random.pick([
    { scale: { deployment: 'web', replicas: count(random, 1, 5) } },
    { delete: { pods: { app: 'web' }, count: 2 } },
    { apply: manifest('v1 ConfigMap', failoverConfigMap, { data }) },
  ]);
}

function generateApplication(
  random: RandomStream,
  name: string,
  replicas: number,
  spec: Fields = {},
): Manifest[] {
  const labels = { app: name };
  const containers = [{ name, image: name, ports: [{ containerPort: 80 }] }];
  const template = { metadata: { labels }, spec: { containers, ...spec } };
  const exposure = random.pick([
    {},
    { clusterIP: 'None' },
    { type: 'LoadBalancer' },
    { type: 'LoadBalancer', externalTrafficPolicy: 'Local' },
  ]);
  const ports = [{ port: 8000 + replicas, targetPort: 80 }];
  return [
    manifest(
      'apps/v1 Deployment',
      { name },
      { spec: { replicas, selector: { matchLabels: labels }, template } },
    ),
    manifest('v1 Service', { name }, { spec: { selector: labels, ports, ...exposure } }),
  ];
}
