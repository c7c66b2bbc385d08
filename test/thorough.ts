/** Of suites that would take long `npm test` plays a share, always the same; `npm run test:thorough` plays all. */
export const isThorough = process.env['DRYDOCK_THOROUGH'] !== undefined;

/** All of them, or one of every `stride`. */
export function shareOf<T>(cases: readonly T[], stride: number): readonly T[] {
  return isThorough ? cases : cases.filter((_, index) => index % stride === 0);
}
