import { must } from '../../../src/base/assert.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import { encodedBytesOf } from '../../../src/base/json-values.ts';
import { DiskError, NetworkError, type NetworkErrorCode } from '../../../src/platform/errors.ts';
import type {
  Http,
  HttpHandler,
  HttpRequest,
  HttpRequestOptions,
  HttpResponse,
  HttpServeOptions,
  HttpServerRequest,
} from '../../../src/platform/http.ts';
import { InProcessListeners, InProcessServer } from '../../../src/platform/in-process-server.ts';
import type { Address, Identity, Listener } from '../../../src/platform/network.ts';
import type { ByteStream, StreamEvents } from '../../../src/platform/streams.ts';
import { Fifo } from '../../../src/base/fifo.ts';
import type { Incarnation } from '../core/incarnation.ts';
import type { ConnectionEnd, EndEvents } from './connection.ts';
import type { Caller, Fabric, Protocol } from './fabric.ts';
import { withFrozenValues } from './frozen-values.ts';
import type { ExchangeEnded } from './http-tap.ts';
import type { NetworkHost } from './network-host.ts';
import { acceptStream, SimulatedStream } from './simulated-streams.ts';

export interface TapOptions {
  /** The caller reports the request to the HttpListener itself, because it changes what the client observes. */
  readonly isReported?: boolean;
}

/** An in-process request, with the object by which the HttpListener knows it. */
interface ObservedRequest extends HttpServerRequest {
  readonly sent: HttpRequest;
}

interface Hello {
  readonly request: HttpRequest;
  readonly tls: 'mutual' | 'none';
  readonly acceptsValues: boolean;
}

type ServerItem =
  | {
      readonly type: 'head';
      readonly status: number;
      readonly headers: HttpResponse['headers'];
      readonly cookies: HttpResponse['cookies'];
      readonly body?: Uint8Array;
      /** The connection continues as a bidirectional byte stream. */
      readonly isUpgrade?: true;
    }
  | { readonly type: 'chunk'; readonly bytes: Uint8Array }
  | { readonly type: 'end' }
  | { readonly type: 'refused'; readonly code: NetworkErrorCode; readonly reason: string };

/** Flow-control credit: the client has read this many body bytes, so the server may send as many more. */
interface Credit {
  readonly bytes: number;
}

const timeoutMillisDefault = 30_000;

/** All identities of a process reach its listeners. */
const inProcess = new WeakMap<Incarnation, InProcessListeners>();

/** Joins the values of each repeated header into one string. */
function joinRepeated(repeated: HttpRequest['repeated'] = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(repeated).map(([name, values]) => [name, values.join(', ')]));
}

/**
 * Returns a client's identity as verified by a listener. Signatures of CAs that the listener does not trust
 * are ignored.
 */
function verifiedIdentity(
  identity: Identity | undefined,
  tls: HttpServeOptions['tls'],
): Identity | undefined {
  if (identity?.signedBy === undefined) return identity;
  const others = typeof tls === 'object' ? tls.otherAuthorities : undefined;
  const signedBy = identity.signedBy.filter((name) => name === 'ca' || others?.[name] !== undefined);
  return signedBy.length === 0 ? undefined : { ...identity, signedBy };
}

/**
 * The HTTP client and server of one incarnation. Each request uses its own connection and travels in the
 * first packet, so its latency matches that of a kept-alive connection. Bodies are passed by reference.
 */
export class SimulatedHttp implements Http {
  readonly #incarnation: Incarnation;
  readonly #host: NetworkHost;
  readonly #fabric: Fabric;
  readonly #identity: Identity | undefined;

  /** `identity` is the client certificate that requests present. */
  constructor(
    incarnation: Incarnation,
    host: NetworkHost,
    fabric: Fabric,
    identity: Identity | undefined = host.identity,
  ) {
    this.#incarnation = incarnation;
    this.#host = host;
    this.#fabric = fabric;
    this.#identity = identity;
  }

