import type { Lease } from '../types/coordination.ts';

/**
 * Identifies one leadership term, which lasts until the Lease names another holder or none. The wire format
 * is `NAMESPACE/NAME/TRANSITIONS/HOLDER`.
 */
export type LeaseTurn = string;

/**
 * Header that carries the writer's fencing token. The API server rejects the write if that leadership term
 * has ended.
 */
export const leaseTurnHeader = 'drydock-lease-turn';

export function leaseTurnOf({ metadata, spec }: Lease): LeaseTurn {
  const { holderIdentity = '', leaseTransitions = 0 } = spec;
  return [metadata.namespace, metadata.name, leaseTransitions, encodeURIComponent(holderIdentity)].join('/');
}
