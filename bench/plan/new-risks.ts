/** Compares the losses of a row with those of the present placement. */

import type { LossRisk, NewRisk, PlanRow } from './plan-types.ts';

type Harm = Omit<NewRisk, 'before' | 'losses' | 'lossesBefore'>;
type Risks = Pick<PlanRow, 'nodeLoss' | 'zoneLoss' | 'labelLosses'>;

export function risksByLevel({ nodeLoss, zoneLoss, labelLosses }: Risks): readonly [string, LossRisk][] {
  return Object.entries({ node: nodeLoss, ...(zoneLoss && { zone: zoneLoss }), ...labelLosses });
}

/** `present` has the outcome of every seed, so that another order of the pods is not taken for a new risk. */
export function findNewRisks(row: Risks, present: readonly Risks[]): readonly NewRisk[] {
  const known = worstHarms(present);
  return Array.from(worstHarms([row]), ([key, harm]) => ({
    ...harm,
    before: known.get(key)?.count ?? 0,
    losses: countLosses(row, harm),
    lossesBefore: Math.max(...present.map((each) => countLosses(each, harm))),
  })).filter(
    (risk) => risk.count > risk.before || (risk.harm === 'unfit' && risk.losses > risk.lossesBefore),
  );
}

function countLosses(risks: Risks, { level, harm, name }: Harm): number {
  const { losses = [] } = new Map(risksByLevel(risks)).get(level) ?? {};
  return losses.filter((loss) =>
    loss[harm].some((each) => ('budget' in each ? each.budget : each.application) === name),
  ).length;
}

/** Returns the worst loss for each level, kind of harm, and application or budget. */
function worstHarms(outcomes: readonly Risks[]): ReadonlyMap<string, Harm> {
  const worst = new Map<string, Harm>();
  for (const [level, { losses }] of outcomes.flatMap(risksByLevel)) {
    for (const { domain, down, budgets, unfit } of losses) {
      const record = (harm: NewRisk['harm'], name: string, count: number): void => {
        const key = `${level} ${harm} ${name}`;
        if (count > (worst.get(key)?.count ?? 0)) worst.set(key, { level, harm, name, domain, count });
      };
      for (const { application, isSingle } of down) if (!isSingle) record('down', application, 1);
      for (const { budget, healthy, required } of budgets) record('budgets', budget, required - healthy);
      for (const [name, { length }] of Map.groupBy(unfit, ({ application }) => application))
        record('unfit', name, length);
    }
  }
  return worst;
}
