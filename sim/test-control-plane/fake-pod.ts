import { allContainers } from '../../src/api/pods/all-containers.ts';
import type { Container, Pod, PodStatus } from '../../src/api/types/pod.ts';
import { must, unreachable } from '../../src/base/assert.ts';
import { exponentialDelayMillis } from '../../src/base/exponential-delay.ts';
import { latestAttempts, planPod, type PodAction } from '../../src/kubelet/pod/actions.ts';
import { buildPodStatus, isTerminal, type Waiting } from '../../src/kubelet/pod/status.ts';
import type { PodSandbox, RuntimeContainer } from '../../src/kubelet/runtime/runtime.ts';
import { findBehaviour, type Behaviour } from '../cluster/containers/behaviour.ts';
import { commandOutcome } from '../cluster/containers/command-outcome.ts';
import { exitedContainer, fakeContainer, fakeSandbox } from '../cluster/containers/fake-status.ts';
import { planRun } from '../cluster/containers/run-plan.ts';
import type { RandomStream } from '../engine/core/random-streams.ts';

/** The delay before a container's first restart. It doubles with each one. */
const restartMillis = 1000;
const restartMillisMax = 60_000;

/** What determines the times of containers. */
export interface ContainerModels {
  /** Only `start`, `ready`, `stop` and `exit` apply. */
  readonly behaviours: readonly Behaviour[];
  readonly random: RandomStream;
  /** The wall-clock time from which the `at` of a behaviour counts. */
  readonly originMillis: number;
}

/** The future of a running container, in wall-clock times. */
interface Run {
  readonly readyAtMillis: number;
  readonly stopMillis: number;
  exit: { readonly atMillis: number; readonly code: number };
  isStopping: boolean;
}

export interface PodProgress {
  readonly status: PodStatus;
  /** The pod is being deleted, and none of its containers is running. */
  readonly isTerminated: boolean;
  /** When a container next becomes ready, exits or restarts. Infinity if none does. */
  readonly wakeAtMillis: number;
}

/**
 * The containers of one pod on a fake node. The kubelet's own code decides what starts and stops, and builds the
 * status. Containers act like simulated ones. By default they are ready at once and stop at once, and those that run
 * to completion follow the `sleep` and `exit` in their command.
 */
export class FakePod {
  readonly #models: ContainerModels;
  readonly #hostIP: string;
  readonly #ip: string;
  #sandbox: PodSandbox | undefined;
  /** The last two attempts of each container. */
  #containers: readonly RuntimeContainer[] = [];
  /** The running containers, by ID. */
  readonly #runs = new Map<string, Run>();
  #status: PodStatus | undefined;

  constructor(models: ContainerModels, hostIP: string, ip: string) {
    this.#models = models;
    this.#hostIP = hostIP;
    this.#ip = ip;
  }

