import type { ControllerTest } from '../scenario/controller-run/controller-test.ts';
import type { Executor } from '../scenario/controller-run/executor.ts';
import { changesUnder, type Plan } from '../scenario/controller-run/plan.ts';
import type { ObjectEvent, RunRecord, RunRequest } from '../scenario/controller-run/run-record.ts';
import { learnNoise } from '../scenario/controller-run/state/noise.ts';
import { referenceOf, type Reference } from '../scenario/controller-run/state/reference.ts';
import { changeTitle } from './explain.ts';
import { findBadGuess } from './first-run.ts';

export interface RunSettings extends Omit<RunRequest, 'plan' | 'reference' | 'nodes'> {
  readonly seed: number;
  /** If undefined, the smallest of `nodeCounts` on which all pods can be scheduled. */
  readonly nodes: number | undefined;
}

/** The reference decides when a run proceeds, so a search and the replay of any seed must have the same one. */
export const firstSeed = 1;
const nodeCounts = [1, 3, 6];
/** A run ends at the first change that does not settle, and a later change may start other periodic work. */
const periodicRoundsMax = 4;
/** The longest period of a schedule that is found without `--settle`, and the number of periods that show it. */
const slowSchedule = { periodMillisMax: 300_000, marginMillis: 15_000, periods: 5 };
/** The number of fault-free runs before the search, and before the first difference is reported. */
const seedCounts = { simulated: [4, 8], real: [2, 3] } as const;

/** The fault-free runs of a test, and the reference that they give. */
export class Baseline {
  /** The number of fault-free runs so far. */
  runs = 0;
  /** The ignore rules for what changes periodically without faults. */
  readonly periodic: string[] = [];
  /** Describes the guessed changes that were left out. */
  readonly notices: string[] = [];
  readonly #test: ControllerTest;
  readonly #executor: Executor;
  #settings: RunSettings;
  #changes: readonly number[];
  /** The fault-free runs of `prepare`, by their changes. There is at most one for each change. */
  readonly #prepared = new Map<string, RunRecord['checkpoints'] | undefined>();
  readonly #records = new Map<number, RunRecord>();
  #nodes = 1;
  #reference: Reference | undefined;

  constructor(executor: Executor, settings: RunSettings, test: ControllerTest) {
    this.#test = test;
    this.#executor = executor;
    this.#settings = settings;
    this.#changes = test.changes.map((_, i) => i + 1);
  }

  get reference(): Reference | undefined {
    return this.#reference;
  }

  /** The fault-free runs of all changes, by seed. */
  get records(): ReadonlyMap<number, RunRecord> {
    return this.#records;
  }

  get changes(): readonly number[] {
    return this.#changes;
  }

  get nodes(): number {
    return this.#nodes;
  }

  /** The rules of `periodic` that match whole objects. */
  get scheduled(): readonly string[] {
    return this.periodic.filter((rule) => !rule.includes(':'));
  }

