export interface Outcome {
  /** The first violation, if the run failed. */
  readonly failure: string | undefined;
  /** Set if the run reached its limit of CPU time. It then neither passed nor failed. */
  readonly isStopped?: boolean;
  /** The bugs that took effect, the most recent first. */
  readonly reached: readonly string[];
}

/** A bug that may have made a run endless stays off for this many times as long as that run took. */
const restFactor = 10;

/** How often a failure that no single bug reproduces is tried again with other timing. */
const continuationsMax = 2;

/** The suspects that a failure is tried with in a continuation, or once attempts have used up their share. */
const likelySuspectsMax = 3;
/** Failures that were attributed to no bug get all attempts only while they have taken this share of the time. */
const unattributedShareMax = 0.2;

/** Attributes failures to the bugs of a blind set. A bug is found if a seed fails with it alone, and passes without it. */
export class Score {
  /** The bugs that are not found yet, each with the number of runs that passed although it took effect. */
  readonly remaining: Map<string, number>;
  readonly #now: () => number;
  #unattributedTime = 0;
  readonly #offUntil = new Map<string, number>();

  /** `now` returns the CPU time so far. */
  constructor(names: readonly string[], now: () => number = () => 0) {
    this.#now = now;
    this.remaining = new Map(names.map((name) => [name, 0]));
  }

  /**
   * Tests one seed, which `run` runs with the given bugs. Returns a description if it failed.
   * A failed seed is repeated with each bug that took effect, one at a time. Other bugs shift the timing of a run,
   * so a race can vanish without them, and then gets further tries in reseeded continuations.
   */
  async test(
    run: (bugs: readonly string[], continuation?: number) => Promise<Outcome>,
  ): Promise<string | undefined> {
    const startedAt = this.#now();
    const all = await run(
      [...this.remaining.keys()].filter((name) => (this.#offUntil.get(name) ?? 0) <= startedAt),
    );
    if (all.isStopped) return this.#turnOffLatest(all, startedAt);
    if (this.#recordPass(all)) return undefined;
    const none = await run([]);
    if (none.isStopped) return 'was stopped without a planted bug';
    if (none.failure !== undefined) return `fails without a planted bug: ${none.failure}`;
    if (all.reached.length === 0) return `passes when repeated, and no bug took effect: ${all.failure}`;
    const suspects = all.reached.toSorted((a, b) => this.remaining.get(a)! - this.remaining.get(b)!);
    const isThorough = this.#unattributedTime <= unattributedShareMax * startedAt;
    for (let continuation = 0; continuation <= (isThorough ? continuationsMax : 0); continuation++) {
      for (const name of isThorough && continuation === 0 ? suspects : suspects.slice(0, likelySuspectsMax)) {
        const alone = suspects.length === 1 ? all : await run([name], continuation);
        if (alone.isStopped || this.#recordPass(alone) || alone.reached.length === 0) continue;
        if (continuation > 0) {
          const control = await run([], continuation);
          if (control.isStopped || control.failure !== undefined) continue;
        }
        this.remaining.delete(name);
        return `found ${name}${continuation > 0 ? ` in continuation ${continuation}` : ''}: ${alone.failure}`;
      }
    }
    this.#unattributedTime += this.#now() - startedAt;
    return `not attributed to one of ${suspects.join(', ')}: ${all.failure}`;
  }

  /** Keeps one bug from spending the budget of all others. */
  #turnOffLatest({ reached: [latest] }: Outcome, startedAt: number): string {
    if (latest === undefined) return 'was stopped, and no bug took effect';
    const now = this.#now();
    this.#offUntil.set(latest, now + restFactor * (now - startedAt));
    return `was stopped, so ${latest} is turned off for a while`;
  }

  #recordPass({ failure, reached }: Outcome): boolean {
    if (failure !== undefined) return false;
    for (const name of reached) this.remaining.set(name, this.remaining.get(name)! + 1);
    return true;
  }
}
