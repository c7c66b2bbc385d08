import type { PlanResult, PlanRow } from '../../plan/plan-types.ts';
import type { Figure } from '../figure.ts';
import type { Page } from '../page.ts';
import { insetAxis, linearAxis } from '../svg/axis.ts';
import { renderLineChart } from '../svg/line-chart.ts';
import { warningNotes } from '../trace-notes.ts';
import { nodesFigure } from './nodes-figure.ts';
import { planColumns, planLegend, rowTitle } from './plan-table.ts';
import { renderDetail } from './plan-text.ts';
import { detailsOf } from './row-details.ts';
import { verdictOf } from './verdict.ts';

const risks = [
  ['nodeLossDown', 'Applications down', 'node'],
  ['zoneLossDown', 'Applications down', 'zone'],
  ['nodeLossUnfit', 'Pods without room', 'node'],
  ['zoneLossUnfit', 'Pods without room', 'zone'],
] as const;

export function planPage(result: PlanResult, command: string): Page {
  const { rows, warnings, notTested } = result;
  const columns = planColumns(result);
  const table = {
    groups: ['', ...columns.map(({ group }) => group)],
    head: ['', ...columns.map(({ title }) => title)],
    rows: rows.map((row, i) => [rowTitle(row, i), ...columns.map(({ cells }) => cells[i]!)]),
  };
  return {
    title: 'Cost and risk of changes to the cluster',
    notes: rows.map((row, i) => `${rowTitle(row, i)}: ${verdictOf(row, rows[0]!)}`),
    sections: [
      { title: 'Alternatives', table, notes: planLegend(result) },
      { title: 'Limits', notes: [`Not tested: ${notTested.join('; ')}.`, ...warningNotes(warnings)] },
      { title: 'Cost against risk', figures: risks.flatMap((risk) => riskFigure(rows, risk) ?? []) },
      { title: 'Nodes', figures: rows.map(nodesFigure) },
      ...rows.map((row, i) => ({ title: rowTitle(row, i), notes: detailsOf(row).flatMap(renderDetail) })),
    ],
    command,
  };
}

function riskFigure(
  rows: readonly PlanRow[],
  [metric, yTitle, domain]: (typeof risks)[number],
): Figure | undefined {
  const hasCosts = rows.every(({ metrics }) => metrics.cost !== undefined);
  const lines = rows.map((row, i) => {
    const [cost, risk] = [row.metrics[hasCosts ? 'cost' : 'nodes']!, row.metrics[metric]];
    // A row that leaves pods without a node would otherwise look both cheap and safe.
    const label = `${rowTitle(row, i)}${row.unfit.length > rows[0]!.unfit.length ? ' (does not fit)' : ''}`;
    return { label, points: risk ? [{ x: cost.max, y: risk.max, from: risk.min, to: risk.max }] : [] };
  });
  const data = lines.flatMap(({ label, points }) =>
    points.map(({ x, from, to }) => ({ row: label, x, min: from, max: to })),
  );
  if (data.length === 0) return undefined;
  const title = `${yTitle} after the worst loss of a ${domain}`;
  const svg = renderLineChart({
    title,
    xTitle: hasCosts ? 'Cost per hour' : 'Nodes (prices are missing)',
    yTitle: `${yTitle} (${domain}\u00a0loss)`,
    xAxis: insetAxis(linearAxis(data.map(({ x }) => x))),
    // An axis up to at least 4 has only whole numbers as ticks.
    yAxis: insetAxis(linearAxis([0, 4, ...data.map(({ max }) => max)])),
    shape: 'points',
    lines,
  });
  return { name: metric, caption: `${title}. Lower left is better. Bars span the seeds.`, svg, rows: data };
}
