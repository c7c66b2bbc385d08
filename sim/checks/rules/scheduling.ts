import { nodeDiscrepancies } from '../checkers/cluster/convergence/nodes.ts';
import { pendingPodDiscrepancies } from '../checkers/cluster/convergence/pending-pods.ts';
import { volumeDiscrepancies } from '../checkers/cluster/convergence/volumes.ts';
import { defineGoal } from './goal.ts';

const plannedStopGraceMillis = 50_000;
const volumeRetryMillis = 60_000;

export const schedulingRules = [
  defineGoal({
    name: 'nodes-converge',
    requires: 'The conditions, taints and pods of a node follow the state of its host.',
    of: ['node-lifecycle-controller'],
    isPublic: true,
    find: nodeDiscrepancies,
    waitMillis: ({ controllers }) =>
      Math.max(plannedStopGraceMillis, controllers.nodeStartupGraceMillis) +
      controllers.podCollectPeriodMillis,
  }),
  defineGoal({
    name: 'pods-get-scheduled',
    requires: 'No pod stays pending while it fits on a node.',
    of: ['kube-scheduler'],
    isPublic: true,
    find: pendingPodDiscrepancies,
  }),
  defineGoal({
    name: 'volumes-converge',
    requires: 'Claims get their volumes, and released volumes are reclaimed.',
    of: ['persistentvolume-binder-controller'],
    isPublic: true,
    find: volumeDiscrepancies,
    waitMillis: () => volumeRetryMillis,
  }),
];
