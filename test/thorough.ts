/** CI runs a fixed sample of the largest suites. With DRYDOCK_THOROUGH=1, they run all their cases. */
export const isThorough = process.env['DRYDOCK_THOROUGH'] !== undefined;

/** Returns every `stride`-th case, or all cases in thorough mode. */
export function shareOf<T>(cases: readonly T[], stride: number): readonly T[] {
  return isThorough ? cases : cases.filter((_, index) => index % stride === 0);
}
