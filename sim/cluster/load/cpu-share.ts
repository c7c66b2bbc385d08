/**
 * Divides a node's CPUs as the kernel's fair scheduler does over a period. It is pure.
 *
 * Invariants:
 * - No claim gets more than it wants, and no CPU is idle while one wants more.
 * - The claims that get less than they want get amounts in the ratio of their weights.
 */

export interface CpuClaim {
  /** Proportional to the cgroup's request. It must be positive. */
  readonly weight: number;
  /** The CPUs that its threads could use, up to its limit. */
  readonly wanted: number;
}

/** Returns the most CPU that one unit of weight gets, or Infinity if every claim gets what it wants. */
export function cpuPerWeight(cpus: number, claims: readonly CpuClaim[]): number {
  let left = cpus;
  let weights = claims.reduce((sum, { weight }) => sum + weight, 0);
  for (const { wanted, weight } of claims.toSorted((a, b) => a.wanted / a.weight - b.wanted / b.weight)) {
    if (wanted / weight > left / weights) return left / weights;
    left -= wanted;
    weights -= weight;
  }
  return Infinity;
}

/** Returns the CPUs of each claim. */
export function shareCpu(cpus: number, claims: readonly CpuClaim[]): readonly number[] {
  const perWeight = cpuPerWeight(cpus, claims);
  return claims.map(({ wanted, weight }) => Math.min(wanted, weight * perWeight));
}
