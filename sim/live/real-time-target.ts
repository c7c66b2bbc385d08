import type { FaultTarget, TargetHost, TargetPath } from '../engine/fault-target.ts';
import { FaultHits } from '../engine/core/fault-hits.ts';
import { RandomStreams } from '../engine/core/random-streams.ts';
import { must } from '../../src/base/assert.ts';
import type { Timer } from '../../src/platform/clock.ts';

/** The base class of fault targets that run in real time, whatever implements their network paths. */
export abstract class RealTimeTarget<P extends TargetPath> implements FaultTarget {
  readonly random: RandomStreams;
  readonly hits = new FaultHits();
  abstract readonly hosts: readonly TargetHost[];
  readonly #paths = new Map<string, P>();
  readonly fabric = { paths: (): Iterable<P> => this.#paths.values() };
  readonly #timers = new Set<NodeJS.Timeout>();
  #startedAtMillis = performance.now();

  constructor(seed: number) {
    this.random = new RandomStreams(seed);
  }

  protected abstract makePath(from: TargetHost, to: TargetHost): P;

  /** Milliseconds since `begin`. */
  get now(): number {
    return performance.now() - this.#startedAtMillis;
  }

  /** Marks the start of the run. */
  begin(): void {
    this.#startedAtMillis = performance.now();
  }

  host(name: string): TargetHost {
    return must(
      this.hosts.find((host) => host.name === name),
      () => `no host ${name}`,
    );
  }

  path(from: TargetHost, to: TargetHost): P {
    const name = `${from.name}->${to.name}`;
    return this.#paths.getOrInsertComputed(name, () => this.makePath(from, to));
  }

  cut(a: TargetHost, b: TargetHost): void {
    this.path(a, b).cut(this.now);
    this.path(b, a).cut(this.now);
  }

  heal(a: TargetHost, b: TargetHost): void {
    this.path(a, b).clearFaults(this.now);
    this.path(b, a).clearFaults(this.now);
  }

  partition(group: readonly TargetHost[]): void {
    for (const a of group) {
      for (const b of this.hosts) if (!group.includes(b)) this.cut(a, b);
    }
  }

  healAll(): void {
    for (const path of this.#paths.values()) path.clearFaults(this.now);
  }

  schedule(delayMillis: number, _kind: string, fire: () => void): Timer {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      fire();
    }, delayMillis);
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        clearTimeout(timer);
      },
    };
  }

  /** Cancels all scheduled timers. */
  protected endTimers(): void {
    for (const timer of this.#timers) clearTimeout(timer);
  }
}
