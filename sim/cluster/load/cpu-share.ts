/**
 * Divides a node's CPUs as the kernel's fair scheduler does over a period. It is pure.
 *
 * Invariants:
 * - No claim gets more than it wants, and no CPU is idle while one wants more.
 * - The claims that get less than they want get amounts in the ratio of their weights.
 */

export interface CpuClaim {
  /** Proportional to the container's request. It must be positive. */
  readonly weight: number;
  /** The CPUs that its threads could use, up to its limit. */
  readonly wanted: number;
}

/** Returns the CPUs of each claim. */
export function shareCpu(cpus: number, claims: readonly CpuClaim[]): readonly number[] {
  const order = claims
    .map((_, i) => i)
    .sort((a, b) => claims[a]!.wanted / claims[a]!.weight - claims[b]!.wanted / claims[b]!.weight);
  const shares = claims.map(() => 0);
  let [left, weights] = [cpus, claims.reduce((sum, { weight }) => sum + weight, 0)];
  for (const i of order) {
    const { wanted, weight } = claims[i]!;
    shares[i] = Math.min(wanted, (left * weight) / weights);
    left -= shares[i];
    weights -= weight;
  }
  return shares;
}
