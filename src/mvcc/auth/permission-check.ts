import { isSingleKey } from '../key-range.ts';
import {
  type DeleteRangeRequest,
  type Key,
  type KeyRange,
  type LeaseId,
  noLease,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from '../types.ts';
import type { AuthRequest } from './auth-request.ts';
import type { AuthErrorCode } from './auth-types.ts';

/**
 * One user's current permissions. Each method returns an error code, or undefined if the access is allowed.
 */
export interface Permissions {
  read(range: KeyRange): AuthErrorCode | undefined;
  write(range: KeyRange): AuthErrorCode | undefined;
  /** Checks that the user has the root role. */
  admin(): AuthErrorCode | undefined;
}

/** Looks up the keys attached to a lease. Returns undefined if there is no such lease. */
export interface LeaseKeys {
  leaseKeys(id: LeaseId): readonly Key[] | undefined;
}

/**
 * The parts of a log request that matter for authorization. The types in the last group are internal, or were
 * authorized by the member that received them.
 */
export type GuardedRequest =
  | { readonly type: 'put'; readonly request: PutRequest }
  | { readonly type: 'delete-range'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest }
  | { readonly type: 'lease-revoke'; readonly id: LeaseId }
  | { readonly type: 'compact' | 'lease-grant' }
  | { readonly type: 'auth'; readonly request: AuthRequest }
  | {
      readonly type:
        | 'alarm'
        | 'cluster-version'
        | 'downgrade'
        | 'lease-checkpoint'
        | 'member-attributes'
        | 'member-update';
    };

/**
 * Authorizes a request as etcd's auth applier does (server/etcdserver/apply/apply_auth.go), including the
 * fixes of etcd 3.5.28 to 3.7.1.
 */
export function checkPermissions(
  request: GuardedRequest,
  permissions: Permissions,
  leases: LeaseKeys,
): AuthErrorCode | undefined {
  switch (request.type) {
    case 'put':
      return checkPut(request.request, permissions, leases);
    case 'delete-range':
      return checkDeleteRange(request.request, permissions);
    case 'txn':
      return checkTxn(request.request, permissions, leases);
    case 'lease-revoke':
      return checkLease(request.id, permissions, leases);
    case 'auth':
      // The caller of Authenticate has no identity yet.
      return request.request.type === 'authenticate' ? undefined : permissions.admin();
    default:
      return undefined;
  }
}

/** Authorizes the compares and the operations of both branches, before a branch is chosen. */
export function checkTxn(
  txn: TxnRequest,
  permissions: Permissions,
  leases: LeaseKeys,
): AuthErrorCode | undefined {
  for (const compare of txn.compare) {
    const denied = permissions.read(compare);
    if (denied !== undefined) return denied;
  }
  for (const op of [...txn.success, ...txn.failure]) {
    const denied = checkOp(op, permissions, leases);
    if (denied !== undefined) return denied;
  }
  return undefined;
}

/**
 * Authorizes revoking a lease or attaching a key to it, which requires write permission for all of its keys.
 */
function checkLease(id: LeaseId, permissions: Permissions, leases: LeaseKeys): AuthErrorCode | undefined {
  if (id === noLease || permissions.admin() === undefined) return undefined;
  for (const key of leases.leaseKeys(id) ?? []) {
    const denied = permissions.write({ key });
    if (denied !== undefined) return denied;
  }
  return undefined;
}

function checkOp(op: RequestOp, permissions: Permissions, leases: LeaseKeys): AuthErrorCode | undefined {
  switch (op.type) {
    case 'range':
      return permissions.read(op.request);
    case 'put':
      return checkPut(op.request, permissions, leases);
    case 'delete-range':
      return checkDeleteRange(op.request, permissions);
    case 'txn':
      return checkTxn(op.request, permissions, leases);
  }
}

function checkPut(
  request: PutRequest,
  permissions: Permissions,
  leases: LeaseKeys,
): AuthErrorCode | undefined {
  return (
    permissions.write({ key: request.key }) ??
    checkLease(request.lease ?? noLease, permissions, leases) ??
    (request.prevKv === true ? permissions.read({ key: request.key }) : undefined)
  );
}

function checkDeleteRange(request: DeleteRangeRequest, permissions: Permissions): AuthErrorCode | undefined {
  const range = isSingleKey(request) ? { key: request.key } : request;
  return permissions.write(range) ?? (request.prevKv === true ? permissions.read(range) : undefined);
}
