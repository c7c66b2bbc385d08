/** Translates the entries of etcd's log (etcdserverpb.InternalRaftRequest) into drydock's requests. */

import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { byteStringOf, ProtoError, ProtoReader, wire } from '../../base/protobuf.ts';
import type { AuthRequest } from '../../mvcc/auth/auth-request.ts';
import { noLease, type LeaseId } from '../../mvcc/types.ts';
import { noMember } from '../../raft/types.ts';
import type { LeaseCheckpoint, Request, RequestAuth } from '../member/request.ts';
import * as pb from '../proto/rpc.ts';
import type { Alarm } from '../storage/alarms.ts';
import { memberIdOfBig } from '../wire/ids.ts';
import {
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeTxnRequest,
} from '../wire/requests.ts';

/** A change to the data, and its caller. */
export interface LoggedRequest {
  readonly request: Request;
  readonly auth: RequestAuth | undefined;
}

const headerField = 100;
/** etcd raises a shorter TTL to this when it applies a grant, with its default election timeout. */
const leaseTtlSecondsMin = 2;

/** The fields that change no data: the request's ID, reads, logins, the v2 store, and changes of the cluster. */
const ignoredFields = new Set([1, 2, 3, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302, 9900]);

const decoders: Readonly<Record<number, (bytes: Uint8Array) => Request | undefined>> = {
  4: (bytes) => ({ type: 'put', request: decodePutRequest(bytes) }),
  5: (bytes) => ({ type: 'delete-range', request: decodeDeleteRangeRequest(bytes) }),
  6: (bytes) => ({ type: 'txn', request: decodeTxnRequest(bytes) }),
  7: (bytes) => ({ type: 'compact', revision: decodeCompactionRequest(bytes).revision }),
  8: (bytes) => {
    const { ID, TTL } = pb.LeaseGrantRequest.decode(bytes);
    if (ID === noLease) return undefined;
    return { type: 'lease-grant', id: ID as LeaseId, ttlSeconds: Math.max(Number(TTL), leaseTtlSecondsMin) };
  },
  9: (bytes) => ({ type: 'lease-revoke', id: pb.LeaseRevokeRequest.decode(bytes).ID as LeaseId }),
  10: (bytes) => {
    const request = pb.AlarmRequest.decode(bytes);
    const alarm = alarmOf(request);
    const action = ([undefined, 'activate', 'deactivate'] as const)[request.action];
    return alarm && action && { type: 'alarm', action, ...alarm };
  },
  11: (bytes) => ({ type: 'lease-checkpoint', checkpoints: decodeCheckpoints(bytes) }),
  1000: () => auth({ type: 'enable' }),
  1011: () => auth({ type: 'disable' }),
  1100: (bytes) => {
    const request = pb.AuthUserAddRequest.decode(bytes);
    const noPassword = request.options?.noPassword ?? false;
    const passwordHash = noPassword ? '' : passwordHashOf(request);
    return auth({ type: 'user-add', name: request.name, passwordHash, noPassword });
  },
  1101: (bytes) => auth({ type: 'user-delete', name: pb.AuthUserDeleteRequest.decode(bytes).name }),
  1103: (bytes) => {
    const request = pb.AuthUserChangePasswordRequest.decode(bytes);
    return auth({ type: 'user-change-password', name: request.name, passwordHash: passwordHashOf(request) });
  },
  1104: (bytes) => {
    const { user, role } = pb.AuthUserGrantRoleRequest.decode(bytes);
    return auth({ type: 'user-grant-role', name: user, role });
  },
  1105: (bytes) => auth({ type: 'user-revoke-role', ...pb.AuthUserRevokeRoleRequest.decode(bytes) }),
  1200: (bytes) => auth({ type: 'role-add', name: pb.AuthRoleAddRequest.decode(bytes).name }),
  1201: (bytes) => auth({ type: 'role-delete', name: pb.AuthRoleDeleteRequest.decode(bytes).role }),
  1203: (bytes) => {
    const { name, perm } = pb.AuthRoleGrantPermissionRequest.decode(bytes);
    const permission = perm && {
      type: perm.permType,
      key: byteStringOf(perm.key),
      rangeEnd: byteStringOf(perm.rangeEnd),
    };
    return auth({ type: 'role-grant-permission', name, permission });
  },
  1204: (bytes) => {
    const { role, key, rangeEnd } = pb.AuthRoleRevokePermissionRequest.decode(bytes);
    return auth({
      type: 'role-revoke-permission',
      name: role,
      key: byteStringOf(key),
      rangeEnd: byteStringOf(rangeEnd),
    });
  },
};

/** Returns undefined for an entry that changes no data. @throws ProtoError if its effect is unknown */
export function decodeRaftRequest(data: Uint8Array): LoggedRequest | undefined {
  if (isV2Request(data)) return undefined;
  const reader = new ProtoReader(data);
  let request: Request | undefined;
  let caller: RequestAuth | undefined;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    const decode = decoders[field];
    if (decode !== undefined) request = decode(reader.bytes());
    else if (field === headerField) caller = decodeCaller(reader.message());
    else if (ignoredFields.has(field)) reader.skip();
    else throw new ProtoError(`unknown request type ${field}`);
  }
  return request && { request, auth: caller };
}

/** Returns undefined for a type of alarm that has no effect. */
export function alarmOf({
  memberID,
  alarm,
}: {
  readonly memberID: bigint;
  readonly alarm: number;
}): Alarm | undefined {
  const type = ([undefined, 'nospace', 'corrupt'] as const)[alarm];
  return type && { alarm: type, memberId: memberIdOfBig(memberID) ?? noMember };
}

/**
 * Reports whether an entry is a bare request to the v2 store, as etcd 3.5 writes to publish a member. Its second
 * field is a method such as `PUT`, and not a message.
 */
function isV2Request(data: Uint8Array): boolean {
  const reader = new ProtoReader(data);
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 2 && reader.wireType === wire.bytes) return true;
    reader.skip();
  }
  return false;
}

function decodeCaller(reader: ProtoReader): RequestAuth | undefined {
  const caller = { username: '', authRevision: 0 };
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 2) caller.username = reader.string();
    else if (field === 3) caller.authRevision = reader.int64();
    else reader.skip();
  }
  return caller.username === '' ? undefined : caller;
}

function decodeCheckpoints(bytes: Uint8Array): LeaseCheckpoint[] {
  const checkpoints: LeaseCheckpoint[] = [];
  for (const reader = new ProtoReader(bytes); reader.tag() !== 0;) {
    const inner = reader.message();
    const checkpoint = { id: noLease, remainingTtlSeconds: 0 };
    for (let field = inner.tag(); field !== 0; field = inner.tag()) {
      if (field === 1) checkpoint.id = inner.int64Big() as LeaseId;
      else if (field === 2) checkpoint.remainingTtlSeconds = inner.int64();
      else inner.skip();
    }
    checkpoints.push(checkpoint);
  }
  return checkpoints;
}

function passwordHashOf({
  password,
  hashedPassword,
}: {
  readonly password: string;
  readonly hashedPassword: string;
}): string {
  const hash = decodeBase64(hashedPassword);
  // Before 3.5, etcd logged the password itself.
  if (hash === undefined || (password !== '' && hashedPassword === ''))
    throw new ProtoError('a password has no valid hash');
  return decodeUtf8(hash);
}

function auth(request: AuthRequest): Request {
  return { type: 'auth', request };
}
