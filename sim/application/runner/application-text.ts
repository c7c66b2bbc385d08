import { compareStrings } from '../../../src/base/order.ts';
import { printable, printableLines } from '../../../src/base/printable.ts';
import { stdoutColors } from '../../../src/host/terminal/colors.ts';
import type { Finding } from '../findings/finding.ts';
import { acceptCommandLines } from '../../search/accept-gaps.ts';
import { openGaps, type TestReport } from '../test-report.ts';
import {
  counted,
  drydockViolationLines,
  figuresText,
  findingLines,
  headingText,
  indented,
} from '../test-text.ts';
import { verdictText } from '../../runner/report-text.ts';

/** With more causes than this, warnings are shown without their replay commands and effects. */
const fullCausesMax = 3;
/** With more groups than this, the report starts with an overview. */
const plainGroupsMax = 3;
const namesShownMax = 12;
/** The number of notes that are shown for a topic, if it is not 1. */
const notesShownMax: Readonly<Record<string, number>> = {
  'pod-times': 0,
  'spare-node': 3,
  'stand-in': 3,
  input: 3,
  reference: 3,
  everything: 3,
  workload: 3,
  service: 3,
  fault: 2,
  object: 3,
  change: 50,
};

/** Formats the result of `drydock sim test` for a terminal. Without `details`, it shortens repetitions. */
export function renderTest(raw: TestReport, details = false): string {
  const report = printableReport(raw);
  const { findings, services, drydockViolations, verification, unusedBaseline } = report;
  const blocks = (all: readonly Finding[]) =>
    groupsOf(
      all.filter(({ isAccepted }) => details || isAccepted !== true),
      ({ id, cause, severity, basis, remedy, guess }) =>
        details || guess !== undefined
          ? id
          : `${cause} ${severity} ${basis} ${remedy?.isVerified} ${remedy?.condition}`,
    ).map((group, _, { length }) => causeLines(group, !details && length > fullCausesMax));
  const gaps = openGaps(report);
  const paragraphs = [
    section('The change deletes:', report.change?.deleted ?? []),
    report.groups.length > plainGroupsMax ? overviewLines(report) : [],
    blocks(findings).flat(),
    section('Found only after patching the above:', blocks(verification?.followUps ?? []).flat()),
    ...drydockViolations.map((one) => [`${stdoutColors.red('✘')} ${drydockViolationLines(one).join('\n')}`]),
    section(
      'Services:',
      services
        .filter(({ requests }) => details && requests > 0)
        .map((one) => `${one.service}: ${figuresText(one)}`),
    ),
    section(
      `In the baseline, but not ${report.change === undefined ? 'found' : 'for this change'}:`,
      unusedBaseline,
    ),
    [
      ...section('Assumed:', noteLines(report.assumptions, details)),
      ...section(
        'Not tested:',
        noteLines(
          report.untested.filter((one) => !one.isGap || !gaps.includes(one)),
          details,
        ),
      ),
    ],
    [
      ...section('Incomplete:', [
        ...gaps.filter(({ topic }) => topic !== 'object').map(({ text }) => text),
        ...noteLines(
          gaps.filter(({ topic }) => topic === 'object'),
          details,
        ),
      ]),
      ...acceptCommandLines(report.accept),
    ],
    summaryLines(report),
  ];
  return `${paragraphs.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n')}\n`;
}

/** Any text of a report may quote the input. Only the confirmation of a guess has several lines. */
function printableReport(report: TestReport): TestReport {
  return JSON.parse(JSON.stringify(report), (key, value: unknown) => {
    if (typeof value !== 'string') return value;
    return key === 'confirmation' ? printableLines(value) : printable(value);
  }) as TestReport;
}

/** Returns one line for each group that needs attention, the failed ones first. */
function overviewLines({ groups, findings, coverage }: TestReport): readonly string[] {
  const owners = new Map(groups.flatMap((group) => group.workloads.map((id) => [id, group])));
  const lines = groups
    .toSorted((a, b) => compareStrings(a.outcome, b.outcome))
    .flatMap((group) => {
      const found = findings.filter(
        ({ id, isAccepted }) => isAccepted !== true && group.findings.includes(id),
      );
      // The outage of a shared dependency needs attention only in its own group.
      const open = found.filter(
        ({ id, cause }) => (owners.get(id.slice(cause.length + 1)) ?? group) === group,
      );
      const untested = group.workloads.filter((id) => coverage.untested.includes(id)).length;
      const isExplained = group.outcome === 'failed' && found.length > 0 && untested === 0;
      if (open.length === 0 && (group.outcome === 'passed' || isExplained)) return [];
      const parts = [
        open.length > 0 &&
          `${severitiesText(open)} (${[...new Set(open.map(({ cause }) => cause))].join(', ')})`,
        untested > 0 && `${counted(untested, 'workload')} not tested`,
      ];
      const mark = group.outcome === 'passed' ? stdoutColors.yellow('! warning') : outcomeText(group.outcome);
      return `${mark}  ${group.name}  ${parts.filter(Boolean).join('; ')}`;
    });
  return section(
    `Groups that need attention (${lines.length} of ${groups.length}); test one with --group:`,
    lines,
  );
}

function outcomeText(outcome: TestReport['outcome']): string {
  return verdictText({ verdict: outcome === 'passed' ? outcome : 'failed', outcome });
}

function coverageText({ coverage: { tested, untested, jobs, idle }, untested: gaps }: TestReport): string {
  const accepted = gaps.filter(({ topic, isAccepted }) => topic === 'workload' && isAccepted === true).length;
  const others = [
    accepted > 0 && `${accepted} accepted`,
    jobs.length > 0 && `${counted(jobs.length, 'Job')} only ran`,
    idle.length > 0 && `${idle.length} turned off`,
  ].filter(Boolean);
  const total = counted(tested.length + untested.length + jobs.length + idle.length, 'workload');
  return `${tested.length} of ${total} went through faults${others.length > 0 ? ` (${others.join(', ')})` : ''}`;
}

