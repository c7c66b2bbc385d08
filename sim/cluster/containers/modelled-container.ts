import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import type { ContainerResources, ContainerStats } from '../../../src/kubelet/runtime/runtime.ts';
import type { Timer } from '../../../src/platform/clock.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpResponse, HttpServerRequest } from '../../../src/platform/http.ts';
import type { Address, Listener } from '../../../src/platform/network.ts';
import type { ProgramProcess } from '../../engine/core/programs.ts';
import { probeHeader } from './adapt-pod.ts';
import type { BehaviourEvent } from './behaviour-effects.ts';
import type { ProbeKind } from './behaviour.ts';
import { quotaPeriodMicros, type ContainerLoad } from '../load/container-load.ts';
import { delayPlan, isDuring, type Growth, type RunPlan, type UsageLevel } from './run-plan.ts';
import type { ContainerKill, ContainerProcess } from '../cluster-state.ts';
import { callKey, isLazy, type Call } from '../traffic/dependencies.ts';
import { isCheckAssumed, repeatsReadinessProbe } from './probe-targets.ts';
import { pauseImage } from '../../manifests/chaos/experiment.ts';

/** How often a container checks each dependency. */
const dependencyMillis = 1000;
const killedExitCode = 137;

/** What the model needs of a user's program (guests/container-program.ts). */
export interface ProbedProgram {
  readonly isReady: boolean;
  readonly killedBy: 'startup' | 'liveness' | undefined;
  refuses(port: number): boolean;
  forward(port: number, request: HttpServerRequest): Promise<HttpResponse> | undefined;
}

/** What a modelled container needs from its node and cluster. */
export interface ModelContext {
  readonly pod: Pod;
  readonly container: Container;
  /** It changes if the container loses time for want of CPU. */
  plan: RunPlan;
  readonly load: ContainerLoad | undefined;
  /** The dependencies that its readiness probe checks. */
  readonly dependencies: readonly Call[];
  /** The scenario's `cluster.infer`. */
  readonly infers: boolean;
  /** The user's program, if the container runs one. */
  readonly program: ProbedProgram | undefined;
  now(): number;
  /** Returns the addresses to listen on. They change with the pod's Services. */
  addresses(): readonly Address[];
  responds(dependency: Call): boolean;
  /** Samples the time that faults of the pod's network add to a probe. */
  probeDelayMillis(): number;
  /** Returns another running container of the pod. */
  sibling(name: string): ModelledContainer | undefined;
  /** Returns the number of ready containers that follow the same behaviour. */
  readyPeers(): number;
  reportReadiness(isReady: boolean, failedDependency: Call | undefined): void;
  reportEvent(event: BehaviourEvent): void;
  /** Called when it uses more memory than before, so that its node can run out. */
  memoryGrew(): void;
  /** Called just before the container exits because of its behaviour's `exit` or for lack of memory. */
  exiting(cause: 'behaviour' | 'memory'): void;
}

/** The program of a container that follows a behaviour. */
export class ModelledContainer {
  readonly #self: ProgramProcess;
  readonly #context: ModelContext;
  readonly #exited = Promise.withResolvers<number>();
  readonly #bound = new Map<string, { readonly port: number; readonly listener: Promise<Listener | void> }>();
  /** The results that an extension has set for probes. */
  readonly #setProbes = new Map<ProbeKind, boolean | undefined>();
  #resources: ContainerResources;
  #timer: Timer | undefined;
  readonly #ports = new Set<number>();
  readonly #startedMillis: number;
  /** Until it has responded, a dependency counts as failed, unless it is lazy. */
  readonly #responded = new Set<Call>();
  #failedDependency: Call | undefined;
  /** The latest result of the startup and liveness probes, as the reason for which it failed. */
  readonly #probeResults = new Map<ProbeKind, ContainerKill | undefined>();
  /** The reason for each kind of probe that has not had a timely response since it was last sent. */
  readonly #overloads = new Map<ProbeKind, ContainerKill>();
  readonly #reportedFailures = new Set<ProbeKind>();
  memoryBytes = 0;
  #exitCause: 'behaviour' | 'memory' | undefined;
  #memoryKill: ContainerKill | undefined;
  hasExited = false;
  #completesAtMillis = Infinity;
  #stopsAtMillis = Infinity;
  /** When the plan was last delayed, and the time that the container had lost by then. */
  #delayed: { readonly atMillis: number; readonly lostMillis: number };

