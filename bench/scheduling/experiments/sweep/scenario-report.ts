/** The statistics, tables and figures of a sweep of scenarios. Every run counts, whatever its outcome. */

import { baseNameOf, describeMetric, metricNames } from '../../../../sim/checks/metrics/metric.ts';
import { suggestion } from '../../../../src/base/nearest.ts';
import type { Row } from '../../report/csv.ts';
import type { ShownMetric } from '../../report/figure.ts';
import { runCdfFigure } from '../../report/figures/run-cdf-figure.ts';
import { fileNameOf } from '../../report/file-name.ts';
import { writePage, type Section } from '../../report/page.ts';
import { extentOf } from '../../report/svg/axis.ts';
import { counted, formatNumber, metricLabel, withInterval, type Table } from '../../report/tables.ts';
import { warningNotes } from '../../report/trace-notes.ts';
import { estimateOf, type Estimate } from '../../statistics/estimate.ts';
import { median } from '../../statistics/summary.ts';
import { commonUnit, figuresMax, sweepSections, type Variable } from './sweep-figures.ts';
import { failureNotes, parameterColumns, writeSweepFiles } from './sweep-files.ts';
import type { SweepFindings, SweepManifest } from './sweep.ts';

/** The runs of one scenario with one value of each parameter. A scenario with a remedy has two groups. */
export interface ScenarioGroup {
  readonly scenario: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly run: 'outage' | 'remedy' | undefined;
  /** The outcome that `drydock sim --seeds` has for these runs. */
  readonly outcome: string;
  readonly runs: readonly {
    readonly seed: number;
    readonly outcome: string;
    /** The names of the violated checkers. */
    readonly violated: readonly string[];
    readonly traceHash: string;
    readonly metrics: Readonly<Record<string, number>>;
    /** The metrics that are not whole, which no statistic includes. */
    readonly cutShort: readonly string[];
  }[];
}

/** This is the format of `statistics.json`, so fields may only be added. */
interface GroupStatistics extends Omit<ScenarioGroup, 'runs'> {
  /** The number of runs with each outcome. */
  readonly outcomes: Readonly<Record<string, number>>;
  readonly means: readonly MetricSummary[];
  /** By metric, the number of runs in which it was cut short. */
  readonly cutShort: Readonly<Record<string, number>>;
}

interface MetricSummary extends Estimate {
  readonly metric: string;
  readonly unit: string;
  readonly min: number;
  readonly median: number;
  readonly max: number;
  /** The number of seeds for which the metric has no whole value. */
  readonly excludedSeeds: number;
}

/** What distinguishes groups: the scenario, a parameter, or the run of a pair. */
interface Dimension {
  readonly name: string;
  readonly values: readonly string[];
  valueOf(group: Omit<ScenarioGroup, 'runs'>): string | undefined;
}

/** Up to this many groups share one figure of distributions. Each has a colour of its own. */
const curvesMax = 7;

/** Writes the report, and returns its statistics and its tables. `selected` names the metrics to show. */
export function writeScenarioReport(
  directory: string,
  groups: readonly ScenarioGroup[],
  selected: readonly string[] | undefined,
  manifest: SweepManifest,
  findings: SweepFindings,
) {
  const { metrics, warnings } = selectMetrics(groups, selected);
  const statistics = groups.map((group) => statisticsOf(group, metrics));
  const names = [...new Set(groups.flatMap(({ parameters }) => Object.keys(parameters)))];
  const hasPairs = groups.some(({ run }) => run !== undefined);
  const columns = groups.map(({ scenario, parameters, run }): Row => ({
    scenario,
    ...parameterColumns(names, parameters),
    ...(hasPairs && { run: run ?? null }),
  }));
  writeSweepFiles(directory, {
    manifest,
    statistics,
    statisticsRows: statistics.flatMap(({ means, outcome }, i) =>
      means.map((mean) => ({ ...columns[i]!, outcome, ...mean })),
    ),
    runs: groups.flatMap(({ runs }, i) =>
      runs.map(({ seed, outcome, violated, traceHash, metrics: values, cutShort }) => ({
        columns: { ...columns[i]!, seed, outcome },
        details: { violated: violated.join(' '), traceHash, cutShort: cutShort.join(' ') },
        metrics: values,
      })),
    ),
  });

  const dimensions = dimensionsOf(groups, names);
  const tables = [
    { title: 'Outcomes', table: outcomesTable(dimensions, statistics), notes: [] },
    { title: 'Metrics', table: metricsTable(dimensions, statistics, metrics), notes: metricsNotes(groups) },
  ].filter(({ table }) => table.rows.length > 0);
  const variables = dimensions.map((dimension) => variableOf(dimension, dimensions, selected !== undefined));
  const allWarnings = [...findings.warnings, ...warnings];
  writePage(directory, {
    title: manifest.experiment,
    notes: [
      ...failureNotes(manifest),
      ...(findings.violations ?? []).flatMap((text) => text.split('\n')),
      ...warningNotes(allWarnings),
    ],
    sections: [
      ...distributionSections(dimensions, groups, metrics),
      ...sweepSections(variables, statistics, metrics),
      ...tables,
    ],
    command: manifest.command,
  });
  return { statistics, tables, warnings: allWarnings };
}

