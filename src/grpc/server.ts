import type { Timer } from '../platform/clock.ts';
import type { HttpHandler } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { errorCode } from './frame.ts';
import { encodeHeaders } from './hpack-encoder.ts';
import { Http2Connection, type Http2Events } from './http2-connection.ts';
import type { Http2Stream, StreamOwner } from './http2-stream.ts';
import { HttpExchange, type HttpService } from './http-exchange.ts';
import { Keepalive, PingEnforcement, type KeepaliveOptions } from './keepalive.ts';
import type { HeaderBlock } from './header-block.ts';
import { requestHead, type RequestHead } from './request-head.ts';
import { StreamCall, type CallContext } from './server-call.ts';
import type { GrpcMethod, GrpcMethods } from './service.ts';
import { encodeStatusMessage, grpcCode, type GrpcStatus } from './status.ts';
import type { UnreadResponses } from './unread-responses.ts';
import { UnfinishedBodies } from '../platform/unfinished-bodies.ts';

/** etcd's limit: 1.5 MiB for the request plus 512 KiB of overhead. */
const messageBytesMaxDefault = 2_097_152;

export interface GrpcServerOptions {
  readonly methods: GrpcMethods;
  /** Handles requests that are not gRPC. If unset, they get status 415, as in grpc-go. */
  readonly http?: HttpHandler;
  /** Applies to `http`. See HttpServeOptions. */
  readonly reportsLargeBodies?: boolean | undefined;
  /** Maximum size of a request message. Larger ones fail with RESOURCE_EXHAUSTED. Defaults to 2 MiB. */
  readonly messageBytesMax?: number;
  readonly keepalive?: KeepaliveOptions;
  /** Maximum number of concurrent streams per connection. Defaults to 4096. */
  readonly streamsMax?: number;
  /** Bounds the responses that clients have not read. If unset, only the methods' backpressure does. */
  readonly unread?: UnreadResponses;
}

/** A gRPC server over byte streams. Pass `accept` to `Http.serve` or `Streams.listen`. */
export class GrpcServer {
  readonly #platform: Platform;
  readonly #options: GrpcServerOptions;
  readonly #context: CallContext;
  readonly #http: HttpService | undefined;
  readonly #services: ReadonlySet<string>;
  readonly #connections = new Set<Http2Connection>();
  #watched: StreamCall[] = [];
  #whenIdle: (() => void) | undefined;
  #draining = false;

