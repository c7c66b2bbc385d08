/** The components to which the shared rules do not apply yet. */
export const unconverted: readonly string[] = [
  // Workloads

  // Objects
  // Scheduling
  ...'node-lifecycle pod-eviction attach-detach volume-binder claim-protection resource-claim'.split(' '),
  // Access
];