/** By default, returns the metrics that are not always zero. Those of one subject are left out if there is a total. */
function selectMetrics(groups: readonly ScenarioGroup[], selected: readonly string[] | undefined) {
  const isShown = new Map<string, boolean>();
  for (const { metrics } of groups.flatMap(({ runs }) => runs))
    for (const name in metrics) isShown.set(name, isShown.get(name) === true || metrics[name] !== 0);
  const rankOf = (name: string): number => metricNames.indexOf(baseNameOf(name));
  const known = [...isShown.keys()].toSorted((a, b) => rankOf(a) - rankOf(b));
  const names =
    selected ??
    known.filter(
      (name) => isShown.get(name)! && (name === baseNameOf(name) || !isShown.has(baseNameOf(name))),
    );
  return {
    metrics: names
      .filter((name) => isShown.has(name))
      .map((name): ShownMetric => {
        const { unit, better = 'neither', description } = describeMetric(name);
        return { name, unit, better, about: description };
      }),
    warnings: names
      .filter((name) => !isShown.has(name))
      .map((name) => `the metric ${name} applies to none of the runs${suggestion(name, known)}`),
  };
}

function valuesOf({ runs }: ScenarioGroup, metric: string): number[] {
  return runs.flatMap(({ metrics, cutShort }) => (cutShort.includes(metric) ? [] : (metrics[metric] ?? [])));
}

function statisticsOf(group: ScenarioGroup, metrics: readonly ShownMetric[]): GroupStatistics {
  const { runs, ...fields } = group;
  const byOutcome = Map.groupBy(runs, ({ outcome }) => outcome);
  const means = metrics.flatMap(({ name, unit }): MetricSummary[] => {
    const values = valuesOf(group, name);
    if (values.length === 0) return [];
    const [min, max] = extentOf(values);
    const estimate = estimateOf(values, unit === '%' ? 100 : Infinity);
    const excludedSeeds = runs.length - values.length;
    return [{ metric: name, unit, ...estimate, min, median: median(values), max, excludedSeeds }];
  });
  const outcomes = Object.fromEntries(Array.from(byOutcome, ([outcome, { length }]) => [outcome, length]));
  const byMetric = Map.groupBy(
    runs.flatMap((run) => run.cutShort),
    (name) => name,
  );
  const cutShort = Object.fromEntries(Array.from(byMetric, ([name, { length }]) => [name, length]));
  return { ...fields, outcomes, means, cutShort };
}

/** Returns the dimensions that have several values. */
function dimensionsOf(groups: readonly ScenarioGroup[], parameters: readonly string[]): readonly Dimension[] {
  const all: Omit<Dimension, 'values'>[] = [
    { name: 'scenario', valueOf: ({ scenario }) => scenario },
    ...parameters.map((name): Omit<Dimension, 'values'> => ({
      name: name === 'scenario' || name === 'run' ? `parameter-${name}` : name,
      valueOf: (group) => group.parameters[name],
    })),
    { name: 'run', valueOf: ({ run }) => run },
  ];
  return all
    .map(({ name, valueOf }) => ({
      name,
      valueOf,
      values: [...new Set(groups.flatMap((group) => valueOf(group) ?? []))],
    }))
    .filter(({ values }) => values.length > 1);
}

function labelOf(dimensions: readonly Dimension[], group: Omit<ScenarioGroup, 'runs'>): string {
  return dimensions
    .flatMap(({ name, valueOf }) => {
      const value = valueOf(group);
      if (value === undefined) return [];
      if (name === 'scenario' || name === 'run') return value;
      return /^\{(.*)\}$/.exec(value)?.[1] ?? `${name} ${value}`;
    })
    .join(', ');
}

/** Splits dimensions into those that fit one figure as its curves, and those that select the figure. */
function splitDimensions(dimensions: readonly Dimension[]) {
  const curves: Dimension[] = [];
  let count = 1;
  for (const dimension of dimensions.toReversed()) {
    if (curves.length > 0 && count * dimension.values.length > curvesMax) continue;
    curves.unshift(dimension);
    count *= dimension.values.length;
  }
  return { curves, panels: dimensions.filter((dimension) => !curves.includes(dimension)) };
}

