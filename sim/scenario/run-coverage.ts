import type { Checker, Violation } from '../cluster/observations.ts';
import type { BoundResult } from '../checks/metrics/check-bounds.ts';
import { exec } from './actions/exec.ts';
import { outcomesOf, type RunDifference, type SimulationReport } from './report.ts';
import type { Scenario } from './scenario.ts';
import type { ItemEffect } from './effects.ts';
import { acceptances, itemGaps, openGapFields } from './gaps.ts';
import { createGap, essential, essentialNote, isGapAccepted, type Gap } from '../manifests/gap.ts';

/** Returns the outcomes of a simulated run, and what it has not tested. An accepted gap is only a difference. */
export function coverageOf(
  checkers: readonly Checker[],
  violations: readonly Violation[],
  emptySelections: ReadonlyMap<string, string>,
  { expect, timeline, workload, manifests, guests, file }: Scenario,
  {
    effects,
    bounds = [],
    gaps,
    differences = [],
  }: {
    readonly effects: readonly ItemEffect[] | undefined;
    readonly bounds?: readonly BoundResult[];
    readonly gaps: readonly Gap[];
    readonly differences?: readonly RunDifference[];
  },
): Pick<SimulationReport, 'checkers' | 'bounds' | 'untested' | 'gaps' | 'effects' | 'differences'> {
  const ofBounds = [...Map.groupBy(bounds, ({ name }) => name)].map(([name, results]) => ({
    name,
    exercised: results.every(({ outcome }) => outcome === 'held'),
  }));
  const outcomes = outcomesOf([...checkers, ...ofBounds], violations, emptySelections);
  const ofItems = itemGaps(file, effects ?? []);
  // The text of a report relies on the gaps of the items being first.
  const all = [...ofItems.values(), ...(expect.checksEffects ? gaps : [])];
  const idle = (subject: string, remedy: string): Gap => createGap({ subject, remedy, isIdle: true });
  if (effects === undefined)
    for (const [name, selector] of emptySelections)
      all.push(idle(`${name}: ${selector} never matched an object`, 'check it against the manifests'));
  const hasExpectation =
    expect.finally.length > 0 ||
    expect.livenessMillis !== undefined ||
    expect.hungDiskMillis !== undefined ||
    expect.faultyMinorityMillis !== undefined ||
    (workload.service ?? workload.set ?? workload.register) !== undefined ||
    timeline.some(({ action }) => action === exec) ||
    timeline.some(({ trigger }) => trigger.type === 'when');
  if (!hasExpectation && !Object.values(outcomes).includes('held'))
    all.push(
      essential(
        idle(
          'no check was exercised',
          'add checks to `expect`, and a workload or objects that exercise them',
        ),
      ),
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
    all.push(essential(idle('the cluster was idle', 'add a workload, objects or a timeline')));
  const reported = [...differences, ...acceptances(all, expect.accept)];
  const withAcceptance = (item: ItemEffect): ItemEffect => {
    const gap = ofItems.get(item);
    if (gap?.isEssential === true) return { ...item, reason: `${item.reason} ${essentialNote}` };
    return gap !== undefined && isGapAccepted(gap, expect.accept) ? { ...item, isOptional: true } : item;
  };
  return {
    ...(reported.length > 0 && { differences: reported }),
    checkers: outcomes,
    ...(bounds.length > 0 && { bounds }),
    ...(effects && { effects: effects.map(withAcceptance) }),
    ...(violations.length === 0 && openGapFields(all, expect.accept)),
  };
}
