import Table from 'cli-table3';

import { invocation } from '../../src/host/command-line.ts';
import { tallyLines } from '../checks/availability/service-tally.ts';
import { healthLines, serviceLines } from '../checks/availability/service-text.ts';
import type { Probe } from '../checks/probes/probe.ts';
import { probesByScope } from '../checks/probes/registry.ts';
import { exemptionTable } from '../cluster/exemptions.ts';
import type { CheckerOutcome } from '../scenario/report.ts';
import { boundText } from '../checks/metrics/check-bounds.ts';
import { distributionLines, metricLines } from '../checks/metrics/metric-text.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { stdoutColors } from '../../src/host/terminal/colors.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { TimedReport } from './scenario-run.ts';
import { sourceText, type ScenarioSource } from './source.ts';
import type { SweepReport, OccurrenceCounts } from './sweep.ts';
import { shownVerdict } from '../scenario/shown-verdict.ts';
import { linkText, type ChainLink } from '../scenario/chain/link.ts';
import { loadText } from '../cluster/load/load-tally.ts';
import { isGap, type ItemEffect } from '../scenario/effects.ts';
import type { Paired } from '../scenario/remedy/pair.ts';
import { acceptLines, type RunOutcome } from './run-outcome.ts';

/**
 * A swarm sweep with fewer seeds of a scope may miss its probes at random, so it is not required to hit them.
 */
const fullCoverageSeedsMin = 200;
/** Number of failures reported in full. The rest are listed by seed. */
const failuresShownMax = 5;
const podProblemsShownMax = 10;
const interruptedText = 'interrupted: seeds that were still running are not counted';

/** Formats a run, or both runs of a pair. `render` receives the title of one run of a pair. */
export function renderRuns<R extends Pick<TimedReport, 'scenario' | 'seed' | 'verdict' | 'violations'>>(
  report: Paired<R> & RunOutcome,
  render: (run: R, title?: string) => string,
): string {
  const { remedy, violations, outcome, reason } = report;
  if (remedy === undefined) return [render(report), ...acceptLines(report), ''].join('\n');
  const verdict = `${pairText(outcome)}  ${report.scenario}, seed ${report.seed}: ${reason}`;
  return [
    render(report, `without the remedy: ${violations.length > 0 ? 'failed' : 'no outage'}`),
    '',
    render(remedy, `with the remedy: ${shownVerdict(remedy)}`),
    '',
    verdict,
    ...changeLines(remedy.changes),
    ...acceptLines(report),
    '',
  ].join('\n');
}

function pairText(outcome: RunOutcome['outcome']): string {
  if (outcome === 'incomplete') return stdoutColors.yellow('! incomplete');
  return outcome === 'reproduced'
    ? stdoutColors.green('✔ reproduced')
    : stdoutColors.red(`✘ ${outcome.replace('-', ' ')}`);
}

function changeLines(changes: readonly string[]): readonly string[] {
  const caveat = stdoutColors.yellow(
    'the remedy changes the steps, so the runs may not have the same faults',
  );
  const hasOtherSteps = changes.some((text) => /^line \d+: (removes|sets) timeline/.test(text));
  return labelled('remedy', [...changes, ...(hasOtherSteps ? [caveat] : [])]);
}

export function renderRun(
  scenario: Pick<Scenario, 'name'>,
  report: TimedReport,
  title?: string,
  details = false,
): string {
  const speed = report.simulatedMillis / report.realMillis;
  const lines = [
    `${title ?? verdictText(report)}  ${scenario.name}, seed ${report.seed}`,
    ...differenceLines(report),
    ...effectLines(report),
    `  simulated  ${(report.simulatedMillis / 1000).toFixed(3)} s in ${(report.realMillis / 1000).toFixed(3)} s real (${speed.toFixed(1)} ×)`,
    `  events     ${report.events} (${Math.round(report.events / (report.realMillis / 1000))} per second)`,
    `  trace      ${report.traceHash}`,
    ...outcomeLines(report),
    ...measuredLines(report, details),
    ...serviceLines(report.services),
    ...healthLines(report),
    ...labelled('api-load', (report.apiLoads ?? []).map(loadText)),
    ...labelled(
      'controller',
      (report.controllers ?? []).map(
        ({ name, starts, requests }) => `${name}: starts ${starts}, requests ${requests}`,
      ),
    ),
    ...labelled(
      'notice',
      report.notices.filter((text) => report.untested?.includes(text) !== true),
    ),
    ...podProblemLines(report),
    ...violationLines(report),
  ];
  return lines.join('\n');
}

