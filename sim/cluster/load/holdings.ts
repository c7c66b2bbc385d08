/**
 * What one container takes of disks, volumes and counters, by itself (`uses`) and for its requests (`serve`), and the
 * memory of its requests.
 *
 * Invariants:
 * - When the container ends, it gives everything back, except what is on its volume.
 * - Every method that changes an amount is called on the agenda.
 */

import type { Behaviour, UsageStep } from '../containers/behaviour.ts';
import { amountOf } from '../input/ranges.ts';
import { Claim, type Capacity, type Holding, type Need } from './capacity.ts';
import { sampleMillis, type UsageLog } from './usage-log.ts';

/** The rate of the requests that leave something behind is the mean of this many samples. */
const rateSamples = 10;
/** How long after the last request a leak still counts as growing. */
export const leakMillis = rateSamples * sampleMillis;

export class Holdings {
  /** What each request takes while it has a worker. */
  readonly needs: readonly Need[];
  /** The memory of its requests at their peak in the last sample, with what earlier ones have left. */
  memoryBytes = 0;
  readonly #byName = new Map<string, Holding>();
  readonly #atStart: readonly (readonly [Holding, number])[];
  readonly #leaves: readonly (readonly [Holding, number])[];
  readonly #memory: { readonly held: number; readonly left: number };
  /** The step of each entry of `uses` that was last applied, with its amount at that time. */
  readonly #followed = new Map<string, { readonly step: number; readonly amount: number }>();
  #start: Claim | undefined;
  #requestsPeak = 0;
  #served = 0;
  /** The value of `#served` at each of the latest samples. */
  readonly #servedBefore = [0];

  /** `holdingOf` returns undefined for a volume that the container lacks. */
  constructor({ uses = {}, serve = {} }: Behaviour, holdingOf: (name: string) => Holding | undefined) {
    const resolve = (amounts: Readonly<Record<string, string | number>>) =>
      Object.entries(amounts).flatMap(([name, amount]) => {
        const holding = this.#byName.get(name) ?? holdingOf(name);
        if (holding !== undefined) this.#byName.set(name, holding);
        return holding === undefined ? [] : [[holding, amountOf(amount)] as const];
      });
    const { memory: left = 0, ...leaves } = serve.leaves ?? {};
    const isInitial = ({ at, after }: UsageStep): boolean => (at ?? after) === undefined;
    const initial = Object.entries(uses).map(
      ([name, usage]) =>
        [name, typeof usage === 'object' ? (usage.findLast(isInitial)?.use ?? 0) : usage] as const,
    );
    this.#atStart = resolve(Object.fromEntries(initial)).filter(
      ([{ capacity }, amount]) => amount > 0 && capacity.options.unit === 'count',
    );
    this.needs = resolve(serve.holds ?? {}).map(([{ capacity }, amount]) => [capacity, amount]);
    this.#leaves = resolve(leaves);
    this.#memory = { held: amountOf(serve.memory ?? 0), left: amountOf(left) };
  }

  amountOf(name: string): number | undefined {
    return this.#byName.get(name)?.amount;
  }

  capacityOf(name: string): Capacity | undefined {
    return this.#byName.get(name)?.capacity;
  }

  /** Returns what the recent requests have left behind per second, by `memory` or the name of a capacity. */
  leakRates(): readonly (readonly [name: string, perSecond: number])[] {
    const counts = this.#servedBefore;
    const perSecond =
      (1000 * (counts.at(-1)! - counts[0]!)) / (sampleMillis * Math.max(1, counts.length - 1));
    const amounts = [...this.#byName].map(
      ([name, holding]) => [name, this.#leaves.find(([one]) => one === holding)?.[1] ?? 0] as const,
    );
    return [['memory', this.#memory.left] as const, ...amounts]
      .map(([name, amount]) => [name, amount * perSecond] as const)
      .filter(([, rate]) => rate > 0);
  }

  /** The capacity for want of which the container fails all its requests. */
  get lacking(): Capacity | undefined {
    for (const holding of this.#byName.values()) if (holding.isShort) return holding.capacity;
    return undefined;
  }

  /** Takes the counters with which the container starts. Returns the one for which it waits, or for which it fails. */
  start(done: (lacking: Capacity | undefined) => void): Capacity | undefined {
    const needs = this.#atStart.map(([{ capacity }, amount]): Need => [capacity, amount]);
    this.#start = new Claim(needs, (lacking) => {
      if (lacking === undefined) {
        for (const [holding, amount] of this.#atStart) holding.amount = amount;
        this.#start = undefined;
      }
      done(lacking);
    });
    this.#start.advance();
    return this.#start?.awaited;
  }

  /** Applies a step of `uses`, whose amount has grown to `amount`. A start does not remove data from a volume. */
  follow(name: string, step: number, amount: number): void {
    const [holding, last] = [this.#byName.get(name), this.#followed.get(name)];
    if (last?.step === step) holding?.add(amount - last.amount);
    else holding?.set(last === undefined && name === 'volume' ? Math.max(amount, holding.amount) : amount);
    this.#followed.set(name, { step, amount });
  }

  /** `requests` is the number of those that are queued or served. */
  arrived(requests: number): void {
    this.#requestsPeak = Math.max(this.#requestsPeak, requests);
  }

  served(): void {
    this.#served++;
    for (const [holding, amount] of this.#leaves) holding.add(amount);
  }

  sample(log: UsageLog, nowMillis: number, requests: number): void {
    this.memoryBytes = this.#requestsPeak * this.#memory.held + this.#served * this.#memory.left;
    this.#requestsPeak = requests;
    if (this.#servedBefore.push(this.#served) > rateSamples + 1) this.#servedBefore.shift();
    for (const holding of this.#byName.values()) {
      holding.add(0);
      holding.capacity.sample(log, nowMillis);
    }
  }

  stop(): void {
    this.#start?.release();
    for (const [name, holding] of this.#byName) if (name !== 'volume') holding.set(0);
  }
}
