import { readFileSync } from 'node:fs';

import { UserError } from '../../src/base/user-error.ts';

/** The used part of Ginkgo's JSON report. Go writes an empty list as null. */
interface GinkgoReport {
  readonly SuiteSucceeded: boolean;
  readonly SpecialSuiteFailureReasons: readonly string[] | null;
  readonly PreRunStats: { readonly SpecsThatWillRun: number };
  readonly SpecReports: readonly SpecReport[] | null;
}

interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[] | null;
  /** `It` for a spec. The other types are setup, teardown and reporting steps. */
  readonly LeafNodeType: string;
  readonly LeafNodeText: string;
  readonly State: string;
  /** Also has the reason of a spec that skipped itself. A spec that was not selected has none. */
  readonly Failure?: { readonly Message?: string };
}

export interface Summary {
  readonly text: string;
  /** True only if specs were selected and all of them passed. */
  readonly succeeded: boolean;
}

/** Lists the skips and failures in a report and counts its specs. A selected spec that did not run does not pass. */
export function summarizeReport(file: string, exitCode: number | null): Summary {
  const exit = exitCode === null ? 'was killed' : `exited with code ${exitCode}`;
  const report = readReport(file, exit);
  const selected = report.PreRunStats.SpecsThatWillRun;
  if (selected === 0) return { text: 'No spec was selected: check --focus and --skip', succeeded: false };

  const ran = (report.SpecReports ?? []).filter(({ State }) => State !== 'skipped' && State !== 'pending');
  const specs = ran.filter(({ LeafNodeType }) => LeafNodeType === 'It');
  const passed = specs.filter(({ State }) => State === 'passed').length;
  const problems = [
    ...ran.filter(({ State }) => State !== 'passed').map((one) => `${one.State}: ${nameOf(one)}`),
    ...(report.SpecialSuiteFailureReasons ?? []),
    ...(report.SuiteSucceeded && exitCode === 0 ? [] : [`The suite failed and ${exit}`]),
  ];
  const skips = (report.SpecReports ?? [])
    .filter(({ State, Failure }) => State === 'skipped' && (Failure?.Message ?? '') !== '')
    .map((one) => `skipped: ${nameOf(one)}: ${one.Failure?.Message}`);
  const count =
    specs.length === 0
      ? `None of the ${selected} selected specs ran`
      : `${passed} of ${selected} specs passed, ${specs.length - passed} failed, ${selected - specs.length} did not run`;
  return {
    text: [...skips, ...problems, count].join('\n'),
    succeeded: passed === selected && problems.length === 0,
  };
}

function nameOf({ ContainerHierarchyTexts, LeafNodeText, LeafNodeType }: SpecReport): string {
  return [...(ContainerHierarchyTexts ?? []), LeafNodeText].filter(Boolean).join(' ') || LeafNodeType;
}

function readReport(file: string, exit: string): GinkgoReport {
  try {
    const report = (JSON.parse(readFileSync(file, 'utf8')) as Partial<GinkgoReport>[])[0];
    if (!Number.isInteger(report?.PreRunStats?.SpecsThatWillRun))
      throw new Error(`${file} has no spec count`);
    return report as GinkgoReport;
  } catch (error) {
    throw new UserError(
      `the suite ${exit} without a valid report (${(error as Error).message}): see suite.log for its results. Ginkgo can lose the report when it reaches --timeout; if no spec ran, check that --suite is Kubernetes' e2e.test`,
    );
  }
}
