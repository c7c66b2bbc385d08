import { tallyServices, type ServiceTally } from '../checks/availability/service-tally.ts';
import { compareStrings } from '../../src/base/order.ts';
import { faultKinds } from '../engine/core/fault-hits.ts';
import { probes, type probesByScope } from '../checks/probes/registry.ts';
import { baseNameOf } from '../checks/metrics/metric.ts';
import { MetricDistributions, type Distribution } from '../checks/metrics/distribution.ts';
import type { Counts } from '../scenario/report.ts';
import { crashPoints, rareBranches } from '../../src/platform/fault-points.ts';
import { tuneEngineForGuests } from './engine-tuning.ts';
import { SimulationThread } from './simulation-thread.ts';
import type { TimedReport } from './scenario-run.ts';
import { seedCount, seedsIn, type Seeds } from './seeds.ts';
import type { FileSource } from './source.ts';
import { Progress } from './sweep-progress.ts';
import { SweepOutcome, type ScenarioThresholds } from './run-outcome.ts';
import type { ScriptName } from '../../src/host/program.ts';

export interface SweepOptions<Source = FileSource> {
  readonly source: Source;
  readonly seeds: Seeds | readonly number[];
  /** The number of threads. Each runs one seed at a time. */
  readonly jobs: number;
  /** Whether to run each seed twice and require identical results. */
  readonly twice: boolean;
  /** No seed is started after this much time. */
  readonly millisMax: number | undefined;
  /** No seed is started after the first failure. */
  readonly failFast?: boolean;
  readonly thresholds?: ScenarioThresholds;
  /** When this resolves, the sweep returns the seeds that have finished. The caller must then exit. */
  readonly interruption?: Promise<void>;
  /** Called with the report of each run, in order of completion. */
  readonly onReport?: (report: TimedReport) => void;
  /** Suppresses the progress output on standard error. */
  readonly quiet?: boolean;
}

/** What a generated scenario tests. */
type Scope = keyof typeof probesByScope | 'component';

export interface SeedRun {
  readonly seed: number;
  /** Later choices wait for this call. A run that did not finish has no result. Only the first call counts. */
  record(result?: Pick<TimedReport, 'events' | 'probes' | 'points' | 'branches'>): void;
}

/** How a sweep runs a source that sim/runner does not read itself. */
interface SweepDriver {
  readonly script?: ScriptName;
  /** All threads share it. Defaults to the seeds of the options. */
  readonly order?: AsyncGenerator<SeedRun, void>;
  /** Present if each seed has its own scenario. */
  readonly scopeOf?: (report: TimedReport) => Scope;
}

/** For each name, the number of runs in which it occurred and its total number of occurrences. */
export type OccurrenceCounts = Readonly<Record<string, { readonly runs: number; readonly times: number }>>;

/** The aggregated results of a sweep. They do not depend on the order in which runs finish. */
export interface SweepReport extends ReturnType<SweepOutcome['result']> {
  readonly seeds: number;
  readonly passed: number;
  /** The number of seeds of each scope. All are 0 unless the swarm generated the scenarios. */
  readonly scopes: Readonly<Record<Scope, number>>;
  /** The number of seeds of each component that ran alone. */
  readonly components: Counts;
  /** The reports of the lowest failed seeds, up to a limit. `seeds` minus `passed` is the full count. */
  readonly failed: readonly TimedReport[];
  readonly simulatedMillis: number;
  readonly cpuMillis: number;
  readonly realMillis: number;
  readonly events: number;
  /** The executed timeline steps, by action. */
  readonly steps: OccurrenceCounts;
  /**
   * The faults that took effect. This and the following tallies include zero entries for what never occurred.
   */
  readonly faults: OccurrenceCounts;
  readonly points: OccurrenceCounts;
  readonly branches: OccurrenceCounts;
  readonly probes: OccurrenceCounts;
  /** The runs that exercised each checker. */
  readonly checkers: OccurrenceCounts;
  /** The distribution of each metric of a scenario file's runs. */
  readonly metrics: Readonly<Record<string, Distribution>>;
  /** The metrics, without subjects, that the scenario has bounds for. */
  readonly bounded?: readonly string[];
  /** The results of a scenario file's `service` workload. */
  readonly services: Readonly<ServiceTally>;
  /** The distinct notices of a scenario file's runs, up to a limit. */
  readonly notices: readonly string[];
}

/** The maximum number of failure reports that a sweep retains. */
const failureReportsMax = 100;
const noticesMax = 50;

