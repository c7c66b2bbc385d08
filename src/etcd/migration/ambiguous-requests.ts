import type { AuthStore } from '../../mvcc/auth/auth-store.ts';
import type { LeaseKeys } from '../../mvcc/auth/permission-check.ts';
import type { RequestOp } from '../../mvcc/types.ts';
import type { LoggedRequest } from './raft-requests.ts';

/**
 * Reports whether some releases of etcd permit a logged request and others deny it. Early patch releases of 3.5 and
 * 3.6 do not authorize nested transactions, or the lease and the previous value of a put in a transaction. etcd's
 * files have neither its patch release nor the outcome of a request.
 */
export function isAmbiguous({ request, auth }: LoggedRequest, users: AuthStore, leases: LeaseKeys): boolean {
  if (request.type !== 'txn' || users.checkRequest(request, auth, leases) === undefined) return false;
  const { compare, success, failure } = request.request;
  const checked = { compare, success: success.flatMap(checkedPart), failure: failure.flatMap(checkedPart) };
  return users.checkRequest({ type: 'txn', request: checked }, auth, leases) === undefined;
}

/** Returns the part of an operation that every release authorizes. */
function checkedPart(op: RequestOp): readonly RequestOp[] {
  if (op.type === 'txn') return [];
  return [
    op.type === 'put' ? { type: 'put', request: { key: op.request.key, value: op.request.value } } : op,
  ];
}
