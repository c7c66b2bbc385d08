/** The faults that the cluster swarm aims at an operation. Each ends by itself, except for the loss of an agent. */

import { crashPoints } from '../../../src/platform/fault-points.ts';
import type { RandomStream } from '../../core/random-streams.ts';
import { formatMillis } from '../fault.ts';
import type { Actions, ClusterShape, Fields, Writer } from './application.ts';
import { count, sometimes } from './features.ts';

interface FaultContext {
  readonly random: RandomStream;
  readonly shape: ClusterShape;
  /** The writes that the operation causes. */
  readonly writers: readonly Writer[];
  /** A name that is unique in the scenario, for `as`. */
  readonly name: string;
}

/** Generates a fault. Its times are relative to the operation, so a negative one precedes it. */
export type ClusterFault = (context: FaultContext) => Actions;

function duration(random: RandomStream, leastMillis: number, mostMillis: number): string {
  return formatMillis(random.between(leastMillis, mostMillis));
}

function someWrite({ random, writers }: FaultContext): Fields {
  const [component, resource] = random.pick(writers);
  return { component, ...sometimes(random, 0.7, { resource }), nth: random.pick([1, 1, 1, 2, 2, 3, 5]) };
}

function someInformer({ random, writers }: FaultContext): Fields {
  const [component, written] = random.pick(writers);
  if (component === 'kubelet') return random.pick([{ component, resource: 'pods' }, { component: 'proxy' }]);
  if (component === 'scheduler') return { component, resource: random.pick(['pods', 'pods', 'nodes']) };
  return { component: 'controller-manager', resource: written };
}

/** Faults of single requests, which cost almost no CPU time and leave the rest of the cluster working. */
export const perturbations: Readonly<Record<string, ClusterFault>> = {
  'late write': (context) => {
    const { random } = context;
    const late = { by: duration(random, 300, 4000), ...sometimes(random, 0.5, { timeout: '200ms' }) };
    return [[0, { 'delay-write': { ...someWrite(context), count: count(random, 1, 3), ...late } }]];
  },
  'lost response': (context) => [
    [0, { 'lose-response': { ...someWrite(context), count: count(context.random, 1, 2) } }],
  ],
  'rejected write': (context) => [
    [0, { 'reject-write': { ...someWrite(context), count: count(context.random, 1, 4) } }],
  ],
  'lagging informer': (context) => {
    const { random } = context;
    const by = sometimes(random, 0.5, { by: duration(random, 50, 1000) });
    return [[0, { 'lag-informer': { ...someInformer(context), for: duration(random, 1000, 4000), ...by } }]];
  },
  'skipped events': (context) => [
    [0, { 'skip-events': { ...someInformer(context), for: duration(context.random, 500, 4000) } }],
  ],
};

/** Returns the time from an operation to a fault that is to interrupt its processing. */
function soonMillis(random: RandomStream): number {
  return random.chance(0.6) ? random.between(1, 100) : random.between(100, 1500);
}

/** Returns the time that a fault lasts. Leases expire after 5 s, and a lost node is evacuated after 7 s. */
function outageMillis(random: RandomStream): number {
  return random.chance(0.5) ? random.between(20, 2000) : random.between(5000, 9000);
}

/** Returns the faults of whole hosts, for the hosts that `pick` selects. */
function hostFaults(pick: (context: FaultContext) => unknown): Record<string, ClusterFault> {
  const lasting =
    (start: (host: unknown, random: RandomStream) => Fields, recovery: string): ClusterFault =>
    (context) => {
      const { random, name } = context;
      const atMillis = soonMillis(random);
      return [
        [atMillis, { ...start(pick(context), random), as: name }],
        [atMillis + outageMillis(random), { [recovery]: name }],
      ];
    };
  const passing =
    (start: (host: unknown, random: RandomStream) => Fields): ClusterFault =>
    (context) => [[soonMillis(context.random), start(pick(context), context.random)]];
  return {
    crash: lasting((host, random) => ({ crash: { host, silently: random.chance(0.3) } }), 'restart'),
    kill: lasting((host) => ({ kill: host }), 'restart'),
    cut: lasting((host) => ({ cut: host }), 'heal'),
    'bad network': lasting(
      (host, random) => ({ network: { host, ...random.pick([{ loss: '10%' }, { latency: '1ms..300ms' }]) } }),
      'heal',
    ),
    'slow disk': lasting(
      (host, random) => ({ disk: { host, 'slow-sync': duration(random, 20, 300) } }),
      'mend',
    ),
    pause: passing((host, random) => ({ pause: { host, for: formatMillis(outageMillis(random)) } })),
    clog: passing((host, random) => ({ clog: { host, for: formatMillis(outageMillis(random)) } })),
    reset: passing((host) => ({ reset: { host } })),
  };
}

export const agentFaults: Readonly<Record<string, ClusterFault>> = {
  ...hostFaults(({ random, shape }) =>
    shape.zones.length > 1 && random.chance(0.25)
      ? { zone: random.pick(shape.zones) }
      : random.pick(shape.agents),
  ),
  'permanent loss': ({ random, shape }) => [[soonMillis(random), { crash: shape.agents.at(-1) }]],
  'crash at a write': ({ random }) => {
    const point = { component: 'kubelet', nth: count(random, 1, 4), when: random.pick(['before', 'after']) };
    return [[0, { 'crash-at-write': { ...point, 'restart-after': duration(random, 20, 2000) } }]];
  },
  // A new process has no cache that would reveal that a list is older than what it had seen.
  'restart with a stale server': ({ random, shape }) => {
    const host = random.pick(shape.agents);
    const atMillis = random.between(2000, 5000);
    return [
      [0, { 'stale-list': { component: 'kubelet', host, for: '8s' } }],
      [atMillis, { [random.pick(['kill', 'crash'])]: host }],
      [atMillis + 50, { restart: host }],
    ];
  },
};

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
  'crash before a write': (context) => crashAtWrite(context, 'before'),
  'crash after a write': (context) => crashAtWrite(context, 'after'),
  'crash at a point': (context) => {
    const { random } = context;
    const point = { point: random.pick(crashPoints), nth: count(random, 1, 5) };
    return [[0, { 'crash-point': { host: pickServer(context), ...point, 'restart-after': '500ms' } }]];
  },
  'restart with a stale server': ({ random }) => [
    [0, { 'stale-list': { component: random.pick(['controller-manager', 'scheduler']), for: '12s' } }],
    [random.between(500, 3000), { restart: 'servers' }],
  ],
  'write of a former leader': (context) => {
    const write = someWrite({ ...context, writers: context.writers.filter(([name]) => name !== 'kubelet') });
    const host = write['component'] === 'scheduler' ? 'scheduler-leader' : 'controller-leader';
    return [
      [0, { 'delay-write': { ...write, nth: 1, count: 3, by: duration(context.random, 7000, 9000) } }],
      [context.random.between(100, 500), { pause: { host, for: '6500ms' } }],
    ];
  },
  // The server keeps its clients, but its caches go stale.
  'server without quorum': ({ random, shape, name }) => [
    [-random.between(0, 1000), { partition: { kind: 'isolate' }, as: name }],
    [random.between(1000, 4000), { restart: random.pick(shape.agents) }],
    [random.between(4000, 8000), { heal: name }],
  ],
};

function crashAtWrite(context: FaultContext, when: string): Actions {
  const writers = context.writers.filter(([component]) => component !== 'kubelet');
  const restart = { 'restart-after': duration(context.random, 20, 1000) };
  return [[0, { 'crash-at-write': { ...someWrite({ ...context, writers }), when, ...restart } }]];
}