  serve(address: Address, handle: HttpHandler, options: HttpServeOptions): Promise<Listener> {
    const { tls, http2 } = options;
    const secure = tls !== 'none';
    const protocols: readonly Protocol[] = http2 === undefined ? ['http'] : ['http', 'streams'];
    const listen = (): Listener =>
      this.#fabric.listen(this.#incarnation, this.#host, address, protocols, (end, caller) => {
        const requestsCertificate = typeof tls !== 'object' || tls.clientCertificates !== 'none';
        const identity = requestsCertificate ? verifiedIdentity(caller.identity, tls) : undefined;
        if (typeof tls === 'object' && tls.clientCertificates === 'required' && identity === undefined) {
          end.destroy('ECONNRESET', 'the server requires a client certificate');
          return { item: () => {}, closed: () => {} };
        }
        const known: Caller = { ...caller, identity };
        if (caller.protocol === 'streams') {
          return acceptStream(end, known, address, this.#fabric.options.windowBytes, secure, must(http2));
        }
        const exchange = new ServerExchange(this.#incarnation, end, this.#fabric.options.windowBytes);
        const hello = caller.hello as Hello;
        if ((hello.tls !== 'none') === secure) {
          const onEnd = this.#fabric.httpListener?.received(this.#host.name, hello.request);
          exchange.handle(handle, hello, known, onEnd);
        } else exchange.refuse(`the server expects ${secure ? 'TLS' : 'plain HTTP'}`);
        return exchange;
      });
    return this.#incarnation.later(0, 'listen', () =>
      options.servesInProcess === true ? this.#serveInProcess(listen(), handle) : listen(),
    );
  }

  #serveInProcess(listener: Listener, handle: HttpHandler): Listener {
    const listeners = inProcess.getOrInsertComputed(this.#incarnation, () => new InProcessListeners());
    // A call takes time, so that a loop of calls cannot stop the virtual clock.
    const setTimer = (millis: number, fire: () => void) =>
      this.#incarnation.after(millis || this.#fabric.options.loopbackMillis, 'in-process request', fire);
    const observed: HttpHandler = async (request) => {
      const onEnd = this.#fabric.httpListener?.received(this.#host.name, (request as ObservedRequest).sent);
      const pending = handle(request);
      this.#incarnation.guard(pending);
      const response = await pending;
      onEnd?.(response.status, response);
      return withFrozenValues(response);
    };
    return listeners.add(listener, new InProcessServer({ setTimer }, observed));
  }

  #requestInProcess(
    server: InProcessServer,
    { host }: Address,
    request: HttpRequest,
    options: HttpRequestOptions & TapOptions,
  ): Promise<HttpResponse> {
    const { httpListener } = this.#fabric;
    const identity = options.tls === 'mutual' ? this.#identity : undefined;
    const onEnd =
      options.isReported === true ? undefined : httpListener?.sent(this.#host.name, identity, request);
    const served: ObservedRequest = { ...request, identity, remoteHost: host, sent: request };
    const response = server.request(served, options);
    response.then(
      ({ status }) => onEnd?.(status),
      () => onEnd?.(undefined),
    );
    return response;
  }

  request(
    address: Address,
    request: HttpRequest,
    options: HttpRequestOptions & TapOptions,
    accept?: (stream: ByteStream) => StreamEvents,
  ): Promise<HttpResponse> {
    const own = options.isInProcess === true ? inProcess.get(this.#incarnation)?.at(address) : undefined;
    if (own !== undefined) return this.#requestInProcess(own, address, request, options);
    return new Promise((resolve, reject) => {
      if (options.signal?.aborted === true) {
        reject(new NetworkError('ABORTED', 'the request was aborted'));
        return;
      }
      if (options.dial !== undefined) {
        reject(new NetworkError('EHOSTUNREACH', 'simulated HTTP requests cannot pass through a tunnel'));
        return;
      }
      const acceptsValues = options.acceptsValues === true && this.#fabric.options.carriesValues === true;
      const hello: Hello = { request, acceptsValues, tls: options.tls === 'none' ? 'none' : 'mutual' };
      const identity = options.tls === 'mutual' ? this.#identity : undefined;
      const timeoutMillis = options.timeoutMillis ?? timeoutMillisDefault;
      const listener = options.isReported === true ? undefined : this.#fabric.httpListener;
      const onEnd = listener?.sent(this.#host.name, identity, request);
      this.#fabric.connect(
        this.#incarnation,
        this.#host,
        address,
        'http',
        { hello, identity, timeoutMillis },
        (end) => {
          const exchange = new ClientExchange(
            end,
            this.#fabric.options.windowBytes,
            resolve,
            reject,
            (head) => {
              const stream = new SimulatedStream(end, address.host, this.#fabric.options.windowBytes);
              stream.events = must(
                accept,
                'the server upgraded a connection without an upgrade request',
              )(stream);
              resolve(head);
              return stream;
            },
          );
          const timer = this.#incarnation.after(timeoutMillis, 'http timeout', () => {
            end.destroy(
              'ETIMEDOUT',
              `no response to ${request.method} ${request.path} in ${timeoutMillis} ms`,
            );
          });
          const onAbort = () => end.destroy('ABORTED', 'the request was aborted');
          options.signal?.addEventListener('abort', onAbort);
          exchange.onHead = () => timer.cancel();
          exchange.onEnd = () => {
            onEnd?.(exchange.status);
            timer.cancel();
            options.signal?.removeEventListener('abort', onAbort);
          };
          return exchange;
        },
      );
    });
  }
}

