import { containerDiscrepancies } from '../checkers/cluster/convergence/containers.ts';
import { defineGoal } from './goal.ts';

export const kubeletRules = [
  defineGoal({
    name: 'containers-converge',
    requires: 'A node runs the containers that its pods specify, and reports their state.',
    of: ['kubelet'],
    isPublic: true,
    find: containerDiscrepancies,
  }),
];
