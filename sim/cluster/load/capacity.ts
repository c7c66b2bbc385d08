/**
 * An amount that is taken and given back: the space of a disk or a volume, or a named counter.
 *
 * Invariants:
 * - `used` never grows beyond `size`.
 * - Claims that wait are granted in the order of their arrival.
 * - Every change happens on the agenda, because it can let a request proceed.
 */

import type { Resource, UsageLog } from './usage-log.ts';

/** Less than this is a rounding error. */
const negligible = 1e-3;

/** What holds a request or a start back, as a clause. */
export interface Bottleneck {
  readonly clause: string;
  readonly remedy: string;
}

interface CapacityOptions extends Resource, Bottleneck {
  /** Called at each sample, because a volume can be expanded. */
  readonly sizeOf: () => number;
  /** Whether a claim waits until it fits. Otherwise it fails. */
  readonly waits?: boolean;
}

export class Capacity {
  readonly options: CapacityOptions;
  readonly waiting = new Set<Claim>();
  size: number;
  used = 0;
  #peak = 0;
  #hasRefused = false;

  constructor(options: CapacityOptions) {
    this.options = options;
    this.size = options.sizeOf();
  }

  get isFull(): boolean {
    return this.size - this.used < negligible;
  }

  /** Takes as much of `wanted` as is free, and returns that amount. */
  take(wanted: number): number {
    const amount = Math.min(wanted, Math.max(0, this.size - this.used));
    this.#hasRefused ||= amount < wanted - negligible;
    this.used += amount;
    this.#peak = Math.max(this.#peak, this.used);
    return amount;
  }

  /** Takes all of `amount` or nothing, and does not overtake a claim that waits. */
  takeFor(claim: Claim, amount: number): boolean {
    const [first = claim] = this.waiting;
    const fits = first === claim && this.used + amount < this.size + negligible;
    if (fits) this.take(amount);
    else this.#hasRefused = true;
    if (fits) this.waiting.delete(claim);
    else if (this.options.waits === true) this.waiting.add(claim);
    return fits;
  }

  give(amount: number): void {
    this.used -= amount;
    for (const claim of this.waiting) {
      claim.advance();
      if (this.waiting.has(claim)) return;
    }
  }

  /** A full pool of connections is normal, so it counts as saturated only if more was wanted. */
  sample(log: UsageLog, nowMillis: number): void {
    const { subject, resource, unit, sizeOf } = this.options;
    const isSaturated = this.#hasRefused || this.waiting.size > 0 || (unit === 'bytes' && this.isFull);
    log.record(nowMillis, { subject, resource, unit }, { use: this.#peak, capacity: this.size }, isSaturated);
    [this.#peak, this.#hasRefused, this.size] = [this.used, false, sizeOf()];
  }
}

export type Need = readonly [capacity: Capacity, amount: number];

/** Takes several amounts one after another, for a request or a start. It keeps the earlier ones while it waits. */
export class Claim {
  readonly #needs: readonly Need[];
  readonly #done: (lacking: Capacity | undefined) => void;
  #taken = 0;

  constructor(needs: readonly Need[], done: (lacking: Capacity | undefined) => void) {
    this.#needs = needs;
    this.#done = done;
  }

  get awaited(): Capacity | undefined {
    return this.#needs[this.#taken]?.[0];
  }

  advance(): void {
    for (const [capacity, amount] of this.#needs.slice(this.#taken)) {
      if (!capacity.takeFor(this, amount))
        return capacity.waiting.has(this) ? undefined : this.#done(capacity);
      this.#taken++;
    }
    this.#done(undefined);
  }

  /** Gives the last amount back first, so that a claim which waits for an earlier one finds it free. */
  release(): void {
    if (this.awaited?.waiting.delete(this) === true) this.awaited.give(0);
    for (const [capacity, amount] of this.#needs.slice(0, this.#taken).toReversed()) capacity.give(amount);
  }
}

/** The part of a capacity that a container has, or that is stored on a volume. */
export class Holding {
  readonly capacity: Capacity;
  amount = 0;
  /** The part of a counter that it still wants. Data that did not fit is lost. */
  #missing = 0;

  constructor(capacity: Capacity) {
    this.capacity = capacity;
  }

  /** Whether its container cannot serve requests. */
  get isShort(): boolean {
    return this.capacity.options.unit === 'bytes' ? this.capacity.isFull : this.#missing > negligible;
  }

  add(change: number): void {
    this.set(this.amount + this.#missing + change);
  }

  set(wanted: number): void {
    const change = wanted - this.amount;
    if (change < 0) this.capacity.give(-change);
    this.amount += change < 0 ? change : this.capacity.take(change);
    if (this.capacity.options.unit !== 'bytes') this.#missing = wanted - this.amount;
  }
}
