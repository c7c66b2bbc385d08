/** A source of random numbers. In the simulator, each host and purpose has its own seeded stream. */
export interface Random {
  /** Returns a uniform integer in [0, bound), where 1 <= bound <= 2^32. */
  integer(bound: number): number;
  /** Returns a uniform float in [0, 1). */
  float(): number;
  /** Returns `length` random bytes, which are cryptographically secure on a real host. */
  bytes(length: number): Uint8Array;
}
