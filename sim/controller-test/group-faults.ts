/**
 * Groups systematic faults into runs. The state is compared after every change, so one run can test a fault in
 * each of them. Only faults of one type share a run, because a restart could repair what a missed event has broken,
 * and a skipped change could be the one that reveals the effect of a crash.
 */

import { isEarlyDeletion, type Fault } from '../scenario/controller-run/plan.ts';

/** Each restart takes about a fifth of the time of a run, and lengthens the shrinking of a finding. */
const restartsPerRunMax = 5;

/** `faults` are in order of priority. The types take turns, and the faults of a run are in order of time. */
export function groupFaults(faults: readonly Fault[]): readonly (readonly Fault[])[] {
  const byType = new Map<string, Fault[][]>();
  for (const fault of faults) {
    const type = `${fault.fault} ${skipsChange(fault)} ${isEarlyDeletion(fault)}`;
    const runs = byType.getOrInsert(type, []);
    const run = runs.find((others) => fits(fault, others));
    if (run === undefined) runs.push([fault]);
    else run.push(fault);
  }
  return [...byType.values()]
    .flatMap((runs) => runs.map((run, turn) => ({ run, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ run }) => run.toSorted((a, b) => startOf(a) - startOf(b)));
}

function fits(fault: Fault, others: readonly Fault[]): boolean {
  if (isEarlyDeletion(fault)) return false;
  if (fault.fault === 'stale') return others.length < restartsPerRunMax;
  return others.every(({ change }) => Math.abs(change - fault.change) > Number(skipsChange(fault)));
}

/** Reports whether the fault makes the next change before this one has settled, and so affects both. */
export function skipsChange(fault: Fault): boolean {
  return fault.fault === 'interrupt' || (fault.fault === 'hide' && fault.event === undefined);
}

function startOf(fault: Fault): number {
  return fault.fault === 'stale' ? fault.restart : fault.change;
}
