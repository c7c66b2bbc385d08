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
  /** Called whenever one of the selected branches is taken. */
  readonly onTaken?: () => void;
}

export const backendNames = ['store', 'watch-cache', 'runtime', 'proxy', 'csi'] as const;
export type BackendName = (typeof backendNames)[number];

/** Decides what happens to each call from a component to a backend on its own host. */
export interface BackendFault {
  delayMillis(): number;
  fails(): boolean;
}

interface BranchState {
  readonly random: RandomStream;
  chance: number;
  /** How many of the host's RareOptions `chance` accounts for. */
  applied: number;
}

/** The fault points of one host. They persist across restarts. */
export class HostFaultPoints {
  /** `member` stands for the calls of all clients to the host's store member. */
  readonly backends = new Map<BackendName | 'member', BackendFault>();
  readonly #host: string;
  readonly #random: RandomStreams;
  readonly #hits: FaultHits;
  /** Armed crash points. The host crashes when `remaining` reaches 0. */
  readonly #armed = new Map<CrashPoint, { remaining: number; readonly crashed: () => void }>();
  #listeners: { readonly point: CrashPoint; readonly reached: () => void }[] = [];
  readonly #branches = new Map<RareBranch, BranchState>();
  #rare: RareOptions[] = [];

  constructor(host: string, random: RandomStreams, hits: FaultHits) {
    this.#host = host;
    this.#random = random;
    this.#hits = hits;
  }

  get hasRareBranches(): boolean {
    return this.#rare.length > 0;
  }

  get hasFaults(): boolean {
    return this.hasRareBranches || this.backends.size + this.#armed.size + this.#listeners.length > 0;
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

  /**
   * Enables rare branches in addition to the active ones. With `only`, it replaces the setting of that branch.
   * Whether a branch is activated is decided at random when it is next reached.
   */
  enableRareBranches(options: RareOptions): void {
    this.#rare.push(options);
  }

  /** Disarms all crash points, and disables rare branches and backend faults. */
  clearFaults(): void {
    this.backends.clear();
    this.#armed.clear();
    this.#listeners = [];
    this.#rare = [];
    this.#branches.clear();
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
    if (this.#rare.length === 0) return false;
    let known = this.#branches.get(branch);
    if (known === undefined) {
      known = { random: this.#random.stream(`rare/${this.#host}/${branch}`), chance: 0, applied: 0 };
      this.#branches.set(branch, known);
    }
    while (known.applied < this.#rare.length) {
      const {
        only,
        activeProbability,
        firesProbability = rareBranches[branch],
      } = this.#rare[known.applied++]!;
      if ((only ?? branch) !== branch) continue;
      const chance = known.random.chance(activeProbability) ? firesProbability : 0;
      known.chance = only === undefined ? Math.max(known.chance, chance) : chance;
    }
    if (!known.random.chance(known.chance)) return false;
    this.#hits.taken(branch);
    for (const { only = branch, onTaken } of this.#rare) if (only === branch) onTaken?.();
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
