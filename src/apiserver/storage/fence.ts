import { badRequest, conflict } from '../../api/meta/errors.ts';
import { fencingTokenOf } from '../../api/meta/fencing-token.ts';
import type { FencingToken } from '../../api/meta/fencing-token.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { encodeUtf8, equalBytes } from '../../base/bytes.ts';
import type { Compare, Key, KeyValue } from '../../etcd/client/client.ts';
import type { RegistryHooks } from './claims.ts';
import type { Claim } from './claims.ts';

/**
 * A fencing token that a write is conditional on. A leader can be replaced while one of its writes is in
 * flight or held in a paused API server, so a Lease alone does not prevent late writes.
 *
 * The current token is therefore stored in a key that is written in the same transaction as the Lease. The
 * transaction of a write that carries a token compares that key. Writes without a token are not checked.
 */
export interface Fence {
  readonly key: Key;
  readonly value: Uint8Array;
  /** The name of the Lease. */
  readonly name: string;
}

const fencesPrefix = '/registry/leaseturns/';

/** Parses the token that a client sent in `fencingTokenHeader`. Throws ApiError BadRequest. */
export function fenceOf(token: FencingToken): Fence {
  const [namespace, name, transitions, holder] = token.split('/');
  if (!namespace || !name || !transitions || !holder) {
    throw badRequest(
      `invalid fencing token ${JSON.stringify(token)}: expected NAMESPACE/NAME/TRANSITIONS/HOLDER`,
    );
  }
  return { key: `${fencesPrefix}${namespace}/${name}`, value: encodeValue(token), name };
}

export function fenceCompare({ key, value }: Fence): Compare {
  return { key, target: 'value', result: 'equal', value };
}

/**
 * Throws ApiError Conflict if the stored token differs from the fence. Call it after a transaction has
 * failed.
 */
export function checkFence({ name, value }: Fence, found: KeyValue | undefined): void {
  if (found !== undefined && equalBytes(found.value, value)) return;
  const leases = { group: 'coordination.k8s.io', resource: 'leases' };
  throw conflict(leases, name, 'the write belongs to a leadership term that has ended');
}

/**
 * Maintains the fencing key of leader election Leases. Node Leases have no `leaseTransitions` and get no key.
 */
export const leaseHooks: RegistryHooks = {
  allocate: (object) => Promise.resolve({ object, claims: { set: fenceClaimsOf(object) } }),
  release: (object) => ({ free: fenceClaimsOf(object).map(({ key }) => key) }),
};

function fenceClaimsOf(object: ApiObject): readonly Claim[] {
  const lease = object as Lease;
  if (lease.spec?.leaseTransitions === undefined) return [];
  const { namespace, name } = lease.metadata;
  return [{ key: `${fencesPrefix}${namespace}/${name}`, value: fencingTokenOf(lease) }];
}

/** Encodes a token in the same way as the value of a claim. */
function encodeValue(token: FencingToken): Uint8Array {
  return encodeUtf8(JSON.stringify(token));
}
