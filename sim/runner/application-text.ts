import { groupedBy } from '../../src/base/lists.ts';
import { stdoutColors } from '../../src/host/terminal/colors.ts';
import type { Finding } from '../search/application/findings/finding.ts';
import type { TestReport } from '../search/application/test-report.ts';
import {
  counted,
  drydockViolationLines,
  figuresText,
  findingLines,
  headingText,
  indented,
} from '../search/application/test-text.ts';
import { verdictText } from './report-text.ts';

/** With more causes than this, warnings are shown without their replay commands and effects. */
const fullGroupsMax = 3;
const namesShownMax = 12;
/** The number of notes that are shown for a topic, if it is not 1. */
const notesShownMax: Readonly<Record<string, number>> = {
  'pod-times': 0,
  'spare-node': 3,
  'stand-in': 3,
  input: 3,
  reference: 3,
  everything: 3,
  service: 3,
  fault: 2,
  object: 3,
};

/** Formats the result of `drydock sim test` for a terminal. Without `details`, it shortens repetitions. */
export function renderTest(report: TestReport, details = false): string {
  const { findings, services, drydockViolations, verification, unusedBaseline } = report;
  const blocks = (all: readonly Finding[]) =>
    groupsOf(
      all.filter(({ isAccepted }) => details || isAccepted !== true),
      ({ id, cause, severity, basis, remedy, guess }) =>
        details || guess !== undefined
          ? id
          : `${cause} ${severity} ${basis} ${remedy?.isVerified} ${remedy?.condition}`,
    ).map((group, _, { length }) => groupLines(group, !details && length > fullGroupsMax));
  const paragraphs = [
    blocks(findings).flat(),
    section('Found only after patching the above:', blocks(verification?.followUps ?? []).flat()),
    ...drydockViolations.map((one) => [`${stdoutColors.red('✘')} ${drydockViolationLines(one).join('\n')}`]),
    section(
      'Services:',
      services
        .filter(({ requests }) => details && requests > 0)
        .map((one) => `${one.service}: ${figuresText(one)}`),
    ),
    section('In the baseline, but not found:', unusedBaseline),
    [
      ...section('Assumed:', noteLines(report.assumptions, details)),
      ...section('Not tested:', noteLines(report.untested, details)),
    ],
    summaryLines(report),
  ];
  return `${paragraphs.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n')}\n`;
}

/** Describes the worst finding of a cause, and names the objects of the others. */
function groupLines(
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

function summaryLines(report: TestReport): readonly string[] {
  const { verdict, outcome, findings, services, workloads, cronJobs, cluster, seeds, verification, failOn } =
    report;
  const open = findings.filter(({ isAccepted }) => isAccepted !== true);
  const accepted = findings.length - open.length;
  const subjects = countsText({
    Service: services.filter((one) => one.requests > 0).length,
    worker: workloads.length,
    CronJob: cronJobs.length,
  });
  const parts = [
    `${severitiesText(open)}${accepted > 0 ? `, ${accepted} accepted` : ''}${failOn === 'error' ? '' : ` (--fail-on ${failOn})`}`,
    `${subjects || 'nothing'} measured in ${counted(seeds, 'run')} on ${counted(cluster.nodes, 'node')} in ${counted(cluster.zones.length, 'zone')}`,
  ];
  return [
    ...(verification !== undefined && verification.verified > 0
      ? [
          `With all verified patches, the same runs have ${severitiesText(verification.remaining)}. --patch FILE writes the patches.`,
        ]
      : []),
    `${verdictText({ verdict, ...(outcome === 'incomplete' && { untested: [] }) })}  ${parts.join('; ')}`,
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
  return [...groupedBy(items, keyOf).values()] as [T, ...T[]][];
}
