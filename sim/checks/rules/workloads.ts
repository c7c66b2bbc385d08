import { cronJobs, deployments, jobs, pods, statefulSets } from '../../../src/client/resources.ts';
import { activeJobDiscrepancies, scheduleDiscrepancies } from '../checkers/cluster/convergence/cron-jobs.ts';
import { daemonSetDiscrepancies } from '../checkers/cluster/convergence/daemon-sets.ts';
import {
  deploymentDiscrepancies,
  rolloutReportDiscrepancies,
} from '../checkers/cluster/convergence/deployments.ts';
import { withGuestWaits } from '../checkers/cluster/convergence/guest-waits.ts';
import { jobDiscrepancies, trackingDiscrepancies } from '../checkers/cluster/convergence/jobs.ts';
import { replicaSetDiscrepancies } from '../checkers/cluster/convergence/replica-sets.ts';
import {
  memberDiscrepancies,
  statefulSetDiscrepancies,
} from '../checkers/cluster/convergence/stateful-sets.ts';
import { historyDiscrepancies } from '../checkers/cluster/convergence/workloads.ts';
import { checkLastRuns, checkScheduledTime } from '../checkers/workloads/cronjob-rules.ts';
import { dependentRules } from '../checkers/workloads/dependent-rules.ts';
import { checkBackoff } from '../checkers/workloads/job-rules.ts';
import { checkPodWrite } from '../checkers/workloads/pod-decision.ts';
import { checkProgress } from '../checkers/workloads/rollout-bounds.ts';
import { checkClaimHandover, checkCurrentRevision } from '../checkers/workloads/statefulset-rules.ts';
import { defineGoal } from './goal.ts';
import { defineWriteRule } from './write-rule.ts';

export const workloadRules = [
  defineGoal({
    name: 'replicasets-converge',
    requires: 'A ReplicaSet has as many active pods as it specifies, and reports them.',
    of: ['replicaset-controller', 'replicationcontroller-controller'],
    appliesTo: ({ kind }) => kind === 'ReplicaSet' || kind === 'ReplicationController',
    isPublic: true,
    find: withGuestWaits(replicaSetDiscrepancies),
  }),
  defineGoal({
    name: 'deployments-converge',
    requires: 'A Deployment rolls out as far as its pods allow, and reports its state.',
    of: ['deployment-controller'],
    appliesTo: ({ kind }) => kind === 'Deployment',
    isPublic: true,
    find: deploymentDiscrepancies,
  }),
  defineGoal({
    name: 'statefulsets-converge',
    requires: 'A StatefulSet has the pods and revisions that it specifies, and reports them.',
    of: ['statefulset-controller'],
    appliesTo: ({ kind }) => kind === 'StatefulSet',
    isPublic: true,
    find: withGuestWaits(statefulSetDiscrepancies),
  }),
  defineGoal({
    name: 'daemonsets-converge',
    requires: 'A DaemonSet has a current pod on each eligible node, and reports them.',
    of: ['daemonset-controller'],
    appliesTo: ({ kind }) => kind === 'DaemonSet',
    isPublic: true,
    find: withGuestWaits(daemonSetDiscrepancies),
  }),
  defineGoal({
    name: 'jobs-converge',
    requires: 'A Job runs the pods that it still needs, and reports its result.',
    of: ['job-controller'],
    appliesTo: ({ kind }) => kind === 'Job',
    isPublic: true,
    find: jobDiscrepancies,
  }),
  defineGoal({
    name: 'cronjobs-converge',
    requires: 'A CronJob lists no finished or deleted Job as active.',
    of: ['cronjob-controller'],
    appliesTo: ({ kind }) => kind === 'CronJob',
    isPublic: true,
    find: activeJobDiscrepancies,
  }),
  defineGoal({
    name: 'cronjobs-keep-schedule',
    requires: 'A CronJob starts each due run, reports its Jobs, and keeps its history limits.',
    of: ['cronjob-controller'],
    appliesTo: ({ kind }) => kind === 'CronJob',
    find: scheduleDiscrepancies,
  }),
  defineGoal({
    name: 'jobs-track-pods',
    requires: 'Exactly the pods that a Job must still count are tracked, and its status is current.',
    of: ['job-controller'],
    appliesTo: ({ kind }) => kind === 'Job',
    find: trackingDiscrepancies,
  }),
  defineGoal({
    name: 'rollouts-are-reported',
    requires: "A Deployment's conditions, revisions and history follow its ReplicaSets and its deadline.",
    of: ['deployment-controller'],
    appliesTo: ({ kind }) => kind === 'Deployment',
    find: rolloutReportDiscrepancies,
  }),
  defineGoal({
    name: 'statefulsets-keep-members',
    requires: 'A StatefulSet adopts its pods, owns their claims by its policy, and completes updates.',
    of: ['statefulset-controller'],
    appliesTo: ({ kind }) => kind === 'StatefulSet',
    find: memberDiscrepancies,
  }),
  defineGoal({
    name: 'revisions-converge',
    requires: 'The newest ControllerRevision has the template, and unused ones stay within the limit.',
    of: ['statefulset-controller', 'daemonset-controller'],
    appliesTo: ({ kind }) => kind === 'ControllerRevision',
    find: historyDiscrepancies,
  }),
  defineWriteRule({
    name: 'reports-true-progress',
    requires: 'A rollout is reported as advancing, complete or timed out only if it is.',
    of: ['deployment-controller'],
    ref: deployments,
    check: checkProgress,
  }),
  defineWriteRule({
    name: 'hands-over-claims',
    requires:
      'No new pod gets a claim that is being deleted, and `whenScaled` is applied before a pod is deleted.',
    of: ['statefulset-controller'],
    ref: pods,
    verbs: ['create', 'delete'],
    check: checkClaimHandover,
  }),
  defineWriteRule({
    name: 'keeps-current-revision',
    requires: 'A StatefulSet keeps its current revision until all its pods are updated and ready.',
    of: ['statefulset-controller'],
    ref: statefulSets,
    check: checkCurrentRevision,
  }),
  defineWriteRule({
    name: 'waits-for-backoff',
    requires: 'A failed pod is replaced after 10 s, doubled for each further failure since a success.',
    of: ['job-controller'],
    ref: pods,
    verbs: ['create'],
    check: (write) => checkPodWrite(write, jobs, checkBackoff, checkBackoff),
  }),
  defineWriteRule({
    name: 'starts-latest-run',
    requires: 'A CronJob starts only its latest scheduled run, and only within its starting deadline.',
    of: ['cronjob-controller'],
    ref: jobs,
    verbs: ['create'],
    check: checkScheduledTime,
  }),
  defineWriteRule({
    name: 'reports-last-runs',
    requires: "The times in a CronJob's status only advance, and only to those of its Jobs.",
    of: ['cronjob-controller'],
    ref: cronJobs,
    check: checkLastRuns,
  }),
  ...dependentRules,
];
