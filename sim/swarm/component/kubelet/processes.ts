import { allContainers } from '../../../../src/api/pods/all-containers.ts';
import type { Container, Pod } from '../../../../src/api/types/pod.ts';
import { GrpcServer } from '../../../../src/grpc/server.ts';
import { HealthCheckRequest, HealthCheckResponse } from '../../../../src/kubelet/container/grpc-health.ts';
import { unaryMethodsOf } from '../../../../src/kubelet/plugins/unary-methods.ts';
import type { ContainerPlan } from '../../../../src/kubelet/runtime/isolation/isolation.ts';
import type { ContainerResources } from '../../../../src/kubelet/runtime/runtime.ts';
import { restartAfter, roleOf } from '../../../checks/checkers/cluster/pod-policies.ts';
import type { ContainerProcess } from '../../../cluster/cluster-state.ts';
import type { ProbeKind } from '../../../cluster/containers/behaviour.ts';
import { commandOutcome, type CommandOutcome } from '../../../cluster/containers/command-outcome.ts';
import { containerIdVariable } from '../../../cluster/containers/node-containers.ts';
import type { IsolatedContainers } from '../../../cluster/containers/simulated-isolation.ts';
import type { ProcessSupervisor, ProgramSpec } from '../../../engine/core/processes.ts';
import type { Program } from '../../../engine/core/programs.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';

/** Each container reports so much memory that its eviction helps in any shortage. */
const containerMemoryBytes = 8e9;
export const nodeName = 'node';
export const address = { host: '127.0.0.1', port: 10_250 };
const healthService = {
  name: 'grpc.health.v1.Health',
  methods: { Check: [HealthCheckRequest, HealthCheckResponse] },
} as const;

/** One run of a container. */
export interface Attempt {
  readonly plan: ContainerPlan;
  readonly uid: string;
  readonly name: string;
  /** The stored version at the start. A static pod has none. */
  readonly pod: Pod | undefined;
  readonly container: Container;
  readonly ip: string;
  readonly port: number;
  readonly instance: Instance;
  readonly powerCuts: number;
  readonly startedAtMillis: number;
  /** The results of each probe, oldest first: `+` for a success and `-` for a failure. */
  readonly probes: Record<ProbeKind, string>;
  /** The times of each probe, including those after the exit. */
  readonly probedAtMillis: Record<ProbeKind, Set<number>>;
  resources: ContainerResources | undefined;
  /** When its startup or liveness probe first reached the failure threshold. */
  failedAtMillis?: number;
  /** The runtime's attempts to send a signal. */
  readonly signals: { readonly instance: Instance; readonly atMillis: number }[];
  terminatedBy?: Instance;
  endedAtMillis?: number;
  exitCode?: number;
  exit?(code: number): void;
}

export function containerIn(pod: Pod | undefined, name: string): Container | undefined {
  return pod && allContainers(pod.spec).find((one) => one.name === name);
}

export function hasPassed({ container, probes }: Attempt, kind: ProbeKind): boolean {
  return probes[kind].includes('+'.repeat(container[`${kind}Probe`]?.successThreshold ?? 0));
}

export function hasFailed({ container, probes }: Attempt, kind: ProbeKind): boolean {
  const threshold = container[`${kind}Probe`]?.failureThreshold ?? Infinity;
  return probes[kind].split('+').some(({ length }) => length >= threshold);
}

export function hookOutcome(
  { lifecycle, ports = [] }: Container,
  hook: 'postStart' | 'preStop',
): CommandOutcome {
  const { exec, sleep, httpGet: { port = 1 } = {}, ...unsupported } = lifecycle?.[hook] ?? {};
  if (exec !== undefined) return commandOutcome(exec.command ?? [], {});
  const hasPort = typeof port === 'number' || ports.some(({ name }) => name === port);
  return { millis: 1000 * (sleep?.seconds ?? 0), exitCode: hasPort && !('tcpSocket' in unsupported) ? 0 : 1 };
}

/**
 * The processes of a node. A container runs until a step ends it, or for `$RUN_MILLIS`, which defaults to a second
 * for an init container. It takes `$STOP_MILLIS` to handle SIGTERM.
 */
export class NodeProcesses implements IsolatedContainers, ProcessSupervisor {
  readonly attempts: Attempt[] = [];
  /** The programs that are not containers, by name. */
  readonly programs = new Map<string, Program>();
  /** Called before the attempt is added to `attempts`. */
  readonly onStart = new Set<(attempt: Attempt) => void>();
  readonly onSignal = new Set<(attempt: Attempt, isKill: boolean) => void>();
  readonly onProbe = new Set<(attempt: Attempt, kind: ProbeKind) => void>();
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

  readonly versionsOf = (uid: string) => this.#run.bus.state.history.track<Pod>(uid) ?? [];
  readonly prepare = (plan: ContainerPlan): void => void this.#plans.set(plan.id, plan);
  readonly hasProgram = (): boolean => false;
  readonly finish = (): boolean => false;