class ServerExchange implements EndEvents {
  readonly #incarnation: Incarnation;
  readonly #end: ConnectionEnd;
  #creditBytes: number;
  #wake: (() => void) | undefined;
  #iterator: AsyncIterator<Uint8Array> | undefined;
  #gone = false;
  #responded = false;
  #upgraded: SimulatedStream | undefined;
  /** Aborted when the client disconnects. It is created lazily because few handlers use it. */
  #disconnected: AbortController | undefined;

  constructor(incarnation: Incarnation, end: ConnectionEnd, windowBytes: number) {
    this.#incarnation = incarnation;
    this.#end = end;
    this.#creditBytes = windowBytes;
  }

  refuse(reason: string): void {
    this.#send({ type: 'refused', code: 'EUNTRUSTED', reason });
    this.#end.close();
  }

  /** Runs the handler. By the contract of HttpHandler, a rejection is a server bug. */
  handle(
    handle: HttpHandler,
    { request, acceptsValues }: Hello,
    caller: Caller,
    onEnd: ExchangeEnded | undefined,
  ): void {
    const { identity, remoteHost } = caller;
    const response = handle({
      ...request,
      headers: { ...request.headers, ...joinRepeated(request.repeated) },
      remoteHost,
      acceptsValues,
      disconnectSignal: () => (this.#disconnected ??= new AbortController()).signal,
      ...(identity === undefined ? {} : { identity }),
    });
    this.#incarnation.guard(
      response.then((ready) => {
        onEnd?.(ready.status, ready);
        return this.#respond(acceptsValues ? withFrozenValues(ready) : ready, caller);
      }),
    );
  }

