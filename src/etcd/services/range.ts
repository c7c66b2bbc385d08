import type { Result } from '../../base/result.ts';
import type { Message } from '../../grpc/message.ts';
import type { ServerCall } from '../../grpc/service.ts';
import { isSingleKey } from '../../mvcc/key-range.ts';
import { checkRange } from '../../mvcc/request-check.ts';
import type { MvccError, RangeRecords, RangeRuns } from '../../mvcc/types.ts';
import { fromAuthError, fromMvccError, notSupportedForLearnerError } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';
import type { RequestAuth } from '../member/request.ts';
import { decodeRangeRequest, type RangeCall } from '../wire/requests.ts';
import { encodeRangeResponse, encodeRangeRuns } from '../wire/responses.ts';
import { requireLeader } from './leader.ts';
import type { ServiceContext } from './service.ts';

/**
 * Decodes a RangeRequest and makes the checks that do not depend on the store.
 *
 * @throws EtcdError, ProtoError
 */
export function decodeCheckedRange(member: EtcdServer, bytes: Uint8Array, call: ServerCall): RangeCall {
  const request = decodeRangeRequest(bytes);
  const invalid = checkRange(request);
  if (invalid !== undefined) throw fromMvccError(invalid);
  if (member.learner && request.serializable !== true) throw notSupportedForLearnerError();
  requireLeader(member, call);
  return request;
}

/**
 * Serves a range and encodes the RangeResponse.
 *
 * @throws EtcdError if permission is denied or the revision is unavailable
 */
export function serveRange(
  { member, header }: ServiceContext,
  auth: RequestAuth | undefined,
  request: RangeCall,
): Message {
  const fields = { revision: member.store.revision, raftTerm: member.term };
  if (!isSingleKey(request)) return encodeRangeRuns(header, fields, readRuns(member, auth, request));
  checkAccess(member, auth, request);
  return encodeRangeResponse(header, fields, valueOf(member.store.rangeRecords(request)));
}

/** Reads a range as encoded runs. @throws EtcdError if permission is denied or the revision is unavailable */
export function readRuns(member: EtcdServer, auth: RequestAuth | undefined, request: RangeCall): RangeRuns {
  checkAccess(member, auth, request);
  return valueOf(member.store.rangeRuns(request));
}

function checkAccess({ auth: users }: EtcdServer, auth: RequestAuth | undefined, request: RangeCall): void {
  const denied = users.checkRead(request, auth);
  if (denied !== undefined) throw fromAuthError(denied);
}

function valueOf<T extends RangeRecords | RangeRuns>(result: Result<T, MvccError>): T {
  if (!result.ok) throw fromMvccError(result.error.code);
  return result.value;
}
