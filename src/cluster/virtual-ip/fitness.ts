/** How well a server can serve an address. An address moves only to a better rank, so it stays if all are equally unfit. */

/** `impaired` still serves some clients, `noCandidate` fails a Service, and `unable` cannot assign the address. */
export const ranks = { fit: 0, impaired: 1, noCandidate: 2, unable: 3 } as const;
export type Rank = (typeof ranks)[keyof typeof ranks];

export interface Fault {
  readonly rank: Rank;
  /** For `drydock status`. It is absent if the fault is by design, or is reported elsewhere. */
  readonly report?: { readonly object: string; readonly cause: string; readonly remedy: string };
}
