import { failsForGaps, reaches } from '../search/fail-on.ts';
import type { Finding } from './findings/finding.ts';
import type { ServiceResult } from './service-summary.ts';
import { classifyGaps, openGaps, type TestReport } from './test-report.ts';
import { drydockViolationLines, figuresText, findingLines, headingText, indented } from './test-text.ts';

export interface TestCase {
  readonly name: string;
  readonly outcome?: { readonly element: 'failure' | 'error' | 'skipped'; readonly message: string };
  readonly lines: readonly string[];
}

/** Formats a report as JUnit XML: one test for each Service, one for the pods, and one for drydock's checks. */
export function junitText(report: TestReport): string {
  const { services, findings, failOnGaps, drydockViolations } = report;
  const general = findings.filter(
    (one) => one.services.length === 0 || one.stall === 'start' || one.stall === 'recovery',
  );
  const message = firstFailure(general, report)?.message;
  const gaps = openGaps(report).map(({ text }) => text);
  const violationLines = drydockViolations.flatMap(drydockViolationLines);
  const cases: readonly TestCase[] = [
    {
      name: 'the application starts and recovers',
      ...(message !== undefined && { outcome: { element: 'failure', message } }),
      lines: general.flatMap(linesOf),
    },
    ...services.map((one) => serviceCase(one, report)),
    ...completenessCases(gaps, failsForGaps(classifyGaps(openGaps(report)), failOnGaps)),
    {
      name: "drydock's own checks hold",
      ...(violationLines.length > 0 && { outcome: { element: 'error', message: violationLines[0]! } }),
      lines: violationLines,
    },
  ];
  return junitOf(cases);
}

/** Returns a test for the parts of a test that did not happen, if there are any. */
export function completenessCases(gaps: readonly string[], isFailure: boolean): readonly TestCase[] {
  const [message] = gaps;
  if (message === undefined) return [];
  const element = isFailure ? 'failure' : 'skipped';
  return [{ name: 'the test is complete', outcome: { element, message }, lines: gaps }];
}

export function junitOf(cases: readonly TestCase[]): string {
  const count = (element: string): number =>
    cases.filter(({ outcome }) => outcome?.element === element).length;
  const counts = `tests="${cases.length}" failures="${count('failure')}" errors="${count('error')}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="drydock sim test" ${counts}>`,
    `  <testsuite name="drydock sim test" ${counts} skipped="${count('skipped')}">`,
    ...cases.map(caseText),
    '  </testsuite>',
    '</testsuites>\n',
  ].join('\n');
}

function serviceCase(result: ServiceResult, report: TestReport): TestCase {
  const { service, verdict, reason, requests } = result;
  const findings = report.findings.filter(({ services }) => services.includes(service));
  const failure = firstFailure(findings, report);
  const message = [reason, failure?.message].filter((part) => part !== undefined).join(': ');
  return {
    name: `Service ${service} stays available`,
    ...((failure !== undefined || verdict === 'not-tested') && {
      outcome: { element: failure === undefined ? 'skipped' : 'failure', message },
    }),
    lines: [...(requests > 0 ? [figuresText(result)] : []), ...findings.flatMap(linesOf)],
  };
}

function firstFailure(findings: readonly Finding[], { failOn }: TestReport): Finding | undefined {
  return findings.find(({ severity, isAccepted }) => isAccepted !== true && reaches(severity, failOn));
}

function linesOf(finding: Finding): readonly string[] {
  const { severity, isAccepted } = finding;
  return [
    `${isAccepted === true ? 'accepted' : severity}  ${headingText(finding)}`,
    ...indented(findingLines(finding)),
  ];
}

function caseText({ name, outcome, lines }: TestCase): string {
  const text = escaped(lines.join('\n'));
  const body =
    outcome === undefined
      ? text && `<system-out>${text}</system-out>`
      : `<${outcome.element} message="${escaped(outcome.message)}">${text}</${outcome.element}>`;
  return `    <testcase classname="drydock.sim.test" name="${escaped(name)}">${body}</testcase>`;
}

/** Escapes markup, and replaces the characters that XML 1.0 cannot contain. */
function escaped(text: string): string {
  return text
    .replaceAll(/[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, '\ufffd')
    .replaceAll(/[<>&"]/g, (character) => `&#${character.codePointAt(0)};`);
}
