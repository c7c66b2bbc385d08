import { splitGroupVersion } from '../../../src/api/meta/resource.ts';
import type { Deployment } from '../../../src/api/types/apps.ts';
import { horizontalPodAutoscalers } from '../../../src/client/resources.ts';
import { budgetRules } from '../checkers/cluster/convergence/budgets.ts';
import { deletionRules } from '../checkers/cluster/convergence/deletions.ts';
import { serviceRules } from '../checkers/cluster/convergence/services.ts';
import { discrepancy } from '../checkers/cluster/convergence/snapshot.ts';
import { cidrRules } from './cidrs.ts';
import { expiryRules } from './expiry.ts';
import { defineGoal } from './goal.ts';
import { loadBalancerRules } from './load-balancers.ts';

export const objectRules = [
  ...[serviceRules, loadBalancerRules, cidrRules, budgetRules, deletionRules, expiryRules].flat(),
  defineGoal({
    name: 'autoscalers-keep-bounds',
    requires: 'An autoscaler brings a target that has replicas within its bounds.',
    of: ['horizontal-pod-autoscaler-controller'],
    appliesTo: ({ kind }) => kind === 'HorizontalPodAutoscaler',
    waitMillis: () => 15_000,
    *find({ state }) {
      for (const one of state.list(horizontalPodAutoscalers)) {
        const { scaleTargetRef: target, minReplicas = 1, maxReplicas } = one.spec;
        const kind = { ...target, ...splitGroupVersion(target.apiVersion ?? '') };
        const replicas = state.get<Deployment>(kind, one.metadata.namespace, target.name)?.spec.replicas ?? 0;
        if (replicas > 0 && (replicas < minReplicas || replicas > maxReplicas))
          yield discrepancy(one, `leaves its target at ${replicas} replicas`);
      }
    },
  }),
];
