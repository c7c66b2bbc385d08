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
 * Fencing. A leader may be replaced while a write of its is on the way, or waits in an API server that is paused: the Lease alone
 * keeps nobody from writing late. So whose turn it is stands in a key beside the lease, written by the same transaction, and the
 * transaction of a write that names its turn compares that key. A client that names none is asked nothing.
 */
export interface Fence {
  readonly key: Key;
  readonly value: Uint8Array;
  /** Of the lease. */
  readonly name: string;
}

const fencesPrefix = '/registry/leaseturns/';

/** Of what a client said in the header `leaseTurnHeader`. @throws ApiError BadRequest */
export function fenceOf(turn: FencingToken): Fence {
  const [namespace, name, transitions, holder] = turn.split('/');
  if (!namespace || !name || !transitions || !holder) {
    throw badRequest(`no turn of a lease: ${JSON.stringify(turn)}; NAMESPACE/NAME/TRANSITIONS/HOLDER is one`);
  }
  return { key: `${fencesPrefix}${namespace}/${name}`, value: encodeValue(turn), name };
}

export function holds({ key, value }: Fence): Compare {
  return { key, target: 'value', result: 'equal', value };
}

/** After a transaction has failed. @throws ApiError Conflict when it is somebody else's turn */
export function checkTurn({ name, value }: Fence, found: KeyValue | undefined): void {
  if (found !== undefined && equalBytes(found.value, value)) return;
  const leases = { group: 'coordination.k8s.io', resource: 'leases' };
  throw conflict(leases, name, 'the write belongs to a turn of its leader that is over');
}

/** Elections count their transitions; the leases of nodes do not, and nobody writes in their name. */
export const leaseHooks: RegistryHooks = {
  allocate: (object) => Promise.resolve({ object, claims: { set: turnsOf(object) } }),
  release: (object) => ({ free: turnsOf(object).map(({ key }) => key) }),
};

function turnsOf(object: ApiObject): readonly Claim[] {
  const lease = object as Lease;
  if (lease.spec?.leaseTransitions === undefined) return [];
  const { namespace, name } = lease.metadata;
  return [{ key: `${fencesPrefix}${namespace}/${name}`, value: fencingTokenOf(lease) }];
}

/** As claims are written. */
function encodeValue(turn: FencingToken): Uint8Array {
  return encodeUtf8(JSON.stringify(turn));
}
