import { encodeUtf8 } from '../../base/bytes.ts';
import type { Message } from '../../grpc/message.ts';
import type { Metadata } from '../../grpc/metadata.ts';
import type { GrpcMethod, GrpcMethods } from '../../grpc/service.ts';
import { grpcCode, type GrpcStatus, unexpectedStatus } from '../../grpc/status.ts';
import type { UnreadResponses } from '../../grpc/unread-responses.ts';
import { decodeBase64 } from '../../base/base64.ts';
import type { Clock } from '../../platform/clock.ts';
import { noContainment, type Containment } from '../../platform/containment.ts';
import { NetworkError } from '../../platform/errors.ts';
import { type HttpResponse, type HttpServerRequest, requestBodyBytesMax } from '../../platform/http.ts';
import { bodyInWebSocket } from '../../streaming/body-socket.ts';
import type { MethodType } from '../../grpc/message-type.ts';
import { GatewayCall, deadlineExceeded } from './gateway-call.ts';
import { type Handshake, readHandshake, sendLines } from './gateway-socket.ts';
import { fromJson } from '../proto/json.ts';
import { jsonChunkBytes, jsonChunks, jsonText } from '../proto/json-chunks.ts';
import { JsonError, JsonReader } from '../proto/json-reader.ts';
import { services } from '../proto/services.ts';

/** HTTP statuses indexed by gRPC code (grpc-gateway's HTTPStatusFromCode). */
const httpStatuses: readonly number[] = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
];

const jsonHeaders = { 'content-type': 'application/json' };
const responseHeaders = { ...jsonHeaders, 'grpc-metadata-content-type': 'application/grpc' };
/**
 * How long a stream's response headers wait for the first message, because an early error sets the HTTP
 * status.
 */
const firstMessageMillis = 1000;
/** A shorter timeout fails immediately. */
const timeoutMillisMin = 0.1;
/** Headers with this prefix become metadata. */
const metadataPrefix = 'grpc-metadata-';
const messageTooLarge: GrpcStatus = {
  code: grpcCode.resourceExhausted,
  message: `WebSocket messages may have at most ${requestBodyBytesMax} bytes`,
};

interface Binding {
  readonly type: MethodType;
  readonly path: string;
  readonly method: GrpcMethod;
}

/**
 * etcd's JSON gateway (grpc-gateway): `POST /v3/kv/put {"key":"Zm9v"}` calls the same methods as gRPC. A
 * streamed response is a series of `{"result":…}` lines, which may end with an `{"error":…}` line. The
 * requests of a client stream are concatenated in the body, or sent one by one over a WebSocket.
 */
export class Gateway {
  readonly #platform: { readonly clock: Clock; readonly containment: Containment };
  readonly #unread: UnreadResponses | undefined;
  readonly #bindings = new Map<string, Binding>();
  /** Resolves when the last request for an iteration of the event loop is granted. */
  #lastIteration: Promise<unknown> = Promise.resolve();

  constructor(methods: GrpcMethods, clock: Clock, containment = noContainment, unread?: UnreadResponses) {
    this.#unread = unread;
    this.#platform = { clock, containment };
    for (const service of services) {
      for (const type of service.methods) {
        const path = `/${service.name}/${type.name}`;
        const method = methods.get(path);
        if (method === undefined) continue;
        for (const url of type.paths) this.#bindings.set(url, { type, path, method });
      }
    }
  }

