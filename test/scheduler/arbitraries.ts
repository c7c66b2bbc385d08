import * as fc from 'fast-check';

import type { Node, Taint } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { GpuRequest } from '../../src/scheduler/state/gpus.ts';
import { node, pod } from './objects.ts';
import { unnamedNode, unnamedPod } from './cluster-arbitraries.ts';

/** Generators for small clusters that cover full nodes, taints, cordons, selectors and preferences. */

const zone = fc.constantFrom('a', 'b', 'c');
const taint: fc.Arbitrary<Taint> = fc.record({
  key: fc.constantFrom('x', 'y'),
  value: fc.constantFrom('1', '2'),
  effect: fc.constantFrom('NoSchedule', 'PreferNoSchedule', 'NoExecute'),
});
const selector = (values: readonly string[]) => ({
  matchExpressions: [{ key: 'zone', operator: 'In' as const, values }],
});

const anyNode: fc.Arbitrary<Node> = fc
  .record({
    name: fc.integer({ min: 0, max: 999 }),
    zone: fc.option(zone, { nil: undefined }),
    taints: fc.oneof({ weight: 3, arbitrary: fc.constant([]) }, fc.array(taint, { maxLength: 2 })),
    unschedulable: fc.integer({ min: 0, max: 9 }).map((value) => value === 0),
    cpu: fc.integer({ min: 0, max: 8 }),
    memory: fc.integer({ min: 0, max: 16 }),
    pods: fc.integer({ min: 0, max: 4 }),
    gpus: fc.record({ count: fc.integer({ min: 0, max: 4 }), model: fc.constantFrom('', 'T4', 'V100') }),
  })
  .map((sample) =>
    node(`node-${sample.name}`, {
      labels: sample.zone === undefined ? {} : { zone: sample.zone },
      taints: sample.taints,
      unschedulable: sample.unschedulable,
      allocatable: { cpu: `${sample.cpu}`, memory: `${sample.memory}Gi`, pods: `${sample.pods}` },
      gpus: sample.gpus,
    }),
  );

export const anyNodes = fc.uniqueArray(
  fc.oneof(
    anyNode,
    fc.tuple(fc.nat(999), unnamedNode).map(([name, make]) => make(`node-${name}`)),
  ),
  { selector: ({ metadata }) => metadata.name, maxLength: 12 },
);

const gpuRequest: fc.Arbitrary<GpuRequest> = fc.oneof(
  fc.record({
    count: fc.constant(1),
    milli: fc.constantFrom(100, 250, 500, 900),
    models: fc.subarray(['T4', 'V100']),
  }),
  fc.record({
    count: fc.integer({ min: 1, max: 4 }),
    milli: fc.constant(1000),
    models: fc.subarray(['T4', 'V100']),
  }),
);

const anyPod: fc.Arbitrary<Pod> = fc
  .record({
    cpu: fc.option(fc.integer({ min: 0, max: 3000 }), { nil: undefined }),
    memory: fc.option(fc.integer({ min: 0, max: 6000 }), { nil: undefined }),
    zone: fc.option(zone, { nil: undefined, freq: 2 }),
    required: fc.option(fc.array(zone, { minLength: 1, maxLength: 2 }), { nil: undefined, freq: 2 }),
    preferred: fc.array(fc.tuple(fc.integer({ min: 1, max: 100 }), fc.array(zone, { minLength: 1 })), {
      maxLength: 3,
    }),
    gpu: fc.option(gpuRequest, { nil: undefined }),
    tolerated: fc.option(fc.constantFrom('x', 'y', ''), { nil: undefined }),
  })
  .map((sample) =>
    pod('p', {
      ...(sample.gpu === undefined ? {} : { gpu: sample.gpu }),
      requests: {
        ...(sample.cpu === undefined ? {} : { cpu: `${sample.cpu}m` }),
        ...(sample.memory === undefined ? {} : { memory: `${sample.memory}Mi` }),
      },
      nodeSelector: sample.zone === undefined ? {} : { zone: sample.zone },
      tolerations: sample.tolerated === undefined ? [] : [{ key: sample.tolerated, operator: 'Exists' }],
      affinity: {
        nodeAffinity: {
          ...(sample.required === undefined
            ? {}
            : {
                requiredDuringSchedulingIgnoredDuringExecution: {
                  nodeSelectorTerms: [selector(sample.required)],
                },
              }),
          preferredDuringSchedulingIgnoredDuringExecution: sample.preferred.map(([weight, values]) => ({
            weight,
            preference: selector(values),
          })),
        },
      },
    }),
  );

/** Pods with unique names. */
export const anyPods: fc.Arbitrary<Pod[]> = fc
  .array(
    fc.oneof(
      anyPod,
      unnamedPod.map((make) => make('p')),
    ),
    { minLength: 1, maxLength: 30 },
  )
  .map((pods) =>
    pods.map((each, i) => ({
      ...each,
      metadata: { ...each.metadata, name: `pod-${i}`, uid: `uid-${i}` },
    })),
  );
