import {
  rareBranches,
  type CrashPoint,
  type FaultPoints,
  type RareBranch,
} from '../../../src/platform/fault-points.ts';
import type { FaultHits } from './fault-hits.ts';
import type { Incarnation } from './incarnation.ts';
import type { RandomStream, RandomStreams } from './random-streams.ts';

/** Configures a host's rare branches. Each branch is activated with probability `activeProbability`. */
export interface RareOptions {
  readonly activeProbability: number;
  /** Probability of taking an active branch. Defaults to the branch's registered probability. */
  readonly firesProbability?: number;
  /** The only branch that may be activated. Defaults to all. */
  readonly only?: RareBranch;
}

/** The fault points of one host. They persist across restarts. */
export class HostFaultPoints {
  readonly #host: string;
  readonly #random: RandomStreams;
  readonly #hits: FaultHits;
  /** Armed crash points. The host crashes when `remaining` reaches 0. */
  readonly #armed = new Map<CrashPoint, { remaining: number; readonly crashed: () => void }>();
  #listeners: { readonly point: CrashPoint; readonly reached: () => void }[] = [];
  readonly #branches = new Map<RareBranch, { readonly random: RandomStream; readonly chance: number }>();
  #rare: RareOptions | undefined;

  constructor(host: string, random: RandomStreams, hits: FaultHits) {
    this.#host = host;
    this.#random = random;
    this.#hits = hits;
  }

  get hasRareBranches(): boolean {
    return this.#rare !== undefined;
  }

  /** Cuts the host's power the `nth` (>= 1) time it reaches `point` from now on, then calls `crashed`. */
  arm(point: CrashPoint, nth: number, crashed: () => void = () => {}): void {
    this.#armed.set(point, { remaining: nth, crashed });
  }

  /** Calls `reached` whenever the host reaches `point`. `isActive` is true until its faults are cleared. */
  listen(point: CrashPoint, reached: (isActive: () => boolean) => void): void {
    const listeners = this.#listeners;
    listeners.push({ point, reached: () => reached(() => this.#listeners === listeners) });
  }

  /** Enables rare branches. Whether a branch is active is decided at random when it is first reached. */
  enableRareBranches(options: RareOptions): void {
    this.#rare = options;
    this.#branches.clear();
  }

  /** Disarms all crash points and disables rare branches. */
  clearFaults(): void {
    this.#armed.clear();
    this.#listeners = [];
    this.#rare = undefined;
  }

  /** Records that `point` was reached, and calls `crash` if its countdown expires. */
  reach(point: CrashPoint, crash: () => void): void {
    this.#hits.reached(point);
    for (const listener of this.#listeners) if (listener.point === point) listener.reached();
    if (this.#armed.size === 0) return;
    const armed = this.#armed.get(point);
    if (armed === undefined || --armed.remaining > 0) return;
    this.#armed.delete(point);
    this.#hits.hit('crash-at-point');
    crash();
    armed.crashed();
  }

  rare(branch: RareBranch): boolean {
    if (this.#rare === undefined || (this.#rare.only ?? branch) !== branch) return false;
    let known = this.#branches.get(branch);
    if (known === undefined) {
      const { activeProbability, firesProbability = rareBranches[branch] } = this.#rare;
      const random = this.#random.stream(`rare/${this.#host}/${branch}`);
      known = { random, chance: random.chance(activeProbability) ? firesProbability : 0 };
      this.#branches.set(branch, known);
    }
    if (!known.random.chance(known.chance)) return false;
    this.#hits.taken(branch);
    return true;
  }
}

/** One incarnation's view of its host's fault points. It does nothing after the incarnation ends. */
export class IncarnationFaultPoints implements FaultPoints {
  readonly #incarnation: Incarnation;
  readonly #host: HostFaultPoints;
  readonly #crash: () => void;

  constructor(incarnation: Incarnation, host: HostFaultPoints, crash: () => void) {
    this.#incarnation = incarnation;
    this.#host = host;
    this.#crash = crash;
  }

  reach(point: CrashPoint): void {
    if (this.#incarnation.alive) this.#host.reach(point, this.#crash);
  }

  rare(branch: RareBranch): boolean {
    return this.#incarnation.alive && this.#host.rare(branch);
  }
}
