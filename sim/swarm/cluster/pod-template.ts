/** The pods of a generated application: what nodes, behaviours and steps need of them. */

import {
  inNamespace,
  operation,
  type Application,
  type ApplicationContext,
  type Fields,
} from './application.ts';
import { generateConfigurationUse } from './configuration.ts';
import { count, sometimes, type Features } from './features.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

export const zoneLabel = 'topology.kubernetes.io/zone';
/** A node label and a taint key that the generated nodes may have, and that operations change. */
export const diskLabel = 'disk';
export const dedicatedTaint = 'dedicated';
/** A taint key that most generated pods tolerate. */
export const sharedTaint = 'shared';
/** A taint key that most generated pods tolerate for a few seconds. */
export const maintenanceTaint = 'maintenance';
export const initImage = 'init:1';
export const containerPort = 8080;
/** The priority classes of a seed with priorities. */
export const priorities = {
  low: { value: 10 },
  patient: { value: 500, preemptionPolicy: 'Never' },
  high: { value: 1000 },
  urgent: { value: 2000 },
};

export interface PodTemplate {
  /** How much of the scarce resource one pod requests, in units. */
  readonly units: number;
  readonly template: { readonly metadata: Fields; readonly spec: Fields };
}

/** Returns a quantity of a resource, given in units. A unit of `pods` is one pod. */
export function quantityOf(resource: string, units: number): string {
  if (resource === 'pods') return String(units);
  return resource === 'cpu' ? `${250 * units}m` : `${256 * units}Mi`;
}

export function hasProbes(features: Features): boolean {
  return features.has('probes', 0.7);
}

export function hasFullNodes(features: Features): boolean {
  return features.has('full nodes', 0.4);
}

/** Priorities matter mainly on full nodes, where they cause preemption. */
export function hasPriorities(features: Features): boolean {
  return features.has('priorities', hasFullNodes(features) ? 0.8 : 0.05);
}

function hasLivenessProbes(features: Features): boolean {
  return features.has('liveness probes', 0.5);
}

/** Few seeds have them, because the checkers must allow such pods to keep failing. */
function hasMemoryPeaks(features: Features): boolean {
  return features.has('memory peaks', 0.2);
}

export function generatePodTemplate(
  context: ApplicationContext,
  { spec = {}, container = {} }: { readonly spec?: Fields; readonly container?: Fields } = {},
): PodTemplate {
  const { random, features, name, shape } = context;
  const units = shape.scarceResource === 'pods' ? 1 : random.pick([1, 1, 2, 3]);
  const scarce = shape.scarceResource;
  const probe = { httpGet: { port: containerPort }, periodSeconds: 1, failureThreshold: count(random, 1, 3) };
  const configured = generateConfigurationUse(context);
  const main = {
    name: 'main',
    image: `${name}:1`,
    ports: [{ name: 'http', containerPort }],
    resources: {
      requests: { cpu: '100m', ...(scarce !== 'pods' && { [scarce]: quantityOf(scarce, units) }) },
      ...(hasMemoryPeaks(features) &&
        sometimes(random, 0.3, { limits: { memory: '1Gi', 'ephemeral-storage': '1Gi' } })),
    },
    ...(hasProbes(features) && {
      readinessProbe: probe,
      ...(hasLivenessProbes(features) &&
        sometimes(random, 0.5, { livenessProbe: { ...probe, initialDelaySeconds: 3 } })),
    }),
    ...configured?.container,
    ...container,
  };
  const timed = { key: maintenanceTaint, effect: 'NoExecute', tolerationSeconds: count(random, 2, 6) };
  return {
    units,
    template: {
      metadata: { labels: { app: name } },
      spec: {
        terminationGracePeriodSeconds: random.pick([1, 2, 4]),
        containers: [main],
        tolerations: [{ key: sharedTaint }, timed],
        ...(hasPriorities(features) &&
          sometimes(random, 0.7, { priorityClassName: random.pick(Object.keys(priorities)) })),
        ...configured?.spec,
        ...spec,
      },
    },
  };
}

/** Returns the behaviour of an application's main container. `exit` is for containers that finish. */
export function generateBehaviour({ random, features, name }: ApplicationContext, exit?: Fields): Fields {
  // A range lets the pods of one application overtake each other.
  const delay = (feature: string, share: number, millisMax: number): Fields | false =>
    features.has(`slow ${feature}`, share) &&
    random.chance(0.7) && { [feature]: `50ms..${formatMillis(random.between(millisMax / 3, millisMax))}` };
  const crashes = features.has('crashing containers', 0.4) && random.chance(0.2);
  const crash = { after: formatMillis(random.between(500, 8000)), code: 1, times: count(random, 1, 2) };
  const failsProbes = hasProbes(features) && features.has('failing probes', 0.7) && random.chance(0.45);
  const probe = random.pick([
    'readiness',
    'readiness',
    'startup',
    'pull',
    ...(hasLivenessProbes(features) ? ['liveness', 'liveness', 'liveness'] : []),
  ]);
  // A kubelet checks for memory pressure every 10 s.
  const peakMillis = random.pick([9000, 19_000]);
  // A peak exceeds the container's limit if it has one, and otherwise the node's memory.
  const memory = [
    { use: '1Mi' },
    { at: formatMillis(peakMillis), use: '8Gi' },
    { at: formatMillis(peakMillis + 3000), use: '1Mi' },
  ];
  const period = {
    at: formatMillis(random.between(4000, 17_000)),
    for: formatMillis(random.between(2500, 4000)),
  };
  return {
    labels: { app: name },
    container: 'main',
    ...delay('pull', 0.2, 1000),
    ...delay('start', 0.4, 800),
    ...delay('ready', 0.7, 2000),
    ...delay('stop', 0.9, 3000),
    ...(hasMemoryPeaks(features) && sometimes(random, 0.35, { memory })),
    ...(failsProbes && { fail: { [probe]: period } }),
    ...(exit === undefined ? crashes && { exit: crash } : { exit }),
  };
}

/** Returns the selector of an application's pods, as steps specify it. */
export function podsOf({ name, namespace }: ApplicationContext): Fields {
  return { pods: { app: name }, ...inNamespace(namespace) };
}

/** Returns the operations that remove or disturb some of an application's pods, each with about this weight. */
export function podOperations(context: ApplicationContext, weight: number): Application['operations'] {
  const some = (): Fields => ({ ...podsOf(context), count: count(context.random, 1, 2) });
  return {
    'delete pods': operation(weight, () => [[0, { delete: some() }]]),
    'force-delete pods': operation(weight / 2, () => [[0, { delete: { ...some(), 'grace-period': '0s' } }]]),
    'evict pods': operation(weight, () => [[0, { evict: some() }]]),
    'kill containers': operation(weight, () => [[0, { 'kill-containers': some() }]]),
  };
}
