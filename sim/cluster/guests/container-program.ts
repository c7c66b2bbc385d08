/**
 * The server side of a guest in a container: which ports are open, and what its probes, hooks and requests get.
 *
 * Invariants:
 * - The program's code runs only in events of its own process, so a paused host delays it.
 * - Where the container's model responds to a request in the program's place, the run has a gap.
 */

import type { Probe } from '../../../src/api/types/pod.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse, HttpServerRequest } from '../../../src/platform/http.ts';
import type { Incarnation } from '../../engine/core/incarnation.ts';
import type { ClusterState } from '../cluster-state.ts';
import { probeHeader } from '../containers/adapt-pod.ts';
import { probeKinds, type ProbeKind } from '../containers/behaviour.ts';
import type { ProbedProgram } from '../containers/modelled-container.ts';
import type { ProgramServer, RunningContainer } from '../containers/running-container.ts';
import type { GuestServers } from './guest.ts';
import type { Guest } from './scenario-guest.ts';

/** No client waits longer, so the connection of an unanswered request is closed then. This bounds the open ones. */
const openMillisMax = 60_000;

interface ProgramContext {
  readonly incarnation: Incarnation;
  readonly state: Pick<ClusterState, 'gaps' | 'failedByUser'>;
  /** Reports whether a port of the pod belongs to this container. */
  ownsPort(port: number): boolean;
  /** Returns the target ports of the pod's Services. */
  targetPorts(): readonly (number | string)[];
}

export class ContainerProgram implements ProgramServer, ProbedProgram {
  readonly guest: Guest;
  readonly running: RunningContainer;
  readonly #context: ProgramContext;
  /** The probes whose latest request failed. */
  readonly #failing = new Set<ProbeKind>();
  /** Whether the kubelet has moved on from the startup probe, as far as HTTP probes show. */
  #hasStarted = false;
  /** The probe that was failing when the program received SIGTERM. */
  killedBy: 'startup' | 'liveness' | undefined;
  /** Undefined before the program has started, and if its runtime cannot accept connections. */
  #servers: GuestServers | undefined;

  constructor(guest: Guest, running: RunningContainer, context: ProgramContext) {
    this.guest = guest;
    this.running = running;
    this.#context = context;
  }

  started(servers: GuestServers | undefined): void {
    this.#servers = servers;
    if (servers !== undefined) this.update();
  }

  terminating(): void {
    const probe =
      this.#hasStarted || this.running.container.startupProbe === undefined ? 'liveness' : 'startup';
    if (this.#fails(probe)) this.killedBy = probe;
  }

  update(): void {
    if (this.#fails('startup') || this.#fails('liveness'))
      this.#context.state.failedByUser.add(this.running.facts.podUid);
    this.running.model?.update();
  }

  /**
   * Whether the program decides which ports are open. An operator often runs without the health server that its
   * manifest probes, so that takes a sign that it is a server: it has listened, or a Service leads to a probed port.
   */
  get isServer(): boolean {
    if (this.#servers === undefined) return false;
    const probed = this.#probedPorts(probeKinds);
    return (
      this.guest.hasListened ||
      probed.length === 0 ||
      this.#context.targetPorts().some((port) => probed.includes(this.#numberOf(port)))
    );
  }

  /** Whether it passes its startup and readiness probes. */
  get isReady(): boolean {
    return !this.#fails('startup') && !this.#fails('readiness');
  }

  #fails(kind: ProbeKind): boolean {
    const isRefused = (port: number): boolean => this.refuses(port) && this.#context.ownsPort(port);
    return this.#failing.has(kind) || this.#probedPorts([kind]).some(isRefused);
  }

  /** A gRPC probe follows the container's behaviour, so its port stays open. */
  refuses(port: number): boolean {
    const isGrpc = this.#probes(probeKinds).some(({ grpc }) => grpc?.port === port);
    return this.isServer && !isGrpc && this.#servers?.protocolOf(port) === undefined;
  }

  listensOn(port: number): boolean {
    return this.isServer
      ? this.#servers?.protocolOf(port) !== undefined
      : this.running.model?.listensOn(port) === true;
  }

  respond(port: number, request: HttpRequest): Promise<HttpResponse> {
    const { guest, running } = this;
    guest.hasTraffic = true;
    const isServing = running.model?.serves() !== false;
    if (this.#servers?.protocolOf(port) !== 'http') {
      if (this.refuses(port))
        return Promise.reject(new NetworkError('ECONNREFUSED', `port ${port} is closed`));
      this.#context.state.gaps.add({
        subject: `the responses of controller ${guest.spec.name} on port ${port} are not simulated`,
        cause:
          'only a node:http or node:https server, or a net/http server of a Go package, receives requests',
      });
    } else if (isServing) return this.#deliver(port, request);
    return Promise.resolve({ status: isServing ? 200 : 503, headers: {}, body: emptyBytes });
  }

  /** Passes on an HTTP probe or hook. Returns undefined if the program has no HTTP server on the port. */
  forward(port: number, request: HttpServerRequest): Promise<HttpResponse> | undefined {
    if (this.#servers?.protocolOf(port) !== 'http') return undefined;
    const { container } = this.running;
    const { [probeHeader]: probe = '', ...headers } = request.headers;
    const [kind, name] = probe.split(' ') as [ProbeKind, string?];
    const record = (response: HttpResponse): HttpResponse => {
      if (name !== container.name) return response;
      this.#hasStarted ||= kind !== 'startup' || response.status < 400;
      if (response.status < 400) this.#failing.delete(kind);
      else this.#failing.add(kind);
      this.update();
      return response;
    };
    return this.#deliver(port, { ...request, headers }, request.disconnectSignal?.()).then(record, () =>
      record({ status: 502, headers: {}, body: emptyBytes }),
    );
  }

  #deliver(port: number, request: HttpRequest, signal?: AbortSignal): Promise<HttpResponse> {
    const { incarnation } = this.#context;
    const headers = { host: `${this.running.ip}:${port}`, ...request.headers };
    return new Promise((resolve, reject) => {
      const incarnationEnded = (): void => reject(new NetworkError('ECONNRESET', 'the container has exited'));
      if (!incarnation.alive) return incarnationEnded();
      const resource = { incarnationEnded };
      incarnation.attach(resource);
      incarnation.after(0, 'program request', () => {
        const { result, close } = this.#servers!.accept(port, { ...request, headers });
        const timer = incarnation.after(openMillisMax, 'program request timeout', close);
        signal?.addEventListener('abort', close);
        void result.then(resolve, reject).then(() => {
          timer.cancel();
          incarnation.detach(resource);
        });
      });
    });
  }

  #probes(kinds: readonly ProbeKind[]): readonly Probe[] {
    return kinds.flatMap((kind) => this.running.container[`${kind}Probe`] ?? []);
  }

  #probedPorts(kinds: readonly ProbeKind[]): readonly number[] {
    return this.#probes(kinds)
      .flatMap(({ httpGet, tcpSocket }) => (httpGet ?? tcpSocket)?.port ?? [])
      .map((port) => this.#numberOf(port));
  }

  #numberOf(port: number | string): number {
    const { ports = [] } = this.running.container;
    return ports.find(({ name }) => name === port)?.containerPort ?? Number(port);
  }
}
