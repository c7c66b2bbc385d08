/** The differences that docs/reference/compatibility.md explains. They are recognized by their symptoms. */

/** The violations of Kubernetes' code, by the name of their scenario in examples/upstream-controllers/findings. */
export const upstreamBugs: Readonly<Record<string, RegExp>> = {
  'cronjob-forgets-job':
    /CronJob \S+ (has the concurrency policy \w+, and Job \S+ is still running|differs in its active Jobs)/,
  'collector-misses-owner': /has outlived its owner/,
  'collector-misses-dependent': /is still held by the finalizer (orphan|foregroundDeletion)/,
  'collector-misses-finalizer': /is still held by the finalizer (orphan|foregroundDeletion)/,
  'expectation-never-expires':
    /has \d+ active pods instead of|is done but not marked|DaemonSet \S+ (has (status\.|no pod|not deleted)|exceeds its revisionHistoryLimit)/,
  'job-inherits-expectation': /Job \S+ has \d+ active pods instead of/,
  'daemonset-counts-twice': /DaemonSet \S+ already has no available pod on/,
  'slice-tracker-stays-stale': /Service \S+ (.*EndpointSlice|differs in the number of slices)/,
  'affinity-waits-for-flush': /is not scheduled although it fits/,
  'job-counts-pod-again': /has \d+ (failed|succeeded) pods, but only/,
  'status-of-predecessor': /reported \d+ available pods of (ReplicaSet|DaemonSet|StatefulSet)/,
  'rollout-trusts-old-status': /then has \d+ available pods, and needs/,
  'second-replicaset': /already has ReplicaSet \S+ for this template/,
  'namespace-skips-pods': /but its namespace still has pods/,
  'job-keeps-finalizer': /keeps the tracking finalizer/,
};

/** Intended differences, in violations or in lines of the form `PATH of GROUP: OURS -> UPSTREAM`. */
const intended: Readonly<Record<string, RegExp>> = {
  'trigger-time': /^\S+last-change-trigger-time /,
  'scheduling-status':
    /^Pod\.status\.conditions\[PodScheduled\]\.message |^Pod\.status\.conditions\[PodScheduled\]\.reason .*SchedulerError/,
  'empty-slice-ports': /^EndpointSlice\.ports.* -> absent$/,
  gangs: /^\S+ of \w+ \w+\/gang/,
  'namespace-delay': /^Namespace of /,
  // Without `rollingUpdate`, Kubernetes' controller takes `status.currentReplicas` for the partition.
  'implicit-partition': /^replacement on \S+ created Pod \S+, but StatefulSet \S+ has another template$/,
  // Kubernetes' controller watches only the deletion of Endpoints, so it misses a client's copy of deleted ones.
  'leftover-endpoints': /^Endpoints \S+ has outlived its Service/,
};

/** Returns the names of the known differences that have this symptom, or undefined if there is none. */
export function explain(symptom: string): string | undefined {
  const matches = Object.entries({ ...upstreamBugs, ...intended }).filter(([, pattern]) =>
    pattern.test(symptom),
  );
  return matches.map(([name]) => name).join(' or ') || undefined;
}
