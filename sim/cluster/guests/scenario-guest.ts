import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { guestHeader } from '../api-request.ts';
import type { Host } from '../../engine/host.ts';
import type { Incarnation } from '../../engine/core/incarnation.ts';
import type { World } from '../../engine/world.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import type { FactSink } from '../observations.ts';
import { perturbationsOf } from '../perturbations/perturbations.ts';
import type { Sender } from '../perturbations/selection.ts';
import { apiPathOf, ApiRoute, kubeconfigFile, serviceEnvironment } from './api-route.ts';
import { exposePort } from './exposed-port.ts';
import { GuestCaches } from './guest-caches.ts';
import { GuestError } from './guest-error.ts';
import { GuestFiles, type FileEntry, type MountPoint } from './guest-files.ts';
import { GuestOutput } from './guest-output.ts';
import { GuestTally, refusals, standInText, type GuestReport } from './guest-report.ts';
import type {
  GuestEnvironment,
  GuestProcess,
  GuestProgram,
  GuestRequest,
  GuestResponse,
  GuestSpec,
} from './guest.ts';
import { ScriptedCalls, type ScriptedCluster } from './scripted-calls.ts';
import type { UnscriptedCall } from './unscripted-calls.ts';

/** The simulated process in which a guest runs: a container, the main process of its own host, or a server's child. */
export interface GuestPlace {
  readonly host: Host;
  readonly incarnation: Incarnation;
  readonly platform: Platform;
  /** What `crash-at-write` kills and restarts. */
  readonly sender: Sender;
  readonly hostname: string;
  readonly namespace: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Replaces the route through the `kubernetes` Service. */
  readonly route?: ApiRoute;
  readonly mountPoints: readonly MountPoint[];
  /** Returns the current files. */
  files(): readonly FileEntry[];
  /** Returns the current token of the service account, or '' if there is none. */
  token(): string;
  /** Kills the process, which then starts again. */
  kill(): void;
  onTerminate(handle: () => void): void;
  /** Set in a container. */
  readonly program?: {
    readonly running: RunningContainer;
    started(servers: GuestProcess['servers']): void;
    update(): void;
  };
}

/** Receives what a guest does. With an observer, a panic does not end the run. */
export interface GuestObserver {
  /** Handles each request. `send` passes one to the API server. May reject with a NetworkError. */
  intercept(
    request: HttpRequest,
    send: (request: HttpRequest) => Promise<HttpResponse>,
  ): Promise<HttpResponse>;
  logged(line: string): void;
  panicked?(message: string): void;
  /** Reports something that was not simulated, as a sentence. */
  noticed?(text: string, call?: UnscriptedCall): void;
  /** Reports a call that would also fail on a real cluster, as a sentence. */
  failedCall?(text: string): void;
  /** A process has exited by itself. */
  exited(code: number): void;
}

/** Finds the controllers of a run. */
export interface GuestLookup {
  /** The guests that run in place of built-in components. */
  readonly replacements: readonly Guest[];
  get(name: string): Guest | undefined;
  /** Returns the guest that runs in a container. Init containers run none. */
  ofContainer(pod: Pod, container: Container): Guest | undefined;
}

const memoryPollMillis = 1000;
/** A line that is indented, a single word, or one of the other lines of a Go stack trace. */
const stackTraceLine = /^(\s.*|\S*|\S+\([^()]*\)|goroutine \d+ .*:|created by .*)$/;
const refusalMillis = 1;
const homeDefault = '/home/guest';
/** client-go logs this at every start, because the simulated cluster has no CA. */
const missingCaMessage = 'Expected to load root CA config from';

/** One of a scenario's controllers during a run, with all its processes. */
export class Guest {
  readonly spec: GuestSpec;
  /** Whether any of its processes has listened on a port. */
  hasListened = false;
  hasTraffic = false;
  readonly #program: GuestProgram;
  readonly #world: World;
  readonly #servers: () => readonly Address[];
  readonly #cluster: () => ScriptedCluster;
  readonly #caches: GuestCaches;
  readonly #tally = new GuestTally();
  readonly #places = new Set<GuestPlace>();
  #observer: GuestObserver | undefined;
  #latest:
    | { readonly place: GuestPlace; readonly running: GuestProcess; readonly files: GuestFiles }
    | undefined;
  #exposedPort: number | undefined;

  constructor(
    spec: GuestSpec,
    program: GuestProgram,
    world: World,
    servers: () => readonly Address[],
    cluster: () => ScriptedCluster,
    facts: FactSink,
  ) {
    this.spec = spec;
    this.#program = program;
    this.#world = world;
    this.#servers = servers;
    this.#cluster = cluster;
    this.#caches = new GuestCaches(spec.name, facts);
  }

