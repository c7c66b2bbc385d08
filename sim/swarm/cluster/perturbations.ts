/** Faults of single requests, which cost almost no CPU time and leave the rest of the cluster working. */

import { builtinResources } from '../../../src/api/meta/resources.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Weighted } from '../weights.ts';
import { podWriters, type Actions, type ClusterShape, type Fields, type Writer } from './application.ts';
import { count, sometimes } from './features.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** More writes than a component sends during an outage. */
const rejectedWritesMax = 200;

/** The components beside the controllers that watch a resource. */
const otherReaders: Readonly<Record<string, readonly string[]>> = {
  pods: ['scheduler', 'kubelet'],
  nodes: ['scheduler'],
  services: ['proxy'],
  persistentvolumes: ['scheduler'],
  persistentvolumeclaims: ['scheduler'],
};

/** The operation at which a fault is aimed. */
export interface FaultContext {
  readonly random: RandomStream;
  readonly shape: ClusterShape;
  readonly actions: Actions;
  /** The writes that the operation causes. */
  readonly writers: readonly Writer[];
  /** The selector of the application's pods, if it has any. */
  readonly pods: Fields | undefined;
  /** A name that is unique in the scenario, for `as`. */
  readonly name: string;
}

export interface ClusterFault extends Weighted {
  /** Its times are relative to the operation, so a negative one precedes it. */
  readonly generate: (context: FaultContext) => Actions;
}

export function fault(weight: number, generate: ClusterFault['generate']): ClusterFault {
  return { weight, generate };
}

export function duration(random: RandomStream, leastMillis: number, mostMillis: number): string {
  return formatMillis(random.between(leastMillis, mostMillis));
}

export function someWrite({ random, writers }: FaultContext): Fields {
  const [component, resource] = random.pick(writers);
  return {
    component,
    ...(resource !== undefined && sometimes(random, 0.8, { resource })),
    nth: random.pick([1, 1, 1, 1, 2, 2, 3, 5]),
  };
}

function someInformer({ random, writers }: Pick<FaultContext, 'random' | 'writers'>): Fields {
  const [component, resource = 'pods'] = random.pick(writers);
  if (component === 'kubelet')
    return random.pick([
      { component, resource: 'pods' },
      { component, resource: 'pods' },
      { component },
      { component: 'proxy' },
    ]);
  // The proxy reads what the endpoint controllers write, and they read Services and pods.
  if (resource.startsWith('endpoint') && random.chance(0.6))
    return random.pick([
      { component: 'proxy', resource: random.pick(['services', 'endpointslices']) },
      { component: 'controller-manager', resource: random.pick(['services', 'pods']) },
    ]);
  if (resource === 'pods/binding') return { component, resource: random.pick(['pods', 'pods', 'nodes']) };
  return { component: component === 'scheduler' ? component : 'controller-manager', resource };
}

/**
 * Returns when an informer stops receiving events. If that is during the operation, its cache keeps an intermediate
 * state. The steps of an operation are from a millisecond to a second apart, so each scale is equally likely.
 */
function onsetMillis(random: RandomStream): number {
  return random.chance(0.5) ? 0 : random.pick([4, 16, 64, 256, 1024]) * random.between(0.5, 2);
}

function lag(random: RandomStream, informer: Fields, millis: number, atMillis = 0): Actions {
  const by = sometimes(random, 0.4, { by: duration(random, 50, 1000) });
  return [[atMillis, { 'lag-informer': { ...informer, for: formatMillis(millis), ...by } }]];
}

export const perturbations: Readonly<Record<string, ClusterFault>> = {
  'late write': fault(2, (context) => {
    const { random } = context;
    const late = { by: duration(random, 300, 3000), ...sometimes(random, 0.5, { timeout: '200ms' }) };
    return [[0, { 'delay-write': { ...someWrite(context), count: count(random, 1, 3), ...late } }]];
  }),
  'lost response': fault(2, (context) => [
    [0, { 'lose-response': { ...someWrite(context), count: count(context.random, 1, 2) } }],
  ]),
  'rejected write': fault(3, (context) => [
    [0, { 'reject-write': { ...someWrite(context), count: count(context.random, 1, 4) } }],
  ]),
  'lagging informer': fault(3, (context) =>
    lag(
      context.random,
      someInformer(context),
      context.random.between(500, 3000),
      onsetMillis(context.random),
    ),
  ),
  'skipped events': fault(1.2, (context) => [
    [
      onsetMillis(context.random),
      { 'skip-events': { ...someInformer(context), for: duration(context.random, 500, 3000) } },
    ],
  ]),
  'relist from a stale server': fault(0.4, (context) => [
    [0, { 'stale-list': { ...someInformer(context), for: duration(context.random, 2000, 5000) } }],
  ]),
};

