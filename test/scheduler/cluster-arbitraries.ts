import * as fc from 'fast-check';

import type { LabelSelector } from '../../src/api/types/meta.ts';
import type { Node, Taint } from '../../src/api/types/node.ts';
import type { Affinity, Pod, PodAffinityTerm, TopologySpreadConstraint } from '../../src/api/types/pod.ts';
import type { World } from './kube-reference.ts';

/**
 * Generators for small clusters and pods that exercise every input of the default plugins, often together.
 */

/** Generates the value `odds` times as often as undefined. */
const some = <T>(arbitrary: fc.Arbitrary<T>, odds = 2): fc.Arbitrary<T | undefined> =>
  fc.oneof(fc.constant(undefined), { arbitrary, weight: odds });

/** Removes undefined fields, as the API does. */
function defined<T extends object>(record: T): { [K in keyof T]: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined)) as never;
}

const zoneKey = 'topology.kubernetes.io/zone';
const hostnameKey = 'kubernetes.io/hostname';
const topologyKey = fc.constantFrom(zoneKey, hostnameKey, 'rack');
const app = fc.constantFrom('web', 'db');
const namespace = fc.constantFrom('default', 'default', 'prod');

const taint: fc.Arbitrary<Taint> = fc.record({
  key: fc.constantFrom('x', 'y'),
  value: fc.constantFrom('1', '2'),
  effect: fc.constantFrom('NoSchedule', 'PreferNoSchedule', 'PreferNoSchedule', 'NoExecute'),
});

const images = ['nginx:latest', 'registry/db:5', 'tiny:1'];

/** Generates a function from a name to a node. */
export const unnamedNode = fc
  .record({
    zone: some(fc.constantFrom('a', 'b', 'c'), 5),
    rack: some(fc.constantFrom('1', '2')),
    named: fc.integer({ min: 0, max: 9 }),
    taints: fc.oneof({ weight: 3, arbitrary: fc.constant([]) }, fc.array(taint, { maxLength: 2 })),
    unschedulable: fc.integer({ min: 0, max: 9 }),
    cpu: fc.integer({ min: 0, max: 9000 }),
    memory: fc.integer({ min: 0, max: 9000 }),
    storage: fc.constantFrom(0, 1000),
    gpus: fc.constantFrom(0, 0, 4),
    pods: fc.integer({ min: 3, max: 12 }),
    images: fc.subarray(images),
    bytes: fc.integer({ min: 1, max: 2_000_000_000 }),
  })
  .map((sample) => (name: string): Node => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name,
      uid: name,
      resourceVersion: '1',
      creationTimestamp: '2026-11-23T00:00:00Z',
      labels: defined({
        [zoneKey]: sample.zone,
        rack: sample.rack,
        [hostnameKey]: sample.named === 0 ? undefined : name,
      }),
    },
    spec: { taints: sample.taints, ...(sample.unschedulable === 0 ? { unschedulable: true } : {}) },
    status: {
      allocatable: {
        cpu: `${sample.cpu}m`,
        memory: `${sample.memory}Mi`,
        'ephemeral-storage': `${sample.storage}Mi`,
        'example.com/gpu': `${sample.gpus}`,
        pods: `${sample.pods}`,
      },
      images: sample.images.map((name, i) => ({
        names: [name],
        sizeBytes: Math.trunc(sample.bytes / (i + 1)),
      })),
    },
  }));

const labelSelector: fc.Arbitrary<LabelSelector | undefined> = fc.oneof(
  app.map((value) => ({ matchLabels: { app: value } })),
  fc.constant({}),
  fc.constantFrom('Exists' as const, 'DoesNotExist' as const).map((operator) => ({
    matchExpressions: [{ key: 'tier', operator }],
  })),
  app.map((value) => ({ matchExpressions: [{ key: 'app', operator: 'NotIn' as const, values: [value] }] })),
);

const podTerm: fc.Arbitrary<PodAffinityTerm> = fc
  .record({
    topologyKey,
    labelSelector,
    namespaces: some(fc.constantFrom([], ['prod'], ['default', 'prod']), 1),
    namespaceSelector: some(fc.constantFrom({}, { matchLabels: { team: 'x' } }), 1),
    matchLabelKeys: some(fc.constant(['tier']), 1),
    mismatchLabelKeys: some(fc.constant(['tier', 'none']), 1),
  })
  .map(defined);

const podAffinity = fc
  .record({
    requiredDuringSchedulingIgnoredDuringExecution: some(fc.array(podTerm, { maxLength: 2 }), 1),
    preferredDuringSchedulingIgnoredDuringExecution: some(
      fc.array(fc.record({ weight: fc.integer({ min: 1, max: 100 }), podAffinityTerm: podTerm }), {
        maxLength: 2,
      }),
      1,
    ),
  })
  .map(defined);

const nodeTerm = fc.oneof(
  fc.constantFrom('a', 'b').map((zone) => ({
    matchExpressions: [{ key: zoneKey, operator: 'In' as const, values: [zone] }],
  })),
  fc.subarray(['node-0', 'node-1', 'node-2'], { minLength: 1 }).map((values) => ({
    matchFields: [{ key: 'metadata.name', operator: 'In' as const, values }],
  })),
  fc.constant({ matchExpressions: [{ key: 'rack', operator: 'Gt' as const, values: ['1'] }] }),
);

const affinity: fc.Arbitrary<Affinity> = fc
  .record({
    nodeAffinity: some(
      fc
        .record({
          requiredDuringSchedulingIgnoredDuringExecution: some(
            fc
              .array(nodeTerm, { minLength: 1, maxLength: 2 })
              .map((nodeSelectorTerms) => ({ nodeSelectorTerms })),
            1,
          ),
          preferredDuringSchedulingIgnoredDuringExecution: some(
            fc.array(fc.record({ weight: fc.integer({ min: 1, max: 100 }), preference: nodeTerm }), {
              maxLength: 3,
            }),
          ),
        })
        .map(defined),
      1,
    ),
    podAffinity: some(podAffinity, 1),
    podAntiAffinity: some(podAffinity, 1),
  })
  .map(defined);

