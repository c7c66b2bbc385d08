import { leaderChangedMessage } from '../base/leader-changed.ts';
import type { AuthErrorCode } from '../mvcc/auth/auth-types.ts';
import type { MvccErrorCode } from '../mvcc/types.ts';
import type { MembershipError } from './membership/membership.ts';

/** gRPC's status codes by number (grpc.io, "Status codes"). */
export const grpcCodes = [
  'ok',
  'canceled',
  'unknown',
  'invalid-argument',
  'deadline-exceeded',
  'not-found',
  'already-exists',
  'permission-denied',
  'resource-exhausted',
  'failed-precondition',
  'aborted',
  'out-of-range',
  'unimplemented',
  'internal',
  'unavailable',
  'data-loss',
  'unauthenticated',
] as const;

export type GrpcCode = Exclude<(typeof grpcCodes)[number], 'ok'>;

/** A rejected or failed etcd call. `message` is etcd's exact text, because clients match on it. */
export class EtcdError extends Error {
  override readonly name = 'EtcdError';
  readonly code: GrpcCode;

  constructor(code: GrpcCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** Reports whether the request may have taken effect despite the error. */
  get outcomeUnknown(): boolean {
    return this.code === 'unavailable' || this.code === 'deadline-exceeded' || this.code === 'unknown';
  }
}

const mvccErrors: Record<MvccErrorCode, readonly [GrpcCode, string]> = {
  'key-not-provided': ['invalid-argument', 'etcdserver: key is not provided'],
  'key-not-found': ['invalid-argument', 'etcdserver: key not found'],
  'invalid-sort': ['invalid-argument', 'etcdserver: invalid sort option'],
  'value-provided': ['invalid-argument', 'etcdserver: value is provided'],
  'lease-provided': ['invalid-argument', 'etcdserver: lease is provided'],
  'too-many-ops': ['invalid-argument', 'etcdserver: too many operations in txn request'],
  'duplicate-key': ['invalid-argument', 'etcdserver: duplicate key given in txn request'],
  compacted: ['out-of-range', 'etcdserver: mvcc: required revision has been compacted'],
  'future-revision': ['out-of-range', 'etcdserver: mvcc: required revision is a future revision'],
  'lease-not-found': ['not-found', 'etcdserver: requested lease not found'],
  'lease-exists': ['failed-precondition', 'etcdserver: lease already exists'],
  'lease-ttl-too-large': ['out-of-range', 'etcdserver: too large lease TTL'],
};

/** Returns the error for a cancelled call. The client has gone and never receives it. */
export function canceledError(): EtcdError {
  return new EtcdError('canceled', 'context canceled');
}

/** Converts an mvcc error code to the error that etcd returns. */
export function fromMvccError(code: MvccErrorCode): EtcdError {
  return new EtcdError(...mvccErrors[code]);
}

const membershipErrors: Record<MembershipError, readonly [GrpcCode, string]> = {
  'member-exists': ['failed-precondition', 'etcdserver: member ID already exist'],
  'peer-url-exists': ['failed-precondition', 'etcdserver: Peer URLs already exists'],
  'member-not-found': ['not-found', 'etcdserver: member not found'],
  // etcd also reports a removed member as not found.
  'member-removed': ['not-found', 'etcdserver: member not found'],
  'last-voter': ['unknown', 'etcdserver: re-configuration failed due to not enough started members'],
  'not-a-learner': ['failed-precondition', 'etcdserver: can only promote a learner member'],
  'too-many-learners': ['failed-precondition', 'etcdserver: too many learner members in cluster'],
};

export function fromMembershipError(error: MembershipError): EtcdError {
  return new EtcdError(...membershipErrors[error]);
}

const authErrors: Record<AuthErrorCode, readonly [GrpcCode, string]> = {
  'root-user-not-found': ['failed-precondition', 'etcdserver: root user does not exist'],
  'root-role-not-granted': ['failed-precondition', 'etcdserver: root user does not have root role'],
  'user-exists': ['failed-precondition', 'etcdserver: user name already exists'],
  'user-name-empty': ['invalid-argument', 'etcdserver: user name is empty'],
  'user-not-found': ['failed-precondition', 'etcdserver: user name not found'],
  'role-exists': ['failed-precondition', 'etcdserver: role name already exists'],
  'role-name-empty': ['invalid-argument', 'etcdserver: role name is empty'],
  'role-not-found': ['failed-precondition', 'etcdserver: role name not found'],
  'role-not-granted': ['failed-precondition', 'etcdserver: role is not granted to the user'],
  'permission-not-given': ['invalid-argument', 'etcdserver: permission not given'],
  'permission-not-granted': ['failed-precondition', 'etcdserver: permission is not granted to the role'],
  'permission-denied': ['permission-denied', 'etcdserver: permission denied'],
  'authentication-failed': [
    'invalid-argument',
    'etcdserver: authentication failed, invalid user ID or password',
  ],
  // etcd has no wire error for this case, so clients see its internal message.
  'password-for-no-password-user': [
    'unknown',
    'auth: authentication failed, password was given for no password user',
  ],
  'auth-not-enabled': ['failed-precondition', 'etcdserver: authentication is not enabled'],
  'auth-revision-old': ['invalid-argument', 'etcdserver: revision of auth store is old'],
  'auth-token-invalid': ['unauthenticated', 'etcdserver: invalid auth token'],
  'auth-management-invalid': ['invalid-argument', 'etcdserver: invalid auth management'],
};

export function fromAuthError(code: AuthErrorCode): EtcdError {
  return new EtcdError(...authErrors[code]);
}

/** Returns a factory instead of a shared instance, so that each error has its own stack trace. */
/** Throws the error of a failed permission check. */
export function throwIfDenied(code: AuthErrorCode | undefined): void {
  if (code !== undefined) throw fromAuthError(code);
}

const errorFactory = (code: GrpcCode, message: string) => (): EtcdError => new EtcdError(code, message);

export const noLeaderError = errorFactory('unavailable', 'etcdserver: no leader');
export const leaderChangedError = errorFactory('unavailable', leaderChangedMessage);
export const stoppedError = errorFactory('unavailable', 'etcdserver: server stopped');
export const timeoutError = errorFactory('unavailable', 'etcdserver: request timed out');
export const unhealthyError = errorFactory('unavailable', 'etcdserver: unhealthy cluster');
/** etcd 3.5 and 3.6 map these errors to no gRPC status, so they are `unknown` on the wire. */
export const tooManyRequestsError = errorFactory('unknown', 'etcdserver: too many requests');
export const notEnoughStartedMembersError = errorFactory(...membershipErrors['last-voter']);
export const leaderTransferTimeoutError = errorFactory(
  'unknown',
  'etcdserver: request timed out, leader transfer took too long',
);
export const requestTooLargeError = errorFactory('invalid-argument', 'etcdserver: request is too large');
export const badMemberUrlsError = errorFactory(
  'invalid-argument',
  'etcdserver: given member URLs are invalid',
);
export const learnerNotReadyError = errorFactory(
  'failed-precondition',
  'etcdserver: can only promote a learner member which is in sync with leader',
);
export const notSupportedForLearnerError = errorFactory(
  'failed-precondition',
  'etcdserver: rpc not supported for learner',
);
export const notLeaderError = errorFactory('failed-precondition', 'etcdserver: not leader');
export const badTransfereeError = errorFactory('failed-precondition', 'etcdserver: bad leader transferee');
export const noSpaceError = errorFactory('resource-exhausted', 'etcdserver: mvcc: database space exceeded');
export const corruptError = errorFactory('data-loss', 'etcdserver: corrupt cluster');
export const clusterVersionUnavailableError = errorFactory(
  'failed-precondition',
  'etcdserver: cluster version not found during downgrade',
);
export const badDowngradeVersionFormatError = errorFactory(
  'invalid-argument',
  'etcdserver: wrong downgrade target version format',
);
export const badDowngradeVersionError = errorFactory(
  'invalid-argument',
  'etcdserver: invalid downgrade target version',
);
export const downgradeInProgressError = errorFactory(
  'failed-precondition',
  'etcdserver: cluster has a downgrade job in progress',
);
export const noDowngradeError = errorFactory('failed-precondition', 'etcdserver: no inflight downgrade job');

/** Starts with etcd's message for the NOSPACE alarm, so that tools that search for it still match. */
export function noMemoryError(member: string, usedBytes: number, quotaBytes: number): EtcdError {
  const [used, quota] = [usedBytes, quotaBytes].map((bytes) => Math.round(bytes / 2 ** 20));
  const { code, message } = noSpaceError();
  return new EtcdError(
    code,
    `${message}: keys, revisions and leases take ${used} MiB of memory on member ${member}, whose memory quota is ${quota} MiB; delete keys, compact and disarm the alarm, or give the member more memory`,
  );
}