  async handle(request: HttpServerRequest): Promise<HttpResponse> {
    const binding = this.#bindings.get(request.path.split('?', 1)[0]!);
    if (binding === undefined) return errorResponse({ code: grpcCode.notFound, message: 'Not Found' });
    const handshake = readHandshake(request);
    if (handshake !== undefined) return this.#upgrade(binding, handshake, request.remoteHost);
    if (request.method !== 'POST') {
      return errorResponse({ code: grpcCode.unimplemented, message: 'Method Not Allowed' });
    }
    const timeout = request.headers['grpc-timeout'] ?? '';
    const timeoutMillis = parseTimeout(timeout);
    if (timeoutMillis === 'malformed') {
      return errorResponse({ code: grpcCode.invalidArgument, message: `invalid grpc-timeout: ${timeout}` });
    }
    let messages: Uint8Array[];
    try {
      messages = readMessages(binding.type, request.body);
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      return errorResponse({ code: grpcCode.invalidArgument, message: error.message });
    }
    if (timeoutMillis !== undefined && timeoutMillis < timeoutMillisMin)
      return errorResponse(deadlineExceeded);
    const metadata = new HeaderMetadata(request.headers);
    const call = new GatewayCall(
      binding.path,
      metadata,
      request.remoteHost,
      this.#platform,
      timeoutMillis,
      this.#unread,
    );
    request
      .disconnectSignal?.()
      .addEventListener('abort', () => call.cancel('client disconnected'), { once: true });
    try {
      invoke(binding, call, messages, true);
    } catch (error) {
      call.abort(unexpectedStatus(error));
    }
    const { type } = binding;
    const first = call.next();
    if (type.serverStreams) {
      const waited = new Promise<undefined>((resolve) => {
        this.#platform.clock.setTimer(firstMessageMillis, () => resolve(undefined));
      });
      return streamResponse(this.#lines(type, call, first), await Promise.race([first, waited]));
    }
    const result = await first;
    if ('code' in result) return errorResponse(result);
    if (result.length > jsonChunkBytes)
      return streamResponse(new Lines(call, first, (message) => this.#toJson(type, message, '', '')), result);
    call.held.close();
    return { status: 200, headers: responseHeaders, body: this.#toJson(type, result, '', '') };
  }

  /** Serves a call over a WebSocket, which closes when the call ends. Each message holds whole requests. */
  #upgrade(binding: Binding, { request, response }: Handshake, remoteHost: string): HttpResponse {
    const { type, path } = binding;
    const metadata = new HeaderMetadata(request);
    const call = new GatewayCall(path, metadata, remoteHost, this.#platform, undefined, this.#unread);
    let isComplete = false;
    return bodyInWebSocket(response, this.#lines(type, call, call.next()), sendLines, (message) => {
      if (isComplete || call.ended) return;
      isComplete = !type.clientStreams;
      try {
        if (message.length > requestBodyBytesMax) call.abort(messageTooLarge);
        else invoke(binding, call, readMessages(type, message), isComplete);
      } catch (error) {
        if (error instanceof JsonError)
          call.abort({ code: grpcCode.invalidArgument, message: error.message });
        else call.abort(unexpectedStatus(error));
      }
    });
  }

  /** Returns the responses of a call as lines. Only those of a stream are wrapped in `result` or `error`. */
  #lines(type: MethodType, call: GatewayCall, first: Promise<Next>): Lines {
    if (!type.serverStreams)
      return new Lines(call, first, (message) => this.#toJson(type, message, '', '\n'));
    const toLine = (message: Message): JsonBody => this.#toJson(type, message, '{"result":', '}\n');
    return new Lines(call, first, toLine, (error) => ({ error }));
  }

  /** Converts a response to JSON between `before` and `after`. A large one is converted as it is read. */
  #toJson({ response }: MethodType, message: Message, before: string, after: string): JsonBody {
    if (message.length <= jsonChunkBytes) return encodeUtf8(before + jsonText(response, message) + after);
    return this.#paced(jsonChunks(response, message), before, after);
  }

  /** Yields chunks so that all responses together convert one per iteration of the event loop. */
  async *#paced(chunks: Iterable<string>, before: string, after: string): AsyncGenerator<Uint8Array, void> {
    if (before !== '') yield encodeUtf8(before);
    for (const chunk of chunks) {
      yield encodeUtf8(chunk);
      await (this.#lastIteration = this.#lastIteration.then(() => this.#platform.clock.sleep(0)));
    }
    if (after !== '') yield encodeUtf8(after);
  }
}

/**
 * Parses the request messages in a body. Without client streaming there is exactly one, and an empty body
 * means an empty message.
 *
 * @throws JsonError
 */
function readMessages({ request, clientStreams }: MethodType, body: Uint8Array): Uint8Array[] {
  const reader = new JsonReader(body);
  const messages: Uint8Array[] = [];
  for (;;) {
    const node = reader.next();
    if (node === undefined) break;
    messages.push(request.encode(fromJson(request, node)));
    // Trailing data is ignored.
    if (!clientStreams) break;
  }
  return messages.length === 0 && !clientStreams ? [request.encode({})] : messages;
}

/** Passes requests to the method, and opens its stream with the first ones. */
function invoke(
  { method }: Binding,
  call: GatewayCall,
  messages: readonly Uint8Array[],
  areLast: boolean,
): void {
  if ('handle' in method) {
    method.handle(messages[0]!, call);
    return;
  }
  const events = (call.events ??= method.open(call));
  for (const message of messages) {
    if (!call.ended) events.message(message);
  }
  if (areLast && !call.ended) events.halfClosed();
}

/** Builds a streamed response. An error before the first message also sets the HTTP status. */
function streamResponse(lines: Lines, firstResult: Next | undefined): HttpResponse {
  const failed = firstResult !== undefined && 'code' in firstResult && firstResult.code !== grpcCode.ok;
  return {
    status: failed ? httpStatuses[firstResult.code]! : 200,
    headers: failed ? jsonHeaders : responseHeaders,
    body: lines,
  };
}

const evictedReason = 'the client is not reading its response';

type Next = Message | GrpcStatus;
type JsonBody = Uint8Array | AsyncGenerator<Uint8Array, void>;

/**
 * Yields the messages of a stream as lines. This is not a generator, because a generator that is waiting for
 * a message cannot be interrupted when the client disconnects.
 */
class Lines implements AsyncIterator<Uint8Array, undefined> {
  readonly #toLine: (message: Message) => JsonBody;
  readonly #wrapError: (status: GrpcStatus) => object;
  readonly #call: GatewayCall;
  #first: Promise<Next> | undefined;
  /** The rest of a large message's line. */
  #rest: AsyncGenerator<Uint8Array, void> | undefined;
  #done = false;
  #isEvicted = false;

  constructor(
    call: GatewayCall,
    first: Promise<Next>,
    toLine: (message: Message) => JsonBody,
    wrapError = (status: GrpcStatus): object => status,
  ) {
    this.#wrapError = wrapError;
    this.#toLine = toLine;
    this.#call = call;
    this.#first = first;
    call.held.evict = () => {
      this.#isEvicted = true;
      this.#first = undefined;
      this.#rest = undefined;
      call.cancel(evictedReason);
    };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Uint8Array, undefined>> {
    const result = await this.#next();
    // An error breaks the response, so that the client cannot take it for complete.
    if (this.#isEvicted) throw new NetworkError('EOTHER', evictedReason);
    this.#call.held.progress += result.value?.length ?? 0;
    return result;
  }

  async #next(): Promise<IteratorResult<Uint8Array, undefined>> {
    if (this.#done) return { done: true, value: undefined };
    if (this.#rest !== undefined) {
      const part = await this.#rest.next();
      if (part.done !== true) return part;
      this.#rest = undefined;
    }
    if (this.#first === undefined) this.#call.held.releaseOldest();
    const next = await (this.#first ?? this.#call.next());
    this.#first = undefined;
    if (!('code' in next)) {
      const body = this.#toLine(next);
      if (body instanceof Uint8Array) return { done: false, value: body };
      this.#rest = body;
      return await this.#next();
    }
    this.#done = true;
    this.#call.held.close();
    if (next.code === grpcCode.ok) return { done: true, value: undefined };
    return line(JSON.stringify(this.#wrapError(next)));
  }

  async return(): Promise<IteratorResult<Uint8Array, undefined>> {
    this.#done = true;
    this.#call.cancel('client disconnected');
    return { done: true, value: undefined };
  }
}

function line(text: string): IteratorResult<Uint8Array, undefined> {
  return { done: false, value: encodeUtf8(`${text}\n`) };
}

function errorResponse({ code, message }: GrpcStatus): HttpResponse {
  // Only printable ASCII is safe in a header value.
  const challenge = code === grpcCode.unauthenticated && /^[\x20-\x7e]*$/.test(message);
  return {
    status: httpStatuses[code]!,
    headers: challenge ? { ...jsonHeaders, 'www-authenticate': message } : jsonHeaders,
    body: encodeUtf8(JSON.stringify({ code, message })),
  };
}

const unitNanos: Readonly<Record<string, bigint>> = {
  H: 3_600_000_000_000n,
  M: 60_000_000_000n,
  S: 1_000_000_000n,
  m: 1_000_000n,
  u: 1_000n,
  n: 1n,
};

/**
 * Parses `grpc-timeout` less strictly than gRPC does. Accepts any 64-bit integer, and wraps on overflow in
 * nanoseconds as Go does.
 */
function parseTimeout(text: string): number | undefined | 'malformed' {
  if (text === '') return undefined;
  const match = /^([+-]?\d+)([HMSmun])$/.exec(text);
  if (match === null) return 'malformed';
  const count = BigInt(match[1]!.replace('+', ''));
  if (count !== BigInt.asIntN(64, count)) return 'malformed';
  const nanos = BigInt.asIntN(64, count * unitNanos[match[2]!]!);
  return nanos === 0n ? undefined : Number(nanos) / 1e6;
}

/** Exposes the `authorization` and `Grpc-Metadata-*` HTTP headers as call metadata. */
class HeaderMetadata implements Metadata {
  readonly #headers: Readonly<Record<string, string>>;

  constructor(headers: Readonly<Record<string, string>>) {
    this.#headers = headers;
  }

  get(name: string): string | undefined {
    return (
      this.#headers[`${metadataPrefix}${name}`] ??
      (name === 'authorization' ? this.#headers[name] : undefined)
    );
  }

  getBytes(name: string): Uint8Array | undefined {
    const value = this.get(name);
    return value === undefined ? undefined : decodeBase64(value);
  }
}
