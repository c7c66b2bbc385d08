import type { Random } from '../../platform/random.ts';
import { chooseFree } from './free-number.ts';

/** The range of service node ports. Both ends are inclusive. */
export interface PortRange {
  readonly from: number;
  readonly to: number;
}

export const defaultNodePorts: PortRange = { from: 30_000, to: 32_767 };

/** Returns the reason why `port` cannot be allocated from the range, or undefined if it can. */
export function portProblem({ from, to }: PortRange, port: number): string | undefined {
  if (port >= from && port <= to) return undefined;
  return `provided port is not in the valid range. The range of valid ports is ${from}-${to}`;
}

/**
 * Picks a random free port, or returns undefined if there is none. Low ports are used last, so that they stay
 * available for explicit requests.
 */
export function choosePort(
  random: Random,
  { from, to }: PortRange,
  isTaken: (port: number) => boolean,
): number | undefined {
  const size = to - from + 1;
  const band = size <= 16 ? 0 : Math.min(Math.max(16, Math.floor(size / 32)), 128);
  return chooseFree(random, { from, to, band }, isTaken);
}
