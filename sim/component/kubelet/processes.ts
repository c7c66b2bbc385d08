import { emptyBytes } from '../../../src/base/bytes.ts';
import { GrpcServer } from '../../../src/grpc/server.ts';
import { HealthCheckRequest, HealthCheckResponse } from '../../../src/kubelet/container/grpc-health.ts';
import { PluginError } from '../../../src/kubelet/plugins/plugin-client.ts';
import { unaryMethodsOf } from '../../../src/kubelet/plugins/unary-methods.ts';
import type { ContainerPlan } from '../../../src/kubelet/runtime/isolation/isolation.ts';
import type { ContainerResources } from '../../../src/kubelet/runtime/runtime.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { ignoredEvents } from '../../../src/platform/streams.ts';
import type { ProbeKind } from '../../cluster/containers/behaviour.ts';
import { containerIdVariable } from '../../cluster/containers/node-containers.ts';
import type { IsolatedContainers } from '../../cluster/containers/simulated-isolation.ts';
import type { ProcessSupervisor, ProgramSpec } from '../../engine/core/processes.ts';
import type { Program } from '../../engine/core/programs.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';

const tcpDelayMillis = 5000;
const healthService = {
  name: 'grpc.health.v1.Health',
  methods: { Check: [HealthCheckRequest, HealthCheckResponse] },
} as const;

/** One run of a container. */
export interface Attempt {
  readonly plan: ContainerPlan;
  readonly uid: string;
  readonly name: string;
  readonly instance: Instance;
  readonly powerCuts: number;
  readonly startedAtMillis: number;
  /** The results of each probe, oldest first: `+` for a success and `-` for a failure. */
  readonly probes: Record<ProbeKind, string>;
  resources: ContainerResources | undefined;
  isListening?: boolean;
  /** The runtime has tried to send a signal. */
  isSignalled?: boolean;
  hasReceivedSigterm?: boolean;
  endedAtMillis?: number;
  /** Unset if it was killed. */
  exitCode?: number;
  exit?(code: number): void;
}

/**
 * The processes of a node. A container runs until a step ends it, or for `$RUN_MILLIS`. It takes `$STOP_MILLIS` to
 * handle SIGTERM. It responds on `$HTTP_PORT` and `$GRPC_PORT` to probes whose path or service is their kind, and
 * opens `$TCP_PORT` after a delay.
 */
export class NodeProcesses implements IsolatedContainers, ProcessSupervisor {
  readonly attempts: Attempt[] = [];
  /** The programs that are not containers, by name. */
  readonly programs = new Map<string, Program>();
  /** Called before the attempt is added to `attempts`. */
  readonly onStart = new Set<(attempt: Attempt) => void>();
  readonly onSignal = new Set<(attempt: Attempt, isKill: boolean) => void>();
  readonly onProbe = new Set<(attempt: Attempt) => void>();
  readonly failsUntilMillis = { startup: 0, readiness: 0, liveness: 0, start: 0 };
  readonly #plans = new Map<string | undefined, ContainerPlan>();
  readonly #run: Run;

  constructor(run: Run) {
    this.#run = run;
  }

  of(uid: string, name?: string): readonly Attempt[] {
    return this.attempts.filter((one) => one.uid === uid && one.name === (name ?? one.name));
  }

  running(uid?: string, name?: string): readonly Attempt[] {
    const attempts = uid === undefined ? this.attempts : this.of(uid, name);
    return attempts.filter(({ endedAtMillis }) => endedAtMillis === undefined);
  }

  readonly prepare = (plan: ContainerPlan): void => void this.#plans.set(plan.id, plan);
  readonly hasProgram = (): boolean => false;
  readonly finish = (): boolean => false;

  reportHandling(id: string, action: unknown): void {
    const attempt = this.#find(id);
    if (attempt === undefined) return;
    for (const listener of this.onSignal) listener(attempt, action === 'kill');
    attempt.isSignalled = true;
  }