function variableOf(
  dimension: Dimension,
  dimensions: readonly Dimension[],
  hasTradeOffs: boolean,
): Variable<GroupStatistics> {
  const { curves, panels } = splitDimensions(dimensions.filter((other) => other !== dimension));
  return {
    name: dimension.name,
    values: dimension.values,
    // A curve through values without an order would suggest one.
    hasTradeOffs: hasTradeOffs && commonUnit(dimension.values) !== undefined,
    locate: (group) => ({
      value: dimension.valueOf(group),
      panel: labelOf(panels, group),
      line: labelOf(curves, group),
    }),
  };
}

function distributionSections(
  dimensions: readonly Dimension[],
  groups: readonly ScenarioGroup[],
  metrics: readonly ShownMetric[],
): readonly Section[] {
  const { curves, panels } = splitDimensions(dimensions);
  const byPanel = [...Map.groupBy(groups, (group) => labelOf(panels, group))];
  const shown = byPanel.slice(0, Math.floor(figuresMax / Math.max(1, metrics.length)));
  const omitted = `${byPanel.length - shown.length} further groups have no figure. Select fewer metrics, or use runs.csv.`;
  return shown.map(([title, own], i) => ({
    title: title === '' ? 'Distributions' : `Distributions: ${title}`,
    notes: i === shown.length - 1 && shown.length < byPanel.length ? [omitted] : [],
    figures: metrics.flatMap((metric) => {
      const name = `cdf-${fileNameOf(metric.name)}${title === '' ? '' : `-${fileNameOf(title)}`}`;
      const lines = own.map((group) => ({
        label: labelOf(curves, group),
        values: valuesOf(group, metric.name),
        runs: group.runs.length,
      }));
      return runCdfFigure(name, metric, lines) ?? [];
    }),
  }));
}

function outcomesTable(dimensions: readonly Dimension[], statistics: readonly GroupStatistics[]): Table {
  return {
    head: [...dimensions.map(({ name }) => name), 'outcome', 'runs'],
    rows: statistics.map((group) => [
      ...dimensions.map(({ valueOf }) => valueOf(group) ?? '-'),
      group.outcome,
      Object.entries(group.outcomes)
        .map(([outcome, count]) => `${count} ${outcome}`)
        .join(', '),
    ]),
  };
}

function metricsTable(
  dimensions: readonly Dimension[],
  statistics: readonly GroupStatistics[],
  metrics: readonly ShownMetric[],
): Table {
  const cellsOf = (group: GroupStatistics, metric: string): readonly string[] => {
    const [summary, cut = 0] = [group.means.find((mean) => mean.metric === metric), group.cutShort[metric]];
    const cutText = cut === 0 ? '' : ` (without ${counted(cut, 'seed')} cut short)`;
    if (summary === undefined) return [`-${cutText}`, '-', '-', '-'];
    // Three digits would round an availability of 99.96% to 100.
    const format = summary.unit === '%' ? (value: number) => value.toFixed(3) : formatNumber;
    const excludedSeeds = summary.excludedSeeds - cut;
    const missing = excludedSeeds === 0 ? '' : ` (no value for ${counted(excludedSeeds, 'seed')})`;
    return [
      withInterval(summary, format) + missing + cutText,
      ...[summary.min, summary.median, summary.max].map(format),
    ];
  };
  return {
    head: ['metric', ...dimensions.map(({ name }) => name), 'mean', 'minimum', 'median', 'maximum'],
    metrics: metrics.flatMap((metric) => statistics.map(() => metric)),
    rows: metrics.flatMap((metric) =>
      statistics.map((group, i) => [
        i === 0 ? metricLabel(metric) : '',
        ...dimensions.map(({ valueOf }) => valueOf(group) ?? '-'),
        ...cellsOf(group, metric.name),
      ]),
    ),
  };
}

function metricsNotes(groups: readonly ScenarioGroup[]): readonly string[] {
  const violated = groups.flatMap(({ runs }) => runs).filter((run) => run.violated.length > 0).length;
  return [
    ...(groups.some(({ runs }) => runs.length > 1)
      ? ['Each seed is one sample. Brackets are 95% confidence intervals of the mean.']
      : ['One seed is one sample, so there are no intervals. Add --seeds, such as 1..100.']),
    ...(violated === 0 ? [] : [`The values include ${counted(violated, 'run')} with a violation.`]),
    ...(groups.some(({ runs }) => runs.some(({ cutShort }) => cutShort.length > 0))
      ? ['A value is cut short if the run ended first. It may be the worst one, and only runs.csv has it.']
      : []),
  ];
}
