import { replicaSetDiscrepancies } from '../checkers/cluster/convergence/replica-sets.ts';
import { deploymentDiscrepancies } from '../checkers/cluster/convergence/deployments.ts';
import { statefulSetDiscrepancies } from '../checkers/cluster/convergence/stateful-sets.ts';
import { daemonSetDiscrepancies } from '../checkers/cluster/convergence/daemon-sets.ts';
import { jobDiscrepancies } from '../checkers/cluster/convergence/jobs.ts';
import { withGuestWaits } from '../checkers/cluster/convergence/guest-waits.ts';
import { defineGoal } from './goal.ts';

/** The backoff after the second failed pod, which is the last one that is awaited. */
const jobBackoffMillis = 20_000;

export const workloadRules = [
  defineGoal({
    name: 'replicasets-converge',
    requires: 'A ReplicaSet has as many active pods as it specifies, and reports them.',
    of: ['replicaset-controller', 'replicationcontroller-controller'],
    isPublic: true,
    find: withGuestWaits(replicaSetDiscrepancies),
  }),
  defineGoal({
    name: 'deployments-converge',
    requires: 'A Deployment rolls out as far as its pods allow, and reports its state.',
    of: ['deployment-controller'],
    isPublic: true,
    find: deploymentDiscrepancies,
  }),
  defineGoal({
    name: 'statefulsets-converge',
    requires: 'A StatefulSet has the pods and revisions that it specifies, and reports them.',
    of: ['statefulset-controller'],
    isPublic: true,
    find: withGuestWaits(statefulSetDiscrepancies),
  }),
  defineGoal({
    name: 'daemonsets-converge',
    requires: 'A DaemonSet has a current pod on each eligible node, and reports them.',
    of: ['daemonset-controller'],
    isPublic: true,
    find: withGuestWaits(daemonSetDiscrepancies),
  }),
  defineGoal({
    name: 'jobs-converge',
    requires: 'A Job runs the pods that it still needs, and reports its result.',
    of: ['job-controller'],
    isPublic: true,
    find: jobDiscrepancies,
    waitMillis: () => jobBackoffMillis,
  }),
];
