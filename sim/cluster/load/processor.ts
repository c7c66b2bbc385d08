/**
 * The CPUs of one host, on which groups of threads work. A group is a container or an API server.
 *
 * Invariants:
 * - The groups share the CPUs as cpu-share.ts decides, after every change of their threads.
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

export class Processor {
  readonly schedule: Schedule;
  readonly cpus: number;
  /** The groups that want CPU. */
  readonly #active = new Set<CpuGroup>();
  #wanted = 0;

  constructor(schedule: Schedule, cpus: number) {
    this.schedule = schedule;
    this.cpus = cpus;
  }

  /** Whether the groups want more CPUs than there are. */
  get isSaturated(): boolean {
    return this.#wanted > this.cpus + negligible;
  }

  /** Divides the CPUs again, because `group` now wants `change` more of them. */
  rebalance(group: CpuGroup, change: number): void {
    const wasSaturated = this.isSaturated;
    this.#wanted += change;
    if (group.wanted > 0) this.#active.add(group);
    else this.#active.delete(group);
    if (!this.isSaturated || group.wanted === 0) group.allot(group.wanted);
    if (!wasSaturated && !this.isSaturated) return;
    const groups = [...this.#active];
    const shares = shareCpu(this.cpus, groups);
    for (let i = 0; i < groups.length; i++) groups[i]!.allot(shares[i]!);
  }
}

export class CpuGroup implements CpuClaim {
  weight = 1;
  wanted = 0;
  /** The share of one CPU that each thread gets. */
  speed = 1;
  readonly #processor: Processor;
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

  constructor(processor: Processor) {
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

  /** Only the processor calls this. */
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
    this.#processor.rebalance(this, this.wanted - before);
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
