import type { PlanResult, PlanRow } from '../plan-types.ts';
import { highestCount } from '../risk.ts';
import type { Figure } from '../../scheduling/report/figure.ts';
import type { Page, Section } from '../../scheduling/report/page.ts';
import { insetAxis, linearAxis } from '../../scheduling/report/svg/axis.ts';
import { renderLineChart } from '../../scheduling/report/svg/line-chart.ts';
import { warningNotes } from '../../scheduling/report/trace-notes.ts';
import { nodesFigure } from './nodes-figure.ts';
import { numberedRows, planColumns, planLegend, rowTitle } from './plan-table.ts';
import { detailsOf } from './row-details.ts';
import { verdictOf } from './verdict.ts';

const harms = [
  ['Replicated', 'Down', 'Replicated apps down'],
  ['Unfit', 'Unfit', 'Pods without room'],
] as const;

interface TitledRow {
  readonly title: string;
  readonly row: PlanRow;
}

/** `levels` has the cheapest cluster for each level of loss, or is empty. */
export function planPage(result: PlanResult, levels: readonly PlanRow[], command: string): Page {
  const { warnings, notTested } = result;
  const rows = numberedRows(result);
  const titled = rows.map((row, i) => ({ title: rowTitle(row, i), row }));
  const compared = [rows[0]!, ...levels].map((row) => ({ title: row.name, row }));
  const verdictsOf = (some: readonly TitledRow[]): readonly string[] =>
    some.map(({ title, row }) => `${title}: ${verdictOf(row, rows[0]!)}`);
  const comparison = {
    title: 'What it costs to survive a loss',
    table: tableOf(result, compared),
    notes: verdictsOf(compared.slice(1)),
    figures: riskFigures(compared).map((figure) => ({ ...figure, name: `levels-${figure.name}` })),
  };
  return {
    title: 'Cost and risk of changes to the cluster',
    notes: verdictsOf(titled),
    sections: [
      { title: 'Alternatives', table: tableOf(result, titled), notes: planLegend(result) },
      { title: 'Limits', notes: [`Not tested: ${notTested.join('; ')}.`, ...warningNotes(warnings)] },
      ...(levels.length > 0 ? [comparison] : []),
      { title: 'Cost against risk', figures: riskFigures(titled) },
      { title: 'Nodes', figures: rows.map(nodesFigure) },
      ...titled.map(({ title, row }) => ({ title, details: detailsOf(row) })),
    ],
    command,
  };
}

function tableOf(result: PlanResult, rows: readonly TitledRow[]): NonNullable<Section['table']> {
  const columns = planColumns({ ...result, rows: rows.map(({ row }) => row) });
  return {
    groups: ['', ...columns.map(({ group }) => group)],
    head: ['', ...columns.map(({ title }) => title)],
    rows: rows.map(({ title }, i) => [title, ...columns.map(({ cells }) => cells[i]!)]),
  };
}

function riskFigures(rows: readonly TitledRow[]): readonly Figure[] {
  const levels = ['node', 'zone', ...Object.keys(rows[0]!.row.labelLosses)];
  return levels.flatMap((level) => harms.flatMap((harm) => riskFigure(rows, level, harm) ?? []));
}

function riskFigure(
  rows: readonly TitledRow[],
  level: string,
  [harm, fileSuffix, yTitle]: (typeof harms)[number],
): Figure | undefined {
  const hasCosts = rows.some(({ row }) => row.metrics.cost !== undefined);
  const lines = rows.map(({ title, row }) => {
    const [cost, risk] = [row.metrics[hasCosts ? 'cost' : 'nodes'], riskOf(row, level, harm)];
    const label = `${title}${cost ? remarkOn(row, rows[0]!.row) : ' (no price, not shown)'}`;
    return {
      label,
      points: cost && risk ? [{ x: cost.max, y: risk.max, from: risk.min, to: risk.max }] : [],
    };
  });
  const data = lines.flatMap(({ label, points }) =>
    points.map(({ x, from, to }) => ({ row: label, x, min: from, max: to })),
  );
  if (data.length === 0) return undefined;
  const title = `${yTitle} after the worst ${level} loss`;
  const svg = renderLineChart({
    title,
    xTitle: hasCosts ? 'Cost per hour' : 'Nodes (prices are missing)',
    yTitle: `${yTitle} (${level.split(/[/=]/).at(-1)}\u00a0loss)`,
    xAxis: insetAxis(linearAxis(data.map(({ x }) => x))),
    // An axis up to at least 4 has only whole numbers as ticks.
    yAxis: insetAxis(linearAxis([0, 4, ...data.map(({ max }) => max)])),
    shape: 'points',
    lines,
  });
  const name = `${level.replaceAll(/\W/g, '_')}Loss${fileSuffix}`;
  return { name, caption: `${title}. Lower left is better. Bars span the seeds.`, svg, rows: data };
}

function riskOf(row: PlanRow, level: string, harm: (typeof harms)[number][0]): PlanRow['metrics']['nodes'] {
  if (level === 'node' || level === 'zone') return row.metrics[`${level}Loss${harm}`];
  const count = highestCount(row.labelLosses[level]!, harm)!;
  return { min: count, max: count };
}

/** A row that cannot be reached would otherwise look both cheap and safe. */
function remarkOn({ unfit, blocked }: PlanRow, present: PlanRow): string {
  if (unfit.length > present.unfit.length) return ' (does not fit)';
  return blocked.length > 0 ? ' (blocked)' : '';
}