/** Runs many seeds in parallel. */
export async function sweep<Source = FileSource>(
  options: SweepOptions<Source>,
  { script = 'sim-worker', order = inOrder(options.seeds), scopeOf }: SweepDriver = {},
): Promise<SweepReport> {
  tuneEngineForGuests();
  const startedAt = performance.now();
  const cpuBefore = process.cpuUsage();
  const totals = new Totals();
  const outcome = new SweepOutcome(options.thresholds);
  const total = seedCount(options.seeds);
  const progress = options.quiet === true ? undefined : new Progress(total, options.millisMax);
  const { source } = options;
  const isOver = (): boolean =>
    performance.now() - startedAt >= (options.millisMax ?? Infinity) ||
    (options.failFast === true && totals.failures > 0);
  const work = async (): Promise<void> => {
    const thread = new SimulationThread({ script, source, twice: options.twice });
    try {
      for await (const { seed, record } of order) {
        if (isOver()) return;
        const report = outcome.add(await thread.run(seed));
        totals.add(report);
        if (scopeOf === undefined) totals.addDetails(report);
        else totals.scopes[scopeOf(report)]++;
        record(report);
        options.onReport?.(report);
        if (report.verdict === 'failed') progress?.failed(report);
        progress?.show(totals);
      }
    } finally {
      await thread.terminate();
    }
  };
  try {
    const finished = Promise.all(Array.from({ length: Math.min(options.jobs, total) }, work));
    await Promise.race([finished, options.interruption ?? finished]);
  } finally {
    progress?.stop();
  }
  const { user, system } = process.cpuUsage(cpuBefore);
  return { ...outcome.result(), ...totals.report((user + system) / 1000, performance.now() - startedAt) };
}

export async function* inOrder(seeds: Seeds | readonly number[]): AsyncGenerator<SeedRun, void> {
  for (const seed of seedsIn(seeds)) yield { seed, record() {} };
}

class Totals {
  seeds = 0;
  readonly scopes = { store: 0, cluster: 0, component: 0 };
  readonly #components = new Map<string, number>();
  failed: TimedReport[] = [];
  failures = 0;
  simulatedMillis = 0;
  #events = 0;
  readonly #services: ServiceTally = {};
  readonly #metrics = new MetricDistributions();
  readonly #bounded = new Set<string>();
  readonly #notices = new Set<string>();
  readonly #steps: Tally = new Map();
  readonly #checkers: Tally = new Map();
  readonly #faults: Tally = tallyOf(faultKinds);
  readonly #points: Tally = tallyOf(crashPoints);
  readonly #branches: Tally = tallyOf(Object.keys(rareBranches));
  readonly #probes: Tally = tallyOf(probes.map(({ name }) => name));

  add(report: TimedReport): void {
    this.seeds++;
    const { component } = report;
    if (component !== undefined) this.#components.set(component, (this.#components.get(component) ?? 0) + 1);
    this.simulatedMillis += report.simulatedMillis;
    this.#events += report.events;
    count(this.#steps, report.steps);
    const exercised = Object.entries(report.checkers).map(([name, outcome]) => [
      name,
      Number(outcome !== 'not-exercised'),
    ]);
    count(this.#checkers, Object.fromEntries(exercised));
    count(this.#faults, report.faults);
    count(this.#points, report.points);
    count(this.#branches, report.branches);
    count(this.#probes, report.probes);
    if (report.verdict === 'passed') return;
    this.failures++;
    this.failed.push(report);
    this.failed = this.failed.toSorted((a, b) => a.seed - b.seed).slice(0, failureReportsMax);
  }

  /** Adds what can be summed only if all runs have the same scenario. */
  addDetails(report: TimedReport): void {
    const { seed, bounds = [], services, notices } = report;
    this.#metrics.add(report);
    for (const { metric } of bounds) this.#bounded.add(baseNameOf(metric));
    tallyServices(this.#services, seed, services);
    for (const notice of notices) if (this.#notices.size < noticesMax) this.#notices.add(notice);
  }

  report(cpuMillis: number, realMillis: number): Omit<SweepReport, 'verdict' | 'outcome'> {
    return {
      seeds: this.seeds,
      passed: this.seeds - this.failures,
      scopes: this.scopes,
      components: Object.fromEntries([...this.#components].toSorted(([a], [b]) => compareStrings(a, b))),
      failed: this.failed,
      simulatedMillis: this.simulatedMillis,
      cpuMillis,
      realMillis,
      events: this.#events,
      steps: Object.fromEntries(this.#steps),
      faults: Object.fromEntries(this.#faults),
      points: Object.fromEntries(this.#points),
      branches: Object.fromEntries(this.#branches),
      probes: Object.fromEntries(this.#probes),
      checkers: Object.fromEntries(this.#checkers),
      metrics: this.#metrics.report(),
      ...(this.#bounded.size > 0 && { bounded: [...this.#bounded].toSorted() }),
      services: this.#services,
      notices: [...this.#notices].toSorted(compareStrings),
    };
  }
}

type Tally = Map<string, { runs: number; times: number }>;

function tallyOf(names: readonly string[]): Tally {
  return new Map(names.map((name) => [name, { runs: 0, times: 0 }]));
}

function count(totals: Tally, counts: Counts): void {
  for (const [name, times] of Object.entries(counts)) {
    const total = totals.get(name) ?? { runs: 0, times: 0 };
    if (times > 0) total.runs++;
    total.times += times;
    totals.set(name, total);
  }
}
