import { deployments, pods, replicaSets } from '../../../../src/client/resources.ts';
import { deployment } from '../../../../src/controllers/workloads/deployment.ts';
import { replicaSet } from '../../../../src/controllers/workloads/replicaset.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsOf, rolloutsOf, runWorkload } from '../reconcilers/workloads.ts';
import { podRunnerActions } from '../stand-ins/pod-runner.ts';

export const deploymentComponent = defineReconciler({
  name: 'deployment',
  writes: [deployments, replicaSets],
  reads: [pods],
  actions: podRunnerActions,
  users(random, plan) {
    const strategy = random.pick([null, null, { rollingUpdate: { maxSurge: 0 } }, { type: 'Recreate' }]);
    return [
      ...rolloutsOf(
        plan,
        deployments,
        () => ({ replicas: random.integer(6), strategy, paused: random.chance(0.1) }),
        ['spec.strategy', 'spec.progressDeadlineSeconds'],
      ),
      ...populate(plan, {
        ref: replicaSets,
        names: random.chance(0.15) ? ['stray'] : [],
        owners: [deployments],
      }),
      // Scales in the middle of a rollout.
      (at) => {
        const containers = [{ name: 'main', image: 'app:2' }];
        plan.patch(at, deployments, 0, { spec: { template: { spec: { containers } } } });
        plan.patch(at + plan.magnitude(100, 8000), deployments, 0, { spec: { replicas: random.integer(7) } });
      },
      ...podsOf(plan, replicaSets, ['unready', 'failed']),
    ];
  },
  setUp: (run) => ({
    ...runWorkload(run, [deployments, replicaSets, pods]),
    controllers: [deployment, replicaSet],
  }),
});
