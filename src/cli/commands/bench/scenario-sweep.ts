/** The sweep of an experiment on scenarios. Each run is a simulation, and is checked as `drydock sim --seeds` does. */

import type { ResultStore } from '../../../../bench/scheduling/experiments/sweep/result-store.ts';
import {
  writeScenarioReport,
  type ScenarioGroup,
} from '../../../../bench/scheduling/experiments/sweep/scenario-report.ts';
import type { Sweep, SweepFindings, SweepRun } from '../../../../bench/scheduling/experiments/sweep/sweep.ts';
import { mergeWarnings } from '../../../../bench/scheduling/runs/warnings.ts';
import { tuneEngineForGuests } from '../../../../sim/runner/engine-tuning.ts';
import { acceptLines, SweepOutcome } from '../../../../sim/runner/run-outcome.ts';
import type { TimedReport } from '../../../../sim/runner/scenario-run.ts';
import { SimulationThread, type SimulationJob } from '../../../../sim/runner/simulation-thread.ts';
import { assignmentsOf } from '../../../../sim/runner/parameter-flags.ts';
import { sourceText } from '../../../../sim/runner/source.ts';
import type { Paired } from '../../../../sim/scenario/remedy/pair.ts';
import { invocation } from '../../../host/command-line.ts';
import { messageOf } from '../../../platform/os/system-errors.ts';
import { renderSections } from './result-tables.ts';
import type { ScenarioExperiment, ScenarioPoint } from './scenario-experiment.ts';

type Run = SweepRun<ScenarioPoint>;
type Summary = ReturnType<typeof summaryOf>;
type Result = Paired<Summary>;

/** The most distinct notices that are shown for one point. */
const noticesMax = 10;

export function scenarioSweep({ points, seeds, metrics }: ScenarioExperiment): Sweep<ScenarioPoint, Result> {
  return {
    points,
    seeds,
    identityOf: ({ hash }, seed) => [hash, seed],
    describe,
    compute,
    check: (runs, store) => checkRuns(runs, store, runs.length === points.length * seeds.length).findings,
    writeReport(directory, runs, store, manifest) {
      const { groups, findings } = checkRuns(runs, store, true);
      const { statistics, tables, warnings } = writeScenarioReport(
        directory,
        groups,
        metrics,
        manifest,
        findings,
      );
      return { ...findings, warnings, json: statistics, text: renderSections(tables) };
    },
  };
}

function describe({ name, source }: ScenarioPoint): string {
  return [name, ...assignmentsOf(source.parameters)].join(' ');
}

async function compute(...[runs, threads, onOutcome]: Parameters<Sweep<ScenarioPoint, Result>['compute']>) {
  tuneEngineForGuests();
  let next = 0;
  const work = async (): Promise<void> => {
    // A thread parses a scenario once for each job, so consecutive runs of a point share one.
    let job: SimulationJob = { source: runs[0]!.point.source, twice: false };
    const thread = new SimulationThread(job);
    try {
      while (next < runs.length) {
        const run = runs[next++]!;
        if (job.source !== run.point.source) job = { ...job, source: run.point.source };
        const outcome = await thread.run(run.seed, job).then(resultOf, (error: unknown) => ({
          error: `cannot simulate seed ${run.seed}: ${messageOf(error)}`,
          exitCode: 1,
        }));
        onOutcome(run, outcome);
      }
    } finally {
      next = runs.length;
      await thread.terminate();
    }
  };
  await Promise.all(Array.from({ length: Math.min(threads, runs.length) }, work));
}

function resultOf(report: TimedReport): Result {
  const { remedy } = report;
  if (remedy === undefined) return summaryOf(report, false);
  return { ...summaryOf(report, true), remedy: { ...summaryOf(remedy, true), changes: remedy.changes } };
}

/** Keeps the metrics, and what decides the outcome. Only the outcome of a pair depends on `effects`. */
function summaryOf(report: TimedReport, isPair: boolean) {
  const { seed, verdict, simulatedMillis, traceHash, metrics, cutShort, notices, untested, gaps, effects } =
    report;
  const violations = report.violations.map(({ checker, atMillis, message }) => ({
    checker,
    atMillis,
    message,
  }));
  return {
    seed,
    verdict,
    violations,
    simulatedMillis,
    traceHash,
    metrics,
    ...(cutShort && { cutShort }),
    notices,
    ...(untested && { untested }),
    ...(gaps && { gaps }),
    ...(isPair && effects && { effects }),
  };
}

/** Unless the runs are all of the sweep, only a failed run is a violation, because another seed may close a gap. */
function checkRuns(runs: readonly Run[], store: ResultStore<Result>, isWhole: boolean) {
  const groups: ScenarioGroup[] = [];
  const violations: string[] = [];
  const notices = new Map<string, readonly string[]>();
  for (const [point, own] of Map.groupBy(runs, (run) => run.point)) {
    const tally = new SweepOutcome(point.thresholds);
    const results = own.map(({ key }) => tally.add(store.read(key)!));
    const { verdict, outcome, reason, untested = [], accept } = tally.result();
    const failed = results.filter((result) => result.verdict === 'failed');
    const gaps = untested.map((text) => `not tested: ${text}`);
    if (failed.length > 0) violations.push(describeFailure(point, failed, results.length));
    else if (verdict === 'failed' && isWhole)
      violations.push(
        [
          `${describe(point)}: ${outcome}`,
          ...(reason ? [reason] : gaps),
          ...acceptLines({ ...(accept && { accept }) }),
        ].join('\n  '),
      );
    const distinct = new Set(
      results.flatMap((result) => [...result.notices, ...(result.remedy?.notices ?? [])]),
    );
    notices.set(describe(point), [
      ...(verdict === 'failed' ? [] : gaps),
      ...[...distinct].slice(0, noticesMax),
    ]);
    for (const run of results[0]!.remedy ? (['outage', 'remedy'] as const) : [undefined]) {
      const rows = results.map((result) => {
        const {
          seed,
          traceHash,
          metrics,
          cutShort = [],
          violations: found,
        } = run === 'remedy' ? result.remedy! : result;
        const violated = [...new Set(found.map(({ checker }) => checker))];
        return { seed, outcome: result.outcome, violated, traceHash, metrics, cutShort };
      });
      groups.push({ scenario: point.name, parameters: point.source.parameters, run, outcome, runs: rows });
    }
  }
  return { groups, findings: { violations, warnings: mergeWarnings(notices) } satisfies SweepFindings };
}

function describeFailure(point: ScenarioPoint, failed: readonly Result[], runCount: number): string {
  const first = failed[0]!;
  const only = first.remedy && (first.remedy.verdict === 'failed' ? 'remedy' : 'outage');
  const { checker, message } = (only === 'remedy' ? first.remedy! : first).violations[0]!;
  const { file, parameters } = point.source;
  const words = sourceText({
    type: 'file',
    file,
    parameter: assignmentsOf(parameters),
    ...(only && { only }),
  });
  return [
    `${describe(point)}: ${failed.length} of ${runCount} seeds failed`,
    `seed ${first.seed} violates ${checker}: ${message.split('\n')[0]!}`,
    `reproduce: ${invocation()} sim ${words} --seed ${first.seed}`,
  ].join('\n  ');
}
