/** Estimates the time that a replica takes for a request, from its load. It is pure. */

/** The queue of a saturated replica has no steady state, so its slowdown stops at this factor. */
const slowdownMax = 100;

/**
 * Returns the mean time of a request that needs `cpuMillis` of one CPU, on a replica that could use `cpus` and is asked
 * for `demandCpus`. Up to one CPU, it is exact for processor sharing. Above that, it approximates M/M/c.
 */
export function responseMillis(cpuMillis: number, demandCpus: number, cpus: number): number {
  const idleShare = 1 - (demandCpus / cpus) ** Math.max(1, cpus);
  return cpuMillis / Math.min(1, cpus) / Math.max(1 / slowdownMax, idleShare);
}
