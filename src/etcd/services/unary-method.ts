import { concatBytes } from '../../base/bytes.ts';
import type { GrpcMethod, ServerCall } from '../../grpc/service.ts';
import type { Message } from '../../grpc/message.ts';
import type { MessageType } from '../../grpc/message-type.ts';
import { RunWriter } from '../../mvcc/kv-format.ts';
import type { Sliced } from '../../mvcc/slices.ts';
import { notSupportedForLearnerError } from '../errors.ts';
import type { HeaderFields } from '../wire/responses.ts';
import { requireLeader } from './leader.ts';
import { type ServiceContext, unary } from './service.ts';

/**
 * A method's result: the response fields other than the header, and the header's values if they are not the
 * current ones.
 */
export interface MethodResult<T> {
  readonly body?: Partial<T>;
  readonly header?: HeaderFields;
}

/**
 * Builds a unary method that uses the table-driven codecs, for calls off the hot path. Learners reject it.
 */
export function tableMethod<Q extends object, S extends object>(
  context: ServiceContext,
  request: MessageType<Q>,
  response: MessageType<S>,
  handle: (request: Q, call: ServerCall) => Promise<MethodResult<S>>,
): GrpcMethod {
  return unary((bytes, call) => {
    const decoded = request.decode(bytes);
    requireServing(context, call);
    return handle(decoded, call).then((result) => encodeResult(context, response, result));
  });
}

/** @throws EtcdError if this member is a learner, or the client requires a leader and there is none */
export function requireServing({ member }: ServiceContext, call: ServerCall): void {
  if (member.learner) throw notSupportedForLearnerError();
  requireLeader(member, call);
}

/** Encodes a response with its header, which is field 1 of every response. */
export function encodeResult<S extends object>(
  { member, header }: ServiceContext,
  response: MessageType<S>,
  { body, header: fields }: MethodResult<S>,
): Uint8Array {
  const { revision, raftTerm } = fields ?? currentHeader(member);
  return concatBytes([header.headerOnly(revision, raftTerm), response.encode(body ?? {})]);
}

/** Returns a response that consists of `head` and the repeated field `field`, whose elements `list` adds. */
export function* encodeList(
  head: Uint8Array,
  field: number,
  list: (add: (element: Uint8Array) => void) => Sliced<void>,
): Sliced<Message> {
  const pieces = [head];
  const writer = new RunWriter(field, (run) => void pieces.push(run));
  yield* list((element) => writer.add(element));
  writer.flush();
  return { pieces, length: pieces.reduce((sum, piece) => sum + piece.length, 0) };
}

export function currentHeader(member: ServiceContext['member']): HeaderFields {
  return { revision: member.store.revision, raftTerm: member.term };
}
