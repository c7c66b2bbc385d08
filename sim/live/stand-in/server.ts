/**
 * Follows a behaviour (docs/reference/behaviours.md) with real time, CPU and connections.
 *
 * Invariants:
 * - It shares the meaning of the keys with the simulator, and the queue. It uses no model of CPUs or of the network.
 * - A server finishes a request that it has begun, even if its client has left.
 */

import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Container } from '../../../src/api/types/pod.ts';
import { probeHeader } from '../../cluster/containers/adapt-pod.ts';
import type { ProbeKind, ServiceDependency } from '../../cluster/containers/behaviour.ts';
import { repeatsReadinessProbe } from '../../cluster/containers/probe-targets.ts';
import { delayPlan, planRun, type RunPlan } from '../../cluster/containers/run-plan.ts';
import { policyOf } from '../../cluster/load/request-policy.ts';
import { planServe, probeCpuMillis } from '../../cluster/load/serve.ts';
import { WorkerPool, type PooledRequest } from '../../cluster/load/worker-pool.ts';
import { RandomStream } from '../../engine/core/random-streams.ts';
import { Burner } from './burner.ts';
import { checkHeader, sendWithRetries, timeoutHeader, type Order } from './protocol.ts';

/** The use of `cpu` is spread over periods of this length, which is that of a CPU quota. */
const periodMillis = 100;
/** The interval and the timeout of the checks of dependencies. It is also a client's default timeout. */
const checkMillis = 1000;
/** A check fails only if no endpoint responds, but the proxy chooses one at random. */
const checkPolicy = policyOf({ retries: 2 }, checkMillis);

/** Until the timeline starts, it counts as this far ahead, so that no step of `cpu` comes early. */
const settleMillisMax = 24 * 60 * 60 * 1000;

export class StandIn {
  readonly #order: Order;
  readonly #container: Container;
  readonly #random: RandomStream;
  readonly #burner = new Burner();
  readonly #pool: WorkerPool | undefined;
  /** The dependencies whose last check has failed. */
  readonly #missing: Set<ServiceDependency>;
  readonly #startedAtMillis = Date.now();
  /** The Unix time at which the run's clock is 0. */
  #epochMillis: number;
  #plan: RunPlan;