/** Formats each bound with the value of its metric. The other metrics need `details`, unless there is no bound. */
export function measuredLines(
  report: Pick<TimedReport, 'bounds' | 'metrics' | 'cutShort'>,
  details: boolean,
): readonly string[] {
  const { bounds = [], cutShort = [] } = report;
  const colors = { held: String, violated: stdoutColors.red, 'not-exercised': stdoutColors.yellow };
  return [
    ...labelled(
      'bounds',
      bounds.map((one) => colors[one.outcome](boundText(one, cutShort.includes(one.metric)))),
    ),
    ...labelled('metrics', details || bounds.length === 0 ? metricLines(report) : []),
  ];
}

export function verdictText(report: Parameters<typeof shownVerdict>[0]): string {
  const verdict = shownVerdict(report);
  if (verdict === 'incomplete') return stdoutColors.yellow('! incomplete');
  return verdict === 'passed' ? stdoutColors.green('✔ passed') : stdoutColors.red('✘ failed');
}

/** An interrupted sweep shows every retained failure in full, because repeating it may take hours. */
export function renderSweep(
  source: ScenarioSource,
  report: SweepReport,
  { details = false, isInterrupted = false },
): string {
  const { seeds, passed, simulatedMillis, cpuMillis, realMillis } = report;
  if (report.reproduced !== undefined) {
    const counts = `${report.reproduced} of ${seeds} seeds reproduced the outage, and ${seeds - passed} failed`;
    return [
      `${pairText(report.outcome)}  ${sourceText(source)}: ${counts}; ${report.reason}`,
      ...(isInterrupted ? [interruptedText] : []),
      ...changeLines(report.changes ?? []),
      ...(details ? detailLines(report) : []),
      ...labelled('notice', report.notices),
      ...renderFailures(source, report),
      ...acceptLines(report),
      '',
    ].join('\n');
  }
  const missed = missedProbes(report, source);
  const [success, outcome] =
    report.outcome === 'incomplete'
      ? [`${stdoutColors.yellow('! incomplete')} `, 'had no violation']
      : [stdoutColors.green('✔'), 'passed'];
  const mark = report.outcome !== 'failed' && missed.length === 0 ? success : stdoutColors.red('✘');
  const name =
    source.type === 'file'
      ? source.file
      : `swarm (${report.scopes.store} store, ${report.scopes.cluster} cluster and ${report.scopes.component} component seeds)`;
  const exemptions = Object.keys(exemptionTable)
    .filter((one) => source.type === 'generated' && one in report.probes)
    .map((one) => `${one} ${report.probes[one]!.times}`);
  const bounded = report.bounded ?? [];
  const shown = Object.entries(report.metrics).filter(
    ([metric]) => details || bounded.length === 0 || bounded.includes(metric),
  );
  const components = Object.entries(report.components).map((entry) => entry.join(' '));
  const lines = [
    `${mark} ${name}: ${passed} of ${seeds} seeds ${outcome}; ${(simulatedMillis / 1000).toFixed(0)} simulated seconds, ` +
      `${(simulatedMillis / cpuMillis).toFixed(1)} per CPU second; ${(seeds / (realMillis / 1000)).toFixed(2)} seeds per second`,
    ...differenceLines(report),
    ...(isInterrupted ? [interruptedText] : []),
    ...labelled('components', components.length === 0 ? [] : [components.join(', ')]),
    ...(details ? detailLines(report) : [summaryLine(report)]),
    ...labelled('exemptions', exemptions.length === 0 ? [] : [exemptions.join(', ')]),
    ...labelled('not tested', report.untested ?? []),
    ...labelled('metrics', distributionLines(Object.fromEntries(shown), details)),
    ...tallyLines(report.services),
    ...labelled('notice', report.notices),
  ];
  for (const { name: probe, about } of missed)
    lines.push(stdoutColors.red(`✘ probe not hit in ${seeds} seeds: ${probe}: ${about}`));
  lines.push(...renderFailures(source, report, isInterrupted ? report.failed.length : failuresShownMax));
  return [...lines, ...acceptLines(report), ''].join('\n');
}

