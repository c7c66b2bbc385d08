/**
 * Carries the requests that take time: those to the user's programs, and those under load. Each hop is routed by
 * service-network.ts at the time that it is sent, and then waits for its server.
 *
 * Invariants:
 * - `send` calls `done` exactly once, and within the timeouts of its policy.
 * - A failed request has the result of its last attempt, but the cause of its longest one, because quick rejections often
 *   follow from the load of earlier timeouts.
 * - A server responds at most once. It is not notified when its client times out.
 * - One request causes at most `callsMax` calls, at most `depthMax` deep, which ends cycles of dependencies.
 */

import { emptyBytes } from '../../../src/base/bytes.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import type { Host } from '../../engine/host.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { backoffMillisOf, policyOf, type RequestPolicy } from '../load/request-policy.ts';
import type { PooledRequest } from '../load/worker-pool.ts';
import { Agenda } from './agenda.ts';
import type { Call } from './dependencies.ts';
import type { DependencyCalls } from './dependency-calls.ts';
import { failedInProgram, type RequestFailure } from './request-failures.ts';
import { isConnection, type Connect, type Connection } from './service-network.ts';

/** Receives a request's failure, and the response if a program has sent one. */
export type Completion = (failure: RequestFailure | undefined, response?: HttpResponse) => void;

/** What a request shares with the calls that it causes. */
export interface Origin {
  readonly request: HttpRequest;
  /** The servers that wait for this call. */
  readonly callers: readonly RunningContainer[];
  /** The attempts that the first request has caused, and whether one reached a server whose requests cost anything. */
  readonly totals: { calls: number; hasCost: boolean };
  /** Called when a server responds to a client's own request, even if the attempt has timed out. */
  readonly onResponse?: (waitMillis: number) => void;
}

/** A request, with its latest attempt. */
interface Exchange {
  readonly sentMillis: number;
  attempt?: Attempt;
}

interface Attempt {
  readonly sentMillis: number;
  readonly route: ReturnType<Connect>;
  readonly policy: RequestPolicy;
  readonly origin: Origin;
  /** Set when the client has a response, or has timed out. */
  isOver: boolean;
  /** The time that the server's lookup of names adds to the response. */
  lookupMillis: number;
  /** The request for which the server waits. A proxy's has no `call`. */
  awaited?: { readonly call?: Call; readonly exchange: Exchange } | undefined;
}

export const plainGet: HttpRequest = { method: 'GET', path: '/', headers: {}, body: emptyBytes };

/** A caller that sets no timeout of its own waits as long as Linux tries to connect. */
const untimed: RequestPolicy = policyOf({}, 127_000);
const depthMax = 16;
/** Retries multiply at each level of dependencies, and servers without a queue do not limit them. */
const callsMax = 2000;
/** About a round trip. Without it, a client that retries at once would stop the time. */
const refusalMillis = 1;

/** Returns the result of the request that `send` starts, as an HTTP client sees it. Rejects with a NetworkError. */
export function responseOf(send: (done: Completion) => void): Promise<HttpResponse> {
  return new Promise((resolve, reject) =>
    send((failure, response) => {
      const status = failure === undefined ? 200 : failure.status;
      if (status !== undefined) resolve(response ?? { status, headers: {}, body: emptyBytes });
      else if (failure?.isSilent === true) reject(new NetworkError('ETIMEDOUT', failure.error));
      else reject(new NetworkError(failure?.isOfServer ? 'ECONNRESET' : 'ECONNREFUSED', failure!.error));
    }),
  );
}

export class Requests {
  readonly agenda: Agenda;
  /** Whether a server of the run can take time. Otherwise, clients compute their results at once. */
  readonly areTimed: boolean;
  readonly #calls: DependencyCalls;
  readonly #nodes: () => readonly Host[];
  readonly #policies = new WeakMap<Call, RequestPolicy>();

