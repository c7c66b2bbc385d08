import { ProtoError } from '../../base/protobuf.ts';
import type { Message } from '../../grpc/message.ts';
import type { GrpcMethod, ServerCall } from '../../grpc/service.ts';
import { grpcCode, unexpectedStatus, type GrpcStatus } from '../../grpc/status.ts';
import { EtcdError, grpcCodes } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';
import type { RequestAuth } from '../member/request.ts';
import type { HeaderEncoder } from '../wire/header.ts';

/**
 * The dependencies of etcd's gRPC services. This directory has one file per service. A service decodes and
 * validates a request, calls the member, and encodes the response. The data semantics are in mvcc.
 */
export interface ServiceContext {
  readonly member: EtcdServer;
  readonly header: HeaderEncoder;
  /**
   * Identifies the caller by token or certificate. Returns undefined if the caller is anonymous or auth is
   * disabled.
   *
   * @throws EtcdError
   */
  readonly authenticate: (call: ServerCall) => RequestAuth | undefined;
  readonly options: ServiceOptions;
}

export interface ServiceOptions {
  readonly txnOpsMax: number;
  readonly requestBytesMax: number;
  readonly progressNotifyMillis: number;
}

/**
 * Converts an error to a gRPC status. An unexpected error (a bug) fails only the call that it occurred in.
 */
export function statusOf(error: unknown): GrpcStatus {
  if (error instanceof EtcdError) return { code: grpcCodes.indexOf(error.code), message: error.message };
  if (error instanceof ProtoError) {
    return { code: grpcCode.internal, message: `grpc: error unmarshalling request: ${error.message}` };
  }
  return unexpectedStatus(error);
}

/**
 * Like `statusOf`, for streaming requests, where grpc-go reports a malformed message with a different text.
 */
export function streamStatusOf(error: unknown): GrpcStatus {
  return error instanceof ProtoError
    ? { code: grpcCode.internal, message: `grpc: failed to unmarshal the received message: ${error.message}` }
    : statusOf(error);
}

/**
 * Builds a unary method. `handle` returns the response or a promise of it, throws, or returns nothing and
 * replies itself.
 */
export function unary(
  handle: (request: Uint8Array, call: ServerCall) => Promise<Message> | Uint8Array | void,
): GrpcMethod {
  return {
    handle(request, call) {
      try {
        const response = handle(request, call);
        if (response === undefined) return;
        if (response instanceof Uint8Array) call.reply(response);
        else {
          response.then(
            (message) => call.reply(message),
            (error: unknown) => call.fail(statusOf(error)),
          );
        }
      } catch (error) {
        call.fail(statusOf(error));
      }
    },
  };
}
