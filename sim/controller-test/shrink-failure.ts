import type { Baseline } from './baseline.ts';
import type { Executor } from '../scenario/controller-run/executor.ts';
import { changesOf, type Plan } from '../scenario/controller-run/plan.ts';
import { symptomsOf } from '../scenario/controller-run/run-plan.ts';
import type { RunRecord } from '../scenario/controller-run/run-record.ts';
import { signatureOf, type Symptom } from '../scenario/controller-run/state/symptom.ts';

/** A run with at least one symptom. */
export interface Failure {
  readonly plan: Plan;
  readonly record: RunRecord;
  readonly symptoms: readonly Symptom[];
  /** Set if the time ran out before the plan was shrunk. */
  readonly isReduced?: false;
}

/** Each attempt to drop changes needs a fault-free run of its own. */
const changeAttemptsMax = 4;

/** Drops the faults and the changes without which the main symptom still occurs. */
export async function shrinkFailure(
  failure: Failure,
  baseline: Baseline,
  executor: Executor,
  isOver: () => boolean,
): Promise<Failure> {
  const signature = signatureOf(failure.symptoms[0]!);
  let best = withoutUnreached(failure);
  let isCutShort = false;
  const attempt = async (plan: Plan): Promise<void> => {
    isCutShort ||= isOver();
    if (isCutShort) return;
    const reference = await baseline.referenceFor(plan.changes);
    if (reference === undefined) return;
    const request = baseline.requestOf(plan, reference);
    const record = await executor.run(request);
    const symptoms = symptomsOf(record, request);
    if (symptoms[0] !== undefined && signatureOf(symptoms[0]) === signature)
      best = withoutUnreached({ plan, record, symptoms });
  };
  // A run ends at its first difference, so the latest fault is the most likely cause.
  const latest = failure.plan.faults.findLast((_, i) => !failure.record.ineffective.includes(i));
  if (latest !== undefined && best.plan.faults.length > 1) await attempt({ ...best.plan, faults: [latest] });
  for (const fault of best.plan.faults) {
    if (best.plan.faults.length > 1)
      await attempt({ ...best.plan, faults: best.plan.faults.filter((one) => one !== fault) });
  }
  // The first change creates what the others refer to, and the last one shows the symptom.
  const needed = new Set(best.plan.faults.flatMap(changesOf));
  const optional = best.plan.changes.slice(1, -1).filter((change) => !needed.has(change));
  const groups = [...(optional.length > 1 ? [optional] : []), ...optional.map((change) => [change])];
  for (const dropped of groups.slice(0, changeAttemptsMax)) {
    const changes = best.plan.changes.filter((change) => !dropped.includes(change));
    if (changes.length < best.plan.changes.length) await attempt({ ...best.plan, changes });
  }
  return isCutShort ? { ...best, isReduced: false } : best;
}

/** What comes after the end of a run has no influence on it. */
export function withoutUnreached({ plan, record, symptoms }: Failure): Failure {
  const isReached = (change: number): boolean => change <= Math.max(1, record.change);
  const faults = plan.faults.filter((fault) => changesOf(fault).every(isReached));
  return { plan: { ...plan, changes: plan.changes.filter(isReached), faults }, record, symptoms };
}
