import type { Identity } from '../platform/network.ts';
import type { Message } from './message.ts';
import type { Metadata } from './metadata.ts';
import type { GrpcStatus } from './status.ts';

/** A server's methods by path, such as `/etcdserverpb.KV/Range`. */
export type GrpcMethods = ReadonlyMap<string, GrpcMethod>;

export type GrpcMethod = UnaryMethod | StreamingMethod;

/** A method with one request and one response. */
export interface UnaryMethod {
  /**
   * Handles a request, and must eventually call `call.reply` or `call.fail` exactly once. `request` is a view
   * of a socket read of up to 64 KiB. It stays valid, but should be copied if it is retained for long.
   */
  handle(request: Uint8Array, call: ServerCall): void;
}

/** A method with an ordered stream of messages in each direction. */
export interface StreamingMethod {
  /** Starts a call. It ends with either one `call.end` by the method or the `cancelled` event. */
  open(call: ServerCall): CallEvents;
}

/** The events of a streaming call on the server. None is delivered after `call.end` or `cancelled`. */
export interface CallEvents {
  /** Receives the next message, which is a view like the request of a unary call. */
  message(bytes: Uint8Array): void;
  /** Called when the client has finished sending. */
  halfClosed(): void;
  /** Called last if the stream is reset, the connection is lost or the deadline passes. */
  cancelled(reason: string): void;
  /** Called when the queue has room again after `send` returned false. */
  drained(): void;
}

/** The server side of a call. Anything sent after the call has ended or was cancelled is dropped. */
export interface ServerCall {
  readonly path: string;
  readonly metadata: Metadata;
  /** The verified client certificate's subject. */
  readonly identity: Identity | undefined;
  readonly remoteHost: string;
  /**
   * The call's deadline on the `clock.monotonicMillis` scale. The call is then cancelled with
   * DEADLINE_EXCEEDED.
   */
  readonly deadlineMillis: number | undefined;
  readonly cancelled: boolean;
  /** For unary calls, called once if the call is cancelled before its response. */
  onCancelled: ((reason: string) => void) | undefined;
  /** Sends the response message and the OK status. */
  reply(message: Message): void;
  /** Ends the call with an error. `code` must not be OK. */
  fail(status: GrpcStatus): void;
  /**
   * Sends or queues one message of a stream. Returns false once 1 MiB is queued for a slow client, or
   * less if many are slow. The caller should then wait for `drained`, which fires when the queue is empty.
   * Otherwise only UnreadResponses bounds the queue.
   */
  send(message: Message): boolean;
  /**
   * Calls `respond`, which builds a response that may be large, at once or when the client has read enough of
   * its earlier ones. It is also called if the call is cancelled meanwhile.
   */
  whenSendable?(respond: () => void): void;
  /** Whether a large response should not be built now, because too many earlier ones are unread. */
  readonly isCongested?: boolean;
  /** The bytes that are queued and not yet written to the connection. */
  readonly queuedBytes: number;
  /** Ends a stream after its queued messages. The status defaults to OK. */
  end(status?: GrpcStatus): void;
}
