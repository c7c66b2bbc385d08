import { must } from '../base/assert.ts';
import { decodeUtf8, emptyBytes, readAllBytes } from '../base/bytes.ts';
import { leaderChangedMessage } from '../base/leader-changed.ts';
import { NetworkError } from '../platform/errors.ts';
import type { HttpRequest, HttpRequestOptions, HttpResponse } from '../platform/http.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { ignoredEvents } from '../platform/streams.ts';
import { RestClientMetrics } from './client-metrics.ts';
import { ServerSlowness } from './server-slowness.ts';
import { ServerWatchdog } from './server-watchdog.ts';
import { StreamGuard } from './stream-guard.ts';

export interface ServerPoolOptions {
  /** The servers, in order of preference. A function may return a different list over time. */
  readonly servers: readonly Address[] | (() => readonly Address[]);
  readonly tls: HttpRequestOptions['tls'];
  readonly isInProcess: boolean;
  readonly userAgent: string;
  /** A stream that is idle for this long is considered dead. */
  readonly watchIdleMillis: number;
}

/** A response with its complete body. */
export interface BufferedResponse {
  readonly status: number;
  readonly body: Uint8Array;
  /** The Retry-After header. */
  readonly retryAfter: string | undefined;
}

export interface StreamResponse {
  readonly status: number;
  /**
   * The body, which ends when the server ends it or the caller's signal aborts. It throws a NetworkError if
   * the stream breaks.
   */
  readonly body: AsyncIterable<Uint8Array>;
}

/** The message of the error with which `leave` ends requests. They can be repeated at once. */
export const serverLostMessage = 'the cluster has lost this API server';

const bodyBytesMax = 512 * 1024 * 1024;

/** Flow control exempts this path, and the server responds to it without its store. */
const probePath = '/livez?exclude=etcd';
const probeTimeoutMillis = 2000;
/** With a single server there is nothing to fail over to, so a server that is merely busy gets more time. */
const onlyServerProbeTimeoutMillis = 9000;
/** A timer that is this late shows that the client itself has stalled, so a response may be waiting in its socket. */
const lateTimerMillis = 200;
/** The failure of such a request is that of the node, pod or Service behind the server. */
const proxyPath = /^\/api\/v1\/(?:nodes|namespaces\/[^/]+\/(?:pods|services))\/[^/]+\/proxy\b/;

/**
 * Sends requests to one API server at a time, and fails over to the next in order. Failing over also breaks
 * the open streams, because a server that fails requests may have stopped reporting changes too. A
 * ServerWatchdog detects dead servers before requests time out. While the servers are slow, all timeouts have a
 * floor, and the client stays with a server that runs for at least twice that long.
 */
export class ServerPool {
  readonly #platform: Platform;
  readonly #options: ServerPoolOptions;
  readonly #metrics: RestClientMetrics | undefined;
  /** The server in use. */
  #current: Address;
  #movedAtMillis = -Infinity;
  readonly #slowness: ServerSlowness;
  readonly #addresses = new Map<string, Address>();
  readonly #watchdogs = new Map<Address, ServerWatchdog>();

  constructor(platform: Platform, options: ServerPoolOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#slowness = new ServerSlowness(platform.clock);
    this.#metrics = platform.metrics?.group(RestClientMetrics);
    this.#current = must(this.#servers()[0], 'an API client requires at least one server');
  }

