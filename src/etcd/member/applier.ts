import { unreachable } from '../../base/assert.ts';
import { err, ok, type Result } from '../../base/result.ts';
import type { LeaseKeys } from '../../mvcc/auth/permission-check.ts';
import type { MvccError } from '../../mvcc/types.ts';
import type { Entry, Index } from '../../raft/types.ts';
import {
  corruptError,
  fromAuthError,
  fromMembershipError,
  fromMvccError,
  noSpaceError,
  type EtcdError,
} from '../errors.ts';
import type { Applied, Request, RequestAuth } from './request.ts';
import type { StateMachine } from '../storage/state-machine.ts';

/**
 * Applies one committed request to the state machine. Every member runs this on the same requests in the same
 * order, so it must depend only on its arguments, and not on the clock, randomness or the member's identity.
 */
export function apply(
  state: StateMachine,
  request: Request,
  auth: RequestAuth | undefined,
  { index, term: raftTerm }: Pick<Entry, 'index' | 'term'>,
): Result<Applied, EtcdError> {
  const rejection = checkAllowed(state, request, auth, state.store);
  if (rejection !== undefined) return err(rejection);
  const result = dispatch(state, request, index);
  return result.ok ? ok({ response: result.value, revision: state.store.revision, raftTerm }) : result;
}

/**
 * Returns the error if an alarm or a missing permission forbids the request at apply time (etcd's corrupt,
 * quota and auth appliers).
 */
export function checkAllowed(
  { alarms, auth: users }: StateMachine,
  request: Request,
  auth: RequestAuth | undefined,
  leases: LeaseKeys,
): EtcdError | undefined {
  // Alarm requests are always allowed, so that an alarm can be disarmed.
  if (request.type === 'alarm' || isInternal(request)) return undefined;
  if (alarms.raised('corrupt') && touchesData(request)) return corruptError();
  const denied = users.checkRequest(request, auth, leases);
  if (denied !== undefined) return fromAuthError(denied);
  return alarms.raised('nospace') && consumesQuota(request) ? noSpaceError() : undefined;
}

/** Reports whether the members themselves propose this request type. Such requests need no permission. */
function isInternal({ type }: Request): boolean {
  return type === 'member-attributes' || type === 'cluster-version' || type === 'lease-checkpoint';
}

/** Reports whether etcd's corrupt applier rejects the request. Users and members can still be managed. */
function touchesData({ type }: Request): boolean {
  switch (type) {
    case 'put':
    case 'delete-range':
    case 'txn':
    case 'compact':
    case 'lease-grant':
    case 'lease-revoke':
      return true;
    default:
      return false;
  }
}

/** Reports whether the request counts against the quota. Only puts and lease grants do. */
export function consumesQuota(request: Request): boolean {
  switch (request.type) {
    case 'put':
    case 'lease-grant':
      return true;
    case 'txn':
      return [...request.request.success, ...request.request.failure].some(
        (op) =>
          op.type === 'put' || (op.type === 'txn' && consumesQuota({ type: 'txn', request: op.request })),
      );
    default:
      return false;
  }
}

function dispatch(
  state: StateMachine,
  request: Request,
  index: Index,
): Result<Applied['response'], EtcdError> {
  const { store, membership, alarms, auth } = state;
  switch (request.type) {
    case 'put':
      return fromStore(store.put(request.request));
    case 'delete-range':
      return fromStore(store.deleteRange(request.request));
    case 'txn':
      return fromStore(store.txn(request.request));
    case 'compact':
      return withoutResponse(store.compact(request.revision));
    case 'lease-grant':
      return withoutResponse(store.leaseGrant(request.id, request.ttlSeconds));
    case 'lease-revoke':
      return withoutResponse(store.leaseRevoke(request.id));
    case 'lease-checkpoint':
      for (const { id, remainingTtlSeconds } of request.checkpoints) {
        store.leaseCheckpoint(id, remainingTtlSeconds);
      }
      return ok(null);
    case 'alarm':
      if (request.action === 'activate') alarms.activate(request.alarm, request.memberId);
      else alarms.deactivate(request.alarm, request.memberId);
      return ok(null);
    case 'auth': {
      const result = auth.apply(request.request, index);
      return result.ok ? result : err(fromAuthError(result.error));
    }
    case 'member-attributes':
      membership.setAttributes(request.memberId, request.name, request.clientUrls);
      return ok(null);
    case 'member-update': {
      const checked = membership.checkUpdate(request.memberId, request.peerUrls);
      if (!checked.ok) return err(fromMembershipError(checked.error));
      membership.update(request.memberId, request.peerUrls);
      return ok(null);
    }
    case 'cluster-version':
      membership.setVersion(request.version);
      return ok(null);
    case 'downgrade':
      membership.setDowngrade(request.downgrade);
      return ok(null);
    default:
      return unreachable(request);
  }
}

function fromStore<T>(result: Result<T, MvccError>): Result<T, EtcdError> {
  return result.ok ? result : err(fromMvccError(result.error.code));
}

function withoutResponse(result: Result<unknown, MvccError>): Result<null, EtcdError> {
  return result.ok ? ok(null) : err(fromMvccError(result.error.code));
}
