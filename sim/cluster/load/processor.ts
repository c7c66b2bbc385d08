/**
 * The CPUs of one host, on which groups of threads work. A group is a container or an API server.
 *
 * Invariants:
 * - The children of each cgroup share its CPUs as cpu-share.ts decides, after every change of their threads.
 * - The threads of a group share its CPUs equally, and none uses more than one.
 * - A limit slows a group evenly. A real one runs at full speed until its quota for 100 ms is used up.
 */

import { Heap } from '../../../src/base/heap.ts';
import type { Timer } from '../../../src/platform/clock.ts';
import type { Schedule } from '../traffic/agenda.ts';
import { shareCpu, type CpuClaim } from './cpu-share.ts';

/** Less than this is a rounding error, in CPUs or in milliseconds of work. */
const negligible = 1e-6;

interface Job {
  /** The group's `#progressMillis` at which the job is done. */
  readonly endMillis: number;
  /** Undefined once the job has been dropped. */
  done: (() => void) | undefined;
}

/** A cgroup that contains others, such as a pod's or a QoS class's. */
export class CpuBranch implements CpuClaim {
  weight = 1;
  wanted = 0;
  limit = Infinity;
  readonly #parent: CpuBranch | undefined;
  /** The children that want CPU. */
  readonly #active = new Set<CpuBranch | CpuGroup>();
  /** What the children want together. */
  #demand = 0;

  constructor(parent: CpuBranch | undefined) {
    this.#parent = parent;
  }

  /** Whether the children want more CPUs than its limit. */
  get isSaturated(): boolean {
    return this.#demand > this.limit + negligible;
  }

  configure(weight: number, limit = Infinity): void {
    if (weight === this.weight && limit === this.limit) return;
    [this.weight, this.limit] = [weight, limit];
    if (!this.#passOn()) this.allot(this.wanted);
  }

  /**
   * Records that `child` now wants `change` more CPUs. Returns whether the CPUs had to be divided again, which has
   * then given the child its share. Otherwise the child can have what it wants.
   */
  rebalance(child: CpuBranch | CpuGroup, change: number): boolean {
    const wasSaturated = this.isSaturated;
    if (child.wanted > 0) this.#active.add(child);
    else this.#active.delete(child);
    this.#demand = this.#active.size === 0 ? 0 : this.#demand + change;
    if (this.#passOn()) return true;
    if (!wasSaturated && !this.isSaturated) return false;
    this.allot(this.wanted);
    return true;
  }

  allot(cpus: number): void {
    if (cpus >= this.#demand - negligible) {
      for (const child of this.#active) child.allot(child.wanted);
      return;
    }
    const children = [...this.#active];
    const shares = children.length === 1 ? [cpus] : shareCpu(cpus, children);
    for (let i = 0; i < children.length; i++) children[i]!.allot(shares[i]!);
  }

  #passOn(): boolean {
    const before = this.wanted;
    this.wanted = Math.min(this.limit, this.#demand);
    return this.#parent?.rebalance(this, this.wanted - before) === true;
  }
}

/** The root of a host's cgroups. */
export class Processor extends CpuBranch {
  readonly schedule: Schedule;

  constructor(schedule: Schedule, cpus: number) {
    super(undefined);
    this.schedule = schedule;
    this.limit = cpus;
  }

  get cpus(): number {
    return this.limit;
  }
}

export class CpuGroup implements CpuClaim {
  weight = 1;
  wanted = 0;
  /** The share of one CPU that each thread gets. */
  speed = 1;
  readonly #processor: Processor;
  readonly #parent: CpuBranch;
  readonly #jobs = new Heap<Job>((a, b) => a.endMillis < b.endMillis);
  /** How many of `#jobs` have been dropped. The first has not. */
  #dropped = 0;
  #limit = Infinity;
  /** The CPUs that it wants apart from its jobs. */
  #background = 0;
  #cpus = 0;
  /** The work that a thread would have done, had it always been running. */
  #progressMillis = 0;
  readonly #totals = { usedMillis: 0, lostMillis: 0 };
  #advancedAtMillis: number;
  #timer: Timer | undefined;
  #timerJob: Job | undefined;

  constructor(processor: Processor, parent: CpuBranch = processor) {
    this.#parent = parent;
    this.#processor = processor;
    this.#advancedAtMillis = processor.schedule.now;
  }

  get jobCount(): number {
    return this.#jobs.size - this.#dropped;
  }

  /** Whether its own limit holds it back, and not other groups. */
  get isThrottled(): boolean {
    return this.speed < 1 && this.#cpus >= this.#limit - negligible;
  }

  /** The CPU time that it has used, and the time that each thread has lost for want of CPU. */
  totals(): { readonly usedMillis: number; readonly lostMillis: number } {
    this.#advance();
    return { ...this.#totals };
  }

  configure({ weight = 1, limit = Infinity, background = 0 }): void {
    this.#advance();
    [this.weight, this.#limit, this.#background] = [weight, limit, background];
    this.#rebalance();
  }

  /** Calls `done` when a new thread has had this much CPU time. */
  work(millis: number, done: () => void): Job {
    this.#advance();
    const job = { endMillis: this.#progressMillis + millis, done };
    this.#jobs.push(job);
    this.#rebalance();
    return job;
  }

  /** Ends a thread that is not done, without calling it back. */
  drop(job: Job): void {
    this.#advance();
    job.done = undefined;
    this.#dropped++;
    this.#rebalance();
  }

  /** Ends all threads, without calling them back. */
  stop(): void {
    while (this.#jobs.size > 0) this.#jobs.pop();
    this.#dropped = 0;
    this.configure({});
  }

  /** Only its cgroup calls this. */
  allot(cpus: number): void {
    this.#advance();
    const threads = this.#background + this.jobCount;
    const [speed, first] = [threads === 0 ? 1 : cpus / threads, this.#jobs.peek()];
    this.#cpus = cpus;
    if (speed === this.speed && first === this.#timerJob) return;
    this.speed = speed;
    this.#timerJob = first;
    this.#timer?.cancel();
    if (first === undefined) return;
    const millis = Math.max(0, first.endMillis - this.#progressMillis) / speed;
    this.#timer = this.#processor.schedule.after(millis, this.#finishFirst);
  }

  readonly #finishFirst = (): void => {
    this.#advance();
    const { done } = this.#jobs.pop();
    this.#rebalance();
    done!();
  };

  #rebalance(): void {
    for (; this.#dropped > 0 && this.#jobs.peek()!.done === undefined; this.#dropped--) this.#jobs.pop();
    const before = this.wanted;
    this.wanted = Math.min(this.#limit, this.#background + this.jobCount);
    const isShared = this.#parent.rebalance(this, this.wanted - before);
    if (!isShared || this.wanted === 0) this.allot(this.wanted);
  }

  #advance(): void {
    const { now } = this.#processor.schedule;
    const millis = now - this.#advancedAtMillis;
    this.#advancedAtMillis = now;
    this.#progressMillis += millis * this.speed;
    this.#totals.usedMillis += millis * this.#cpus;
    this.#totals.lostMillis += millis * (1 - this.speed);
  }
}
