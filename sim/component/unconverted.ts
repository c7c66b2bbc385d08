/** The components to which the shared rules do not apply yet. */
export const unconverted: readonly string[] = [
  // Workloads
  ...'replicaset deployment statefulset daemonset job cronjob'.split(' '),
  // Objects
  ...'autoscaler disruption garbage-collector namespace expiry resource-quota'.split(' '),
  ...'certificates endpoints proxy service-lb node-ipam'.split(' '),
  // Scheduling
  ...'node-lifecycle pod-eviction attach-detach volume-binder claim-protection resource-claim'.split(' '),
  // Access
];
