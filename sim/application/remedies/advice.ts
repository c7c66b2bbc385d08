import type { CauseName } from '../../cluster/causes/table.ts';
import { isCulprit, type Finding } from '../findings/finding.ts';
import type { TestPlan } from '../plan-application.ts';
import type { TestReport } from '../test-report.ts';
import { objectionTo } from './harm.ts';
import { patches } from './patches.ts';

/** The advice for these causes is not what their first patch does, so its condition does not apply. */
const otherAdvice = new Set<CauseName>([
  'unschedulable',
  'volume-pinned',
  'volume-attach',
  'ingress-backend',
  'job-pile-up',
]);

/** Applies the objections and conditions of the patches to the advice that no run has verified. */
export function withSafeAdvice(report: TestReport, plan: TestPlan): TestReport {
  const revise = (finding: Finding): Finding => {
    const { cause, remedy } = finding;
    const [patch] = patches[cause] ?? [];
    if (remedy?.isVerified !== false || patch === undefined || otherAdvice.has(cause)) return finding;
    const text = objectionTo(patch, finding, plan);
    return {
      ...finding,
      remedy: { ...remedy, ...(text === undefined ? { condition: patch.condition } : { text }) },
    };
  };
  // Many releases can share the template to which a finding points.
  const withValues = (finding: Finding): Finding => {
    const { release, renderedBy } = plan.manifests.find((one) => isCulprit(one, finding.culprit)) ?? {};
    if (release === undefined || renderedBy !== 'helm') return finding;
    return { ...finding, message: `${finding.message} (values: ${release.location})` };
  };
  const withStorage = (finding: Finding): Finding =>
    finding.cause === 'volume-attach' && !plan.manifests.some(({ object }) => object.kind === 'StorageClass')
      ? {
          ...finding,
          message: `${finding.message} (assumes network disks, because the input has no StorageClass for the claim)`,
        }
      : finding;
  const { findings, verification } = report;
  return {
    ...report,
    findings: findings.map(revise).map(withStorage).map(withValues),
    ...(verification && { verification: { ...verification, followUps: verification.followUps.map(revise) } }),
  };
}
