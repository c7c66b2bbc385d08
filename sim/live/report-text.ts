import { quote } from '../../src/base/shell.ts';
import { serviceLines } from '../checks/availability/service-text.ts';
import { dataLines } from '../checks/data/data-report.ts';
import { faultLine } from './fault-verdict.ts';
import { effectLines, labelled, measuredLines, verdictText, violationLines } from '../runner/report-text.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { RealReport } from './real-report.ts';

/** Formats the report of a run on real processes. */
export function renderReal(scenario: Scenario, report: RealReport, title?: string, details = false): string {
  const { skippedCheckers, notes, folder, kept, faults, events, simulatedMillis, realMillis } = report;
  const checked = scenario.expect.always.filter((name) => !skippedCheckers.includes(name));
  const isStore = scenario.cluster.agents === undefined;
  const counted = Object.entries(faults).map(([name, times]) => `${name} ${times}`);
  const rows: readonly (readonly [string, string])[] = [
    ['ran', `${(simulatedMillis / 1000).toFixed(1)} s of ${(realMillis / 1000).toFixed(1)} s total`],
    ...(report.settleMillis === undefined
      ? []
      : [
          ['settled', `${(report.settleMillis / 1000).toFixed(1)} s after the objects were applied`] as const,
        ]),
    ['observed', `${events} requests, responses and changes`],
    ...(report.images ?? []).map((one): [string, string] =>
      one.source === 'stand-in'
        ? ['stand-in', `${one.image} did not run: a stand-in replaced it`]
        : ['image', `${one.image} ${one.digest} (${one.source})`],
    ),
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
    ...(folder === undefined || isStore ? [] : [['view', `drydock sim view ${quote(folder)}`] as const]),
    ...(kept === undefined
      ? []
      : ([
          ['inspect', `kubectl --kubeconfig ${quote(kept.kubeconfig)} get pods`],
          ['remove', `drydock local delete --data-dir ${quote(kept.dataDir)}`],
        ] as const)),
  ];
  return [
    `${title ?? verdictText(report)}  ${scenario.name} on ${isStore ? 'real processes' : 'a local cluster'}, seed ${report.seed}`,
    ...effectLines(report),
    ...measuredLines(report, details),
    ...rows.map(([name, text]) => `  ${name.padEnd(10)} ${text}`),
    ...serviceLines(report.services),
    ...labelled('hit', (report.evidence ?? []).map(faultLine)),
    ...labelled('writes', (report.data ?? []).flatMap(dataLines)),
    ...violationLines(report),
  ].join('\n');
}
