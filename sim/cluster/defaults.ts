/**
 * The values that a simulation assumes where the user states none. Scenarios and `drydock sim test` both read this
 * table, and sim/scenario/run-defaults.ts reports the entries on which a verdict depends.
 */
export const defaults = {
  /** The timeouts of Kubernetes. */
  timing: 'default',
  /** The time until a container listens, because a real one does not start at once. */
  start: '2s',
  /** The time from SIGTERM until a container exits. */
  stop: '0s',
  /** What an idle container uses. */
  cpu: '1m',
  memory: '1Mi',
  workers: 100,
  queue: 1000,
  /** The interval and the timeout of a client's requests. */
  every: '100ms',
  timeout: '1s',
  /**
   * How long each kind of route keeps a removed endpoint. kube-proxy syncs at most once a second. A rollout
   * removes a pod just after the sync that added its successor, so the removal waits for most of that second.
   */
  delay: { proxy: '900ms', ingress: '2s', cloud: '8s' },
  /** How long an AWS load balancer takes to register a pod and check its health. Other routes add a pod at once. */
  awsRegistration: '30s',
  /** How long a load balancer keeps using a node that has failed. */
  healthCheck: '0s',
} as const;
