/**
 * A queue policy, which decides which job runs when. The smallest jobs go first, but a job that has waited too long
 * blocks all younger ones, so that large jobs do not starve.
 *
 * A policy may keep state, because each run gets a fresh copy of this file. It must not use clocks, randomness or
 * files of its own, so that it makes the same decisions in a replay, in simulation and on a real cluster.
 */

import type { QueuePolicy } from 'drydock/scheduling';

/** The defaults. Override one as in `--policy './FILE.ts(maxWait=600)'`. */
export const parameters = {
  /** The seconds after which a waiting job goes first. */
  maxWait: 3600,
};

export const policy = ({ maxWait }: typeof parameters): QueuePolicy => ({
  /** Sorts `pass.pending`. Jobs also have `estimateMillis`, `tenant`, `priority` and more. */
  order: (a, b) => a.size.gpus - b.size.gpus || a.size.cpus - b.size.cpus,

  /** Called whenever a job arrives or ends, or the nodes change. */
  schedule(pass) {
    const overdue = pass.pending
      .filter((job) => pass.nowMillis - job.submitMillis >= 1000 * maxWait)
      .sort((a, b) => a.sequence - b.sequence);
    for (const job of overdue) if (!pass.start(job)) return;
    for (const job of pass.pending) if (job.state === 'pending') pass.start(job);
  },
});