  /**
   * Sends a request and reads the whole response. An `idempotent` request is tried once on every server.
   * Others are retried only if no server can have received them (C1 in api-client.ts). `timeoutMillis` limits
   * idle time, so a long body may take longer in total.
   *
   * @throws NetworkError
   */
  async exchange(
    request: HttpRequest,
    idempotent: boolean,
    timeoutMillis: number,
  ): Promise<BufferedResponse> {
    for (let attemptsLeft = this.#servers().length - 1; ; attemptsLeft--) {
      const server = this.#current;
      const { faults } = this.#platform;
      if (!idempotent) faults.reach('client.before-write');
      try {
        const response = await this.#exchangeWith(server, request, this.withFloor(timeoutMillis));
        if (!idempotent) faults.reach('client.after-write');
        if (faults.rare('client.reconnect'))
          this.#fail(server, new NetworkError('ECONNRESET', 'injected reconnect'));
        if (!cannotServe(response.status) || this.#staysWith(server, request)) return response;
        if (!followsNewLeader(response)) this.#failOver(server, `status ${response.status}`);
        if (!idempotent || attemptsLeft === 0) return response;
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        if (error.code === 'ETIMEDOUT' && this.#staysWith(server, request)) throw error;
        this.#fail(server, error);
        // Only a refused connection proves that nothing was sent.
        if (!(idempotent || error.code === 'ECONNREFUSED') || attemptsLeft === 0) throw error;
      }
    }
  }

  /**
   * Opens a stream on the current server. `timeoutMillis` limits the wait for its head.
   *
   * @throws NetworkError
   */
  async open(
    request: HttpRequest,
    signal: AbortSignal | undefined,
    timeoutMillis: number,
  ): Promise<StreamResponse> {
    const server = this.#current;
    const stream = this.#guard(server, this.#options.watchIdleMillis, signal);
    this.#watchdogOf(server).opening(stream);
    try {
      const response = await this.#send(server, request, stream, this.withFloor(timeoutMillis));
      this.#metrics?.observe(server, request.method, response.status);
      this.#watchdogOf(server).watching(stream);
      if (cannotServe(response.status) && !this.#staysWith(server, request))
        this.#failOver(server, `status ${response.status}`);
      return { status: response.status, body: this.#guarded(server, stream, response) };
    } catch (error) {
      stream.close();
      if (stream.endedByCaller && error instanceof NetworkError) return { status: 200, body: nothing() };
      this.#metrics?.observe(server, request.method, undefined);
      throw this.#streamFailure(server, stream, error);
    }
  }

  /** Ends all requests and streams on the servers that are lost, and continues with `next`. */
  leave(isLost: (server: Address) => boolean, next: Address): void {
    if (isLost(this.#current)) this.#failOver(this.#current, serverLostMessage, this.#intern(next));
    for (const [server, watchdog] of this.#watchdogs) {
      if (server === this.#current || !isLost(server)) continue;
      watchdog.breakRequests(serverLostMessage);
      watchdog.breakWatches(serverLostMessage);
    }
  }

  async *#guarded(
    server: Address,
    stream: StreamGuard,
    response: HttpResponse,
  ): AsyncGenerator<Uint8Array, void> {
    try {
      yield* this.#chunksOf(server, stream, response);
    } catch (error) {
      if (stream.endedByCaller && error instanceof NetworkError) return;
      throw this.#streamFailure(server, stream, error);
    } finally {
      stream.close();
    }
  }

  #streamFailure(server: Address, stream: StreamGuard, error: unknown): unknown {
    if (!(error instanceof NetworkError)) return error;
    const failure = failureOf(stream, error);
    this.#fail(server, failure);
    return failure;
  }

  async #exchangeWith(
    server: Address,
    request: HttpRequest,
    timeoutMillis: number,
  ): Promise<BufferedResponse> {
    const guard = this.#guard(server, timeoutMillis, undefined);
    const { clock } = this.#platform;
    const startMillis = clock.monotonicMillis();
    let status: number | undefined;
    try {
      const response = await this.#send(server, request, guard, timeoutMillis);
      const isWhole = response.body instanceof Uint8Array;
      const body = await readAll(isWhole ? response : { body: this.#chunksOf(server, guard, response) });
      guard.complete();
      ({ status } = response);
      return { status, body, retryAfter: response.headers['retry-after'] };
    } catch (error) {
      guard.close();
      throw error instanceof NetworkError ? failureOf(guard, error) : error;
    } finally {
      this.#metrics?.observe(server, request.method, status, clock.monotonicMillis() - startMillis);
    }
  }

  #guard(server: Address, silenceMillis: number, signal: AbortSignal | undefined): StreamGuard {
    const watchdog = this.#watchdogOf(server);
    const guard = new StreamGuard(this.#platform.clock, silenceMillis, signal, () => watchdog.ended(guard));
    watchdog.sent(guard);
    return guard;
  }

  async #send(
    server: Address,
    request: HttpRequest,
    guard: StreamGuard,
    timeoutMillis: number,
  ): Promise<HttpResponse> {
    const response = await this.#platform.network.http.request(server, request, {
      tls: this.#options.tls,
      isShared: true,
      isInProcess: this.#options.isInProcess,
      acceptsValues: true,
      signal: guard.signal,
      timeoutMillis,
    });
    guard.received();
    this.#watchdogOf(server).received();
    return response;
  }

  async *#chunksOf(
    server: Address,
    guard: StreamGuard,
    { body }: HttpResponse,
  ): AsyncGenerator<Uint8Array, void> {
    const watchdog = this.#watchdogOf(server);
    for await (const chunk of body instanceof Uint8Array ? [body] : body) {
      guard.received();
      watchdog.received();
      yield chunk;
    }
  }

  /**
   * Probes the server over the connection that requests use, so that a dead connection to a live server is
   * detected too.
   */
  async #probe(server: Address): Promise<void> {
    const { tls, isInProcess, userAgent } = this.#options;
    const { clock } = this.#platform;
    const hasAlternative = this.#servers().length > 1;
    const timeoutMillis = this.withFloor(hasAlternative ? probeTimeoutMillis : onlyServerProbeTimeoutMillis);
    const startMillis = clock.monotonicMillis();
    const request = {
      method: 'GET',
      path: probePath,
      headers: { 'user-agent': userAgent },
      body: emptyBytes,
    };
    const guard = new StreamGuard(clock, timeoutMillis, undefined, () => {});
    const breakIfDown = async (): Promise<void> => {
      if (await this.#isHostDown(server))
        guard.break(`no response from its host for ${probeTimeoutMillis} ms`);
    };
    if (hasAlternative && timeoutMillis > probeTimeoutMillis) void breakIfDown();
    try {
      const options = { tls, isInProcess, isShared: true, signal: guard.signal, timeoutMillis };
      await readAll(await this.#platform.network.http.request(server, request, options));
      guard.complete();
      this.#slowness.recordResponse(clock.monotonicMillis() - startMillis);
    } catch (error) {
      guard.close();
      if (!(error instanceof NetworkError)) throw error;
      const failure = failureOf(guard, error);
      if (failure.code === 'ETIMEDOUT' && hasAlternative) void this.#recordSilence(server);
      throw failure;
    }
  }

  /** One silent server may hang. If most are silent although this one's host responds, they are overloaded. */
  async #recordSilence(server: Address): Promise<void> {
    if (this.#slowness.recordSilence(server, this.#servers().length) && !(await this.#isHostDown(server)))
      this.#slowness.recordOverload();
  }

  /** The kernel of a slow host accepts a connection at once, so the floor need not delay the failover from a dead one. */
  async #isHostDown(server: Address): Promise<boolean> {
    const { clock, network } = this.#platform;
    const lateMillis = clock.monotonicMillis() + probeTimeoutMillis + lateTimerMillis;
    try {
      (await network.streams.connect(server, ignoredEvents, { timeoutMillis: probeTimeoutMillis })).destroy();
      return false;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return (
        error.code === 'EHOSTUNREACH' || (error.code === 'ETIMEDOUT' && clock.monotonicMillis() < lateMillis)
      );
    }
  }

  /** Returns the timeout, or a longer one while the servers are slow. */
  withFloor(timeoutMillis: number): number {
    return Math.max(timeoutMillis, this.#slowness.floorMillis);
  }

  /** Reports whether the client keeps using a server that runs, but has not served `request`. */
  #staysWith(server: Address, { path }: HttpRequest): boolean {
    const usedMillis = this.#platform.clock.monotonicMillis() - this.#movedAtMillis;
    return server === this.#current && (usedMillis < 2 * this.#slowness.floorMillis || proxyPath.test(path));
  }

  #servers(): readonly Address[] {
    const { servers } = this.#options;
    return (typeof servers === 'function' ? servers() : servers).map((server) => this.#intern(server));
  }

  /** The pool compares addresses by identity, but a list may have new objects at each call. */
  #intern(server: Address): Address {
    const key = `${server.host}:${server.port}`;
    if (!this.#addresses.has(key)) this.#addresses.set(key, server);
    return this.#addresses.get(key)!;
  }

  #watchdogOf(server: Address): ServerWatchdog {
    const known = this.#watchdogs.get(server);
    if (known !== undefined) return known;
    const watchdog = new ServerWatchdog(this.#platform.clock, {
      probe: () => this.#probe(server),
      hasAlternative: () => this.#servers().length > 1,
      unreachable: (error) => {
        const reason = `API server ${server.host}:${server.port} is unreachable: ${error.message}`;
        this.#failOver(server, reason);
        watchdog.breakRequests(reason);
        watchdog.breakWatches(reason);
      },
    });
    this.#watchdogs.set(server, watchdog);
    return watchdog;
  }

