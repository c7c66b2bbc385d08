import { metrics } from '../replay/metrics.ts';
import type { ReplayReport } from '../replay/replay.ts';
import { meanOf } from '../statistics/summary.ts';
import { chartsOf } from './charts.ts';
import { escapeHtml } from './escape-html.ts';
import { renderLineChart } from './line-chart.ts';
import type { Manifest } from './manifest.ts';

const style = `
  body { font: 15px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; color: #222 }
  table { border-collapse: collapse; margin: 1rem 0 } th, td { padding: .2rem .8rem; text-align: right }
  th:first-child, td:first-child { text-align: left } tr { border-bottom: 1px solid #ddd } h2 { margin-top: 2.5rem }
  small { color: #666 } svg { max-width: 100%; height: auto }`;

/** Renders a self-contained HTML report with tables and charts. The same runs always give the same page. */
export function renderReportPage(manifest: Manifest, reports: readonly ReplayReport[]): string {
  const policies = [...new Set(reports.map(({ policy }) => policy))];
  const applicable = metrics.filter(({ name }) =>
    reports.some((report) => report.metrics[name] !== undefined),
  );
  const rows = applicable.map(({ name, unit, about, better }) => {
    const cells = policies.map((policy) => {
      const values = reports.flatMap((report) =>
        report.policy === policy ? (report.metrics[name] ?? []) : [],
      );
      return `<td>${values.length === 0 ? '' : meanOf(values).toPrecision(4)}</td>`;
    });
    return `<tr title="${escapeHtml(about)}; ${better} is better"><td>${name} <small>${escapeHtml(unit)}</small></td>${cells.join('')}</tr>`;
  });
  const figures = chartsOf(reports).map(
    (chart) => `<h2>${escapeHtml(chart.title)}</h2>\n${renderLineChart(chart)}`,
  );
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>${escapeHtml(manifest.trace)}</title><style>${style}</style></head><body>
<h1>${escapeHtml(manifest.trace)}</h1>
<p>${manifest.nodes} nodes, ${manifest.jobs} jobs; seeds ${manifest.seeds.join(', ')}${manifest.withFaults ? '; with faults' : ''}. Values are means over the seeds.</p>
<table><tr><th></th>${policies.map((policy) => `<th>${escapeHtml(policy)}</th>`).join('')}</tr>
${rows.join('\n')}
</table>
${figures.join('\n')}
<h2>Command to reproduce this report</h2><pre>${escapeHtml(manifest.command)}</pre>
</body></html>
`;
}
