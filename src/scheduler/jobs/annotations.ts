/** The pod annotations from which a queue policy learns about jobs on a cluster. Times are in seconds. */
export const jobAnnotations = {
  /** The job's name in its namespace. Defaults to the pod group's name, or else to the pod's name. */
  name: 'drydock.dev/job',
  /** Defaults to the namespace. */
  tenant: 'drydock.dev/tenant',
  /** The time of submission in RFC 3339, for a job whose pods were recreated. Defaults to when they were first seen. */
  submitted: 'drydock.dev/submit-time',
  estimate: 'drydock.dev/estimate-seconds',
  /** The true run time, for clairvoyant policies. Defaults to the estimate. */
  run: 'drydock.dev/run-seconds',
  /** The service of earlier runs, which a new scheduler cannot know otherwise. Defaults to 0. */
  attained: 'drydock.dev/attained-seconds',
  /** Set on the pods of a preempted job before they are deleted: `keep` or `restart`, and the overhead. */
  preemptedProgress: 'drydock.dev/preempted-progress',
  preemptedOverhead: 'drydock.dev/preempted-overhead-seconds',
} as const;
