import type { Mutant } from '../mutant.ts';

const witnesses = 'bench/mutants/witnesses/controllers';

/** Bugs in the workload controllers, eviction and garbage collection. */
export const controllerMutants: readonly Mutant[] = [
  {
    name: 'max-unavailable-ignored',
    about: 'A rolling update scales the old ReplicaSet down regardless of maxUnavailable.',
    edits: [
      {
        file: 'src/controllers/workloads/rollout.ts',
        find: 'desiredReplicas - boundsOf(deployment).maxUnavailable;',
        replace: '0;',
      },
    ],
    witnesses: [`${witnesses}/rolling-update.yaml`],
  },
  {
    name: 'max-surge-ignores-old-pods',
    about: 'The surge of a rolling update counts only the newest ReplicaSet.',
    edits: [
      {
        file: 'src/controllers/workloads/rollout.ts',
        find: '.maxSurge - sum(all, replicasOf);',
        replace: '.maxSurge - current;',
      },
    ],
    witnesses: [`${witnesses}/rolling-update.yaml`],
  },
  {
    name: 'min-ready-seconds-ignored',
    about: 'A ReplicaSet reports its pods as available as soon as they are ready.',
    edits: [
      {
        file: 'src/controllers/workloads/replicaset-decision.ts',
        find: 'const minReadySeconds = spec.minReadySeconds ?? 0;',
        replace: 'const minReadySeconds = 0;',
      },
    ],
    witnesses: [`${witnesses}/rolling-update.yaml`],
  },
  {
    name: 'recreate-before-termination',
    about: 'The Recreate strategy starts new pods while old ones are still terminating.',
    upstream: 'kubernetes/kubernetes#27362',
    edits: [
      {
        file: 'src/controllers/workloads/deployment.ts',
        find: '=> !isPodTerminal(pod)',
        replace: '=> !isPodTerminal(pod) && !pod.metadata.deletionTimestamp',
      },
    ],
    witnesses: [`${witnesses}/recreate.yaml`],
  },
  {
    name: 'pdb-ignored',
    about: "An eviction does not consult the pod's disruption budget.",
    edits: [
      {
        file: 'src/apiserver/subresources/eviction.ts',
        find: 'const [budget] = matching;',
        replace: 'const budget = undefined;',
      },
    ],
    witnesses: [`${witnesses}/evictions.yaml`],
  },
  {
    name: 'pdb-forgets-evictions',
    about: 'The disruption controller counts an evicted pod as healthy until it observes the deletion.',
    edits: [
      {
        file: 'src/controllers/workloads/disruption-decision.ts',
        find: ' && !names.includes(pod.metadata.name)',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/evictions.yaml`],
  },
  {
    name: 'pdb-counts-terminating-pods',
    about: 'The disruption controller counts terminating pods as healthy.',
    edits: [
      {
        file: 'src/controllers/workloads/disruption-decision.ts',
        find: 'isPodReady(pod) && !isPodTerminating(pod) &&',
        replace: 'isPodReady(pod) &&',
      },
    ],
    witnesses: [`${witnesses}/evictions.yaml`],
  },
  {
    name: 'no-expectations',
    about: 'A ReplicaSet scales again before its cache shows the pods that it has created.',
    edits: [
      {
        file: 'src/controllers/workloads/replicaset.ts',
        find: 'const mayScale = this.#pods.expectationsSatisfied(key);',
        replace: 'const mayScale = true;',
      },
    ],
    witnesses: [`${witnesses}/scale-with-lag.yaml`],
  },
  {
    name: 'ready-pods-deleted-first',
    about: 'A ReplicaSet that shrinks deletes its ready pods before the others.',
    edits: [
      {
        file: 'src/controllers/workloads/deletion-order.ts',
        find: '(isPodReady(pod) ? 1 : 0)',
        replace: '(isPodReady(pod) ? 0 : 1)',
      },
    ],
    witnesses: [`${witnesses}/scale-with-lag.yaml`],
  },
  {
    name: 'statefulset-skips-readiness',
    about: 'An ordered StatefulSet creates the next pod before the previous one is ready.',
    edits: [
      {
        file: 'src/controllers/workloads/statefulset-decision.ts',
        find: '(pod === undefined || !isHealthy(pod))) return',
        replace: 'pod === undefined) return',
      },
    ],
    witnesses: [`${witnesses}/ordered-statefulset.yaml`],
  },
  {
    name: 'statefulset-partition-ignored',
    about: 'A rolling update also replaces the pods below the partition.',
    edits: [
      {
        file: 'src/controllers/workloads/statefulset-decision.ts',
        find: ' + (rollingUpdate?.partition ?? 0)',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/ordered-statefulset.yaml`],
  },
  {
    name: 'retained-claims-deleted',
    about: 'Scaling down a StatefulSet deletes claims that its retention policy retains.',
    edits: [
      {
        file: 'src/controllers/workloads/statefulset-decision.ts',
        find: " && policy?.whenScaled === 'Delete'",
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/ordered-statefulset.yaml`],
  },
  {
    name: 'statefulset-min-ready-ignored',
    about: 'A parallel StatefulSet updates the next pod without waiting for minReadySeconds.',
    upstream: 'kubernetes/kubernetes#119234',
    edits: [
      {
        file: 'src/controllers/workloads/statefulset-decision.ts',
        find: '&& isAvailable(set, pod, nowMillis);',
        replace: '&& (isOrdered ? isAvailable(set, pod, nowMillis) : isPodReady(pod));',
      },
    ],
    witnesses: [`${witnesses}/parallel-statefulset.yaml`],
  },
  {
    name: 'daemonset-counts-only-deletions',
    about: "A DaemonSet's update does not count the nodes whose new pod is not available yet.",
    edits: [
      {
        file: 'src/controllers/workloads/daemonset-decision.ts',
        find: 'else unavailable++;',
        replace: 'else if (alive.length === 0) unavailable++;',
      },
    ],
    witnesses: [`${witnesses}/daemonset-update.yaml`],
  },
  {
    name: 'daemonset-evicts-on-no-schedule',
    about: 'A DaemonSet deletes a running pod when its node gets a NoSchedule taint.',
    edits: [
      {
        file: 'src/controllers/workloads/daemonset-decision.ts',
        find: 'shouldRunOn(set, node, alive.length > 0)',
        replace: 'shouldRunOn(set, node, false)',
      },
    ],
    witnesses: [`${witnesses}/daemonset-update.yaml`],
  },
  {
    name: 'job-counts-pod-twice',
    about:
      'A Job counts a succeeded pod while its cache still shows the tracking finalizer, and later again.',
    upstream: 'kubernetes/kubernetes#105200',
    edits: [
      {
        file: 'src/controllers/workloads/job-progress.ts',
        find: 'recordedUids.filter((uid) => uids.has(uid));',
        replace: '[];',
      },
    ],
    witnesses: [`${witnesses}/job-completions.yaml`],
  },
  {
    name: 'job-exceeds-completions',
    about: 'A Job keeps `parallelism` pods running even if fewer completions remain.',
    edits: [
      {
        file: 'src/controllers/workloads/job-decision.ts',
        find: 'Math.min(parallelism, open) - present.length',
        replace: 'parallelism - present.length',
      },
    ],
    witnesses: [`${witnesses}/job-completions.yaml`],
  },
  {
    name: 'job-trusts-stale-status',
    about: "A Job creates a pod from a cached status that does not show its last pod's success yet.",
    upstream: 'kubernetes/kubernetes#130103',
    edits: [{ file: 'src/controllers/workloads/job.ts', find: 'plan.create.length > 0 || ', replace: '' }],
    witnesses: ['test/sim/found/job-reruns-completed-pod.yaml'],
  },
  {
    name: 'cronjob-forbid-ignored',
    about: 'A CronJob starts a Job while the previous one runs, although it forbids concurrency.',
    edits: [
      {
        file: 'src/controllers/workloads/cronjob.ts',
        find: "=== 'Forbid' && running.length > 0",
        replace: "=== 'Forbid' && running.length > 1",
      },
    ],
    witnesses: [`${witnesses}/slow-cronjob.yaml`],
  },
  {
    name: 'adoption-by-deleted-owner',
    about: 'A controller adopts an orphan without confirming that the owner is not being deleted.',
    upstream: 'kubernetes/kubernetes#42639',
    edits: [
      {
        file: 'src/controllers/dependents.ts',
        find: 'await this.#ownerClient.get(name, namespace);',
        replace: 'owner;',
      },
    ],
    witnesses: [`${witnesses}/orphaning.yaml`],
  },
  {
    name: 'orphaning-ignores-errors',
    about: 'The garbage collector removes the orphan finalizer although it has failed to orphan a dependent.',
    edits: [
      {
        file: 'src/controllers/housekeeping/garbage-collector.ts',
        find: 'await this.#setOwners(dependent, remaining);',
        replace: 'await this.#setOwners(dependent, remaining).catch(() => {});',
      },
    ],
    witnesses: [`${witnesses}/cascades.yaml`],
  },
  {
    name: 'orphaning-skips-custom-kind',
    about: 'An orphaning deletion skips the dependents of a custom kind, which are then collected.',
    edits: [
      {
        file: 'src/controllers/housekeeping/garbage-decision.ts',
        find: "return { action: 'orphan', dependents };",
        replace:
          "return { action: 'orphan', dependents: dependents.filter(({ kind }) => kind !== 'Widget') };",
      },
    ],
    witnesses: [`${witnesses}/orphaned-custom-kind.yaml`],
  },
  {
    name: 'foreground-deletion-does-not-wait',
    about: 'A foreground deletion ends as soon as the dependents are terminating.',
    edits: [
      {
        file: 'src/controllers/housekeeping/garbage-decision.ts',
        find: 'const blocking = dependents.filter(',
        replace: 'const blocking = dependents.filter(({ metadata }) => !metadata.deletionTimestamp).filter(',
      },
    ],
    witnesses: [`${witnesses}/cascades.yaml`],
  },
  {
    name: 'taint-eviction-not-cancelled',
    about: 'A scheduled taint eviction proceeds after its taint is removed, if a tolerated taint remains.',
    upstream: 'kubernetes/kubernetes#90794',
    edits: [
      {
        file: 'src/controllers/nodes/taint-eviction.ts',
        find: 'this.#delayMillis);',
        replace:
          'this.#delayMillis) ?? (this.#taintsOf(pod).length > 0 ? this.#since.get(pod.metadata.namespace + "/" + pod.metadata.name)?.limit : undefined);',
      },
      {
        file: 'src/controllers/nodes/taint-eviction.ts',
        find: '{ uid, millis: nowMillis }',
        replace: '{ uid, millis: nowMillis, limit: millis }',
      },
    ],
    witnesses: [`${witnesses}/taint-removed.yaml`],
  },
  {
    name: 'claim-in-use-deleted',
    about: 'Claim protection considers only the pods that have not started yet.',
    edits: [
      {
        file: 'src/controllers/storage/protection.ts',
        find: '!isPodTerminal(pod) &&',
        replace: "pod.status?.phase === 'Pending' &&",
      },
    ],
    witnesses: [`${witnesses}/claim-in-use.yaml`],
  },
  {
    name: 'namespace-trusts-cache',
    about:
      'The namespace controller empties a namespace because its cache shows an earlier one as terminating.',
    edits: [
      {
        file: 'src/controllers/housekeeping/namespace.ts',
        find: 'if (!(await isCurrent(context, target))) return;',
        replace: '',
      },
    ],
    witnesses: ['test/sim/found/namespace-recreated.yaml'],
  },
];
