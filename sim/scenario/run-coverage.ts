import type { Checker, Violation } from '../cluster/observations.ts';
import { outcomesOf, type SimulationReport } from './report.ts';
import type { Scenario } from './scenario.ts';
import { gapText, isGap, type ItemEffect } from './effects.ts';

/** Returns the outcomes of a simulated run, and what it has not tested. */
export function coverageOf(
  checkers: readonly Checker[],
  violations: readonly Violation[],
  emptySelections: ReadonlyMap<string, string>,
  { expect, timeline, workload, manifests, guests, file }: Scenario,
  { effects, gaps }: { readonly effects: readonly ItemEffect[] | undefined; readonly gaps: Iterable<string> },
): Pick<SimulationReport, 'checkers' | 'untested' | 'effects'> {
  const outcomes = outcomesOf(checkers, violations, emptySelections);
  // A sweep relies on this order to find the item of a gap.
  const untested = [
    ...(effects ?? []).filter(isGap).map((one) => gapText(file, one)),
    ...(expect.checksEffects ? gaps : []),
  ];
  if (effects === undefined)
    for (const [name, selector] of emptySelections)
      untested.push(`${name}: ${selector} never matched an object; check it against the manifests`);
  const hasExpectation =
    expect.finally.length > 0 ||
    expect.livenessMillis !== undefined ||
    expect.hungDiskMillis !== undefined ||
    expect.faultyMinorityMillis !== undefined ||
    workload.service !== undefined ||
    timeline.some(({ trigger }) => trigger.type === 'when');
  if (!hasExpectation && !Object.values(outcomes).includes('held'))
    untested.push(
      'no check was exercised; add checks to `expect`, and a workload or objects that exercise them',
    );
  // The default checkers hold on any idle cluster.
  else if (
    !hasExpectation &&
    [
      timeline,
      manifests,
      guests,
      Object.keys(workload),
      expect.invariants,
      expect.eventually,
      expect.extensionCheckers,
    ].every(({ length }) => length === 0)
  )
    untested.push('the cluster was idle; add a workload, objects or a timeline');
  return {
    checkers: outcomes,
    ...(effects && { effects }),
    ...(violations.length === 0 && untested.length > 0 && { untested }),
  };
}
