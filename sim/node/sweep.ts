import { SingleBar } from 'cli-progress';

import { faultKinds } from '../core/fault-hits.ts';
import { probes } from '../probes/registry.ts';
import type { Counts } from '../scenario/report.ts';
import { crashPoints, rareBranches } from '../../src/platform/fault-points.ts';
import { SimulationThread } from './simulation-thread.ts';
import type { TimedReport } from './scenario-run.ts';
import { seedCount, seedsIn, type Seeds } from './seeds.ts';
import type { ScenarioSource } from './source.ts';

export interface SweepOptions {
  readonly source: ScenarioSource;
  readonly seeds: Seeds;
  /** The number of worker threads. Each runs one seed at a time. */
  readonly jobs: number;
  /** Whether to run each seed twice and require identical results. */
  readonly twice: boolean;
  /** No seed is started after this much time. */
  readonly millisMax: number | undefined;
}

/** For each name, the number of runs in which it occurred and its total number of occurrences. */
export type OccurrenceCounts = Readonly<Record<string, { readonly runs: number; readonly times: number }>>;

/** The aggregated results of a sweep. They do not depend on the order in which runs finish. */
export interface SweepReport {
  readonly seeds: number;
  readonly passed: number;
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
}

/** The maximum number of failure reports that a sweep retains. */
const failureReportsMax = 100;
/** The interval between progress lines when standard error is not a terminal. */
const progressIntervalMillis = 10_000;

/** Runs a scenario, or generated swarm scenarios, with many seeds in parallel. */
export async function sweep(options: SweepOptions): Promise<SweepReport> {
  const startedAt = performance.now();
  const cpuBefore = process.cpuUsage();
  const totals = new Totals();
  const total = seedCount(options.seeds);
  const progress = new Progress(total, options.millisMax);
  const remaining = seedsIn(options.seeds);
  const overdue = (): boolean => performance.now() - startedAt >= (options.millisMax ?? Infinity);
  const work = async (): Promise<void> => {
    const thread = new SimulationThread({ source: options.source, twice: options.twice });
    try {
      while (!overdue()) {
        const { value: seed, done } = remaining.next();
        if (done === true) return;
        const report = await thread.run(seed);
        totals.add(report);
        if (report.verdict === 'failed') progress.failed(report);
        progress.show(totals);
      }
    } finally {
      await thread.terminate();
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(options.jobs, total) }, work));
  } finally {
    progress.stop();
  }
  const { user, system } = process.cpuUsage(cpuBefore);
  return totals.report((user + system) / 1000, performance.now() - startedAt);
}

class Totals {
  seeds = 0;
  failed: TimedReport[] = [];
  failures = 0;
  simulatedMillis = 0;
  #events = 0;
  readonly #steps: Tally = new Map();
  readonly #faults: Tally = tallyOf(faultKinds);
  readonly #points: Tally = tallyOf(crashPoints);
  readonly #branches: Tally = tallyOf(Object.keys(rareBranches));
  readonly #probes: Tally = tallyOf(probes.map(({ name }) => name));

  add(report: TimedReport): void {
    this.seeds++;
    this.simulatedMillis += report.simulatedMillis;
    this.#events += report.events;
    count(this.#steps, report.steps);
    count(this.#faults, report.faults);
    count(this.#points, report.points);
    count(this.#branches, report.branches);
    count(this.#probes, report.probes);
    if (report.verdict === 'passed') return;
    this.failures++;
    this.failed.push(report);
    this.failed = this.failed.toSorted((a, b) => a.seed - b.seed).slice(0, failureReportsMax);
  }

  report(cpuMillis: number, realMillis: number): SweepReport {
    return {
      seeds: this.seeds,
      passed: this.seeds - this.failures,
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
    total.runs++;
    total.times += times;
    totals.set(name, total);
  }
}

/** Shows a progress bar on a terminal, and periodic progress lines otherwise. */
class Progress {
  readonly #bar: SingleBar | undefined;
  readonly #total: number;
  readonly #millisMax: number | undefined;
  readonly #startedAt = performance.now();
  #printedAt = performance.now();

  constructor(total: number, millisMax: number | undefined) {
    this.#total = total;
    this.#millisMax = millisMax;
    if (!process.stderr.isTTY) return;
    const format = Number.isFinite(total)
      ? '{bar} {value}/{total} seeds, {failed} failed, {rate} seeds/s, {eta} s left'
      : '{value} seeds, {failed} failed, {rate} seeds/s, {left} left';
    this.#bar = new SingleBar({ format, hideCursor: true });
    this.#bar.start(Number.isFinite(total) ? total : 1, 0, { failed: 0, rate: 0, left: '' });
  }

  show({ seeds, failures }: Totals): void {
    const elapsed = performance.now() - this.#startedAt;
    const rate = (seeds / (elapsed / 1000)).toFixed(1);
    const left =
      this.#millisMax === undefined ? '' : `${Math.max(0, (this.#millisMax - elapsed) / 1000).toFixed(0)} s`;
    if (this.#bar !== undefined) {
      this.#bar.update(seeds, { failed: failures, rate, left });
      return;
    }
    const now = performance.now();
    if (seeds !== this.#total && now - this.#printedAt < progressIntervalMillis) return;
    this.#printedAt = now;
    const of = Number.isFinite(this.#total) ? `/${this.#total}` : '';
    process.stderr.write(
      `${seeds}${of} seeds, ${failures} failed, ${rate} seeds/s${left && `, ${left} left`}\n`,
    );
  }

  /** Reports a failed seed immediately, because the sweep may run for hours. */
  failed({ seed, violations }: TimedReport): void {
    const line = `seed ${seed} violates ${violations.map(({ checker }) => checker).join(', ')}\n`;
    process.stderr.write(this.#bar === undefined ? line : `\r\x1b[K${line}`);
  }

  stop(): void {
    this.#bar?.stop();
  }
}