const constraint: fc.Arbitrary<TopologySpreadConstraint> = fc
  .record({
    maxSkew: fc.integer({ min: 1, max: 3 }),
    topologyKey,
    whenUnsatisfiable: fc.constantFrom('DoNotSchedule' as const, 'ScheduleAnyway' as const),
    labelSelector,
    minDomains: some(fc.integer({ min: 1, max: 4 }), 1),
    nodeAffinityPolicy: some(fc.constantFrom('Honor' as const, 'Ignore' as const), 1),
    nodeTaintsPolicy: some(fc.constantFrom('Honor' as const, 'Ignore' as const), 1),
    matchLabelKeys: some(fc.constant(['tier', 'none']), 1),
  })
  .map(defined);

const requests = fc
  .record({
    cpu: some(fc.integer({ min: 0, max: 3000 }).map((amount) => `${amount}m`)),
    memory: some(fc.integer({ min: 0, max: 3000 }).map((amount) => `${amount}Mi`)),
    'ephemeral-storage': some(fc.constant('300Mi'), 1),
    'example.com/gpu': some(fc.constantFrom('1', '2'), 1),
  })
  .map(defined);

const container = fc
  .record({
    image: fc.constantFrom('nginx', 'registry/db:5', 'tiny:1', 'unknown'),
    requests,
    hostPort: some(fc.constantFrom(80, 81), 1),
    hostIP: some(fc.constantFrom('10.0.0.1', '0.0.0.0'), 1),
  })
  .map(({ image, requests: containerRequests, hostPort, hostIP }) => ({
    name: 'c',
    image,
    resources: { requests: containerRequests },
    ...(hostPort === undefined ? {} : { ports: [defined({ containerPort: 80, hostPort, hostIP })] }),
  }));

const initContainer = fc
  .tuple(container, fc.boolean())
  .map(([sample, isSidecar]) => (isSidecar ? { ...sample, restartPolicy: 'Always' } : sample));

/** Generates a function from a name to a pod. */
export const unnamedPod = fc
  .record({
    namespace,
    app: some(app, 4),
    tier: some(fc.constantFrom('1', '2')),
    ofReplicaSet: fc.boolean(),
    containers: fc.array(container, { minLength: 1, maxLength: 2 }),
    initContainers: some(fc.array(initContainer, { maxLength: 3 }), 1),
    whole: some(fc.constantFrom({ cpu: '900m' }, { cpu: '2', memory: '1Gi' }), 1),
    overhead: some(fc.constant({ cpu: '50m', memory: '20Mi' }), 1),
    nodeSelector: some(fc.constant({ [zoneKey]: 'a' }), 1),
    tolerated: some(fc.constantFrom('x', 'y', 'node.kubernetes.io/unschedulable')),
    affinity: some(affinity, 3),
    topologySpreadConstraints: some(fc.array(constraint, { maxLength: 2 }), 1),
  })
  .map((sample) => (name: string): Pod => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: sample.namespace,
      uid: `uid-of-${name}`,
      resourceVersion: '1',
      creationTimestamp: '2026-11-23T00:00:00Z',
      labels: defined({ app: sample.app, tier: sample.tier }),
      ...(sample.ofReplicaSet
        ? {
            ownerReferences: [
              { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'set', uid: 's', controller: true },
            ],
          }
        : {}),
    },
    spec: defined({
      containers: sample.containers,
      initContainers: sample.initContainers,
      resources: sample.whole && { requests: sample.whole },
      overhead: sample.overhead,
      nodeSelector: sample.nodeSelector,
      tolerations:
        sample.tolerated === undefined ? [] : [{ key: sample.tolerated, operator: 'Exists' as const }],
      affinity: sample.affinity,
      topologySpreadConstraints: sample.topologySpreadConstraints,
    }),
  }));

/** What happens after a pod is evaluated: where it is placed, and which pod then leaves. */
export interface PodOutcome {
  /** Index of the node, which need not be feasible. */
  readonly node: number;
  /** Index of the pod that leaves, among those placed so far. */
  readonly leaves: number;
  readonly terminates: number;
}

export interface History {
  readonly world: Omit<World, 'placed'>;
  readonly pods: readonly { readonly pod: Pod; readonly fate: PodOutcome }[];
}

export const anyHistory: fc.Arbitrary<History> = fc
  .record({
    nodes: fc.array(unnamedNode, { minLength: 1, maxLength: 6 }),
    serviceApp: some(app),
    pods: fc.array(
      fc.record({
        pod: unnamedPod,
        fate: fc.record({
          node: fc.integer({ min: 0, max: 5 }),
          leaves: fc.integer({ min: 0, max: 40 }),
          terminates: fc.integer({ min: 0, max: 40 }),
        }),
      }),
      { minLength: 1, maxLength: 14 },
    ),
  })
  .map(({ nodes, serviceApp, pods }) => ({
    world: {
      nodes: nodes.map((make, i) => make(`node-${i}`)),
      namespaces: { default: {}, prod: { team: 'x' } },
      services: serviceApp === undefined ? [] : [{ namespace: 'default', selector: { app: serviceApp } }],
      replicaSets: [
        {
          namespace: 'prod',
          name: 'set',
          selector: { matchExpressions: [{ key: 'app', operator: 'Exists' as const }] },
        },
      ],
    },
    pods: pods.map(({ pod: make, fate }, i) => ({ pod: make(`pod-${i}`), fate })),
  }));
