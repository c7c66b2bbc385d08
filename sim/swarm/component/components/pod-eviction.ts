import { nodes, pods } from '../../../../src/client/resources.ts';
import { podGarbageCollector } from '../../../../src/controllers/housekeeping/pod-garbage-collector.ts';
import { taintEviction } from '../../../../src/controllers/nodes/taint-eviction.ts';
import { defaultControllerTiming } from '../../../../src/controllers/timing.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler, variantOf } from '../reconcilers/reconciler.ts';

const keys = [
  'dedicated',
  ...['unreachable', 'not-ready', 'out-of-service'].map((name) => `node.kubernetes.io/${name}`),
];
const values = { 'Taint.key': keys, 'Toleration.key': keys, tolerationSeconds: [-1, 0, 5, 30, 300] };

/** The taint eviction controller and the pod garbage collector. */
export const podEvictionComponent = defineReconciler({
  name: 'pod-eviction',
  weight: 0.6,
  writes: [pods],
  reads: [nodes],
  users(random, plan) {
    const names = ['node-1', 'node-2'];
    const node = () => ({
      spec: { taints: keys.filter(() => random.chance(0.2)).map((key) => ({ key, effect: 'NoExecute' })) },
      status: { conditions: [{ type: 'Ready', status: random.pick(['True', 'Unknown']) }] },
    });
    const pod = () => {
      const tolerationSeconds = random.pick([5, 30, 300]);
      const tolerations = random.chance(0.6)
        ? [{ operator: 'Exists', effect: 'NoExecute', tolerationSeconds }]
        : null;
      return { spec: { tolerations, nodeName: random.pick([...names, ...names, null]) } };
    };
    const focus = ['spec.tolerations', 'spec.tolerations', 'status.phase'];
    return [
      ...populate(plan, {
        ref: nodes,
        names,
        base: node,
        values,
        focus: ['spec.taints'],
        edits: ['spec', 'spec', 'spec', 'status'],
      }),
      ...populate(plan, {
        ref: pods,
        names: ['p', 'q', 'r'],
        base: pod,
        values,
        focus,
        edits: ['spec.tolerations'],
      }),
    ];
  },
  setUp(run) {
    const timing = {
      ...defaultControllerTiming,
      ...(variantOf(run) % 2 === 0 && { forceDeleteUnreachableAfterMillis: 30_000 }),
      ...(variantOf(run) % 3 === 0 && { evictionAfterMillis: 20_000 }),
    };
    // The wait covers the longest toleration, and then the forced deletion.
    return {
      controllers: [taintEviction, podGarbageCollector],
      options: { timing },
      waitMillis: () => 370_000,
    };
  },
});
