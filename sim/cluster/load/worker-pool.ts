/**
 * The workers of one server, and the queue in front of them.
 *
 * Invariants:
 * - Requests get a worker in the order of their arrival. None waits while a worker is free.
 * - A request holds its worker from its CPU time until `release`, so also while it waits for a dependency.
 * - Each accepted request gets exactly one call, of `proceed` or `reset`, unless it is dropped as abandoned or its
 *   hold fails. If the server stops before `release`, `reset` follows `proceed`.
 */

import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Bounds, ServePlan } from './serve.ts';

/** What a request needs besides its worker, for as long as it has that. */
export interface Hold {
  /** Calls `work` once the request has everything, unless it fails. */
  acquire(work: () => void): void;
  release(): void;
}

export interface PooledRequest {
  readonly hold?: Hold | undefined;
  /** A probe does no more than this much work, and does not wait afterwards. */
  readonly cpuMillisMax?: number;
  isAbandoned(): boolean;
  /** Called when the server's own work is done. */
  proceed(): void;
  reset(): void;
}

/** A model, or in a real run the machine's own CPU and timers. */
interface Cpu {
  work(millis: number, done: () => void): unknown;
}

interface Schedule {
  after(millis: number, fire: () => void): unknown;
}

export class WorkerPool {
  readonly plan: ServePlan;
  hasServed = false;
  /** Counts the requests that found the queue full. */
  rejected = 0;
  readonly #cpu: Cpu;
  readonly #schedule: Schedule;
  readonly #random: RandomStream;
  readonly #running = new Set<PooledRequest>();
  /** The requests before `#head` have left the queue. */
  #queue: PooledRequest[] = [];
  #head = 0;

  constructor(plan: ServePlan, cpu: Cpu, schedule: Schedule, random: RandomStream) {
    this.plan = plan;
    this.#cpu = cpu;
    this.#schedule = schedule;
    this.#random = random;
  }

  get busy(): number {
    return this.#running.size;
  }

  get waiting(): number {
    return this.#queue.length - this.#head;
  }

  /** Returns false if the queue is full. */
  accept(request: PooledRequest): boolean {
    if (this.busy < this.plan.workers) this.#start(request);
    else if (this.waiting < this.plan.queue) this.#queue.push(request);
    else {
      this.rejected++;
      return false;
    }
    return true;
  }

  /** Returns false if the request has been reset. */
  release(request: PooledRequest): boolean {
    if (!this.#running.delete(request)) return false;
    request.hold?.release();
    while (this.waiting > 0 && this.busy < this.plan.workers) {
      const next = this.#queue[this.#head++]!;
      if (!(this.plan.dropsAbandoned && next.isAbandoned())) this.#start(next);
    }
    if (this.#head > this.waiting) [this.#queue, this.#head] = [this.#queue.slice(this.#head), 0];
    return true;
  }

  /** Resets all requests, because the server has exited. */
  stop(): void {
    const requests = [...this.#running, ...this.#queue.slice(this.#head)];
    this.#running.clear();
    [this.#queue, this.#head] = [[], 0];
    for (const request of requests) request.hold?.release();
    for (const request of requests) request.reset();
  }

  #start(request: PooledRequest): void {
    this.hasServed = true;
    this.#running.add(request);
    if (request.hold === undefined) this.#work(request);
    else request.hold.acquire(() => this.#running.has(request) && this.#work(request));
  }

  #work(request: PooledRequest): void {
    const { cpuMillisMax = Infinity } = request;
    this.#cpu.work(Math.min(cpuMillisMax, this.#sample(this.plan.cpuMillis)), () => {
      const millis = cpuMillisMax < Infinity ? 0 : this.#sample(this.plan.waitMillis);
      if (millis === 0) request.proceed();
      else this.#schedule.after(millis, () => this.#running.has(request) && request.proceed());
    });
  }

  #sample([low, high]: Bounds): number {
    const millis = low === high ? low : this.#random.between(low, high);
    return this.plan.isExponential ? this.#random.exponential(millis) : millis;
  }
}
