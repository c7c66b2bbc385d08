/** Separates what a change has caused from what the old version already had. */

import type { CauseName } from '../../cluster/causes/table.ts';
import { reaches } from '../../search/fail-on.ts';
import type { Untested } from '../findings/coverage.ts';
import type { Finding } from '../findings/finding.ts';
import { isGuessedFailure } from '../findings/undecided.ts';
import type { TestReport } from '../test-report.ts';

type Results = Pick<TestReport, 'findings' | 'untested'>;

/** Every rollout of a workload has these effects, whatever its image is. */
const rolloutEffects = new Set<CauseName>([
  'single-replica',
  'recreate-strategy',
  'rollout',
  'capacity-loss',
  'no-readiness-probe',
  'stopped-while-in-endpoints',
  'load-balancer-delay',
  'load-balancer-registration',
]);

/** Returns the results that need no run of the old version, if the change only replaces pods by equivalent ones. */
export function inheritedResults({ findings, untested }: Results, isUpgradeOnly: boolean): Results {
  return {
    findings: findings.filter(
      ({ cause, stall }) => isUpgradeOnly && stall === undefined && rolloutEffects.has(cause),
    ),
    // The faults that were left out would have reached the other workloads.
    untested,
  };
}

/** Accepts the findings and gaps that `old` has too, unless they have become worse. */
export function withExisting<T extends Results>(report: T, old: Results): T {
  const existed = ({ id, severity, stall }: Finding): boolean =>
    old.findings.some(
      (one) =>
        keyOf(one.id) === keyOf(id) &&
        reaches(one.severity, severity) &&
        (stall === undefined || one.stall !== undefined),
    );
  const gaps = new Set(old.untested.map(gapKey));
  const accepted = { isAccepted: true, isExisting: true } as const;
  return {
    ...report,
    findings: report.findings.map((one) => (existed(one) ? { ...one, ...accepted } : one)),
    untested: report.untested.map((one) =>
      one.isGap && gaps.has(gapKey(one)) ? { ...one, ...accepted } : one,
    ),
  };
}

/** Returns the seeds in which the old version may have the open results. Timing can move an error to any of `all`. */
export function seedsToCompare({ findings, untested }: Results, all: readonly number[]): readonly number[] {
  const open = findings.filter(({ isAccepted, seed }) => isAccepted !== true && seed !== undefined);
  const needsAll =
    !open.some(({ stall }) => stall === 'start' || stall === 'response') &&
    (open.some(({ severity, cause }) => severity === 'error' && cause !== 'apply-rejected') ||
      untested.some(
        ({ topic, isGap, isAccepted }) => isGap && dependsOnAllRuns(topic) && isAccepted !== true,
      ));
  const hasGap = untested.some(({ isGap, isAccepted }) => isGap && isAccepted !== true);
  return [
    ...open.map(({ seed }) => seed!),
    ...all.slice(0, needsAll ? undefined : Number(hasGap && open.length === 0)),
  ];
}

/** Reports whether any run may still close a gap of this topic. One run shows those of the others. */
export function dependsOnAllRuns(topic: Untested['topic']): boolean {
  return !['service', 'everything', 'finding'].includes(topic);
}

function gapKey({ id, text }: Untested): string {
  return keyOf(id ?? text);
}

/** A file or directory that has moved keeps its key. */
function keyOf(id: string): string {
  return id.replace(/^([\w-]+\/(?:File|Directory|Chart))\/.*\//, '$1/');
}

/** The old version worked under the same guesses, so a failure of one of its `objects` is an error. */
export function withRegressions(report: TestReport, old: Results, objects: ReadonlySet<string>): TestReport {
  const isRegression = (one: Finding): boolean =>
    isGuessedFailure(one) &&
    !old.findings.some(({ id, stall }) => id === one.id || stall === 'start') &&
    [...one.objects, ...one.services.map((name) => `Service ${name}`)].some((label) => objects.has(label));
  const findings = report.findings.map((one): Finding =>
    isRegression(one)
      ? { ...one, severity: 'error', message: `${one.message}; the old version worked` }
      : one,
  );
  return { ...report, findings };
}
