import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { must } from '../../../../src/base/assert.ts';
import { appended } from '../../../../src/base/lists.ts';
import { comparisonSections } from '../../report/comparison-sections.ts';
import { csvLine, csvOf, type Row } from '../../report/csv.ts';
import { fileNameOf } from '../../report/file-name.ts';
import { writePage, type Section } from '../../report/page.ts';
import { statisticsRows } from '../../report/statistics-rows.ts';
import { counted, differencesTable, meansNotes, significanceNotes } from '../../report/tables.ts';
import { shortTraceName, traceNotes, traceSummary, warningNotes } from '../../report/trace-notes.ts';
import { BufferedFile } from '../../runs/buffered-file.ts';
import type { RunResult } from '../../runs/task.ts';
import { mergeWarnings } from '../../runs/warnings.ts';
import { comparePolicies, selectMetrics, type Comparison } from '../../statistics/comparison.ts';
import { describeConditions, type Experiment, type ExperimentPoint } from './experiment.ts';
import type { ResultStore } from './result-store.ts';
import { sweepSections, type PointMeans } from './sweep-figures.ts';
import type { SweepRun } from './sweep-runs.ts';

/** What `manifest.json` records about a sweep. */
interface SweepManifest {
  readonly command: string;
  readonly drydock: string;
  readonly node: string;
  /** The name of the experiment file. */
  readonly experiment: string;
  readonly fileHashes: Readonly<Record<string, string>>;
  /** One line for each run that has no result. */
  readonly failures: readonly string[];
}

interface ConditionsComparison extends Comparison {
  readonly conditions: ExperimentPoint['conditions'];
}

/** Only this many sets of conditions get a page of their own, because each has dozens of figures. */
const detailPagesMax = 100;
const failuresShownMax = 20;

/** Writes the tables, figures and pages of a sweep, and returns its statistics. All runs must be in the store. */
export function writeSweepReport(
  directory: string,
  experiment: Experiment,
  runs: readonly SweepRun[],
  store: ResultStore,
  manifest: SweepManifest,
): readonly ConditionsComparison[] {
  const groups = Map.groupBy(runs, ({ point }) => describeConditions(point.conditions));
  const comparisons: ConditionsComparison[] = [];
  const points: PointMeans[] = [];
  const sections: Section[] = [];
  const statistics: Row[] = [];
  const summaries = new Map<SweepRun, RunResult>();
  const warnings = new Map<string, readonly string[]>();
  const tableNotes = new Set<string>();
  for (const [title, group] of groups) {
    // Only one group's distributions are in memory at a time.
    const results = group.map(({ key }) => must(store.read(key)));
    for (const [i, run] of group.entries())
      summaries.set(run, { ...results[i]!, distributions: undefined, course: undefined });
    const link = sections.length < detailPagesMax ? `details/${fileNameOf(title)}` : undefined;
    const shown = selectMetrics(results, experiment.metrics);
    const comparison = comparePolicies(results, shown);
    warnings.set(title, comparison.warnings);
    for (const note of significanceNotes(comparison)) tableNotes.add(note);
    if (link !== undefined) {
      const details = comparisonSections(results, comparison, shown);
      writePage(join(directory, link), {
        title: `Scheduling policies on ${shortTraceName(group[0]!.task.plan.trace.text)}`,
        notes: [`Input: ${title}.`, ...traceNotes(results, comparison)],
        sections: details,
        command: manifest.command,
      });
    }
    comparisons.push({ conditions: group[0]!.point.conditions, ...comparison });
    sections.push({
      title,
      table: differencesTable(comparison, comparison.policies[0]!.policy),
      notes: [traceSummary(results), ...meansNotes(comparison)],
      link: link && `${link}/report.html`,
    });
  }

  const all = [...summaries.values()];
  const metrics = selectMetrics(all, experiment.metrics);
  for (const [i, group] of [...groups.values()].entries()) {
    const rows = statisticsRows(comparisons[i]!);
    const byPoint = new Map<ExperimentPoint, RunResult[]>();
    for (const run of group) byPoint.set(run.point, appended(byPoint.get(run.point), summaries.get(run)!));
    for (const [point, results] of byPoint) {
      const { policy, clairvoyant } = results[0]!.report;
      // A metric that is zero under these conditions still belongs on its curve.
      points.push({ point, policy, clairvoyant, means: comparePolicies(results, metrics).means });
      const columns = columnsOf(experiment, point);
      statistics.push(
        ...rows.filter((row) => row['policy'] === policy).map((row) => ({ ...columns, ...row })),
      );
    }
  }

  const write = (name: string, text: string): void => writeFileSync(join(directory, name), text);
  const decisions = Array.from(summaries, ([{ point, key }, { report }]) => {
    const { policy, seed, decisionHash } = report;
    return { conditions: point.conditions, policy, seed, key, decisionHash };
  });
  write('manifest.json', `${JSON.stringify({ ...manifest, grid: experiment.grid, decisions }, null, 2)}\n`);
  write('statistics.json', `${JSON.stringify(comparisons, null, 2)}\n`);
  write('statistics.csv', csvOf(statistics));
  writeMetrics(join(directory, 'metrics.csv'), experiment, summaries);
  const { failures } = manifest;
  writePage(directory, {
    title: manifest.experiment,
    notes: [
      `${counted(runs.length, 'run')}, with ${counted(experiment.seeds.length, 'seed')} for each policy and set of conditions.`,
      ...(failures.length === 0
        ? []
        : [`This report is incomplete: ${counted(failures.length, 'run')} failed.`]),
      ...failures.slice(0, failuresShownMax),
      'Each table has the means of the first policy, and the paired differences of the others from it.',
      ...tableNotes,
      ...warningNotes(mergeWarnings(warnings)),
      ...(groups.size > detailPagesMax
        ? [`Only the first ${detailPagesMax} sets of conditions have a page with details.`]
        : []),
    ],
    sections: [...sweepSections(experiment.grid, points, metrics), ...sections],
    command: manifest.command,
  });
  return comparisons;
}

/** Returns the columns that identify a point, apart from its policy. */
function columnsOf({ grid }: Experiment, { conditions, parameters }: ExperimentPoint): Row {
  const values = Object.keys(grid.parameters).map((name) => [`parameter.${name}`, parameters[name] ?? null]);
  return { ...conditions, ...(Object.fromEntries(values) as Row) };
}

function writeMetrics(
  path: string,
  experiment: Experiment,
  summaries: ReadonlyMap<SweepRun, RunResult>,
): void {
  const file = new BufferedFile(path);
  try {
    file.write(
      csvLine([
        ...Object.keys(columnsOf(experiment, experiment.points[0]!)),
        'policy',
        'seed',
        'metric',
        'value',
      ]),
    );
    for (const [{ point }, { report }] of summaries) {
      const run = [...Object.values(columnsOf(experiment, point)), report.policy, report.seed];
      for (const entry of Object.entries(report.metrics)) file.write(csvLine([...run, ...entry]));
    }
  } finally {
    file.close();
  }
}
