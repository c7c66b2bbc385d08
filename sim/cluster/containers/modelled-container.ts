import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import { deferred } from '../../../src/base/deferred.ts';
import type { ContainerResources } from '../../../src/kubelet/runtime/runtime.ts';
import type { Timer } from '../../../src/platform/clock.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { ProgramProcess } from '../../engine/core/programs.ts';
import { probeHeader } from './adapt-pod.ts';
import type { Dependency, ProbeKind } from './behaviour.ts';
import { isDuring, type RunPlan, type UsageLevel } from './run-plan.ts';

/** How often a container sends a request to each dependency, and how long it waits for the response. */
const dependencyMillis = 1000;
/** The period to which a CPU quota refers. */
const quotaPeriodMicros = 100_000;
const killedExitCode = 137;

/** What a modelled container needs from its node and cluster. */
export interface ModelContext {
  readonly pod: Pod;
  readonly container: Container;
  readonly plan: RunPlan;
  readonly dependencies: readonly Dependency[];
  now(): number;
  /** Returns the addresses to listen on. They change with the pod's Services. */
  addresses(): readonly Address[];
  /** Returns where to send a request for a dependency, or undefined if it has no endpoint. */
  resolve(dependency: Dependency): Address | undefined;
  /** Returns another running container of the pod. */
  sibling(name: string): ModelledContainer | undefined;
  /** Returns the number of ready containers that follow the same behaviour. */
  readyPeers(): number;
  reportReadiness(isReady: boolean, failedDependency: Dependency | undefined): void;
  /** Called just before the container exits because of its behaviour's `exit` or its memory limit. */
  exiting(cause: 'behaviour' | 'memory'): void;
}

/** The program of a container that follows a behaviour. */
export class ModelledContainer {
  readonly #self: ProgramProcess;
  readonly #context: ModelContext;
  readonly #exited = deferred<number>();
  readonly #bound = new Set<string>();
  #resources: ContainerResources;
  #timer: Timer | undefined;
  /** A dependency counts as failed until it has responded. */
  #failedDependency: Dependency | undefined;
  #hasExited = false;
  #completesAtMillis = Infinity;
  #stopsAtMillis = Infinity;

  constructor(self: ProgramProcess, context: ModelContext, resources: ContainerResources) {
    this.#self = self;
    this.#context = context;
    this.#resources = resources;
    this.#failedDependency = context.dependencies[0];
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

  passes(kind: ProbeKind): boolean {
    const { plan } = this.#context;
    const now = this.#context.now();
    const fails = (one: ProbeKind): boolean =>
      plan.failures.some((failure) => failure.kind === one && isDuring(failure, now));
    if (now < plan.listensAtMillis || fails(kind)) return false;
    return (
      kind !== 'readiness' ||
      (now >= plan.readyAtMillis && this.#failedDependency === undefined && !fails('startup'))
    );
  }

  resize(resources: ContainerResources): void {
    this.#resources = { ...this.#resources, ...resources };
    this.update();
  }

  /** Brings the container into the state that its plan has for the current time. */
  update(): void {
    if (this.#hasExited) return;
    const { plan } = this.#context;
    const now = this.#context.now();
    if (plan.exit !== undefined && now >= plan.exit.atMillis) return this.#exit(plan.exit.code, 'behaviour');
    if (now >= this.#completesAtMillis) return this.#exit(plan.completion?.exitCode ?? 0);
    // Work that is interrupted has not succeeded, so a Job must not count it as a completion.
    if (now >= this.#stopsAtMillis)
      return this.#exit(plan.completion === undefined && plan.exit?.code !== 0 ? 0 : 143);
    if (now >= plan.listensAtMillis) this.#listen();
    if (this.passes('readiness') && this.#completesAtMillis === Infinity)
      this.#completesAtMillis = now + (plan.completion?.millis ?? Infinity);
    this.#context.reportReadiness(this.passes('readiness'), this.#failedDependency);
    this.#useResources();
    this.#scheduleUpdate(now);
  }

  #useResources(): void {
    const { cpu, memory } = this.#context.plan;
    const { cpuQuotaMicros = Infinity, memoryLimitBytes = Infinity } = this.#resources;
    const memoryBytes = Math.round(this.#amountOf(memory));
    if (memoryBytes > memoryLimitBytes) return this.#exit(killedExitCode, 'memory');
    this.#self.use({ cores: Math.min(this.#amountOf(cpu), cpuQuotaMicros / quotaPeriodMicros), memoryBytes });
  }

  #amountOf(levels: readonly UsageLevel[]): number {
    const now = this.#context.now();
    const level = levels.findLast(({ fromMillis }) => fromMillis <= now);
    if (level?.isShared !== true) return level?.amount ?? 0;
    return this.passes('readiness') ? level.amount / Math.max(1, this.#context.readyPeers()) : 0;
  }

  #scheduleUpdate(now: number): void {
    const { listensAtMillis, readyAtMillis, exit, failures, cpu, memory } = this.#context.plan;
    const times = [
      listensAtMillis,
      readyAtMillis,
      exit?.atMillis ?? Infinity,
      this.#completesAtMillis,
      this.#stopsAtMillis,
      ...failures.flatMap(({ fromMillis, untilMillis }) => [fromMillis, untilMillis]),
      ...[...cpu, ...memory].map(({ fromMillis }) => fromMillis),
    ];
    const next = Math.min(...times.filter((time) => time > now));
    this.#timer?.cancel();
    // Rounding up ensures progress on a host whose clock runs fast.
    if (next < Infinity)
      this.#timer = this.#self.platform.clock.setTimer(Math.ceil(next - now), () => this.update());
  }

  #listen(): void {
    for (const address of this.#context.addresses()) {
      const key = `${address.host}:${address.port}`;
      if (this.#bound.has(key)) continue;
      this.#bound.add(key);
      const { http } = this.#self.platform.network;
      http
        .serve(address, (request) => this.#respond(request), { tls: 'none' })
        .catch((error: unknown) => {
          if (!(error instanceof NetworkError)) return this.#exited.reject(error);
          this.#self.write('stderr', `failed to listen: ${error.message}\n`);
          this.#exit(1);
        });
    }
  }

  #respond({ headers }: HttpRequest): Promise<HttpResponse> {
    const [kind, container] = headers[probeHeader]?.split(' ') ?? [];
    const isHealthy =
      container === undefined
        ? this.passes('readiness') && this.passes('liveness')
        : this.#context.sibling(container)?.passes(kind as ProbeKind) === true;
    return Promise.resolve({ status: isHealthy ? 200 : 503, headers: {}, body: emptyBytes });
  }

  async #pollDependencies(): Promise<never> {
    const { dependencies } = this.#context;
    for (;;) {
      const responses = await Promise.all(dependencies.map((dependency) => this.#responds(dependency)));
      this.#failedDependency = dependencies[responses.indexOf(false)];
      this.update();
      await this.#self.platform.clock.sleep(dependencyMillis);
    }
  }

  async #responds(dependency: Dependency): Promise<boolean> {
    const request = { method: 'GET', path: '/', headers: {}, body: emptyBytes };
    const options = { tls: 'none', timeoutMillis: dependencyMillis } as const;
    const address = this.#context.resolve(dependency);
    if (address === undefined) return false;
    try {
      return (await this.#self.platform.network.http.request(address, request, options)).status === 200;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return false;
    }
  }

  #exit(code: number, cause?: 'behaviour' | 'memory'): void {
    if (this.#hasExited) return;
    this.#hasExited = true;
    if (cause !== undefined) this.#context.exiting(cause);
    this.#exited.resolve(code);
  }
}