/** Describes the worst finding of a cause, and names the objects of the others. */
function causeLines(
  [worst, ...others]: readonly [Finding, ...Finding[]],
  isCrowded: boolean,
): readonly string[] {
  const { severity, isAccepted, services } = worst;
  const mark = severity === 'error' ? stdoutColors.red('✘ error') : stdoutColors.yellow('! warning');
  return [
    `${isAccepted === true ? '- accepted' : mark}  ${headingText(worst)}`,
    ...indented([
      ...findingLines(worst).slice(
        0,
        isCrowded && severity === 'warning' && worst.guess === undefined ? 2 : undefined,
      ),
      ...(others.length > 0 ? [`also:   ${listText(others.map(({ culprit }) => culprit?.name ?? ''))}`] : []),
      ...(others.length === 0 && services.length > 1 ? [`affects: ${listText(services)}`] : []),
    ]),
  ];
}

function noteLines(
  notes: readonly { readonly topic: string; readonly text: string }[],
  details: boolean,
): readonly string[] {
  return groupsOf(notes, ({ topic }) => topic).flatMap((group) => {
    const shown = group
      .slice(0, details ? undefined : (notesShownMax[group[0].topic] ?? 1))
      .map(({ text }) => text);
    const more = group.length - shown.length;
    return more === 0 || shown.length === 0
      ? shown
      : shown.with(shown.length - 1, `${shown.at(-1)} (${more} more with --details)`);
  });
}

export function summaryLines(report: TestReport): readonly string[] {
  const {
    groups,
    coverage,
    outcome,
    findings,
    services,
    workloads,
    cronJobs,
    cluster,
    seeds,
    verification,
    failOn,
  } = report;
  const open = findings.filter(({ isAccepted }) => isAccepted !== true);
  const accepted = findings.length - open.length;
  const subjects = countsText({
    Service: services.filter((one) => one.requests > 0).length,
    worker: workloads.length,
    CronJob: cronJobs.length,
    ...(coverage.tested.length + cronJobs.length === 0 && { Job: coverage.jobs.length }),
  });
  const cached = groups.filter(({ isCached }) => isCached).length;
  const place =
    groups.length === 1
      ? `on ${counted(cluster.nodes, 'node')} in ${counted(cluster.zones.length, 'zone')}`
      : `of ${groups.length} groups`;
  const parts = [
    `${severitiesText(open)}${accepted > 0 ? `, ${accepted} accepted` : ''}${failOn === 'error' ? '' : ` (--fail-on ${failOn})`}`,
    coverageText(report),
    `${subjects || 'nothing'} measured${seeds > 0 ? ` in ${counted(seeds, 'run')} ${place}` : ''}`,
    ...(cached > 0 ? [`${counted(cached, 'group')} from the cache`] : []),
  ];
  return [
    ...(verification !== undefined && verification.verified > 0
      ? [
          `With all verified patches, the same runs have ${severitiesText(verification.remaining)}. --patch FILE writes the patches.`,
        ]
      : []),
    `${outcomeText(outcome)}  ${[...(changeParts(report) ?? parts), ...gapParts(report)].join('; ')}`,
  ];
}

function changeParts({
  change,
  findings,
  untested,
  groups,
  seeds,
}: TestReport): readonly string[] | undefined {
  if (change === undefined) return undefined;
  const existing = findings.filter(({ isExisting }) => isExisting).length;
  const open = findings.filter(({ isAccepted }) => isAccepted !== true);
  const accepted = findings.length - existing - open.length;
  const objects = untested.filter(({ topic }) => topic === 'change').length;
  return [
    `${severitiesText(open)} since ${change.since}${accepted > 0 ? `, ${accepted} accepted` : ''}${existing > 0 ? `, ${existing} from before` : ''}`,
    `${counted(groups.length, 'affected group')} in ${counted(seeds, 'run')}`,
    ...(objects > 0 ? [`${counted(objects, 'changed object')} not tested`] : []),
    ...(change.unsimulated > 0 ? [`${counted(change.unsimulated, 'part')} cannot be simulated`] : []),
    `${counted(change.unchanged, 'unchanged workload')} not tested`,
  ];
}

function gapParts({ untested }: TestReport): readonly string[] {
  const open = openGaps({ untested }).length;
  const accepted = untested.filter(({ isGap, isExisting }) => isGap && isExisting !== true).length - open;
  return [
    ...(open > 0 ? [counted(open, 'gap')] : []),
    ...(accepted > 0 ? [`${counted(accepted, 'gap')} accepted`] : []),
  ];
}

function severitiesText(findings: readonly Pick<Finding, 'severity'>[]): string {
  const error = findings.filter(({ severity }) => severity === 'error').length;
  return countsText({ error, warning: findings.length - error }) || 'no findings';
}

function countsText(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .flatMap(([noun, count]) => (count === 0 ? [] : counted(count, noun)))
    .join(', ');
}

function listText(names: readonly string[]): string {
  const more = names.length - namesShownMax;
  return `${names.slice(0, namesShownMax).join(', ')}${more > 0 ? ` (${more} more with --json)` : ''}`;
}

function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [title, ...indented(lines)];
}

function groupsOf<T>(items: readonly T[], keyOf: (item: T) => string): readonly (readonly [T, ...T[]])[] {
  return [...Map.groupBy(items, keyOf).values()] as [T, ...T[]][];
}
