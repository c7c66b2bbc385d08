/** The pods of a generated application: their requests, placement rules and container behaviour. */

import { formatMillis } from '../fault.ts';
import { inNamespace, type Actions, type ApplicationContext, type Fields } from './application.ts';
import { count, sometimes, type Features } from './features.ts';

export const zoneLabel = 'topology.kubernetes.io/zone';
const hostnameLabel = 'kubernetes.io/hostname';
/** A node label and a taint key that the generated nodes may have, and that operations change. */
export const diskLabel = 'disk';
export const dedicatedTaint = 'dedicated';
/** A taint key that all generated pods tolerate. */
export const sharedTaint = 'shared';
export const containerPort = 8080;
/** The priority classes of a seed with priorities, and their values. */
export const priorities = { low: 10, high: 1000 };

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
  return features.has('probes', 0.6);
}

export function hasTimedTolerations(features: Features): boolean {
  return features.has('timed tolerations', 0.5);
}

function hasLivenessProbes(features: Features): boolean {
  return features.has('liveness probes', 0.25);
}

export function generatePodTemplate(
  context: ApplicationContext,
  { spec = {}, container = {} }: { readonly spec?: Fields; readonly container?: Fields } = {},
): PodTemplate {
  const { random, features, name, shape } = context;
  const units = shape.scarceResource === 'pods' ? 1 : random.pick([1, 1, 2, 3]);
  const requestOf = (size: number): Fields => ({
    cpu: '100m',
    ...(shape.scarceResource !== 'pods' && {
      [shape.scarceResource]: quantityOf(shape.scarceResource, size),
    }),
  });
  const probe = { httpGet: { path: '/', port: containerPort }, periodSeconds: 1, failureThreshold: 2 };
  const main = {
    name: 'main',
    image: `${name}:1`,
    ports: [
      {
        name: 'http',
        containerPort,
        ...(features.has('host ports', 0.1) && sometimes(random, 0.5, { hostPort: 8000 })),
      },
    ],
    resources: { requests: requestOf(units) },
    ...(hasProbes(features) && {
      readinessProbe: probe,
      ...(hasLivenessProbes(features) && { livenessProbe: { ...probe, initialDelaySeconds: 3 } }),
    }),
    ...container,
  };
  const init = { name: 'init', image: 'init:1', resources: { requests: requestOf(count(random, 1, 3)) } };
  return {
    units,
    template: {
      metadata: { labels: { app: name } },
      spec: {
        terminationGracePeriodSeconds: random.pick([1, 2, 4]),
        ...(features.has('init containers', 0.2) &&
          sometimes(random, 0.5, {
            initContainers: [{ ...init, ...sometimes(random, 0.4, { restartPolicy: 'Always' }) }],
          })),
        containers: [main],
        ...(features.has('priorities', 0.3) &&
          sometimes(random, 0.7, { priorityClassName: random.pick(Object.keys(priorities)) })),
        ...generatePlacement(context),
        ...spec,
      },
    },
  };
}

function generatePlacement({ random, features, name, neighbours, shape }: ApplicationContext): Fields {
  const topologyKey = (): string =>
    shape.zones.length > 1 && random.chance(0.5) ? zoneLabel : hostnameLabel;
  const podsOf = (app: string): Fields => ({
    labelSelector: { matchLabels: { app } },
    topologyKey: topologyKey(),
  });
  const required = (app: string): Fields => ({
    requiredDuringSchedulingIgnoredDuringExecution: [podsOf(app)],
  });
  const uses = (feature: string): boolean => features.has(feature, 0.3) && random.chance(0.5);
  const onDisk = { key: diskLabel, operator: random.pick(['In', 'NotIn']), values: ['ssd'] };
  const affinity = {
    ...(uses('anti-affinity') && { podAntiAffinity: required(random.pick([name, name, ...neighbours])) }),
    ...(uses('affinity') && { podAffinity: required(random.pick([name, ...neighbours])) }),
    ...(uses('node affinity') && {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [{ matchExpressions: [onDisk] }],
        },
      },
    }),
  };
  const toleration = {
    key: dedicatedTaint,
    operator: 'Exists',
    ...random.pick([
      {},
      { effect: 'NoSchedule' },
      {
        effect: 'NoExecute',
        ...(hasTimedTolerations(features) && { tolerationSeconds: count(random, 1, 6) }),
      },
    ]),
  };
  return {
    ...(Object.keys(affinity).length > 0 && { affinity }),
    ...(uses('spread') && {
      topologySpreadConstraints: [{ maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule', ...podsOf(name) }],
    }),
    ...(affinity.nodeAffinity === undefined &&
      uses('node selector') && { nodeSelector: { [diskLabel]: 'ssd' } }),
    tolerations: [{ key: sharedTaint, operator: 'Exists' }, ...(random.chance(0.4) ? [toleration] : [])],
  };
}

/** Returns the behaviour of an application's main container. `exit` is for containers that finish. */
export function generateBehaviour({ random, features, name }: ApplicationContext, exit?: Fields): Fields {
  const delay = (feature: string, share: number, millisMax: number): Fields | false =>
    features.has(`slow ${feature}`, share) &&
    random.chance(0.7) && { [feature]: formatMillis(random.between(50, millisMax)) };
  const crashes = features.has('crashing containers', 0.2) && random.chance(0.4);
  const crash = { after: formatMillis(random.between(500, 8000)), code: 1, times: count(random, 1, 2) };
  const failsProbes = hasProbes(features) && features.has('failing probes', 0.4) && random.chance(0.5);
  const probe = hasLivenessProbes(features) ? random.pick(['readiness', 'liveness']) : 'readiness';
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
    ...delay('stop', 0.6, 3000),
    ...(failsProbes && { fail: { [probe]: period } }),
    ...(exit === undefined ? crashes && { exit: crash } : { exit }),
  };
}

/** Returns the operations that remove or disturb some of an application's pods. */
export function podOperations({
  random,
  name,
  namespace,
}: ApplicationContext): Record<string, () => Actions> {
  const some = (): Fields => ({ pods: { app: name }, ...inNamespace(namespace), count: count(random, 1, 3) });
  return {
    'delete pods': () => [[0, { delete: some() }]],
    'evict pods': () => [[0, { evict: some() }]],
    'kill containers': () => [[0, { 'kill-containers': some() }]],
  };
}