  planOf(faults: Plan['faults'], seed = this.#settings.seed): Plan {
    return { seed, changes: changesUnder(faults, this.#changes), faults };
  }

  requestOf(plan: Plan, reference = this.#preparedReference(plan.changes) ?? this.#reference): RunRequest {
    const { settleMillis, differenceMillis, waitMillis, ignore } = this.#settings;
    return {
      plan,
      nodes: this.#nodes,
      settleMillis,
      waitMillis,
      ignore: [...ignore, ...this.periodic],
      ...(this.scheduled.length > 0 && { scheduled: this.scheduled }),
      ...(differenceMillis !== undefined && { differenceMillis }),
      ...(reference && { reference }),
    };
  }

  /** Performs the first run, on the smallest cluster that serves. `mayHaveSchedule` is a guess from the input. */
  async runFirst(mayHaveSchedule: boolean): Promise<RunRecord> {
    const { nodes } = this.#settings;
    let record: RunRecord | undefined;
    for (const count of nodes === undefined ? nodeCounts : [nodes]) {
      this.#nodes = count;
      record = await this.#runDroppingBadGuesses();
      if (
        !record.unschedulable.some((reason) =>
          /affinity rules|topology spread|free ports|Too many pods/.test(reason),
        )
      )
        break;
    }
    if (await this.#findSlowSchedule(record!, mayHaveSchedule)) record = await this.#runDroppingBadGuesses();
    this.#records.set(firstSeed, record!);
    return record!;
  }

  /** Runs further seeds, to learn what differs between them. */
  async calibrate(): Promise<void> {
    this.#learn();
    // The second run shows most of the noise, so that later ones need not wait for the whole settle time.
    await this.#addSeeds(this.#firstSeeds(2));
    await this.#addSeeds(this.#firstSeeds(this.#seedCounts[0]));
  }

  /** Runs yet more seeds, including `seed`, so that a rare fault-free outcome is not blamed on a fault. */
  async confirm(seed: number): Promise<void> {
    await this.#addSeeds(this.#firstSeeds(this.#seedCounts[1]));
    await this.#addSeeds([seed]);
  }

  /** Returns the reference for some of the changes, or undefined if they do not work on their own. */
  async referenceFor(changes: readonly number[]): Promise<Reference | undefined> {
    if (this.#isPrefix(changes)) return this.#reference;
    const checkpoints = this.#prepared.get(changes.join()) ?? (await this.#runOnly(changes));
    return checkpoints && referenceOf([checkpoints], this.#reference!.noise);
  }

  /** Gives `requestOf` the reference for a plan that skips changes. Returns whether the others work without them. */
  async prepare({ changes }: Plan): Promise<boolean> {
    if (this.#isPrefix(changes)) return true;
    const key = changes.join();
    if (!this.#prepared.has(key)) this.#prepared.set(key, await this.#runOnly(changes));
    return this.#prepared.get(key) !== undefined;
  }

  #preparedReference(changes: readonly number[]): Reference | undefined {
    const checkpoints = this.#prepared.get(changes.join());
    return checkpoints && referenceOf([checkpoints], this.#reference!.noise);
  }

  #isPrefix(changes: readonly number[]): boolean {
    return changes.every((change, i) => change === this.#changes[i]);
  }

  async #runOnly(changes: readonly number[]): Promise<RunRecord['checkpoints'] | undefined> {
    const plan = { ...this.planOf([], firstSeed), changes };
    // Other changes can give other schedules, which only a run without a reference learns.
    const { reference: _, ...request } = this.requestOf(plan);
    const record = await this.#run(plan, this.scheduled.length > 0 ? request : undefined);
    const isComplete = record.checkpoints.length === changes.length;
    return isComplete ? record.checkpoints : undefined;
  }

  /**
   * Performs a fault-free run up to `change` that then waits as long as a run with a difference does. It shows what
   * the controller does after the reference was taken. Returns undefined if all runs wait equally long.
   */
  async runLonger(change: number): Promise<RunRecord | undefined> {
    const { differenceMillis } = this.#settings;
    if (differenceMillis === undefined || change < 1) return undefined;
    const { noise, states } = this.#reference!;
    const longer = states.map((state) =>
      state.change === change ? { ...state, pauseMillis: differenceMillis } : state,
    );
    const plan = { ...this.planOf([], firstSeed), changes: this.#changes.filter((one) => one <= change) };
    this.runs++;
    return this.#executor.run({
      ...this.requestOf(plan, { noise, states: longer }),
      settleMillis: differenceMillis,
    });
  }

  /** Looks for a schedule whose period exceeds the settle time. If there is one, all runs wait longer. */
  async #findSlowSchedule({ checkpoints, events }: RunRecord, mayHaveSchedule: boolean): Promise<boolean> {
    const { periodMillisMax, marginMillis, periods } = slowSchedule;
    if (!this.#executor.isSimulated || this.scheduled.length > 0 || checkpoints.length === 0) return false;
    const isCreation = ({ verb, isByController }: ObjectEvent): boolean =>
      verb === 'create' && isByController;
    const hasPause = checkpoints.some(({ pauseMillis }) => pauseMillis > marginMillis);
    if (!mayHaveSchedule && !hasPause && events.some(isCreation)) return false;
    const timesFor = (periodMillis: number) => {
      const settleMillis = Math.max(this.#settings.settleMillis, Math.round(periodMillis) + marginMillis);
      return { settleMillis, waitMillis: Math.max(this.#settings.waitMillis, periods * settleMillis) };
    };
    const plan = { ...this.planOf([], firstSeed), changes: [1] };
    const long = await this.#run(plan, { ...this.requestOf(plan), ...timesFor(periodMillisMax) });
    if (long.periodic?.some((rule) => !rule.includes(':')) !== true) return false;
    const times = long.events.filter(isCreation).map(({ atMillis }) => atMillis);
    const pauses = times.slice(1).map((time, i) => time - times[i]!);
    this.#settings = { ...this.#settings, ...timesFor(Math.max(0, ...pauses)) };
    this.periodic.push(...long.periodic);
    return true;
  }

  /** Each round drops at least one change. */
  async #runDroppingBadGuesses(): Promise<RunRecord> {
    const { changes, defaults } = this.#test;
    for (;;) {
      const record = await this.#runIgnoringPeriodicWork();
      const bad = defaults && findBadGuess(record, defaults.firstGuess);
      if (bad === undefined) return record;
      const { change, reason } = bad;
      const isEdit = defaults!.edits.includes(change);
      this.#changes = this.#changes.filter((one) => (isEdit ? one !== change : one < change));
      this.notices.push(
        `left out change ${change} (${changeTitle(changes[change - 1]!)})${isEdit ? '' : ' and any later ones'}, because it does not work without faults: ${reason}`,
      );
    }
  }

  async #runIgnoringPeriodicWork(): Promise<RunRecord> {
    for (let round = 0; ; round++) {
      const record = await this.#run(this.planOf([], firstSeed));
      const { periodic = [] } = record;
      if (periodic.length === 0 || round === periodicRoundsMax) return record;
      this.periodic.push(...periodic);
    }
  }

  get #seedCounts(): readonly [number, number] {
    return seedCounts[this.#executor.isSimulated ? 'simulated' : 'real'];
  }

  #firstSeeds(count: number): readonly number[] {
    return Array.from({ length: count }, (_, i) => firstSeed + i);
  }

  async #addSeeds(seeds: readonly number[]): Promise<void> {
    const added = [...new Set(seeds)].filter((seed) => !this.#records.has(seed));
    const records = await Promise.all(added.map((seed) => this.#run(this.planOf([], seed))));
    for (const [i, seed] of added.entries()) this.#records.set(seed, records[i]!);
    if (added.length > 0) this.#learn();
  }

  #learn(): void {
    const runs = [...this.#records.values()]
      .map(({ checkpoints }) => checkpoints)
      .filter(({ length }) => length === this.#changes.length);
    this.#reference = referenceOf(runs, learnNoise(runs));
  }

  #run(plan: Plan, request = this.requestOf(plan)): Promise<RunRecord> {
    this.runs++;
    return this.#executor.run(request);
  }
}
