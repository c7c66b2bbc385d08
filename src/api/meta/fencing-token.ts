import type { Lease } from '../types/coordination.ts';

/**
 * Identifies one leadership term, which lasts until the Lease names another holder or none. The wire format
 * is `NAMESPACE/NAME/TRANSITIONS/HOLDER`.
 */
export type FencingToken = string;

/**
 * Header that carries the writer's fencing token. The API server rejects the write if that leadership term
 * has ended.
 */
export const fencingTokenHeader = 'drydock-lease-turn';

export function fencingTokenOf({ metadata, spec }: Lease): FencingToken {
  const { holderIdentity = '', leaseTransitions = 0 } = spec;
  return [metadata.namespace, metadata.name, leaseTransitions, encodeURIComponent(holderIdentity)].join('/');
}