  /** Brings the containers up to `nowMillis`. With `missing`, the name of an object that the pod needs, it cannot start. */
  sync(pod: Pod, nowMillis: number, missing: string | undefined): PodProgress {
    for (const [id, { exit }] of this.#runs)
      if (exit.atMillis <= nowMillis) this.#exit(id, exit.code, nowMillis);
    const isBlocked = missing !== undefined && this.#sandbox === undefined;
    const plan = () =>
      planPod({
        pod,
        vanished: false,
        finished: isTerminal(this.#status),
        sandbox: this.#sandbox,
        containers: this.#containers,
        unhealthy: new Set(),
        needsRestart: new Set(),
        started: new Set(this.#runs.keys()),
        startableAtMillis: (name) => (isBlocked ? Infinity : this.#restartsAtMillis(pod, name)),
        nowMillis,
      });
    let next = plan();
    const isDue = (action: PodAction): boolean =>
      action.type !== 'stopContainer' || this.#runs.get(action.id)?.isStopping === false;
    // This ends, because a container that starts here exits by itself only in a later call.
    for (; next.actions.some(isDue); next = plan())
      for (const action of next.actions.filter(isDue)) this.#perform(action, pod, nowMillis);
    const runs = [...this.#runs];
    this.#status = buildPodStatus({
      pod,
      hostIP: this.#hostIP,
      runtimeName: 'fake',
      podIPs: this.#sandbox === undefined ? [] : [this.#ip],
      sandbox: this.#sandbox,
      containers: this.#containers,
      waiting: this.#waiting(pod, isBlocked ? missing : undefined, next.wakeAtMillis),
      ready: new Set(runs.filter(([, run]) => run.readyAtMillis <= nowMillis).map(([id]) => id)),
      started: new Set(this.#runs.keys()),
      resizing: {
        actual: new Map(allContainers(pod.spec).map(({ name, resources = {} }) => [name, resources])),
        condition: undefined,
      },
      allocated: pod.spec,
      terminated: next.terminated,
      failure: undefined,
      previous: this.#status,
      nowMillis,
    });
    const times = runs.flatMap(([, { readyAtMillis, exit }]) => [
      exit.atMillis,
      readyAtMillis > nowMillis ? readyAtMillis : Infinity,
    ]);
    return {
      status: this.#status,
      isTerminated: next.terminated,
      wakeAtMillis: Math.min(next.wakeAtMillis, ...times),
    };
  }

  #perform(action: PodAction, pod: Pod, nowMillis: number): void {
    switch (action.type) {
      case 'runSandbox':
        this.#sandbox = fakeSandbox(pod, this.#ip, nowMillis);
        return;
      case 'stopSandbox':
        this.#sandbox &&= { ...this.#sandbox, state: 'NotReady' };
        return;
      case 'removeSandbox':
        this.#sandbox = undefined;
        return;
      case 'startContainer':
        return this.#start(pod, action.container, action.attempt, nowMillis);
      case 'stopContainer':
        return this.#stop(action.id, action.graceMillis, nowMillis);
      default:
        unreachable(action);
    }
  }

  #start(pod: Pod, container: Container, attempt: number, nowMillis: number): void {
    const { name, command = [], args = [], env = [] } = container;
    const started = fakeContainer(pod, container, attempt, nowMillis);
    this.#containers = [
      ...this.#containers.filter((each) => each.name !== name || each.attempt === attempt - 1),
      started,
    ];
    const environment = Object.fromEntries(env.map((each) => [each.name, each.value ?? '']));
    const { behaviours, random, originMillis } = this.#models;
    const { readyAtMillis, stopMillis, exit, completion } = planRun({
      behaviour: findBehaviour(behaviours, pod, container) ?? {},
      pod,
      container,
      command: commandOutcome([...command, ...args], environment),
      earlierExits: attempt,
      nowMillis: nowMillis - originMillis,
      random,
    });
    const { atMillis, code } = exit ?? {
      atMillis: readyAtMillis + (completion?.millis ?? Infinity),
      code: completion?.exitCode ?? 0,
    };
    this.#runs.set(started.id, {
      readyAtMillis: originMillis + readyAtMillis,
      stopMillis,
      exit: { atMillis: originMillis + atMillis, code },
      isStopping: false,
    });
  }

  #stop(id: string, graceMillis: number, nowMillis: number): void {
    const run = must(this.#runs.get(id));
    if (run.stopMillis === 0) return this.#exit(id, 0, nowMillis);
    const atMillis = nowMillis + Math.min(run.stopMillis, graceMillis);
    if (atMillis < run.exit.atMillis) run.exit = { atMillis, code: run.stopMillis > graceMillis ? 137 : 0 };
    run.isStopping = true;
  }

  #exit(id: string, exitCode: number, finishedAtMillis: number): void {
    this.#runs.delete(id);
    this.#containers = this.#containers.map((each) =>
      each.id === id ? exitedContainer(each, exitCode, finishedAtMillis) : each,
    );
  }

  /** A container with a new image restarts at once. */
  #restartsAtMillis({ spec }: Pod, name: string): number {
    const latest = latestAttempts(this.#containers).get(name);
    const image = allContainers(spec).find((each) => each.name === name)?.image;
    if (latest?.finishedAtMillis === undefined || latest.image !== image) return 0;
    return latest.finishedAtMillis + exponentialDelayMillis(restartMillis, restartMillisMax, latest.attempt);
  }

  #waiting(pod: Pod, missing: string | undefined, restartsAtMillis: number): ReadonlyMap<string, Waiting> {
    const waiting = new Map<string, Waiting>();
    const latest = latestAttempts(this.#containers);
    for (const { name } of allContainers(pod.spec)) {
      const hasFailed = (latest.get(name)?.exitCode ?? 0) !== 0;
      if (missing !== undefined)
        waiting.set(name, { reason: 'ContainerCreating', message: `${missing} not found` });
      else if (hasFailed && restartsAtMillis < Infinity)
        waiting.set(name, {
          reason: 'CrashLoopBackOff',
          message: `back-off restarting failed container ${name}`,
        });
    }
    return waiting;
  }
}