  constructor(platform: Platform, options: GrpcServerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#services = new Set([...options.methods.keys()].map((path) => splitPath(path)?.service ?? ''));
    const { containment } = platform;
    const { http, reportsLargeBodies = false } = options;
    this.#http = http && {
      handle: http,
      containment,
      reportsLargeBodies,
      unfinished: new UnfinishedBodies(),
    };
    this.#context = {
      containment,
      clock: platform.clock,
      messageBytesMax: options.messageBytesMax ?? messageBytesMaxDefault,
      watchDeadline: (call) => this.#watchDeadline(call),
    };
  }

  /** The number of open connections. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Serves a connection, which must start with the HTTP/2 preface. */
  readonly accept = (transport: ByteStream): StreamEvents => {
    const { clock } = this.#platform;
    const {
      minTimeMillis = 5_000,
      intervalMillis = 7_200_000,
      timeoutMillis = 20_000,
    } = this.#options.keepalive ?? {};
    const events: Http2Events = {
      opened: (stream, block, endStream) => this.#open(stream, block, endStream),
      pinged: () => enforcement.pinged(),
      closed: () => {
        keepalive.stop();
        this.#connections.delete(connection);
        if (this.#connections.size === 0) this.#whenIdle?.();
      },
    };
    const connection = new Http2Connection('server', transport, clock, events, this.#options.streamsMax);
    connection.unread = this.#options.unread;
    const enforcement = new PingEnforcement(connection, clock, minTimeMillis);
    const keepalive = new Keepalive(connection, clock, intervalMillis, timeoutMillis);
    this.#connections.add(connection);
    connection.begin();
    if (this.#draining) drainConnection(connection);
    return connection;
  };

  /**
   * Sends GOAWAY to all clients and lets open calls finish. Resolves when they have finished, or after
   * `graceMillis`.
   */
  async drain(graceMillis: number): Promise<void> {
    this.#draining = true;
    for (const connection of this.#connections) drainConnection(connection);
    if (this.#connections.size === 0) return;
    let timer: Timer | undefined;
    await new Promise<void>((resolve) => {
      this.#whenIdle = resolve;
      timer = this.#platform.clock.setTimer(graceMillis, resolve);
    });
    timer?.cancel();
  }

  /** Closes every connection and cancels the open calls. */
  close(): void {
    for (const connection of this.#connections) connection.destroy('the server is closed');
  }

  #open(stream: Http2Stream, block: HeaderBlock, endStream: boolean): StreamOwner | undefined {
    const head = requestHead(block);
    stream.contentBytesLeft = head.contentLength;
    if (head.malformed !== undefined || (endStream && (head.contentLength ?? 0) > 0)) {
      stream.reset(errorCode.protocolError);
      return undefined;
    }
    // A server without methods is a plain HTTP server, whatever the content type of the request.
    const isOnlyHttp = this.#http !== undefined && this.#services.size === 0;
    if (!head.isGrpc || isOnlyHttp) return this.#openHttp(stream, block, endStream);
    if (head.method !== 'POST') {
      rejectHttp(stream, 405);
      return undefined;
    }
    const method = this.#options.methods.get(head.path);
    const failure = method === undefined ? this.#unknownMethodStatus(head.path) : validateHead(head);
    if (method === undefined || failure !== undefined) {
      rejectCall(stream, failure!);
      return undefined;
    }
    return this.#begin(stream, head, method, endStream);
  }

  #begin(stream: Http2Stream, head: RequestHead, method: GrpcMethod, endStream: boolean): StreamOwner {
    const { timeoutMillis } = head;
    const deadlineMillis =
      typeof timeoutMillis === 'number' ? this.#platform.clock.monotonicMillis() + timeoutMillis : undefined;
    const call = new StreamCall(stream, head, method, this.#context, deadlineMillis);
    // Set the owner before the method runs, because the method may end the stream immediately.
    stream.owner = call;
    call.begin(endStream);
    return call;
  }

  #openHttp(stream: Http2Stream, block: HeaderBlock, endStream: boolean): StreamOwner | undefined {
    if (this.#http !== undefined) return new HttpExchange(stream, this.#http, block, endStream);
    rejectHttp(stream, 415);
    return undefined;
  }

  /** Returns grpc-go's status for an unknown method. */
  #unknownMethodStatus(path: string): GrpcStatus {
    const parts = splitPath(path);
    if (parts === undefined) {
      return { code: grpcCode.unimplemented, message: `malformed method name: ${JSON.stringify(path)}` };
    }
    const { service, method } = parts;
    const message = this.#services.has(service)
      ? `unknown method ${method} for service ${service}`
      : `unknown service ${service}`;
    return { code: grpcCode.unimplemented, message };
  }

  #watchDeadline(call: StreamCall): void {
    this.#watched.push(call);
    if (this.#watched.length > 1) return;
    queueMicrotask(() => {
      const calls = this.#watched;
      this.#watched = [];
      for (const watched of calls) watched.armDeadline();
    });
  }
}

/**
 * Starts a graceful shutdown (RFC 9113 §6.8). The first GOAWAY stops new streams. After a ping round trip,
 * the second gives the last stream that will be served.
 */
function drainConnection(connection: Http2Connection): void {
  connection.sendGoaway(errorCode.noError, 'graceful_stop', false);
  connection.ping(() => connection.sendGoaway(errorCode.noError, '', true));
}

/**
 * Returns grpc-go's status for an invalid request head. Like grpc-go, it checks the encoding before reading
 * any message.
 */
function validateHead(head: RequestHead): GrpcStatus | undefined {
  if (head.timeoutMillis === 'malformed') {
    return { code: grpcCode.internal, message: 'malformed grpc-timeout' };
  }
  if (head.encoding !== 'identity') {
    const message = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(head.encoding)}`;
    return { code: grpcCode.unimplemented, message };
  }
  return undefined;
}

function rejectCall(stream: Http2Stream, status: GrpcStatus): void {
  const { code, message } = status;
  const fields = [':status', '200', 'content-type', 'application/grpc'];
  fields.push('grpc-status', String(code), 'grpc-message', encodeStatusMessage(message));
  stream.sendHeaders(encodeHeaders(fields), true);
  stream.stopReceiving();
}

function rejectHttp(stream: Http2Stream, status: number): void {
  stream.sendHeaders(encodeHeaders([':status', String(status)]), true);
  stream.stopReceiving();
}

function splitPath(path: string): { service: string; method: string } | undefined {
  const slash = path.lastIndexOf('/');
  if (slash < 1 || path[0] !== '/') return undefined;
  return { service: path.slice(1, slash), method: path.slice(slash + 1) };
}