/** Races the writes of all components until `untilMillis`. */
export function writeRaces(random: RandomStream, fromMillis: number, untilMillis: number): Actions {
  return ['controller-manager', 'scheduler', 'kubelet'].map((component) => {
    // The first writes of each class are raced most, so the start varies.
    const atMillis = random.between(fromMillis, (fromMillis + untilMillis) / 2);
    const share = random.pick(component === 'kubelet' ? ['15%', '30%'] : ['15%', '30%', '55%']);
    const crash = component === 'kubelet' && { 'restart-after': '20ms..800ms' };
    return [
      atMillis,
      { 'race-writes': { component, for: formatMillis(untilMillis - atMillis), share, ...crash } },
    ];
  });
}

/**
 * Lets a node miss its heartbeats until the faults end, which is between its becoming unready and the eviction of
 * its pods. No later operation replaces those pods, so the components themselves must restore their state.
 */
export function closingAbsence(random: RandomStream, { agents }: ClusterShape, untilMillis: number): Actions {
  const host = random.pick(agents);
  const atMillis = untilMillis - random.between(4200, 5500);
  if (random.chance(0.3)) return [[atMillis, { cut: host }]];
  return ['leases', 'nodes'].map((resource) => [
    atMillis,
    { 'reject-write': { component: 'kubelet', host, resource, count: rejectedWritesMax } },
  ]);
}

/** Lets some informers lag slightly for the whole run, so that caches constantly disagree with each other. */
export function slowInformers(random: RandomStream, writers: readonly Writer[], forMillis: number): Actions {
  const informers = new Set(
    writers
      .filter(([component, resource]) => component !== 'kubelet' && resource !== undefined)
      .map(
        ([component, resource]) =>
          `${component === 'scheduler' ? component : 'controller-manager'} ${resource!.split('/')[0]}`,
      ),
  );
  return [...informers]
    .filter(() => random.chance(0.35))
    .map((informer) => {
      const [component, resource] = informer.split(' ');
      return [
        0,
        {
          'lag-informer': {
            component,
            resource,
            for: formatMillis(forMillis),
            by: duration(random, 100, 900),
          },
        },
      ];
    });
}

/**
 * Disturbs some writers and informers until the faults end. No later write or event then makes up for one that has
 * failed or was missed, so the cluster converges only if its components retry and relist correctly.
 */
export function closingOutages(
  random: RandomStream,
  writers: readonly Writer[],
  untilMillis: number,
): Actions {
  const distinct = [...new Map(writers.map((writer) => [writer.join(), writer])).values()];
  return distinct.flatMap((writer): Actions => {
    const [component, resource] = writer;
    const millis = random.between(3000, 8000);
    const write = { component, ...(resource !== undefined && { resource }), count: rejectedWritesMax };
    // Every application depends on the writers of pods, so their outages have the most effect.
    if (random.chance(podWriters.includes(writer) ? 0.5 : 0.3))
      return [[untilMillis - millis, { 'reject-write': write }]];
    if (random.chance(0.9)) return [];
    return [
      [
        untilMillis - millis,
        { 'skip-events': { ...someInformer({ random, writers: [writer] }), for: formatMillis(millis) } },
      ],
    ];
  });
}

/**
 * Hides an operation's first action from a component until after its second one. The component then acts on the
 * second with a cache that lacks the first, sees both as one change, or has a write for the first arrive too late.
 */
export function hideFirstAction(context: FaultContext): Actions {
  const { random, actions } = context;
  const [first, second] = actions;
  const resource = first && resourceOf(first[1]);
  if (second === undefined || resource === undefined) return [];
  const informer = {
    component: random.pick(['controller-manager', ...(otherReaders[resource] ?? [])]),
    resource,
  };
  const millis = second[0] + random.between(200, 1000);
  if (random.chance(0.5)) return lag(random, informer, millis);
  if (random.chance(0.5)) return [[0, { 'skip-events': { ...informer, for: formatMillis(millis) } }]];
  return [[0, { 'delay-write': { ...someWrite(context), count: 2, by: formatMillis(millis) } }]];
}

/** Reports whether an operation deletes an object and then creates one, usually with the same name. */
export function isReplacement(actions: Actions): boolean {
  return ['delete', 'apply'].every((verb) => actions.some(([, action]) => verb in action));
}

/** Returns the resource that an action changes, if a perturbation can select it. */
function resourceOf(action: Fields): string | undefined {
  const [[verb, target]] = Object.entries(action) as [[string, unknown]];
  if (verb === 'drain' || verb === 'cordon') return 'nodes';
  if (!['patch', 'delete', 'scale', 'evict'].includes(verb)) return undefined;
  const [kind] = Object.keys(target as Fields);
  if (kind === 'customresourcedefinition') return undefined;
  return builtinResources.find(({ singular }) => singular === kind)?.resource ?? kind?.replace(/s?$/, 's');
}
