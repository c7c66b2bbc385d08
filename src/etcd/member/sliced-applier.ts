import { defineLimit } from '../../base/limits.ts';
import { err, ok, type Result } from '../../base/result.ts';
import type { LeaseKeys } from '../../mvcc/auth/permission-check.ts';
import { isSingleKey } from '../../mvcc/key-range.ts';
import type { KvFormat } from '../../mvcc/kv-format.ts';
import type { Budget, Sliced } from '../../mvcc/slices.ts';
import {
  type Key,
  type KvList,
  type LeaseId,
  type MvccError,
  noLease,
  type RequestOp,
} from '../../mvcc/types.ts';
import type { Entry } from '../../raft/types.ts';
import { type EtcdError, fromMvccError } from '../errors.ts';
import type { StateMachine } from '../storage/state-machine.ts';
import { checkAllowed } from './applier.ts';
import type { Applied, Request, RequestAuth } from './request.ts';

/** A request whose cost may grow with the data. */
export type SlicedRequest = Extract<Request, { type: 'put' | 'delete-range' | 'txn' | 'lease-revoke' }>;

/** A transaction with at most this many compares and operations, each of one key, is applied at once. */
const smallTxnOpsMax = defineLimit('etcd.small-txn-operations', 8, [1, 4]);

/** Reports whether applying a request may take longer than a slice. */
export function needsSlices({ auth }: StateMachine, request: Request): request is SlicedRequest {
  const isSmall = (op: RequestOp): boolean => {
    if (op.type === 'txn') return false;
    // Attaching a key to a lease needs permission for all keys of the lease.
    if (op.type === 'put') return !auth.enabled || (op.request.lease ?? noLease) === noLease;
    return isSingleKey(op.request);
  };
  switch (request.type) {
    case 'put':
    case 'delete-range':
      return !isSmall(request);
    case 'txn': {
      const { compare, success, failure } = request.request;
      if (compare.length + success.length + failure.length > smallTxnOpsMax.value) return true;
      return !(compare.every(isSingleKey) && success.every(isSmall) && failure.every(isSmall));
    }
    default:
      return request.type === 'lease-revoke';
  }
}

/** The sliced form of `apply`. It has the same effect, and returns lists of kvs in the given format. */
export function* applyInSlices(
  state: StateMachine,
  request: SlicedRequest,
  auth: RequestAuth | undefined,
  { term: raftTerm }: Pick<Entry, 'term'>,
  format: KvFormat<KvList>,
  budget: Budget,
): Sliced<Result<Applied<Request, KvList>, EtcdError>> {
  const leases = state.auth.enabled ? yield* findForbiddenKeys(state, request, auth, budget) : state.store;
  const rejection = checkAllowed(state, request, auth, leases);
  if (rejection !== undefined) return err(rejection);
  const result = yield* dispatch(state, request, format, budget);
  if (!result.ok) return err(fromMvccError(result.error.code));
  return ok({ response: result.value ?? null, revision: state.store.revision, raftTerm });
}

/**
 * Does the long part of authorizing a request: for each lease that it names, finds the first key that the
 * caller may not write. Checking only those keys gives the same result as checking all.
 */
function* findForbiddenKeys(
  { auth: users, store }: StateMachine,
  request: SlicedRequest,
  auth: RequestAuth | undefined,
  budget: Budget,
): Sliced<LeaseKeys> {
  const forbidden = new Map<LeaseId, Key[]>();
  // This pass only collects the leases whose keys matter.
  users.checkRequest(request, auth, { leaseKeys: (id) => void forbidden.set(id, []) });
  const permissions = users.permissionsOf(auth);
  for (const [id, keys] of forbidden) {
    yield* store.visitLeaseKeys(id, budget, (key) => {
      if (keys.length === 0 && permissions.write({ key }) !== undefined) keys.push(key);
    });
  }
  return { leaseKeys: (id) => forbidden.get(id) };
}

function* dispatch(
  { store }: StateMachine,
  request: SlicedRequest,
  format: KvFormat<KvList>,
  budget: Budget,
): Sliced<Result<Applied<Request, KvList>['response'] | void, MvccError>> {
  switch (request.type) {
    case 'put':
      return store.put(request.request);
    case 'delete-range':
      return yield* store.deleteRangeInSlices(request.request, format, budget);
    case 'txn':
      return yield* store.txnInSlices(request.request, format, budget);
    case 'lease-revoke':
      return yield* store.leaseRevokeInSlices(request.id, budget);
  }
}
