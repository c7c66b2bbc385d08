/** The faults of hosts that the cluster swarm aims at an operation. All but the loss of an agent end by themselves. */

import { crashPoints } from '../../../src/platform/fault-points.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import { pickWeighted } from '../weights.ts';
import type { Actions, Fields, Writer } from './application.ts';
import { count, type Features } from './features.ts';
import {
  duration,
  fault,
  perturbations,
  someWrite,
  type ClusterFault,
  type FaultContext,
} from './perturbations.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** The writes that follow the loss of a node, or a taint that evicts its pods. */
export const evictionWriters: readonly Writer[] = [
  ['taint-eviction', 'pods'],
  ['node-lifecycle', 'pods'],
  ['node-lifecycle', 'nodes'],
];

export function hasServerFaults(features: Features): boolean {
  return features.has('server faults', 0.55);
}

/** Returns the time from an operation to a fault that interrupts its processing, or that just precedes it. */
function soonMillis(random: RandomStream): number {
  if (random.chance(0.25)) return -random.between(1, 300);
  return random.chance(0.6) ? random.between(1, 100) : random.between(100, 1500);
}

/** Returns the time that a fault lasts. Leases expire after 5 s, and a lost node is evacuated after 7 s. */
function outageMillis(random: RandomStream): number {
  return random.chance(0.5) ? random.between(20, 2000) : random.between(5000, 9000);
}

/** Returns the faults of whole hosts, for the hosts that `pick` selects. */
function hostFaults(pick: (context: FaultContext) => unknown): Record<string, ClusterFault> {
  const lasting = (
    weight: number,
    start: (host: unknown, random: RandomStream) => Fields,
    recovery: string,
  ) =>
    fault(weight, (context) => {
      const { random, name } = context;
      const atMillis = soonMillis(random);
      return [
        [atMillis, { ...start(pick(context), random), as: name }],
        [atMillis + outageMillis(random), { [recovery]: name }],
      ];
    });
  const passing = (weight: number, start: (host: unknown, random: RandomStream) => Fields) =>
    fault(weight, (context) => [[soonMillis(context.random), start(pick(context), context.random)]]);
  return {
    crash: lasting(1, (host, random) => ({ crash: { host, silently: random.chance(0.3) } }), 'restart'),
    kill: lasting(1, (host) => ({ kill: { host } }), 'restart'),
    cut: lasting(1.5, (host) => ({ cut: host }), 'heal'),
    'bad network': lasting(
      0.3,
      (host, random) => ({ network: { host, ...random.pick([{ loss: '10%' }, { latency: '1ms..300ms' }]) } }),
      'heal',
    ),
    'slow disk': lasting(
      0.3,
      (host, random) => ({ disk: { host, 'slow-sync': duration(random, 20, 300) } }),
      'clear-faults',
    ),
    pause: passing(0.6, (host, random) => ({ pause: { host, for: formatMillis(outageMillis(random)) } })),
    clog: passing(0.4, (host, random) => ({ clog: { host, for: formatMillis(outageMillis(random)) } })),
    reset: passing(0.3, (host) => ({ reset: { host } })),
  };
}

/** Picks a zone, any agent, or one that runs a pod of the application. */
function pickAgents({ random, shape, pods }: FaultContext): unknown {
  if (shape.zones.length > 1 && random.chance(0.15)) return { zone: random.pick(shape.zones) };
  return pods !== undefined && random.chance(0.6) ? { ...pods, count: 1 } : random.pick(shape.agents);
}

export const agentFaults: Readonly<Record<string, ClusterFault>> = {
  ...hostFaults(pickAgents),
  // The node controller reacts after its grace period of 4 s, and evicts pods 2 s later.
  'return before the eviction': fault(4, (context) => [
    [-2000, { cut: pickAgents(context), as: context.name }],
    [context.random.between(2500, 4500), { heal: context.name }],
  ]),
  'permanent loss': fault(3, (context) => {
    const { random, shape } = context;
    const reactions = evictionWriters.flatMap((writer) => {
      const { generate } = random.chance(0.5)
        ? perturbations['rejected write']!
        : pickWeighted(random, Object.values(perturbations));
      return generate({ ...context, writers: [writer] });
    });
    const node = shape.agents.at(-1);
    const taints = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
    const cleanup = random.pick([
      [],
      [{ delete: { node } }],
      [{ patch: { node, merge: { spec: { taints } } } }],
    ]);
    return [
      [-3000, { crash: node }],
      ...reactions,
      ...cleanup.map((action) => [random.between(0, 5000), action] as const),
    ];
  }),
  // The new process finds containers that are starting or stopping, or that have exited in the meantime.
  'restart at work': fault(7, (context) => {
    const { random, name, pods } = context;
    const atMillis = soonMillis(random);
    return [
      [atMillis, { [random.pick(['kill', 'kill', 'crash'])]: { host: pickAgents(context) }, as: name }],
      ...(pods !== undefined && random.chance(0.4)
        ? [[atMillis + 10, { 'kill-containers': pods }] as const]
        : []),
      [atMillis + random.between(20, 800), { restart: name }],
    ];
  }),
  'disk errors': fault(3, (context) => {
    const { random, name } = context;
    const errors = random.pick([{ 'write-error': '30%' }, { 'read-error': '30%' }, { full: true }]);
    return [
      [0, { disk: { host: pickAgents(context), ...errors }, as: name }],
      [random.between(500, 3000), { 'clear-faults': name }],
    ];
  }),
  'crash at a write': fault(1.5, ({ random }) => {
    const point = { component: 'kubelet', nth: count(random, 1, 4), when: random.pick(['before', 'after']) };
    return [[0, { 'crash-at-write': { ...point, 'restart-after': duration(random, 20, 2000) } }]];
  }),
  'pods removed while their kubelet is away': fault(4, ({ random, shape, pods, name }) => {
    const [start, recovery] = random.pick([
      ['kill', 'restart'],
      ['kill', 'restart'],
      ['cut', 'heal'],
    ] as const);
    const host = pods ?? random.pick(shape.agents);
    return [
      [0, { [start]: start === 'kill' ? { host } : host, as: name }],
      [10, { delete: { ...(pods ?? { pods: {} }), count: 2, 'grace-period': '0s' } }],
      [random.between(200, 2000), { [recovery]: name }],
    ];
  }),
  // A new process has no cache that would reveal that a list is older than what it had seen.
  'restart with a stale server': fault(1, ({ random, shape }) => {
    const host = random.pick(shape.agents);
    const atMillis = random.between(2000, 5000);
    return [
      [0, { 'stale-list': { component: 'kubelet', host, for: '8s' } }],
      [atMillis, { [random.pick(['kill', 'crash'])]: host }],
      [atMillis + 50, { restart: host }],
    ];
  }),
};