  /** `epochMillis` is undefined if the timeline has not started yet. */
  constructor(order: Order, epochMillis = Date.now() + settleMillisMax) {
    this.#epochMillis = epochMillis;
    const { behaviour, calls, seed, pod } = order;
    const { initContainers = [], containers } = pod.spec;
    const container = [...initContainers, ...containers].find(({ name }) => name === order.containerName)!;
    this.#order = order;
    this.#container = container;
    const random = (this.#random = new RandomStream(`${seed}/${pod.metadata.uid}/${Date.now()}`));
    this.#plan = this.#planRun();
    const schedule = { after: (millis: number, fire: () => void) => setTimeout(fire, millis) };
    this.#pool =
      behaviour.serve && new WorkerPool(planServe(behaviour.serve), this.#burner, schedule, random);
    this.#missing = new Set(calls.filter((call) => (call.for ?? 'start') === 'start'));
  }

  get #now(): number {
    return Date.now() - this.#epochMillis;
  }

  /** Moves the plan to the run's clock, once the timeline has started. */
  begin(epochMillis: number): void {
    const shift = this.#epochMillis - epochMillis;
    const { readyAtMillis, listensAtMillis } = this.#plan;
    this.#epochMillis = epochMillis;
    const start = { readyAtMillis: readyAtMillis + shift, listensAtMillis: listensAtMillis + shift };
    this.#plan = { ...this.#planRun(), ...start };
  }

  #planRun(): RunPlan {
    const [container, random, command] = [this.#container, this.#random, { millis: 0, exitCode: 0 }];
    const nowMillis = this.#startedAtMillis - this.#epochMillis;
    return planRun({ ...this.#order, container, command, earlierExits: 0, nowMillis, random });
  }

  get #isReady(): boolean {
    return this.#now >= this.#plan.readyAtMillis && this.#missing.size === 0;
  }

  /** Resolves if the container runs to completion. */
  async run(): Promise<void> {
    const { behaviour, calls, ports } = this.#order;
    if (behaviour.cpu !== undefined) void this.#useCpu();
    for (const call of calls) if (call.for !== 'requests') void this.#checkContinuously(call);
    await this.#sleepUntil(({ listensAtMillis }) => listensAtMillis);
    for (const port of ports)
      createServer((request, response) => this.#accept(request, response)).listen(port);
    const { completion } = this.#plan;
    // A timer of more than 2^31 ms would fire at once.
    if (completion === undefined) for (;;) await sleep(1e9);
    while (!this.#isReady) await sleep(periodMillis);
    await sleep(completion.millis);
  }

  async #sleepUntil(timeOf: (plan: RunPlan) => number): Promise<void> {
    while (this.#now < timeOf(this.#plan)) await sleep(timeOf(this.#plan) - this.#now);
  }

  async #useCpu(): Promise<never> {
    for (;;) {
      const [startMillis, startedAt] = [this.#now, Date.now()];
      const cpus = this.#plan.cpu.findLast(({ fromMillis }) => fromMillis <= startMillis)?.amount ?? 0;
      await new Promise<void>((done) => this.#burner.work(Math.min(1, cpus) * periodMillis, done));
      const lateMillis = Date.now() - startedAt - periodMillis;
      if (lateMillis > 0) this.#plan = delayPlan(this.#plan, startedAt - this.#epochMillis, lateMillis);
      else await sleep(-lateMillis);
    }
  }

  async #checkContinuously(call: ServiceDependency): Promise<never> {
    for (let hasResponded = false; ; await sleep(checkMillis)) {
      const attempt = () => sendCall(call, checkMillis, { [checkHeader]: 'shallow' });
      const isUp = (await sendWithRetries(checkPolicy, this.#random, attempt)) === undefined;
      hasResponded ||= isUp;
      if (isUp) this.#missing.delete(call);
      else if (hasResponded) this.#missing.add(call);
    }
  }

  #accept({ headers }: IncomingMessage, response: ServerResponse): void {
    const probe = headers[probeHeader] as ProbeKind | undefined;
    const respond = (isOk: boolean): void => void response.writeHead(isOk ? 200 : 503).end();
    const handle = async (): Promise<boolean> =>
      probe === undefined ? this.#isReady && (await this.#callDependencies(headers)) : this.#passes(probe);
    const pool = this.#pool;
    if (pool === undefined || checkHeader in headers || this.#now < this.#plan.readyAtMillis)
      return void handle().then(respond);
    const request: PooledRequest = {
      ...(probe !== undefined && { cpuMillisMax: probeCpuMillis }),
      isAbandoned: () => response.destroyed,
      proceed: () => void handle().then((isOk) => pool.release(request) && respond(isOk)),
      reset: () => response.destroy(),
    };
    if (!pool.accept(request)) respond(false);
  }

  #passes(probe: ProbeKind): boolean {
    if (probe === 'readiness') return this.#isReady;
    return this.#missing.size === 0 || !repeatsReadinessProbe(this.#container, probe);
  }

  async #callDependencies(headers: IncomingMessage['headers']): Promise<boolean> {
    if (headers[checkHeader] === 'shallow') return true;
    for (const call of this.#order.calls) {
      const policy = policyOf(call, Number(headers[timeoutHeader] ?? checkMillis));
      const passed = checkHeader in headers ? { [checkHeader]: 'shallow' } : {};
      const attempt = () => sendCall(call, policy.timeoutMillis, passed);
      if ((await sendWithRetries(policy, this.#random, attempt)) !== undefined) return false;
    }
    return true;
  }
}

/** Sends a request on a new connection, and returns why it failed. */
function sendCall(
  { service: host, port }: ServiceDependency,
  timeoutMillis: number,
  more: Readonly<Record<string, string>>,
): Promise<string | undefined> {
  const [headers, signal] = [{ ...more, [timeoutHeader]: timeoutMillis }, AbortSignal.timeout(timeoutMillis)];
  return new Promise((resolve) =>
    get({ host, port, headers, signal, agent: false, family: 4 }, (response) =>
      resolve(response.resume().statusCode! < 400 ? undefined : response.statusMessage),
    ).on('error', ({ message }) => resolve(message)),
  );
}
