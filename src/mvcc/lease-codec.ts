/** The backend's named values that hold leases. */

import { ProtoReader, ProtoWriter } from '../base/protobuf.ts';
import type { LeaseId } from './types.ts';

/** The replicated state of a lease. It has no expiry time, which only the leader tracks (LeaseExpiry). */
export interface Lease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint. 0 means the full TTL. */
  readonly remainingTtlSeconds: number;
}

export const leasePrefix = 'lease/';
const writer = new ProtoWriter();

export function leaseName(id: LeaseId): string {
  return leasePrefix + BigInt.asUintN(64, id).toString(16);
}

export function encodeLease({ ttlSeconds, remainingTtlSeconds }: Lease): Uint8Array {
  writer.int(1, ttlSeconds);
  writer.int(2, remainingTtlSeconds);
  return writer.finish();
}

export function decodeLeaseId(name: string): LeaseId {
  return BigInt.asIntN(64, BigInt(`0x${name.slice(leasePrefix.length)}`)) as LeaseId;
}

export function compareLeaseIds(a: LeaseId, b: LeaseId): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

export function decodeLease(name: string, value: Uint8Array): Lease {
  const reader = new ProtoReader(value);
  const lease = { id: decodeLeaseId(name), ttlSeconds: 0, remainingTtlSeconds: 0 };
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) lease.ttlSeconds = reader.int64();
    else if (field === 2) lease.remainingTtlSeconds = reader.int64();
    else reader.skip();
  }
  return lease;
}