  constructor(calls: DependencyCalls, nodes: () => readonly Host[], areTimed: boolean) {
    this.areTimed = areTimed;
    this.agenda = new Agenda(calls.network.world);
    this.#calls = calls;
    this.#nodes = nodes;
  }

  /**
   * Sends an HTTP request from a container, or else from a node that has power.
   *
   * @throws NetworkError if there is no response
   */
  fetch(
    from: RunningContainer | undefined,
    to: Call | { readonly ip: string; readonly port: number },
    request: HttpRequest,
  ): Promise<HttpResponse> {
    const connect: Connect = () => {
      const sender = from ?? this.#nodes().find(({ hasPower }) => hasPower);
      return sender === undefined
        ? { error: 'no node has power' }
        : this.#calls.connect(sender, to as Call | ProxyEndpoint, untimed.timeoutMillis);
    };
    const origin = { request, callers: [], totals: { calls: 0, hasCost: false } };
    return responseOf((done) => this.agenda.run(() => void this.send(untimed, connect, origin, done)));
  }

  /** Sends a request to the server that `connect` selects for each attempt. Must be called on the agenda. */
  send(policy: RequestPolicy, connect: Connect, origin: Origin, done: Completion): Exchange {
    const { random, state } = this.#calls.network;
    const exchange: Exchange = { sentMillis: this.agenda.now };
    let retries = 0;
    let longest: RequestFailure | undefined;
    let longestMillis = 0;
    const ended: Completion = (failure, response) => {
      if (failure === undefined) return done(failure, response);
      const millis = Math.round(this.agenda.now - exchange.attempt!.sentMillis);
      if (millis >= longestMillis) [longest, longestMillis] = [failure, millis];
      if (retries >= policy.retries) {
        const { error, diagnosis } = longest!;
        const isReplaced = longest !== failure && diagnosis !== undefined && failure.diagnosis !== undefined;
        return done(isReplaced ? { ...failure, error, diagnosis } : failure, response);
      }
      this.agenda.after(backoffMillisOf(policy, retries++, random), start);
    };
    const start = (): void => {
      if (origin.totals.calls++ < callsMax) return this.#attempt(exchange, policy, connect, origin, ended);
      state.gaps.add({
        id: 'a request caused more than * calls, and the others were not sent',
        subject: `a request caused more than ${callsMax} calls, and the others were not sent`,
        remedy: 'lower the retries',
      });
      this.agenda.after(0, () => done({ error: 'too many calls' }));
    };
    start();
    return exchange;
  }