  modelOf(id: string): ReturnType<IsolatedContainers['modelOf']> {
    const attempt = this.#find(id);
    if (attempt === undefined) return undefined;
    return {
      probe: (kind) => this.#probe(attempt, kind),
      resize: (resources) => (attempt.resources = resources),
    };
  }

  programOf({ command, environment }: ProgramSpec): Program | undefined {
    const { [containerIdVariable]: id, RUN_MILLIS, STOP_MILLIS = 0 } = environment;
    if (id === undefined) return this.programs.get(command[0]);
    return (self) =>
      new Promise((resolve, reject) => {
        const attempt = this.#find(id)!;
        const exit = (code: number, millis = 0) =>
          self.platform.clock.setTimer(millis, () => resolve((attempt.exitCode = code)));
        attempt.exit = exit;
        self.write('stdout', 'started\n');
        this.#listen(self.platform, attempt, environment).catch(reject);
        self.onSignal('SIGTERM', () => {
          attempt.hasReceivedSigterm = true;
          exit(0, Number(STOP_MILLIS));
        });
        if (this.#run.world.now < this.failsUntilMillis.start) exit(1, 100);
        else if (RUN_MILLIS !== undefined) exit(0, Number(RUN_MILLIS));
      });
  }

  started(_pid: number, { environment }: ProgramSpec): void {
    const plan = this.#plans.get(environment[containerIdVariable]);
    if (plan === undefined) return;
    const instance = this.#run.instances.at(-1)!;
    const attempt = {
      plan,
      uid: plan.pod.uid,
      name: plan.config.name,
      instance,
      powerCuts: instance.host.powerCuts,
      startedAtMillis: this.#run.world.now,
      probes: { startup: '', readiness: '', liveness: '' },
      resources: plan.config.resources,
    };
    this.#report(attempt, 'started');
    for (const listener of this.onStart) listener(attempt);
    this.attempts.push(attempt);
  }

  ended({ environment }: ProgramSpec): void {
    const attempt = this.#find(environment[containerIdVariable]);
    if (attempt === undefined) return;
    attempt.endedAtMillis = this.#run.world.now;
    this.#report(attempt, `ended with ${attempt.exitCode ?? 'SIGKILL'}`);
  }

  #probe(attempt: Attempt, kind: ProbeKind): boolean {
    const passes = this.#run.world.now >= this.failsUntilMillis[kind];
    attempt.probes[kind] += passes ? '+' : '-';
    for (const listener of this.onProbe) listener(attempt);
    return passes;
  }

  async #listen(
    platform: Platform,
    attempt: Attempt,
    { HTTP_PORT, GRPC_PORT, TCP_PORT }: ProgramSpec['environment'],
  ): Promise<void> {
    const { clock, network } = platform;
    const host = attempt.plan.ip;
    const respond = async ({ path }: { readonly path: string }) => ({
      status: this.#probe(attempt, path.slice(1) as ProbeKind) ? 200 : 503,
      headers: {},
      body: emptyBytes,
    });
    if (HTTP_PORT !== undefined)
      await network.http.serve({ host, port: Number(HTTP_PORT) }, respond, { tls: 'none' });
    const methods = unaryMethodsOf(healthService, {
      Check: ({ service }) => {
        if (this.#probe(attempt, service as ProbeKind)) return { status: 1 };
        if (service === 'startup') throw new PluginError('still starting');
        return { status: 2 };
      },
    });
    if (GRPC_PORT !== undefined)
      await network.streams.listen(
        { host, port: Number(GRPC_PORT) },
        new GrpcServer(platform, { methods }).accept,
      );
    if (TCP_PORT === undefined) return;
    await clock.sleep(tcpDelayMillis);
    attempt.isListening = true;
    await network.streams.listen({ host, port: Number(TCP_PORT) }, () => ignoredEvents);
  }

  #find(id: string | undefined): Attempt | undefined {
    return this.running().find(({ plan }) => plan.id === id);
  }

  #report({ uid, name }: Attempt, event: string): void {
    const text = (): string => `container ${name} of ${uid} ${event}`;
    this.#run.log('node', text);
    this.#run.changed(text);
  }
}
