/** The components to which the shared rules do not apply yet. */
export const unconverted: readonly string[] = [
  // Workloads

  // Objects
  // Scheduling
  // Access
];
