import type { Diagnosis } from '../../cluster/service-report.ts';
import type { Finding } from '../findings/finding.ts';
import { findingOf } from '../findings/run-findings.ts';
import type { TestPlan } from '../plan-application.ts';
import type { TestReport } from '../test-report.ts';
import type { Verification } from './verify.ts';

/** Adds the verified remedies to a report, and removes all advice whose patch failed. */
export function withRemedies(report: TestReport, verification: Verification, plan: TestPlan): TestReport {
  const { rounds, remedies, refuted, followUps, remaining } = verification;
  const update = (finding: Finding): Finding => ({
    ...finding,
    remedy: remedies.get(finding.id) ?? (refuted.has(finding.id) ? undefined : finding.remedy),
  });
  const clean = <T extends Diagnosis>(diagnosis: T): T =>
    refuted.has(findingOf(diagnosis, 'error', plan).id) ? withoutRemedy(diagnosis) : diagnosis;
  return {
    ...report,
    findings: report.findings.map(update),
    services: report.services.map((one) => ({ ...one, outages: one.outages.map(clean) })),
    causes: report.causes.map(clean),
    problems: report.problems.map((one) => ({
      ...one,
      ...(one.diagnosis && { diagnosis: clean(one.diagnosis) }),
    })),
    verification: {
      rounds,
      verified: remedies.size,
      // The replay command would run the manifests without the patches.
      followUps: followUps.map(({ replay: _replay, ...finding }) => update(finding)),
      remaining: remaining
        .filter(({ isAccepted }) => isAccepted !== true)
        .map(({ id, severity }) => ({ id, severity })),
    },
  };
}

function withoutRemedy<T extends Diagnosis>({ remedy: _remedy, obstacle, ...rest }: T): T {
  return { ...rest, ...(obstacle && { obstacle: withoutRemedy(obstacle) }) } as T;
}
