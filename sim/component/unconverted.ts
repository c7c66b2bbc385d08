/** The components to which the shared rules do not apply yet. */
export const unconverted: readonly string[] = [
  // Workloads
  ...'replicaset deployment statefulset daemonset job cronjob'.split(' '),
  // Objects
  // Scheduling
  ...'node-lifecycle pod-eviction attach-detach volume-binder claim-protection resource-claim'.split(' '),
  // Access
];
