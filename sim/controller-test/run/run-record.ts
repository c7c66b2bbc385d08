/** The input and the output of one run. Both are plain data, for worker threads. */

import type { Plan } from '../plan.ts';

export interface RunRequest {
  readonly plan: Plan;
  /** The number of nodes. They are spread over three zones, and have room for any pod. */
  readonly nodes: number;
}

export interface RunRecord {
  /** The last lines of the controller's output. */
  readonly log: readonly string[];
}
