import { formatTime } from '../../../../src/api/formats/time.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import {
  deployments,
  podDisruptionBudgets,
  pods,
  replicaSets,
  statefulSets,
} from '../../../../src/client/resources.ts';
import { controllerReference } from '../../../../src/controllers/ownership.ts';
import { disruption } from '../../../../src/controllers/workloads/disruption.ts';
import { disruptedMillis } from '../../../checks/checkers/workloads/disruption-budgets.ts';
import { worldStartMillis } from '../../../engine/core/clock.ts';
import { choose } from '../actions.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { populateReportedPods } from '../stand-ins/reported-objects.ts';
import { choiceSchema } from '../value-schemas.ts';

export const disruptionComponent = defineReconciler({
  name: 'disruption',
  weight: 0.5,
  writes: [podDisruptionBudgets],
  reads: [pods, replicaSets, deployments, statefulSets],
  actions: { adopt: choiceSchema },
  users(random, plan) {
    const limit = random.pick(['minAvailable', 'maxUnavailable']);
    const base = (_name: string, at: number) => ({
      spec: { selector: { matchLabels: { app: 'web' } }, [limit]: random.pick([0, 1, 2, '34%']) },
      status: { disruptedPods: { [random.pick(['p', 'q'])]: formatTime(worldStartMillis + at) } },
    });
    const owners = [replicaSets, random.pick([deployments, deployments, statefulSets])];
    const owner = { resource: owners[1]!.resource, object: 0 };
    if (random.chance(0.4))
      plan.add(1 + plan.time(), 'set-owner', { resource: 'replicasets', object: 0, owner, controller: true });
    for (const choice of [0, 1, 2]) plan.add(random.pick([1, plan.time()]), 'adopt', choice);
    plan.mix(2, [(at) => plan.patch(at, random.pick(owners), 0, { spec: { replicas: random.integer(5) } })]);
    return [
      ...owners.flatMap((ref) =>
        populate(plan, { ref, names: ['web'], focus: ['spec.replicas'], isStable: true }),
      ),
      ...populateReportedPods(plan, { owners, focus: ['metadata.labels'] }),
      ...populate(plan, { ref: podDisruptionBudgets, names: ['a', 'b'], base, edits: ['status', 'status'] }),
    ];
  },
  setUp: ({ api }) => ({
    controllers: [disruption],
    actions: {
      adopt(choice: number) {
        const ownerReferences = [controllerReference(choose(api, replicaSets, 0))];
        api.patch(pods, keyOf(choose(api, pods, choice)), { metadata: { ownerReferences } });
      },
    },
    waitMillis: () => disruptedMillis,
  }),
});
