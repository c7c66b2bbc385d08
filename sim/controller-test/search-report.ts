import { completenessCases, junitOf, type TestCase } from '../search/junit.ts';
import { openSearchGaps, warningGap, type SearchGap, type SearchWarning } from './search-gaps.ts';
import { classifyGaps, failsForGaps, reaches, type FailLevel, type GapLevel } from '../search/fail-on.ts';
import type { Strategy } from './generate-plans.ts';
import type { Plan } from '../scenario/controller-run/plan.ts';
import type { Symptom } from '../scenario/controller-run/state/symptom.ts';

export interface Finding extends Symptom {
  /** The faults in words, each with the change during which it starts. */
  readonly explanation: readonly string[];
  readonly otherSymptoms: readonly Symptom[];
  /** The errors with which reconciles kept failing at the end of the run. */
  readonly reconcileErrors: readonly string[];
  /** The shrunk plan. */
  readonly plan: Plan;
  /** Set if the time ran out before the plan was shrunk. */
  readonly isReduced?: false;
  /** The number of runs that had this finding. */
  runs: number;
  /** In real time, whether the plan had the same result when it was run again. */
  readonly isReproduced?: boolean;
  readonly replay: string;
  readonly view?: string;
}

/** A fault of the cluster itself. */
export interface DrydockViolation extends Pick<Finding, 'message' | 'plan' | 'replay' | 'view'> {
  readonly checker: string;
}

/** The result of `drydock sim test --controller`, and its JSON output. */
export interface SearchReport {
  /** `error` means that the test does not work even without faults, so that nothing was searched. */
  readonly verdict: 'passed' | 'failed' | 'error';
  /** The verdict, or `incomplete` if a gap is not accepted, but nothing reaches `failOn`. */
  readonly outcome: SearchReport['verdict'] | 'incomplete';
  readonly failOn: FailLevel;
  readonly failOnGaps: GapLevel;
  readonly error?: string;
  readonly controller: string;
  readonly changes: readonly string[];
  readonly nodes: number;
  readonly findings: readonly Finding[];
  readonly warnings: readonly SearchWarning[];
  readonly drydockViolations: readonly DrydockViolation[];
  /** The faults of each kind that a search was to try, and those that happened. Of `random`, it counts plans. */
  readonly faults: readonly { readonly kind: Strategy; readonly tried: number; readonly total: number }[];
  readonly runs: Readonly<Record<Strategy | 'fault-free', number>>;
  /** The number of faults that took effect. Most runs have several. */
  readonly injectedFaults: number;
  /** The same number by kind. */
  readonly happened: Readonly<Partial<Record<Strategy, number>>>;
  readonly comparedKinds: readonly string[];
  /** The reasons why the search shows nothing about the controller. They are its major gaps. */
  readonly untested: readonly string[];
  /** What else was not tested, although more time would not help. */
  readonly gaps: readonly string[];
  /** All gaps with their IDs: `untested`, `warnings`, `gaps` and the faults that were not tried. */
  readonly namedGaps: readonly SearchGap[];
  /** The IDs in the baseline or in `--accept` that no gap has. */
  readonly unusedBaseline: readonly string[];
  /** Present if open gaps fail the test. It is the command that accepts them. */
  readonly accept?: string;
  /** YAML that scripts the refused calls to containers, or ''. */
  readonly behaviours: string;
  /** The command that continues a search that ran out of time. */
  readonly continue?: string | undefined;
  /** The number of systematic faults that were not tried. */
  readonly skippedFaults: number;
  /** The objects and fields that differ between fault-free runs. */
  readonly ignored: readonly string[];
  readonly notices: readonly string[];
}

const otherSymptomsShownMax = 4;

