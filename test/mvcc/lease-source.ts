import type { Lease } from '../../src/mvcc/lease-codec.ts';
import type { LeaseSource } from '../../src/mvcc/lease-expiry.ts';

/** Returns a LeaseSource whose leases a test can change through `byId`. */
export function leaseSource(leases: readonly Lease[]): LeaseSource & { readonly byId: Map<bigint, Lease> } {
  const byId = new Map(leases.map((lease) => [lease.id as bigint, lease]));
  return { byId, lease: (id) => byId.get(id), eachLease: () => byId.values() };
}