  constructor(self: ProgramProcess, context: ModelContext, resources: ContainerResources) {
    this.#self = self;
    this.#context = context;
    this.#resources = resources;
    this.#failedDependency = context.dependencies.find((one) => !isLazy(one));
    this.#startedMillis = context.now();
    this.#delayed = { atMillis: context.now(), lostMillis: 0 };
  }

  /** Resolves with the exit code. */
  run(): Promise<number> {
    const { plan, dependencies } = this.#context;
    this.#self.onSignal('SIGTERM', () => {
      this.#stopsAtMillis = Math.min(this.#stopsAtMillis, this.#context.now() + plan.stopMillis);
      this.update();
    });
    this.update();
    const exited = this.#exited.promise;
    return dependencies.length === 0 ? exited : Promise.race([exited, this.#pollDependencies()]);
  }

  /** Whether it would never exit by itself. */
  get isEndless(): boolean {
    const { exit, completion } = this.#context.plan;
    return exit === undefined && (completion?.millis ?? Infinity) === Infinity;
  }

  /** When it will exit by itself, or Infinity. */
  get endsAtMillis(): number {
    return Math.min(
      this.#context.plan.exit?.atMillis ?? Infinity,
      this.#completesAtMillis,
      this.#stopsAtMillis,
    );
  }

  /** Returns the amounts whose present step grows, by `memory` or their name in `uses`. */
  growth(): readonly (readonly [name: string, growth: Growth])[] {
    const { memory, uses } = this.#context.plan;
    return [['memory', memory] as const, ...uses].flatMap(([name, levels]) => {
      const [step] = this.#stepOf(levels);
      const { perSecond = 0, isShared = false } = levels[step] ?? {};
      if (perSecond <= 0) return [];
      const peers = isShared ? Math.max(1, this.#context.readyPeers()) : 1;
      const untilMillis = Math.min(...levels.slice(step + 1).map(({ fromMillis }) => fromMillis));
      return [[name, { perSecond: perSecond / peers, untilMillis }] as const];
    });
  }

  get isStarting(): boolean {
    return this.#context.now() < this.#context.plan.readyAtMillis;
  }

  listensOn(port: number): boolean {
    return this.#ports.has(port);
  }

  /** Reports whether it can handle a request, provided that the calls to its dependencies succeed. */
  serves(): boolean {
    this.#reportFailures(() => true);
    const failed = this.#failedDependency;
    return (
      this.#isWarm() && !this.#fails('liveness') && (failed === undefined || this.#responded.has(failed))
    );
  }

  /** Whether a period of its behaviour's `fail` is in effect. */
  get isFailing(): boolean {
    return this.#context.plan.failures.some((failure) => isDuring(failure, this.#context.now()));
  }

  /** Makes a probe pass, or fail as with a behaviour's `fail`. Undefined restores the container's own result. */
  setProbe(kind: ProbeKind, passes: boolean | undefined): void {
    this.#setProbes.set(kind, passes);
    this.update();
  }

  /** Responds to a probe of the kubelet. */
  probe(kind: ProbeKind): boolean {
    if (this.#setProbes.get(kind) === true) return true;
    const { container, plan, infers } = this.#context;
    if (kind !== 'readiness') {
      const failure = this.#probeFailure(kind);
      this.#probeResults.set(kind, failure);
      return failure === undefined;
    }
    // A TCP probe only connects, so it does not notice that the container is still warming up.
    const isWarmingUp = isDuring(
      { fromMillis: plan.listensAtMillis, untilMillis: plan.readyAtMillis },
      this.#context.now(),
    );
    return this.#isReady() || (infers && isWarmingUp && container.readinessProbe?.tcpSocket !== undefined);
  }

  /** Returns what is known about the container's end. */
  exitFacts(): Pick<ContainerProcess, 'stopMillis' | 'hasExited' | 'kill' | 'memoryBytes'> {
    const { stopMillis } = this.#context.plan;
    const kill = this.#memoryKill ?? this.#probeKill();
    return { stopMillis, hasExited: this.#exitCause === 'behaviour', kill, memoryBytes: this.memoryBytes };
  }

  #probeKill(): ContainerKill | undefined {
    const { container, plan, program } = this.#context;
    if (program?.killedBy !== undefined) return { type: 'behaviour', probe: program.killedBy };
    const results = this.#probeResults;
    const hasStarted =
      container.startupProbe === undefined ||
      (results.has('startup') && results.get('startup') === undefined);
    const probe = hasStarted ? 'liveness' : 'startup';
    const settings = container[`${probe}Probe`];
    if (this.#stopsAtMillis === Infinity || settings === undefined || container.image === pauseImage)
      return undefined;
    if (this.#overloads.has(probe)) return this.#overloads.get(probe);
    // The probes before the container listens are refused, so they have left no result.
    const { initialDelaySeconds = 0, periodSeconds = 10, failureThreshold = 3 } = settings;
    const startMillis = Math.round(plan.listensAtMillis - this.#startedMillis);
    const isTooSlow =
      !results.has(probe) &&
      startMillis > 1000 * (initialDelaySeconds + periodSeconds * (failureThreshold - 1));
    return isTooSlow ? { type: 'starting', probe, startMillis } : results.get(probe);
  }

  #probeFailure(probe: 'startup' | 'liveness'): ContainerKill | undefined {
    const { pod, container, plan, infers } = this.#context;
    const repeats = !this.#isReady() && repeatsReadinessProbe(container, probe);
    const passesAtMillis = repeats && infers ? plan.readyAtMillis : plan.listensAtMillis;
    if (this.#context.now() < passesAtMillis)
      return { type: 'starting', probe, startMillis: Math.round(passesAtMillis - this.#startedMillis) };
    if (this.#fails(probe) || (repeats && infers && this.#fails('readiness')))
      return { type: 'behaviour', probe };
    const failed = repeats ? this.#failedDependency : undefined;
    return (
      failed && {
        type: 'dependency',
        probe,
        service: callKey(failed, pod),
        isAssumed: isCheckAssumed(container, failed),
      }
    );
  }

  #fails(kind: ProbeKind): boolean {
    if (this.#setProbes.get(kind) === false) return true;
    return this.#context.plan.failures.some(
      (failure) => failure.kind === kind && isDuring(failure, this.#context.now()),
    );
  }

  /** Reports the present failures that a probe or a client can notice. */
  #reportFailures(isNoticed: (kind: ProbeKind) => boolean): void {
    for (const { kind } of this.#context.plan.failures) {
      if (this.#reportedFailures.has(kind) || !this.#fails(kind) || !isNoticed(kind)) continue;
      this.#reportedFailures.add(kind);
      this.#context.reportEvent(['fail', kind]);
    }
  }

  #hasProbeFor(kind: ProbeKind): boolean {
    const { container } = this.#context;
    return container[`${kind}Probe`] !== undefined || (kind === 'startup' && this.#hasProbeFor('readiness'));
  }

  #isWarm(): boolean {
    return (
      this.#context.now() >= this.#context.plan.readyAtMillis &&
      !this.#fails('readiness') &&
      !this.#fails('startup')
    );
  }

  #isReady(): boolean {
    return this.#isWarm() && this.#failedDependency === undefined;
  }

  resize(resources: ContainerResources): void {
    this.#resources = { ...this.#resources, ...resources };
    this.update();
  }

  /** Brings the container into the state that its plan has for the current time. */
  update(): void {
    if (this.hasExited) return;
    this.#delayWork();
    const { plan } = this.#context;
    const now = this.#context.now();
    if (plan.exit !== undefined && now >= plan.exit.atMillis) return this.#exit(plan.exit.code, 'behaviour');
    if (now >= this.#completesAtMillis) return this.#exit(plan.completion?.exitCode ?? 0);
    // Work that is interrupted has not succeeded, so a Job must not count it as a completion.
    if (now >= this.#stopsAtMillis)
      return this.#exit(plan.completion === undefined && plan.exit?.code !== 0 ? 0 : 143);
    if (now >= plan.listensAtMillis) this.#listen();
    if (this.#isReady() && this.#completesAtMillis === Infinity)
      this.#completesAtMillis = now + (plan.completion?.millis ?? Infinity);
    const isReady = this.#isReady() && this.#context.program?.isReady !== false;
    this.#context.reportReadiness(this.#setProbes.get('readiness') ?? isReady, this.#failedDependency);
    this.#reportFailures((kind) => this.#hasProbeFor(kind));
    this.#useResources();
    this.#scheduleUpdate(now);
  }

  #delayWork(): void {
    const context = this.#context;
    if (context.load === undefined) return;
    const { lostMillis } = context.load;
    const millis = lostMillis - this.#delayed.lostMillis;
    context.plan = delayPlan(context.plan, this.#delayed.atMillis, millis);
    this.#completesAtMillis += millis;
    this.#delayed = { atMillis: context.now(), lostMillis };
  }

  #useResources(): void {
    const { load } = this.#context;
    const { cpuQuotaMicros = Infinity, memoryLimitBytes = Infinity } = this.#resources;
    const memoryBytes = Math.round(this.#amountOf('memory') + (load?.holdings?.memoryBytes ?? 0));
    if (memoryBytes > memoryLimitBytes) return this.killForMemory({ type: 'memory', bytes: memoryBytes });
    const hasGrown = memoryBytes > this.memoryBytes;
    this.memoryBytes = memoryBytes;
    const wanted = this.#amountOf('cpu');
    load?.configure(this.#resources, wanted);
    if (load?.pool?.hasServed === true) this.#context.reportEvent(['serve']);
    // The use of a container with a load is known only afterwards, so its metrics are one sample late.
    this.#self.use({
      cores: load?.recent.cpus ?? Math.min(wanted, cpuQuotaMicros / quotaPeriodMicros),
      memoryBytes,
    });
    for (const [name, levels] of this.#context.plan.uses) {
      const [step, amount] = this.#stepOf(levels);
      if (step >= 0) this.#context.reportEvent(['uses', step, name]);
      if (step >= 0) load!.place.agenda.run(() => load!.holdings!.follow(name, step, amount));
    }
    if (hasGrown) this.#context.memoryGrew();
  }

  /** What the runtime reports besides CPU and memory. */
  get stats(): Pick<ContainerStats, 'writableLayer' | 'processCount'> {
    const holdings = this.#context.load?.holdings;
    const [usedBytes, processCount] = [holdings?.amountOf('disk'), holdings?.amountOf('pids')];
    return {
      ...(usedBytes !== undefined && { writableLayer: { usedBytes: Math.round(usedBytes) } }),
      ...(processCount !== undefined && { processCount: Math.round(processCount) }),
    };
  }

  /** Frees the memory at once, so that the node's OOM killer does not select another container for it. */
  killForMemory(kill: ContainerKill): void {
    if (!this.hasExited) this.#memoryKill = kill;
    this.#self.use({ cores: 0, memoryBytes: 0 });
    this.#exit(killedExitCode, 'memory');
  }

  /** Returns the index of the present level, which is -1 before the first, and its amount with its growth. */
  #stepOf(levels: readonly UsageLevel[]): readonly [step: number, amount: number] {
    const now = this.#context.now();
    const step = levels.findLastIndex(({ fromMillis }) => fromMillis <= now);
    const { amount = 0, perSecond = 0, fromMillis = 0 } = levels[step] ?? {};
    return [step, amount + (perSecond * (now - Math.max(fromMillis, this.#startedMillis))) / 1000];
  }

  #amountOf(resource: 'cpu' | 'memory'): number {
    const levels = this.#context.plan[resource];
    const [step, amount] = this.#stepOf(levels);
    if (step >= 0) this.#context.reportEvent([resource, step]);
    if (levels[step]?.isShared !== true) return amount;
    return this.#isReady() ? amount / Math.max(1, this.#context.readyPeers()) : 0;
  }

  #scheduleUpdate(now: number): void {
    const { listensAtMillis, readyAtMillis, exit, failures, cpu, memory, uses } = this.#context.plan;
    const times = [
      listensAtMillis,
      readyAtMillis,
      exit?.atMillis ?? Infinity,
      this.#completesAtMillis,
      this.#stopsAtMillis,
      ...failures.flatMap(({ fromMillis, untilMillis }) => [fromMillis, untilMillis]),
      ...[...cpu, ...memory, ...uses.flatMap(([, levels]) => levels)].map(({ fromMillis }) => fromMillis),
    ];
    const next = Math.min(...times.filter((time) => time > now));
    this.#timer?.cancel();
    // Rounding up ensures progress on a host whose clock runs fast.
    if (next < Infinity)
      this.#timer = this.#self.platform.clock.setTimer(Math.ceil(next - now), () => this.update());
  }

  #listen(): void {
    const { program } = this.#context;
    for (const [key, { port, listener }] of this.#bound) {
      if (program?.refuses(port) !== true) continue;
      this.#bound.delete(key);
      this.#ports.delete(port);
      void listener.then((open) => open?.close());
    }
    for (const address of this.#context.addresses()) {
      const key = `${address.host}:${address.port}`;
      if (this.#bound.has(key) || program?.refuses(address.port) === true) continue;
      this.#ports.add(address.port);
      const { http } = this.#self.platform.network;
      const listener = http
        .serve(address, (request) => this.#respond(request, address.port), { tls: 'none' })
        .catch((error: unknown) => {
          if (!(error instanceof NetworkError)) return this.#exited.reject(error);
          this.#self.write('stderr', `failed to listen: ${error.message}\n`);
          this.#exit(1);
        });
      this.#bound.set(key, { port: address.port, listener });
    }
  }

  #respond(request: HttpServerRequest, port: number): Promise<HttpResponse> {
    const [kind, container] = request.headers[probeHeader]?.split(' ') ?? [];
    const probed = container === undefined ? undefined : this.#context.sibling(container);
    const turn = probed && probed.#awaitTurn(kind as ProbeKind);
    return turn === undefined
      ? this.#respondNow(request, port)
      : turn.then((isServed) =>
          isServed ? this.#respondNow(request, port) : { status: 503, headers: {}, body: emptyBytes },
        );
  }

  /** Makes a probe wait in the queue of requests, unless it only connects. Resolves with whether it was accepted. */
  #awaitTurn(probe: ProbeKind): Promise<boolean> | undefined {
    const { load, container } = this.#context;
    const { tcpSocket, timeoutSeconds = 1 } = container[`${probe}Probe`] ?? {};
    if (load?.pool === undefined || tcpSocket !== undefined || this.isStarting) return undefined;
    const sentMillis = this.#context.now();
    if (probe !== 'readiness') this.#overloads.set(probe, { type: 'overload', probe, ...load.bottleneck() });
    return load.probe().then((isServed) => {
      if (isServed && this.#context.now() - sentMillis < 1000 * timeoutSeconds) this.#overloads.delete(probe);
      return isServed;
    });
  }

  #respondNow(request: HttpServerRequest, port: number): Promise<HttpResponse> {
    const [kind, container, protocol] = request.headers[probeHeader]?.split(' ') ?? [];
    const isHealthy =
      container === undefined
        ? this.#isReady() && this.serves()
        : this.#context.sibling(container)?.probe(kind as ProbeKind) === true;
    const isForwarded =
      container === undefined ||
      (isHealthy && protocol === 'http' && this.#setProbes.get(kind as ProbeKind) !== true);
    const forwarded = isForwarded ? this.#context.program?.forward(port, request) : undefined;
    const response = forwarded ?? { status: isHealthy ? 200 : 503, headers: {}, body: emptyBytes };
    const millis = this.#context.probeDelayMillis();
    return millis === 0
      ? Promise.resolve(response)
      : this.#self.platform.clock.sleep(millis).then(() => response);
  }

  async #pollDependencies(): Promise<never> {
    const { dependencies } = this.#context;
    for (;;) {
      const results = dependencies.map((dependency) => this.#isAvailable(dependency));
      const failed = dependencies[results.indexOf(false)];
      if (failed !== this.#failedDependency) {
        this.#failedDependency = failed;
        this.update();
      }
      await this.#self.platform.clock.sleep(dependencyMillis);
    }
  }

  #isAvailable(dependency: Call): boolean {
    const hasResponded = this.#responded.has(dependency);
    if (hasResponded && dependency.peers !== undefined) return true;
    if (!this.#context.responds(dependency)) return isLazy(dependency) && !hasResponded;
    this.#responded.add(dependency);
    return true;
  }

  #exit(code: number, cause?: 'behaviour' | 'memory'): void {
    if (this.hasExited) return;
    this.hasExited = true;
    this.#exitCause = cause;
    if (cause === 'behaviour') this.#context.reportEvent(['exit']);
    if (cause !== undefined) this.#context.exiting(cause);
    this.#exited.resolve(code);
  }
}
