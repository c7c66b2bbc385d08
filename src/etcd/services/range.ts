import type { Message } from '../../grpc/message.ts';
import type { ServerCall } from '../../grpc/service.ts';
import { EncodedKvs, responseBytesMax } from '../../mvcc/kv-format.ts';
import { checkRange } from '../../mvcc/request-check.ts';
import type { Budget, Sliced } from '../../mvcc/slices.ts';
import type { RangeRuns } from '../../mvcc/types.ts';
import { EtcdError, fromMvccError, notSupportedForLearnerError, throwIfDenied } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';
import type { RequestAuth } from '../member/request.ts';
import { decodeRangeRequest, type RangeCall } from '../wire/requests.ts';
import { encodeRangeResponse, encodeRangeRuns } from '../wire/responses.ts';
import { requireLeader } from './leader.ts';
import type { ServiceContext } from './service.ts';
import { currentHeader } from './unary-method.ts';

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
 * Reads a single key and encodes the RangeResponse.
 *
 * @throws EtcdError if permission is denied or the revision is unavailable
 */
export function serveKey(
  { member, header }: ServiceContext,
  auth: RequestAuth | undefined,
  request: RangeCall,
): Message {
  checkAccess(member, auth, request);
  const result = member.store.rangeRecords(request);
  if (!result.ok) throw fromMvccError(result.error.code);
  return encodeRangeResponse(header, currentHeader(member), result.value);
}

/** Like `serveKey`, for a range of keys. The header has the revision at which the read started. */
export function* serveRange(
  { member, header }: ServiceContext,
  auth: RequestAuth | undefined,
  request: RangeCall,
  budget: Budget,
): Sliced<Message> {
  const fields = currentHeader(member);
  return encodeRangeRuns(header, fields, yield* readRuns(member, auth, request, budget));
}

/** Reads a range as encoded runs. @throws EtcdError if permission is denied or the revision is unavailable */
export function* readRuns(
  member: EtcdServer,
  auth: RequestAuth | undefined,
  request: RangeCall,
  budget: Budget,
): Sliced<RangeRuns> {
  checkAccess(member, auth, request);
  const result = yield* member.store.rangeInSlices(request, new EncodedKvs(), budget);
  if (!result.ok) throw fromMvccError(result.error.code);
  const { kvs, count, more } = result.value;
  return { runs: kvs.runs, length: kvs.length, kvCount: kvs.kvCount, lastKey: kvs.lastKey, count, more };
}

/** Returns `message` if gRPC can send it. @throws EtcdError with grpc-go's text */
export function requireSendable(message: Message): Message {
  if (message.length <= responseBytesMax) return message;
  throw new EtcdError(
    'resource-exhausted',
    `grpc: trying to send message larger than max (${message.length} vs. ${responseBytesMax})`,
  );
}

function checkAccess({ auth: users }: EtcdServer, auth: RequestAuth | undefined, request: RangeCall): void {
  throwIfDenied(users.checkRead(request, auth));
}
