import { sum } from '../../../src/base/lists.ts';
import { accepts } from '../findings/baseline.ts';
import { testGap, type Untested } from '../findings/coverage.ts';
import type { Finding } from '../findings/finding.ts';
import { mergeFindings, worstFirst } from '../findings/run-findings.ts';
import { withVerdict, type Gate, type GroupResult, type TestReport } from '../test-report.ts';
import type { PlannedGroup } from './plan-groups.ts';
import { workloadId } from '../../cluster/containers/behaviour.ts';
import { idleNotes, isOfCopy } from '../findings/workload-coverage.ts';
import { essential } from '../../manifests/gap.ts';

export interface GroupReport {
  readonly group: PlannedGroup;
  readonly report: TestReport;
  readonly isCached: boolean;
}

/** A note of these topics describes the whole test only if every group has it. */
const generalTopics = new Set<Untested['topic']>(['everything', 'fault', 'skipped']);

/** `rest` describes the parts of the input that belong to no group. */
export function mergeReports(groups: readonly GroupReport[], rest: TestReport, gate: Gate): TestReport {
  const ungrouped = rest.findings.map((one): Finding =>
    accepts(gate.baseline, one) ? { ...one, isAccepted: true } : one,
  );
  const reports = [...groups.map(({ report }) => report), { ...rest, findings: ungrouped }];
  const ran = reports.filter(({ seeds }) => seeds > 0);
  const all = <T>(itemsOf: (report: TestReport) => readonly T[]): readonly T[] => [
    ...new Map(reports.flatMap(itemsOf).map((item) => [JSON.stringify(item), item])).values(),
  ];
  const total = (countOf: (report: TestReport) => number | undefined): number =>
    sum(reports.map((one) => countOf(one) ?? 0));
  const grouped = findingsOf(groups);
  // A run may confirm an error of the input checks, and then also has its effect.
  const confirmed = new Set(
    grouped.flatMap(({ id, severity, isAccepted }) =>
      severity === 'error' && isAccepted !== true ? id : [],
    ),
  );
  const findings = [...grouped, ...ungrouped.filter(({ id }) => !confirmed.has(id))].toSorted(worstFirst);
  const verification = {
    rounds: Math.max(...reports.map((one) => one.verification?.rounds ?? 0)),
    verified: total((one) => one.verification?.verified),
    followUps: mergeFindings(all((one) => one.verification?.followUps ?? [])),
    remaining: all(
      (one) =>
        one.verification?.remaining ??
        one.findings.flatMap(({ id, severity, isAccepted }) => (isAccepted === true ? [] : { id, severity })),
    ).filter(({ id }) => !findings.some((one) => one.id === id && one.remedy?.isVerified === true)),
  };
  const faults = Object.keys(rest.faults) as (keyof TestReport['faults'])[];
  const coverage = {
    tested: all((one) => one.coverage.tested),
    untested: all((one) => one.coverage.untested),
    jobs: all((one) => one.coverage.jobs),
    idle: all((one) => one.coverage.idle),
  };
  // A group only notes its skipped objects, and `rest` has their gaps.
  const gapTexts = new Set(rest.untested.flatMap(({ isGap, text }) => (isGap ? text : [])));
  const untested = all((one) => one.untested)
    .filter(({ isGap, text }) => isGap || !gapTexts.has(text))
    .filter(
      ({ topic, text }) =>
        !generalTopics.has(topic) || ran.every((report) => report.untested.some((one) => one.text === text)),
    );
  return withVerdict(
    {
      findings,
      ...(reports.some((one) => one.verification !== undefined) && { verification }),
      groups: groups.map(resultOf),
      coverage,
      untested: [
        ...untested,
        ...(rest.change === undefined ? idleNotes(coverage) : []),
        ...measurementGaps(groups, rest, findings),
      ],
      ...(rest.change && { change: rest.change }),
      seeds: total((one) => one.seeds),
      faults: Object.fromEntries(faults.map((kind) => [kind, total((one) => one.faults[kind])])),
      leanRuns: total((one) => one.leanRuns),
      skipped: all((one) => one.skipped).filter(({ fault }) =>
        ran.every(({ skipped }) => skipped.some((one) => one.fault === fault)),
      ),
      assumptions: all((one) => one.assumptions),
      cluster: reports.map(({ cluster }) => cluster).reduce((a, b) => (b.nodes > a.nodes ? b : a)),
      limits: rest.limits,
      services: all((one) => one.services),
      problems: all((one) => one.problems),
      causes: all((one) => one.causes),
      workloads: all((one) => one.workloads),
      cronJobs: all((one) => one.cronJobs),
      drydockViolations: all((one) => one.drydockViolations),
      notices: all((one) => one.notices),
    },
    gate,
  );
}

/**
 * Returns the gap of a test that has measured nothing, unless an error already fails it. With `--since`, nothing needs to
 * be measured if the change affects no workload that runs.
 */
function measurementGaps(
  groups: readonly GroupReport[],
  { change }: TestReport,
  findings: readonly Finding[],
): readonly Untested[] {
  const reports = groups.map(({ report }) => report);
  const hasMeasured = reports.some(
    ({ services, workloads, cronJobs, coverage }) =>
      services.some(({ requests }) => requests > 0) ||
      workloads.length + cronJobs.length + coverage.jobs.length > 0,
  );
  const isNeeded = change === undefined || reports.some(({ coverage }) => coverage.untested.length > 0);
  const hasError = findings.some(({ severity, isAccepted }) => severity === 'error' && isAccepted !== true);
  if (hasMeasured || !isNeeded || hasError) return [];
  return [
    essential(
      testGap('everything', {
        id: 'untested/everything',
        subject: 'Nothing was measured',
        remedy: 'close the other gaps, so that a workload runs',
      }),
    ),
  ];
}

function findingsOf(groups: readonly GroupReport[]): readonly Finding[] {
  const found = groups.flatMap(({ group, report }) => report.findings.map((finding) => ({ group, finding })));
  // A finding without a culprit has the same ID in every group.
  const byId = Map.groupBy(
    found,
    ({ group, finding }) => finding.id + (finding.culprit === undefined ? group.name : ''),
  );
  return [...byId.values()].map((all) => {
    const fresh = all.filter(({ finding }) => finding.isExisting !== true);
    const same = fresh.length > 0 ? fresh : all;
    const worst = mergeFindings(same.map(({ finding }) => finding))[0]!;
    // Only the culprit's own group verifies its remedy.
    const own = same.filter(
      ({ group, finding }) => finding.severity === worst.severity && !isOfCopy(finding, group.copies),
    );
    const [shown = worst] = mergeFindings(own.map(({ finding }) => finding));
    return { ...shown, objects: worst.objects, services: worst.services };
  });
}

function resultOf({ group, report, isCached }: GroupReport): GroupResult {
  return {
    name: group.name,
    outcome: report.outcome,
    workloads: group.workloads.map(({ manifest }) => workloadId(manifest.object)),
    findings: report.findings.map(({ id }) => id),
    isCached,
  };
}