  item(item: unknown): void {
    if (this.#upgraded !== undefined) return this.#upgraded.item(item);
    this.#creditBytes += (item as Credit).bytes;
    this.#wake?.();
  }

  closed(code: NetworkErrorCode | undefined, reason: string): void {
    if (this.#upgraded !== undefined) return this.#upgraded.closed(code, reason);
    this.#gone = true;
    this.#wake?.();
    if (!this.#responded) this.#disconnected?.abort();
    const leaving = this.#iterator?.return?.();
    if (leaving !== undefined) this.#incarnation.guard(leaving);
  }

  async #respond(response: HttpResponse, caller: Caller): Promise<void> {
    const { status, headers, cookies, body, upgrade } = response;
    if (upgrade !== undefined) {
      this.#send({ type: 'head', status, headers, cookies, isUpgrade: true });
      const stream = new SimulatedStream(this.#end, caller.remoteHost, this.#creditBytes, caller.identity);
      this.#upgraded = stream;
      stream.events = upgrade(stream);
      return;
    }
    if (body instanceof Uint8Array) {
      this.#send({ type: 'head', status, headers, cookies, body });
      this.#responded = true;
      this.#end.close();
      return;
    }
    const iterator = body[Symbol.asyncIterator]();
    if (this.#gone) {
      await iterator.return?.();
      return;
    }
    this.#iterator = iterator;
    this.#send({ type: 'head', status, headers, cookies });
    for (;;) {
      let next: IteratorResult<Uint8Array>;
      try {
        next = await iterator.next();
      } catch (error) {
        // As on a real server, a proxied stream or a file that fails breaks only the client's connection.
        if (!(error instanceof NetworkError || error instanceof DiskError)) throw error;
        this.#iterator = undefined;
        this.#end.destroy('ECONNRESET', error.message);
        return;
      }
      if (this.#gone) return;
      if (next.done === true) break;
      if (encodedBytesOf(next.value) === 0) continue;
      this.#send({ type: 'chunk', bytes: next.value });
      this.#creditBytes -= encodedBytesOf(next.value);
      while (this.#creditBytes <= 0 && !this.#gone) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
      if (this.#gone) return;
    }
    this.#iterator = undefined;
    this.#send({ type: 'end' });
    this.#responded = true;
    this.#end.close();
  }

  #send(item: ServerItem): void {
    this.#end.sendCoalescing(item);
  }
}

/** The client side of a request. It is also the iterator of a streaming response body. */
class ClientExchange implements EndEvents, AsyncIterableIterator<Uint8Array> {
  onHead: () => void = () => {};
  onEnd: () => void = () => {};
  /** The response's status, once its head has arrived. */
  status: number | undefined;
  readonly #end: ConnectionEnd;
  readonly #windowBytes: number;
  /** Body bytes that were read since the last credit. */
  #readBytes = 0;
  readonly #resolve: (response: HttpResponse) => void;
  readonly #reject: (error: NetworkError) => void;
  readonly #upgrade: (head: HttpResponse) => SimulatedStream;
  #upgraded: SimulatedStream | undefined;
  #state: 'head' | 'body' | 'ended' = 'head';
  readonly #chunks = new Fifo<Uint8Array>();
  #error: NetworkError | undefined;
  readonly #readers = new Fifo<{
    resolve(result: IteratorResult<Uint8Array>): void;
    reject(error: NetworkError): void;
  }>();

  constructor(
    end: ConnectionEnd,
    windowBytes: number,
    resolve: (response: HttpResponse) => void,
    reject: (error: NetworkError) => void,
    upgrade: (head: HttpResponse) => SimulatedStream,
  ) {
    this.#end = end;
    this.#windowBytes = windowBytes;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#upgrade = upgrade;
  }

  item(item: unknown): void {
    if (this.#upgraded !== undefined) return this.#upgraded.item(item);
    const message = item as ServerItem;
    switch (message.type) {
      case 'refused':
        this.#fail(message.code, message.reason);
        return;
      case 'head': {
        const { status, headers, cookies, body, isUpgrade } = message;
        this.status = status;
        this.onHead();
        if (isUpgrade === true) {
          this.#state = 'ended';
          this.onEnd();
          this.#upgraded = this.#upgrade({ status, headers, cookies, body: emptyBytes });
          return;
        }
        this.#state = body === undefined ? 'body' : 'ended';
        if (body !== undefined) this.onEnd();
        this.#resolve({ status, headers, cookies, body: body ?? this });
        return;
      }
      case 'chunk': {
        const reader = this.#readers.shift();
        if (reader === undefined) this.#chunks.push(message.bytes);
        else this.#deliver(message.bytes, reader.resolve);
        return;
      }
      case 'end':
        this.#finish();
    }
  }

  closed(code: NetworkErrorCode | undefined, reason: string): void {
    if (this.#upgraded !== undefined) return this.#upgraded.closed(code, reason);
    this.#fail(code ?? 'ECONNRESET', reason);
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    const chunk = this.#chunks.shift();
    return new Promise((resolve, reject) => {
      if (chunk !== undefined) this.#deliver(chunk, resolve);
      else if (this.#error !== undefined) reject(this.#error);
      else if (this.#state === 'ended') resolve({ done: true, value: undefined });
      else this.#readers.push({ resolve, reject });
    });
  }

  return(): Promise<IteratorResult<Uint8Array>> {
    this.#chunks.clear();
    this.#finish();
    this.#end.destroy('ABORTED', 'the client stopped reading the response');
    return Promise.resolve({ done: true, value: emptyBytes });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #deliver(bytes: Uint8Array, resolve: (result: IteratorResult<Uint8Array>) => void): void {
    this.#readBytes += encodedBytesOf(bytes);
    // As in HTTP/2, the window is updated once half of it has been read.
    if (2 * this.#readBytes >= this.#windowBytes) {
      this.#end.sendCoalescing({ bytes: this.#readBytes } satisfies Credit);
      this.#readBytes = 0;
    }
    resolve({ done: false, value: bytes });
  }

  #finish(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.onEnd();
    for (let reader = this.#readers.shift(); reader !== undefined; reader = this.#readers.shift()) {
      reader.resolve({ done: true, value: undefined });
    }
  }

  #fail(code: NetworkErrorCode, reason: string): void {
    if (this.#state === 'ended') return;
    const error = new NetworkError(code, reason);
    const before = this.#state;
    this.#state = 'ended';
    this.#error = error;
    this.onEnd();
    if (before === 'head') this.#reject(error);
    for (let reader = this.#readers.shift(); reader !== undefined; reader = this.#readers.shift()) {
      reader.reject(error);
    }
  }
}