  /**
   * Fails over from `server`. If many requests fail together, only the first does so, or they would skip a
   * healthy server.
   */
  #failOver(server: Address, reason: string, preferred?: Address): void {
    const servers = this.#servers();
    const next = preferred ?? must(servers[(servers.indexOf(server) + 1) % servers.length]);
    if (server !== this.#current || next === server) return;
    this.#current = next;
    this.#movedAtMillis = this.#platform.clock.monotonicMillis();
    const { host, port } = next;
    this.#platform.logger.info('moving to another API server', { reason, server: `${host}:${port}` });
  }

  /** Handles a connection failure by failing over and breaking the server's watches. */
  #fail(server: Address, error: NetworkError): void {
    this.#failOver(server, error.message);
    if (server === this.#current) return;
    this.#watchdogOf(server).breakWatches('the client moved to another API server');
  }
}

/** Reports whether the status means that the server is up but has lost its store or upstream. */
function cannotServe(status: number): boolean {
  return status === 502 || status === 503 || status === 504;
}

/** Such a server is connected to the store's new leader, whereas the next one may be the leader that was lost. */
function followsNewLeader({ body }: BufferedResponse): boolean {
  return decodeUtf8(body).includes(leaderChangedMessage);
}

async function* nothing(): AsyncGenerator<Uint8Array, void> {}

/**
 * Converts the abort of a timed-out request to a timeout error, because the transport reports only the abort.
 */
function failureOf({ breakReason }: StreamGuard, error: NetworkError): NetworkError {
  return breakReason === undefined ? error : new NetworkError('ETIMEDOUT', breakReason, { cause: error });
}

/** Reads a whole body. @throws NetworkError */
export async function readAll(response: Pick<HttpResponse, 'body'>): Promise<Uint8Array> {
  const body = await readAllBytes(response.body, bodyBytesMax);
  if (body.length > bodyBytesMax)
    throw new NetworkError('EOTHER', `a response exceeds ${bodyBytesMax} bytes`);
  return body;
}