  /** The hosts on which it is running. */
  get hosts(): readonly Host[] {
    return [...new Set([...this.#places].map(({ host }) => host))];
  }

  get requests(): number {
    return this.#tally.requests;
  }

  get report(): GuestReport {
    return { ...this.#tally.report(this.spec.name), ...(this.hasTraffic && { hasTraffic: true }) };
  }

  /** A file of a mount that the latest process has looked for, and has not found yet. */
  get missedFile(): string | undefined {
    return this.#latest?.files.missed;
  }

  /** Whether its runtime passes requests to its servers. */
  get canServe(): boolean {
    return this.#latest?.running.servers !== undefined;
  }

  attach(observer: GuestObserver): void {
    this.#observer = observer;
  }

  /** Sends SIGKILL to its processes, which then start again. */
  kill(): void {
    for (const place of this.#places) place.kill();
  }

  /**
   * Makes a server of the current process, and of all later ones, reachable. The guest must have one replica.
   * Resolves with undefined if it has no server on `port`.
   */
  async expose(port: number): Promise<Address | undefined> {
    const { place, running } = this.#latest ?? {};
    if (place?.incarnation.alive !== true || running!.servers?.protocolOf(port) !== 'http') return undefined;
    this.#exposedPort = port;
    return exposePort(place.platform, place.host.name, running!.servers, port);
  }

  runsAs(process: object | undefined): boolean {
    for (const { incarnation } of this.#places) if (incarnation === process) return true;
    return false;
  }

  /** Runs one process, and resolves with its exit code. Never settles if the process is killed. */
  async run(place: GuestPlace): Promise<number> {
    const { incarnation, platform, hostname } = place;
    let lastLine = '';
    const output = new GuestOutput((line) => {
      if (line.includes(missingCaMessage)) return;
      if (!stackTraceLine.test(line)) lastLine = line;
      this.#log(hostname, 'info', line);
      this.#observer?.logged(line);
    });
    this.#tally.starts++;
    this.#places.add(place);
    incarnation.attach({ incarnationEnded: () => this.#places.delete(place) });
    this.#log(hostname, 'info', 'controller started', { host: place.host.name });
    const environment = this.#environmentOf(place, output);
    const running = this.#program.start(environment);
    this.#latest = { place, running, files: environment.files };
    place.program?.started(running.servers);
    if (this.#exposedPort !== undefined)
      void exposePort(platform, place.host.name, running.servers, this.#exposedPort);
    const pollMemory = (): void => {
      if (running.memoryBytes() > this.spec.memoryLimitBytes) environment.exceedMemoryLimit();
      else platform.clock.setTimer(memoryPollMillis, pollMemory);
    };
    pollMemory();
    const code = await running.exited;
    if (!incarnation.alive) return Promise.withResolvers<never>().promise;
    output.flush();
    this.#log(hostname, code === 0 ? 'info' : 'warn', 'controller exited', { code });
    this.#tally.exited(code, lastLine);
    this.#observer?.exited(code);
    return code;
  }

  #environmentOf(place: GuestPlace, output: GuestOutput): GuestEnvironment {
    const { incarnation, platform, hostname } = place;
    const { name, memoryLimitBytes } = this.spec;
    const env = {
      HOME: homeDefault,
      ...serviceEnvironment,
      ...place.env,
      HOSTNAME: hostname,
      ...this.spec.env,
    };
    const fail = (checker: GuestError['checker'], text: string): void => {
      if (incarnation.alive)
        this.#world.loop.fail(
          incarnation,
          new GuestError(
            checker,
            `${name === 'controller' ? 'the controller' : `controller ${name}`} ${text}`,
          ),
        );
    };
    const escape = (attempt: string): void =>
      fail(
        'controller-escape',
        `tried to ${attempt}, but a simulated controller can use only the API server and its own files; ` +
          'disable that feature with `args` or `env`, or test the program with `drydock sim test --native`',
      );
    const list = (call: string): string => {
      this.#log(hostname, 'warn', 'call refused', { call });
      return `the controller was refused ${this.#tally.refused(call) ? call : 'further calls'}`;
    };
    const refused = (call: string, unscripted?: UnscriptedCall): void => {
      const notice = list(call);
      this.#observer?.noticed?.(notice, unscripted);
    };
    const refuse = async (target: string, call: string, unscripted?: UnscriptedCall): Promise<never> => {
      await platform.clock.sleep(refusalMillis);
      refused(call, unscripted);
      throw new NetworkError('ECONNREFUSED', `this connection to ${target} is not simulated`);
    };
    const send = this.#connect(place);
    const calls = new ScriptedCalls(this.#cluster(), { ...place, send, refuse, guest: this });
    const kubeconfig = [
      `${env.HOME.replace(/\/$/, '')}/.kube/config`,
      kubeconfigFile(place.token(), place.namespace),
    ] as const;
    return {
      name,
      hostname,
      args: [...place.args, ...this.spec.args],
      env: this.spec.image === undefined ? { KUBECONFIG: kubeconfig[0], ...env } : env,
      clock: platform.clock,
      random: platform.random,
      files: new GuestFiles(() => [kubeconfig, ...place.files()], place.mountPoints, platform.clock),
      memoryLimitBytes,
      request: (request) => {
        const path = apiPathOf(request.url, env.KUBERNETES_SERVICE_HOST);
        if (!incarnation.alive) return Promise.withResolvers<never>().promise;
        if (path !== undefined)
          return request.headers['upgrade'] === undefined
            ? send(request, path)
            : calls.upgrade(request, path);
        return calls.request(request);
      },
      refused: (host) =>
        refused(
          refusals[
            apiPathOf(`https://${host}`, env.KUBERNETES_SERVICE_HOST) === undefined ? 'connection' : 'upgrade'
          ],
        ),
      deny: (attempt) => refused(refusals.outside(attempt)),
      invalidCall: (attempt) => {
        const notice = list(`an attempt to ${attempt}, as it would be on a real cluster`);
        this.#observer?.failedCall?.(notice);
      },
      calledStandIn: (standIn) => {
        if (!this.#tally.calledStandIn(standIn)) return;
        this.#log(hostname, 'warn', 'stand-in returned an error', { function: standIn });
        this.#observer?.noticed?.(`the controller ${standInText(standIn)}`);
      },
      write: (stream, text) => {
        if (incarnation.alive) output.write(stream, text);
      },
      portsChanged: () => {
        this.hasListened = true;
        place.program?.update();
      },
      onTerminate: (handle) => place.onTerminate(handle),
      panic: (message) => {
        if (this.#observer === undefined) fail('controller-panic', `panicked: ${message}`);
        else if (incarnation.alive) this.#observer.panicked?.(message);
      },
      escape,
      spin: (what) => fail('controller-spin', `${what}; wait for an event or a longer timer instead`),
      exceedMemoryLimit: () =>
        fail(
          'controller-memory',
          `exceeded its memory limit of ${Math.round(memoryLimitBytes / 2 ** 20)} MiB; look for a leak, or raise \`memoryLimit\``,
        ),
    };
  }

  /** Returns the function that sends the requests of one process. */
  #connect(place: GuestPlace): (request: GuestRequest, path: string) => Promise<GuestResponse> {
    const { host, platform, sender, hostname } = place;
    const world = this.#world;
    const { name } = this.spec;
    const { http } = (perturbationsOf(world)?.interceptGuest(platform, host, name, sender) ?? platform)
      .network;
    const route = place.route ?? new ApiRoute(http, platform.random, this.#servers);
    const mounted = `Bearer ${place.token()}`;
    return ({ method, headers, body, signal }, path) => {
      this.#tally.requests++;
      world.trace('guest request', host, `${method} ${path} ${body.length}`);
      const send = async (request: HttpRequest): Promise<HttpResponse> => {
        // The kubeconfig does not change, so its token is replaced with the one that the kubelet has renewed.
        const { authorization = mounted, ...others } = request.headers;
        const current = authorization === mounted ? `Bearer ${place.token()}` : authorization;
        const credentials = current === 'Bearer ' ? {} : { authorization: current };
        const all = { ...others, ...credentials, [guestHeader]: name };
        const response = await route.send({ ...request, headers: all }, signal);
        const reason = this.#tally.responded(response);
        if (reason !== undefined) this.#log(hostname, 'warn', 'request denied', { reason });
        return response;
      };
      const request = { method, path, headers, body };
      const response = this.#observer === undefined ? send(request) : this.#observer.intercept(request, send);
      this.#caches.observe(place, request, response);
      return response;
    };
  }

  #log(
    host: string,
    level: 'info' | 'warn',
    message: string,
    fields: Record<string, string | number> = {},
  ): void {
    const { logs, now } = this.#world;
    if (logs.isEnabled(level)) logs.add({ atMillis: now, host, level, message, fields });
  }
}
