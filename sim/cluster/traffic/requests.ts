/**
 * Carries the requests that take time: those to the user's programs, and those under load. Each hop is routed by
 * service-network.ts at the time that it is sent, and then waits for its server.
 *
 * Invariants:
 * - `send` calls `done` exactly once, and within the timeouts of its policy.
 * - A server responds at most once. It is not told that its client has timed out.
 * - One request causes calls at most `depthMax` deep, which ends cycles of dependencies.
 */

import { emptyBytes } from '../../../src/base/bytes.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import type { Host } from '../../engine/host.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { Agenda } from './agenda.ts';
import type { Call } from './dependencies.ts';
import type { DependencyCalls } from './dependency-calls.ts';
import { failedInProgram, type RequestFailure } from './request-failures.ts';
import { isConnection, type Connect, type Connection } from './service-network.ts';

export interface RequestPolicy {
  readonly timeoutMillis: number;
}

/** Receives a request's failure, and the response if a program has sent one. */
export type Completion = (failure: RequestFailure | undefined, response?: HttpResponse) => void;

/** What a request shares with the calls that it causes. */
export interface Origin {
  readonly request: HttpRequest;
  /** The servers that wait for this call. */
  readonly callers: readonly RunningContainer[];
}

interface Attempt {
  readonly route: ReturnType<Connect>;
  readonly policy: RequestPolicy;
  readonly origin: Origin;
  /** Set when the client has a response, or has timed out. */
  isOver: boolean;
  /** The request for which the server waits. A proxy's has no `call`. */
  awaited?: { readonly call?: Call; readonly attempt: Attempt } | undefined;
}

export const plainGet: HttpRequest = { method: 'GET', path: '/', headers: {}, body: emptyBytes };

/** A caller that sets no timeout of its own waits as long as Linux tries to connect. */
const untimed: RequestPolicy = { timeoutMillis: 127_000 };
const depthMax = 16;
/** About a round trip. Without it, a client that retries at once would stop the time. */
const refusalMillis = 1;

export class Requests {
  readonly agenda: Agenda;
  /** Whether a server of the run can take time. Otherwise, clients compute their results at once. */
  readonly areTimed: boolean;
  readonly #calls: DependencyCalls;
  readonly #nodes: () => readonly Host[];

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
    return new Promise((resolve, reject) => {
      const done: Completion = (failure, response) => {
        const status = failure === undefined ? 200 : failure.status;
        if (status !== undefined) resolve(response ?? { status, headers: {}, body: emptyBytes });
        else if (failure?.isSilent === true) reject(new NetworkError('ETIMEDOUT', failure.error));
        else reject(new NetworkError(failure?.isOfServer ? 'ECONNRESET' : 'ECONNREFUSED', failure!.error));
      };
      this.agenda.run(() => void this.send(untimed, connect, { request, callers: [] }, done));
    });
  }

  /** Sends a request to the server that `connect` selects. Must be called on the agenda. */
  send(policy: RequestPolicy, connect: Connect, origin: Origin, done: Completion): Attempt {
    const { agenda } = this;
    const route = connect();
    const attempt: Attempt = { route, policy, origin, isOver: false };
    if (route === undefined || !isConnection(route)) {
      agenda.after(route?.isSilent === true ? policy.timeoutMillis : refusalMillis, () => done(route));
      return attempt;
    }
    const finish: Completion = (failure, response) => {
      attempt.isOver = true;
      timeout.cancel();
      done(failure, response);
    };
    const timeout = agenda.after(policy.timeoutMillis, () =>
      finish({ ...this.#explainWait(attempt), status: undefined, isSilent: true }),
    );
    this.#serve(route, attempt, (failure, response) => {
      if (!attempt.isOver) agenda.after(route.delayMillis, () => attempt.isOver || finish(failure, response));
    });
    return attempt;
  }

  /** Returns why a request has no response yet. */
  #explainWait({ route, awaited }: Attempt): RequestFailure {
    if (route === undefined || !isConnection(route)) return route ?? { error: 'no response' };
    const cause = awaited && this.#explainWait(awaited.attempt);
    return (
      (cause && awaited.call ? this.#calls.consequenceOf(route.server, awaited.call, cause, true) : cause) ??
      failedInProgram(this.#calls.network, route.server, 'did not respond in time')
    );
  }

  #serve({ server, port, forward }: Connection, attempt: Attempt, respond: Completion): void {
    const { network } = this.#calls;
    const { policy, origin } = attempt;
    if (server.program !== undefined) {
      const responded = (response: HttpResponse): void => {
        const { status } = response;
        const problem = `responded with status ${status}`;
        respond(
          status < 400 ? undefined : { ...failedInProgram(network, server, problem), status },
          response,
        );
      };
      server.program.respond(port, origin.request).then(
        (response) => this.agenda.run(() => responded(response)),
        () => this.agenda.run(() => respond(failedInProgram(network, server, 'reset the connection'))),
      );
    } else if (forward !== undefined)
      attempt.awaited = { attempt: this.send(policy, forward, origin, respond) };
    else {
      const failure = this.#calls.prepare(server, policy.timeoutMillis);
      if (failure !== undefined) respond({ ...failure, status: 503 });
      else if (origin.callers.includes(server) || origin.callers.length >= depthMax) respond(undefined);
      else this.#call(server, 0, attempt, respond);
    }
  }

  /** Calls a server's dependencies one after another, from the one at `index`. */
  #call(server: RunningContainer, index: number, attempt: Attempt, respond: Completion): void {
    const call = server.calls[index];
    attempt.awaited = undefined;
    if (call === undefined) return respond(undefined);
    const next = (result: RequestFailure | undefined): void => {
      const failure = result && this.#calls.consequenceOf(server, call, result, true);
      if (failure === undefined) this.#call(server, index + 1, attempt, respond);
      else respond({ ...failure, status: 503 });
    };
    if (call.peers !== undefined) return next(undefined);
    const { policy } = attempt;
    const origin = { request: plainGet, callers: [...attempt.origin.callers, server] };
    const connect: Connect = () => this.#calls.connect(server, call, policy.timeoutMillis);
    attempt.awaited = { call, attempt: this.send(policy, connect, origin, next) };
  }
}