  reportHandling(id: string, action: 'start' | 'stop' | 'kill'): void {
    const attempt = this.#find(id);
    if (attempt === undefined) return;
    for (const listener of this.onSignal) listener(attempt, action === 'kill');
    this.#run.bus.emit({ type: 'container-handled', action, process: processOf(attempt), podIp: attempt.ip });
    attempt.signals.push({ instance: this.#run.instances.at(-1)!, atMillis: this.#run.world.now });
  }

  modelOf(id: string): ReturnType<IsolatedContainers['modelOf']> {
    const attempt = this.attempts.find(({ plan }) => plan.id === id);
    if (attempt === undefined) return undefined;
    return {
      probe: (kind) => this.probe(attempt, kind),
      resize: (resources) => (attempt.resources = resources),
    };
  }

  programOf({ command, environment }: ProgramSpec): Program | undefined {
    const { [containerIdVariable]: id, RUN_MILLIS, STOP_MILLIS } = environment;
    if (id === undefined) return this.programs.get(command[0]);
    return (self) =>
      new Promise((resolve, reject) => {
        const attempt = this.#find(id)!;
        const exit = (code: number, millis = 0) =>
          self.platform.clock.setTimer(millis, () => resolve((attempt.exitCode = code)));
        attempt.exit = exit;
        self.use({ cores: 0, memoryBytes: containerMemoryBytes });
        self.write('stdout', 'started\n');
        const { pod, name, ip: host, port, probes } = attempt;
        const methods = unaryMethodsOf(healthService, {
          Check: ({ service }) => ({ status: probes[service as ProbeKind].endsWith('+') ? 1 : 2 }),
        });
        const { accept } = new GrpcServer(self.platform, { methods });
        self.platform.network.streams.listen({ host, port }, accept).catch(reject);
        self.onSignal('SIGTERM', () => {
          attempt.terminatedBy = this.#run.instances.at(-1)!;
          exit(0, Number(STOP_MILLIS) || 0);
        });
        if (this.#run.world.now < this.failsUntilMillis.start) exit(1, 100);
        else if (RUN_MILLIS !== undefined) exit(0, Number(RUN_MILLIS));
        else if (pod && roleOf(pod, name) === 'init') exit(0, 1000);
      });
  }

  started(_pid: number, { environment }: ProgramSpec): void {
    const plan = this.#plans.get(environment[containerIdVariable]);
    if (plan === undefined) return;
    const instance = this.#run.instances.at(-1)!;
    const { name, image } = plan.config;
    const pod = this.versionsOf(plan.pod.uid).at(-1)?.object;
    const attempt = {
      plan,
      uid: plan.pod.uid,
      name,
      pod,
      container: containerIn(pod, name) ?? { name, image },
      ip: pod?.spec.hostNetwork ? address.host : plan.ip,
      port: 20_000 + this.attempts.length,
      instance,
      powerCuts: instance.host.powerCuts,
      startedAtMillis: this.#run.world.now,
      probes: { startup: '', readiness: '', liveness: '' },
      probedAtMillis: {
        startup: new Set<number>(),
        readiness: new Set<number>(),
        liveness: new Set<number>(),
      },
      signals: [],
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
    attempt.exitCode ??= 137;
    this.#report(attempt, 'ended');
  }

  probe(attempt: Attempt, kind: ProbeKind): boolean {
    const { now } = this.#run.world;
    attempt.probedAtMillis[kind].add(now);
    if (attempt.endedAtMillis !== undefined) return false;
    const passes = now >= this.failsUntilMillis[kind];
    attempt.probes[kind] += passes ? '+' : '-';
    if (!passes && kind !== 'readiness' && hasFailed(attempt, kind)) attempt.failedAtMillis ??= now;
    for (const listener of this.onProbe) listener(attempt, kind);
    return passes;
  }

  #find(id: string | undefined): Attempt | undefined {
    return this.running().find(({ plan }) => plan.id === id);
  }

  #report(attempt: Attempt, change: 'started' | 'ended'): void {
    const { uid, name, pod, exitCode = '' } = attempt;
    const text = (): string => `container ${name} of ${uid} ${change} ${exitCode}`;
    this.#run.log('node', text);
    this.#run.bus.emit({ type: 'container-changed', change, process: processOf(attempt) });
    if (!pod || !restartsForever(pod)) this.#run.changed(text);
  }
}

/** Reports whether the spec itself prevents a steady state. */
export function restartsForever(pod: Pod): boolean {
  return allContainers(pod.spec).some((one) => {
    const exits = roleOf(pod, one.name) === 'init' || one.env?.some(({ name }) => name === 'RUN_MILLIS');
    return hookOutcome(one, 'postStart').exitCode !== 0 || (exits && restartAfter(pod, one, 0) !== undefined);
  });
}

function processOf({ port, uid, name, plan: { pod } }: Attempt): ContainerProcess {
  const { namespace } = pod;
  return { node: nodeName, pid: port, podUid: uid, namespace, pod: pod.name, container: name, ready: true };
}
