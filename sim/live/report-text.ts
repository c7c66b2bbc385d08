import { serviceLines } from '../checks/availability/service-text.ts';
import { dataLines } from '../checks/data/data-report.ts';
import { effectLines, labelled, verdictText, violationLines } from '../runner/report-text.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { RealReport } from './real-report.ts';

/** Formats the report of a run on real processes. */
export function renderReal(scenario: Scenario, report: RealReport, title?: string): string {
  const { skippedCheckers, notes, folder, faults, events, simulatedMillis, realMillis } = report;
  const checked = scenario.expect.always.filter((name) => !skippedCheckers.includes(name));
  const counted = Object.entries(faults).map(([name, times]) => `${name} ${times}`);
  const rows: readonly (readonly [string, string])[] = [
    ['ran', `${(simulatedMillis / 1000).toFixed(1)} s of ${(realMillis / 1000).toFixed(1)} s total`],
    ['observed', `${events} requests, responses and changes`],
    ['faults', counted.join(', ') || 'none'],
    ['held', checked.filter((name) => report.checkers[name] === 'held').join(', ') || 'none'],
    [
      'unchecked',
      skippedCheckers.length === 0
        ? 'none'
        : `${skippedCheckers.join(', ')} (these need the members' internal state)`,
    ],
    ...[...notes, ...report.notices].map((note): [string, string] => ['note', note]),
    ...(folder === undefined ? [] : [['data', folder] as const]),
  ];
  return [
    `${title ?? verdictText(report)}  ${scenario.name} on ${scenario.cluster.agents === undefined ? 'real processes' : 'test hosts'}, seed ${report.seed}`,
    ...effectLines(report),
    ...rows.map(([name, text]) => `  ${name.padEnd(10)} ${text}`),
    ...serviceLines(report.services),
    ...labelled('writes', (report.data ?? []).flatMap(dataLines)),
    ...violationLines(report),
  ].join('\n');
}
