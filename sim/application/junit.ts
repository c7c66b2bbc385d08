import { classifyGaps, failsForGaps, reaches } from '../search/fail-on.ts';
import { completenessCases, junitOf, type TestCase } from '../search/junit.ts';
import type { Finding } from './findings/finding.ts';
import type { ServiceResult } from './service-summary.ts';
import { openGaps, type TestReport } from './test-report.ts';
import { drydockViolationLines, figuresText, findingLines, headingText, indented } from './test-text.ts';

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
    ...completenessCases(gaps, failsForGaps(classifyGaps(openGaps(report)), failOnGaps), report.accept),
    {
      name: "drydock's own checks hold",
      ...(violationLines.length > 0 && { outcome: { element: 'error', message: violationLines[0]! } }),
      lines: violationLines,
    },
  ];
  return junitOf(cases);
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
