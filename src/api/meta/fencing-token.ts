import type { Lease } from '../types/coordination.ts';

/**
 * One turn of a leader: from when its Lease names it until it names somebody else, or nobody. As the API server and its clients
 * write it: `NAMESPACE/NAME/TRANSITIONS/HOLDER`.
 */
export type LeaseTurn = string;

/** With this header a client says in which turn it writes; the write is refused once that is over. */
export const leaseTurnHeader = 'drydock-lease-turn';

export function leaseTurnOf({ metadata, spec }: Lease): LeaseTurn {
  const { holderIdentity = '', leaseTransitions = 0 } = spec;
  return [metadata.namespace, metadata.name, leaseTransitions, encodeURIComponent(holderIdentity)].join('/');
}