/** Faults between a component and what it calls on its own host. They stretch the steps of one request or sync. */
export const backendFaults: Readonly<Record<string, ClusterFault>> = {
  store: slowBackend(3, 'servers', 'store', 60, ['0%', '3%', '10%']),
  'watch cache': slowBackend(4, 'servers', 'watch-cache', 800, ['0%', '5%', '20%']),
  runtime: slowBackend(3, 'agents', 'runtime', 500, ['0%', '10%', '25%']),
  proxy: slowBackend(2, 'agents', 'proxy', 1000),
};

function slowBackend(
  weight: number,
  host: string,
  backend: string,
  millisMax: number,
  errors?: readonly string[],
): ClusterFault {
  return fault(weight, ({ random }) => {
    const times = {
      by: `0ms..${duration(random, millisMax / 10, millisMax)}`,
      for: duration(random, 1500, 5000),
    };
    return [
      [0, { 'slow-backend': { host, backend, ...times, ...(errors && { errors: random.pick(errors) }) } }],
    ];
  });
}

function pickServer({ random, shape }: FaultContext): string {
  return random.pick([
    'controller-leader',
    'controller-leader',
    'scheduler-leader',
    'leader',
    ...shape.servers,
  ]);
}

/** Faults that interrupt the control plane, usually until a lease has expired. */
export const serverFaults: Readonly<Record<string, ClusterFault>> = {
  ...hostFaults(pickServer),
  'crash before a write': fault(1, (context) => crashAtWrite(context, 'before')),
  'crash after a write': fault(3, (context) => crashAtWrite(context, 'after')),
  'crash at a point': fault(0.5, (context) => {
    const { random } = context;
    const point = { point: random.pick(crashPoints), nth: count(random, 1, 5) };
    return [[0, { 'crash-point': { host: pickServer(context), ...point, 'restart-after': '500ms' } }]];
  }),
  'restart with a stale server': fault(1, ({ random }) => [
    [0, { 'stale-list': { component: random.pick(['controller-manager', 'scheduler']), for: '12s' } }],
    [random.between(500, 3000), { restart: 'servers' }],
  ]),
  'write of a former leader': fault(5, (context) => {
    const { random, name } = context;
    const component = random.pick(['controller-manager', 'controller-manager', 'scheduler']);
    const host = component === 'scheduler' ? 'scheduler-leader' : 'controller-leader';
    const atMillis = random.between(100, 500);
    // A late update would only conflict, whereas a late creation or binding can take effect.
    const late: Actions = [
      [0, { 'delay-write': { component, verb: 'create', count: 3, by: duration(random, 8000, 11_000) } }],
    ];
    return context.shape.servers.length > 1 && random.chance(0.5)
      ? [...late, [atMillis, { pause: { host, for: '6500ms' } }]]
      : [...late, [atMillis, { kill: host, as: name }], [atMillis + 100, { restart: name }]];
  }),
  // The agent resumes its watches at servers that have no history of the events that it missed.
  'restart while an agent is away': fault(4, (context) => {
    const { random, name, pods } = context;
    const atMillis = random.between(500, 2000);
    return [
      [-10, { cut: pickAgents(context), as: name }],
      [10, { delete: { ...(pods ?? { pods: {} }), count: 3 } }],
      [atMillis, { restart: 'servers' }],
      [atMillis + random.between(500, 2000), { heal: name }],
    ];
  }),
  // The stall is long enough for the server to send its clients to the others.
  'hung disk': fault(2, (context) =>
    context.shape.servers.length > 1
      ? [[0, { disk: { host: pickServer(context), stall: duration(context.random, 4000, 9000) } }]]
      : [],
  ),
  // The server keeps its clients, but its caches go stale.
  'server without quorum': fault(1.5, ({ random, shape, name }) => [
    [-random.between(0, 1000), { partition: { kind: 'isolate' }, as: name }],
    [random.between(1000, 4000), { restart: random.pick(shape.agents) }],
    [random.between(4000, 8000), { heal: name }],
  ]),
};

function crashAtWrite(context: FaultContext, when: string): Actions {
  const writers = context.writers.filter(([component]) => component !== 'kubelet');
  const restart = { 'restart-after': duration(context.random, 20, 1000) };
  return [[0, { 'crash-at-write': { ...someWrite({ ...context, writers }), when, ...restart } }]];
}