export function findingLines(finding: Finding, changes: readonly string[]): readonly string[] {
  const { explanation, otherSymptoms, plan, runs, isReproduced, replay, view } = finding;
  const more = otherSymptoms.length - otherSymptomsShownMax;
  return [
    ...explanation.map((text) => `cause:   ${text}`),
    ...plan.changes.map(
      (change, i) => `${i === 0 ? 'changes:' : '        '} ${change}. ${changes[change - 1]}`,
    ),
    ...otherSymptoms.slice(0, otherSymptomsShownMax).map(({ message }) => `also:    ${message}`),
    ...(more > 0 ? [`also:    ${more} more differences; --json lists all`] : []),
    ...finding.reconcileErrors.slice(0, otherSymptomsShownMax).map((message) => `failing: ${message}`),
    ...(runs > 1 ? [`found in ${runs} runs`] : []),
    ...(isReproduced === false ? ['the plan did not fail again, so this depends on timing'] : []),
    ...(finding.isReduced === false
      ? ['the time ran out before the plan was reduced, so it may not need all these faults and changes']
      : []),
    `replay:  ${replay}`,
    ...(view === undefined ? [] : [`view:    ${view}`]),
  ];
}

export function violationText({
  checker,
  message,
  replay,
}: Pick<DrydockViolation, 'checker' | 'message'> & { readonly replay?: string }): string {
  return [
    `the cluster violated the check ${checker}; this is a bug in drydock or in a program of --replace, not in the controller`,
    message,
    ...(replay === undefined ? [] : [`replay:  ${replay}`]),
  ].join('\n  ');
}

/** Returns the lines that ask for behaviours, which are valid YAML. */
export function scriptLines({ behaviours }: SearchReport): readonly string[] {
  const advice =
    '# To test the code after the refused calls, put this first in the file of --behaviours, and fill in the results:';
  return behaviours === '' ? [] : [advice, behaviours];
}

/** Describes what was left out, or is only a warning. */
export function gapLines({ namedGaps, continue: command }: SearchReport): readonly string[] {
  return [
    ...namedGaps.map(({ text, isAccepted }) => (isAccepted === true ? `accepted: ${text}` : text)),
    ...(command === undefined ? [] : [`the time ran out\n  continue: ${command}`]),
  ];
}

export function summaryText(report: SearchReport): string {
  const { findings, runs, injectedFaults, happened, comparedKinds, nodes } = report;
  const total = Object.values(runs).reduce((sum, count) => sum + count);
  const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
  const details = Object.entries(happened)
    .map(([name, count]) => `${count} ${name}`)
    .join(', ');
  return `${counted(findings.length, 'finding')} in ${counted(total, 'run')} on ${counted(nodes, 'node')}; ${counted(injectedFaults, 'fault')} happened${details && ` (${details})`}; compared ${comparedKinds.join(', ') || 'nothing'}`;
}

/** Formats a report as JUnit XML: one test for the fault-free run, and one for each finding, warning and gap. */
export function searchJunit(report: SearchReport): string {
  const { error, findings, changes, controller, failOn, failOnGaps } = report;
  const gaps = openSearchGaps(report);
  return junitOf([
    {
      name: `${controller} runs without faults`,
      ...(error !== undefined && { outcome: { element: 'error', message: error.split('\n')[0]! } }),
      lines: error === undefined ? [] : [error],
    },
    ...(report.verdict === 'passed'
      ? [{ name: `${controller} survives faults`, lines: [summaryText(report)] }]
      : []),
    ...findings.map((finding) => ({
      name: `${finding.type}: ${finding.message}`,
      outcome: {
        element: 'failure' as const,
        message: `${finding.message}: ${finding.explanation.join('; ')}`,
      },
      lines: findingLines(finding, changes),
    })),
    ...report.warnings.map((warning): TestCase => ({
      name: `${warning.type}: ${warning.message}`,
      outcome: {
        element: reaches('warning', failOn) ? 'failure' : 'skipped',
        message: warning.message,
      },
      lines: [warningGap(warning).text],
    })),
    ...report.drydockViolations.map((violation): TestCase => ({
      name: `drydock's own check ${violation.checker} holds`,
      outcome: { element: 'error', message: violation.message },
      lines: [violationText(violation)],
    })),
    ...completenessCases(
      gaps.length === 0 ? [] : gapLines({ ...report, namedGaps: gaps }),
      // A search may stop at a finding, which leaves faults untried.
      report.outcome === 'incomplete' && failsForGaps(classifyGaps(gaps), failOnGaps),
      report.accept,
    ),
  ]);
}