function differenceLines({
  differences = [],
  defaults = [],
}: Pick<TimedReport, 'differences' | 'defaults'>): readonly string[] {
  return [
    ...labelled(
      'differs',
      differences.map(({ text }) => stdoutColors.yellow(text)),
    ),
    ...labelled(
      'defaults',
      defaults.map(({ text }) => text),
    ),
  ];
}

function summaryLine(report: SweepReport): string {
  const shares = Object.entries({
    checkers: report.checkers,
    'fault kinds': report.faults,
    probes: Object.fromEntries(Object.entries(report.probes).filter(([name]) => !(name in exemptionTable))),
  }).map(([what, counts]) => {
    const all = Object.values(counts);
    return `${all.filter(({ runs }) => runs > 0).length} of ${all.length} ${what}`;
  });
  return `  exercised  ${shares.join(', ')}; --details lists them`;
}

function detailLines(report: SweepReport): readonly string[] {
  return [
    table(['step', 'runs', 'times'], report.steps),
    table(['fault', 'runs', 'times'], report.faults),
    table(['probe', 'runs', 'times'], report.probes),
    reachedLine('checkers', report.checkers, 'exercised'),
    reachedLine('crash points', report.points),
    reachedLine('rare branches', report.branches),
  ];
}

/** Formats the failed seeds of a sweep, with their violations and the commands that reproduce them. */
export function renderFailures(
  source: ScenarioSource,
  { seeds, passed, failed }: SweepReport,
  shownMax = failuresShownMax,
): readonly string[] {
  const lines: string[] = [];
  for (const run of failed.slice(0, shownMax)) {
    const only = run.remedy && (run.remedy.verdict === 'failed' ? 'remedy' : 'outage');
    const where = `${sourceText({ ...source, ...(only && { only }) }, run.component)} --seed ${run.seed}`;
    lines.push(
      stdoutColors.red(`✘ seed ${run.seed}${only === 'remedy' ? ', with the remedy' : ''}`),
      ...violationLines(only === 'remedy' ? run.remedy! : run),
      `  reproduce: ${invocation()} sim ${where}; shrink: ${invocation()} sim shrink ${where}`,
    );
  }
  if (failed.length > shownMax) {
    const more = failed.slice(shownMax).map(({ seed }) => seed);
    lines.push(`and ${seeds - passed - shownMax} more, such as ${more.join(', ')}`);
  }
  return lines;
}

/** Returns the probes that a large swarm sweep should have hit but did not. Each one is a gap in coverage. */
export function missedProbes(
  { scopes, probes: seen }: SweepReport,
  source?: Pick<ScenarioSource, 'replace'>,
): readonly Probe[] {
  // With --replace, the swarm generates only part of its workloads.
  if (source?.replace !== undefined) return [];
  return (['store', 'cluster'] as const)
    .flatMap((scope) => (scopes[scope] < fullCoverageSeedsMin ? [] : probesByScope[scope]))
    .filter(({ name }) => seen[name]!.runs === 0);
}

/** Formats what led to the first violation, and then the violations. `effectLines` has those of gaps. */
export function violationLines({
  violations,
  chain = [],
  untested = [],
}: Pick<TimedReport, 'violations' | 'chain' | 'untested'>): readonly string[] {
  return [
    ...labelled('chain', chain.filter(({ kind }) => kind !== 'violation').map(linkLine)),
    ...violatedLines(violations.filter(({ message }) => !untested.includes(message))),
  ];
}

function linkLine(link: ChainLink): string {
  return `${secondsText(link.atMillis, 1).padStart(7)}  ${link.kind.padEnd(9)} ${linkText(link)}`;
}

/** Formats each violation with its time and the objects and operations involved. */
function violatedLines(violations: TimedReport['violations']): readonly string[] {
  return violations.flatMap(
    ({ checker, atMillis, where, message, requirement, objects = [], operations = [] }) => {
      const place = where === undefined ? '' : ` on ${where}`;
      return [
        stdoutColors.red(`  violated   ${checker} at ${secondsText(atMillis, 3)}${place}: ${message}`),
        ...labelled('requires', requirement === undefined ? [] : [requirement]),
        ...labelled('objects', objects.length === 0 ? [] : [objects.join(', ')]),
        ...labelled(
          'operations',
          operations.map(
            (one) =>
              `${secondsText(one.atMillis, 3)}  ${one.actor === undefined ? '' : `${one.actor}: `}${one.description}`,
          ),
        ),
      ];
    },
  );
}

