/** How well a server can serve an address. An address moves only to a better rank, so it stays if all are equally unfit. */

import type { Platform } from '../../platform/platform.ts';

/** `impaired` still serves some clients, `noCandidate` fails a Service, and `unable` cannot assign the address. */
export const ranks = { fit: 0, impaired: 1, noCandidate: 2, unable: 3 } as const;
export type Rank = (typeof ranks)[keyof typeof ranks];

export interface Fault {
  readonly rank: Rank;
  /** For `drydock status`. It is absent if the fault is by design, or is reported elsewhere. */
  readonly report?: { readonly object: string; readonly cause: string; readonly remedy: string };
}

/**
 * The head start of a server over those of the next rank, when an address has no holder. It covers a probe and a
 * claim, so that the address moves only once.
 */
export const headStartMillis = 500;
/** Servers notice a common fault, and its end, up to this far apart. The address must not move in between. */
export const impairedMillisMin = 4000;

export function rankOf(faults: readonly Fault[]): Rank {
  return Math.max(ranks.fit, ...faults.map(({ rank }) => rank)) as Rank;
}

/** Replaces the lasting errors of `component`. */
export function reportFaults({ lastingErrors }: Platform, component: string, faults: readonly Fault[]): void {
  const failures = faults
    .flatMap(({ report }) => report ?? [])
    .map((report) => ({
      ...report,
      cause: `this server leaves its addresses to any fitter one, because ${report.cause}`,
      isImmediate: true,
    }));
  lastingErrors?.replace(component, failures);
}
