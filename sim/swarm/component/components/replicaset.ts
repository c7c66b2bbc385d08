import { pods, replicaSets, replicationControllers } from '../../../../src/client/resources.ts';
import { replicaSet, replicationController } from '../../../../src/controllers/workloads/replicaset.ts';
import type { Component } from '../component.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsOf, rolloutsOf, runWorkload } from '../reconcilers/workloads.ts';
import { podRunnerActions } from '../stand-ins/pod-runner.ts';
import { countSchema, flagSchema } from '../value-schemas.ts';

interface Settings {
  readonly isLegacy: boolean;
  readonly stepMillisMax: number;
}

function reconcilerOf({ isLegacy, stepMillisMax }: Settings) {
  const owners = isLegacy ? replicationControllers : replicaSets;
  return defineReconciler({
    name: 'replicaset',
    writes: [pods, replicaSets, replicationControllers],
    calls: ['pods:create', 'pods:delete', 'pods:patch'],
    actions: podRunnerActions,
    users: (random, plan) => [
      ...rolloutsOf(plan, owners, () => ({ replicas: random.integer(7) })),
      ...podsOf(plan, owners, ['unready', 'failed', 'succeeded']),
      (at) => {
        const annotations = { 'controller.kubernetes.io/pod-deletion-cost': random.pick(['-1', '5', '10']) };
        plan.patch(at, pods, random.integer(12), { metadata: { annotations } });
      },
    ],
    setUp: (run) => ({
      ...runWorkload(run, [], stepMillisMax),
      controllers: [isLegacy ? replicationController : replicaSet],
    }),
  });
}

/** Its scenario files have settings of their own instead of a variant. */
export const replicaSetComponent: Component<Settings> = {
  ...reconcilerOf({ isLegacy: false, stepMillisMax: 0 }),
  settings: { isLegacy: flagSchema, stepMillisMax: countSchema },
  generate(plan) {
    const settings = { isLegacy: plan.random.chance(0.25), stepMillisMax: plan.magnitude(5, 5000) };
    reconcilerOf(settings).generate(plan);
    return settings;
  },
  setUp: (run, settings) => reconcilerOf(settings).setUp(run, { variant: 0 }),
};