/** Formats the scenario's own steps and expectations with their results, and then the other gaps. */
export function effectLines({
  effects = [],
  untested = [],
  violations,
}: Pick<TimedReport, 'effects' | 'untested' | 'violations'>): readonly string[] {
  const violated = new Set(violations.map(({ checker }) => checker));
  const resultOf = ({ kind, name, reason, denial, isOptional }: ItemEffect): string => {
    if (denial !== undefined) return `was denied: ${denial}`;
    if (reason !== undefined && isOptional === true) return `had no effect, and needs none: ${reason}`;
    if (kind !== 'expectation')
      return reason === undefined ? 'took effect' : stdoutColors.yellow(`had no effect: ${reason}`);
    if (!violated.has(name))
      return reason === undefined ? 'held' : stdoutColors.yellow(`was not exercised: ${reason}`);
    const isUnique = effects.filter((one) => one.kind === kind && one.name === name).length === 1;
    return stdoutColors.red(isUnique ? 'was violated' : 'or another expectation of this name was violated');
  };
  const labels = { step: 'steps', behaviour: 'behaviours', workload: 'workloads', expectation: 'expected' };
  return [
    ...Object.entries(labels).flatMap(([kind, label]) =>
      labelled(
        label,
        effects
          .filter((one) => one.kind === kind)
          .map((one) => `line ${one.line}: ${one.name} ${resultOf(one)}`),
      ),
    ),
    ...labelled('not tested', untested.slice(effects.filter(isGap).length)),
  ];
}

/** Counts the checkers that the scenario does not name. A component's rules are its test, so they are listed. */
function outcomeLines({ checkers, component, effects = [] }: TimedReport): readonly string[] {
  if (component === undefined) {
    const outcomes = Object.entries(checkers).filter(([name]) => !effects.some((one) => one.name === name));
    const counts = ['held', 'violated', 'not-exercised'].flatMap((outcome) => {
      const { length } = outcomes.filter(([, one]) => one === outcome);
      return length === 0 ? [] : `${length} ${outcome.replace('-', ' ')}`;
    });
    return labelled(
      'built-in',
      counts.length === 0 ? [] : [`checkers: ${counts.join(', ')}; --json lists them`],
    );
  }
  const line = (outcome: CheckerOutcome, label: string): readonly string[] => {
    const names = Object.keys(checkers).filter((name) => checkers[name] === outcome);
    return labelled(label, names.length === 0 ? [] : [names.join(', ')]);
  };
  return [...line('held', 'held'), ...line('not-exercised', 'not exercised:')];
}

function podProblemLines({ podProblems }: TimedReport): readonly string[] {
  const shown = podProblems.slice(0, podProblemsShownMax).map(({ object, reason }) => `${object}: ${reason}`);
  const more = podProblems.length > podProblemsShownMax ? ['and more; --json lists them'] : [];
  return labelled('not ready', [...shown, ...more]);
}

/** Indents lines, and puts a label before the first. */
export function labelled(label: string, lines: readonly string[]): readonly string[] {
  return lines.map((line, i) => `  ${(i === 0 ? label : '').padEnd(10)} ${line}`);
}

/** Formats how many of the counted points were reached, and lists those that were not. */
function reachedLine(what: string, counts: OccurrenceCounts, verb = 'reached'): string {
  const never = Object.entries(counts).flatMap(([name, { runs }]) => (runs === 0 ? [name] : []));
  const all = Object.keys(counts).length;
  return `${what}: ${all - never.length} of ${all} ${verb}${never.length === 0 ? '' : `; never: ${never.join(', ')}`}`;
}

function table(head: string[], counts: OccurrenceCounts): string {
  const rows = Object.entries(counts).toSorted((a, b) => b[1].runs - a[1].runs);
  if (rows.length === 0) return '';
  const output = new Table({ head, style: { head: [], border: [], compact: true } });
  for (const [name, { runs, times }] of rows) output.push([name, runs, times]);
  return output.toString();
}