  #attempt(
    exchange: Exchange,
    policy: RequestPolicy,
    connect: Connect,
    origin: Origin,
    done: Completion,
  ): void {
    const { agenda } = this;
    const route = connect();
    const attempt: Attempt = {
      sentMillis: agenda.now,
      route,
      policy,
      origin,
      isOver: false,
      lookupMillis: 0,
      awaited: undefined,
    };
    exchange.attempt = attempt;
    if (route === undefined || !isConnection(route)) {
      const millis = route?.isSilent === true ? Infinity : (route?.delayMillis ?? 0) + refusalMillis;
      agenda.after(Math.min(millis, policy.timeoutMillis), () => done(route));
      return;
    }
    const deadlineMillis = agenda.now + policy.timeoutMillis;
    const timeout = agenda.after(policy.timeoutMillis, () => {
      attempt.isOver = true;
      done({ ...this.#explainWait(attempt), status: undefined, isSilent: true });
    });
    this.#accept(route, attempt, (failure, response) => {
      const millis = Math.max(
        route.delayMillis + attempt.lookupMillis,
        failure === undefined ? 0 : refusalMillis,
      );
      origin.onResponse?.(agenda.now + millis - attempt.sentMillis);
      if (attempt.isOver || agenda.now + millis > deadlineMillis) return;
      attempt.isOver = true;
      timeout.cancel();
      agenda.after(millis, () => done(failure, response));
    });
  }

  /** Returns why a request has no response yet. */
  #explainWait({ route, awaited, sentMillis }: Attempt): RequestFailure {
    if (route === undefined || !isConnection(route)) return route ?? { error: 'no response' };
    const { server } = route;
    // A call is not the cause if the request has spent most of its time before it.
    const isCause = awaited !== undefined && 2 * awaited.exchange.sentMillis <= sentMillis + this.agenda.now;
    const cause = isCause
      ? awaited.exchange.attempt && this.#explainWait(awaited.exchange.attempt)
      : undefined;
    const late = 'did not respond in time';
    return (
      (cause && awaited?.call ? this.#calls.consequenceOf(server, awaited.call, cause, true) : cause) ??
      (server.load?.pool
        ? server.load.failure(late)
        : failedInProgram(server.pod, server.container, this.#calls.network.state, late))
    );
  }

  /** Makes a request wait for a worker and its CPU time, if the server has any. */
  #accept(connection: Connection, attempt: Attempt, respond: Completion): void {
    const { server } = connection;
    const pool = server.load?.pool;
    if (pool === undefined) return this.#serve(connection, attempt, respond);
    attempt.origin.totals.hasCost = true;
    const finish: Completion = (failure, response) => {
      if (pool.release(request)) respond(failure, response);
    };
    const request: PooledRequest = {
      hold: server.load!.holdFor(finish),
      isAbandoned: () => attempt.isOver,
      proceed: () => this.#serve(connection, attempt, finish),
      reset: () => {
        const { hasPower } = this.#calls.network.world.host(server.facts.node);
        if (hasPower) respond({ error: `connection reset by ${server.ip}`, isReset: true });
      },
    };
    if (!pool.accept(request)) respond(server.load!.failure('rejected requests with a full queue'));
  }

  #serve({ server, port, forward }: Connection, attempt: Attempt, respond: Completion): void {
    const { network } = this.#calls;
    const { policy, origin } = attempt;
    if (server.program !== undefined) {
      const responded = (response: HttpResponse): void => {
        const { status } = response;
        const problem = `responded with status ${status}`;
        respond(
          status < 400
            ? undefined
            : { ...failedInProgram(server.pod, server.container, network.state, problem), status },
          response,
        );
      };
      server.program.respond(port, origin.request).then(
        (response) => this.agenda.run(() => responded(response)),
        () =>
          this.agenda.run(() =>
            respond(failedInProgram(server.pod, server.container, network.state, 'reset the connection')),
          ),
      );
    } else if (forward !== undefined)
      attempt.awaited = { exchange: this.send({ ...policy, retries: 0 }, forward, origin, respond) };
    else {
      const failure = this.#calls.prepare(
        server,
        policy.timeoutMillis,
        (millis) => (attempt.lookupMillis = millis),
      );
      if (failure !== undefined) respond({ ...failure, status: 503 });
      else if (origin.callers.includes(server) || origin.callers.length >= depthMax) respond(undefined);
      else this.#call(server, 0, attempt, respond);
    }
  }

  /** Calls a server's dependencies one after another, from the one at `index`. */
  #call(server: RunningContainer, index: number, attempt: Attempt, respond: Completion): void {
    const call = server.calls[index];
    if (call === undefined) return respond(undefined);
    const next = (result: RequestFailure | undefined): void => {
      const failure = result && this.#calls.consequenceOf(server, call, result, true);
      if (failure === undefined) this.#call(server, index + 1, attempt, respond);
      else respond({ ...failure, status: 503 });
    };
    if (call.peers !== undefined) return next(undefined);
    const stated = this.#policies.getOrInsertComputed(call, () => policyOf(call, NaN));
    // Without a timeout of its own, a call has that of the request that caused it.
    const policy =
      call.timeout === undefined ? { ...stated, timeoutMillis: attempt.policy.timeoutMillis } : stated;
    const { callers, totals } = attempt.origin;
    const origin = { request: plainGet, callers: [...callers, server], totals };
    const connect: Connect = () => this.#calls.connect(server, call, policy.timeoutMillis);
    attempt.awaited = { call, exchange: this.send(policy, connect, origin, next) };
  }
}
