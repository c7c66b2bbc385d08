/** The sentences that only the row of `--cheapest` has. */

import { listOf } from '../../../src/base/text.ts';
import { risksByLevel } from '../new-risks.ts';
import type { Obstacle, PlanRow, RulePrice } from '../plan-types.ts';
import type { Detail } from '../../scheduling/report/page.ts';
import { counted } from '../../scheduling/report/tables.ts';

const obstacleLabels: Readonly<Record<Obstacle['kind'], string>> = {
  blocked: 'Cannot evict',
  pending: 'No room for',
  template: 'No room for the next pods of',
  stopped: 'It stops',
  down: 'A loss takes down',
  'no-room': 'No room after a loss for',
  overload: 'Too much',
  rollout: 'A rollout stalls for',
  restart: 'After a restart of all Deployments, no room for',
};

const subjectOf = ({ pod, application }: Obstacle): string => pod ?? application;

/** `answer` describes the change. It is returned as it is for other rows. */
export function withCheapestVerdict(row: PlanRow, answer: string): string {
  const { cheapest, metrics } = row;
  if (cheapest === undefined) return answer;
  const { survive, lowerBound, obstacles, unknown } = cheapest;
  const cost = metrics.cost!.max;
  const above = lowerBound > 0 ? `${(100 * (cost / lowerBound - 1)).toFixed(1)}% above` : 'above';
  const bound = `${cost > lowerBound ? above : 'at'} the lower bound of ${lowerBound.toFixed(2)}`;
  const loss = survive.includes('=') ? survive : `any one ${survive}`;
  const down = findStillDown(row, survive, obstacles);
  const unreplaced = survive === 'none' ? [] : row.unreplaced.map(({ application }) => application);
  const doubt =
    (unreplaced.length === 0
      ? ''
      : ` Lost pods of ${listOf(unreplaced, 3)} are not replaced while the lost Node object exists.`) +
    doubtSentences(cheapest);
  const caveat =
    down.length === 0
      ? ''
      : ` The loss of ${survive.includes('=') ? survive : `one ${survive}`} can still take down ${listOf(down, 3)}, as it can now: spread those replicas.`;
  if (obstacles.length === 0)
    return `${answer} Every pod${unknown.length === 0 ? '' : ' that the plan can check'} has room${survive === 'none' ? '' : `, even after the loss of ${loss}`}.${doubt}${caveat} The cost is ${bound}.`;
  const names = listOf([...new Set(obstacles.map(subjectOf))], 3);
  return `No cluster was found that qualifies, because of ${names}. This is the cheapest that otherwise does, ${bound}. ${answer}${doubt}${caveat}`;
}

function doubtSentences({ doubts, unknown, survive }: NonNullable<PlanRow['cheapest']>): string {
  const having = (nodes: 'keptNodes' | 'drainedNodes'): readonly string[] =>
    unknown.filter((name) => doubts.some((each) => each.subject === name && each[nodes].length > 0));
  const [staying, moved] = [having('keptNodes'), having('drainedNodes')];
  const cause = 'the plan does not know where else those pods can run';
  const other = staying.some((name) => moved.includes(name)) ? 'other ' : '';
  return [
    moved.length > 0 && ` --drain moves pods of ${listOf(moved, 3)}, although ${cause}.`,
    staying.length > 0 &&
      ` The ${other}nodes of ${listOf(staying, 3)} stay, because ${cause}${survive === 'none' ? '' : ', even after a loss'}.`,
  ]
    .filter(Boolean)
    .join('');
}

/** Returns the arguments that settle all doubts of the row. */
export function vouchArguments({ cheapest }: PlanRow): readonly string[] {
  return [...new Set(cheapest?.doubts.map(({ vouch }) => vouch))].flatMap((vouch) => ['--vouch', vouch]);
}

/** Returns the replicated applications that the search did not protect, because the present cluster does not. */
function findStillDown(row: PlanRow, survive: string, obstacles: readonly Obstacle[]): readonly string[] {
  const { losses = [] } = new Map(risksByLevel(row)).get(survive) ?? {};
  const replicated = losses.flatMap(({ down }) => down).filter(({ isSingle }) => !isSingle);
  return [...new Set(replicated.map(({ application }) => application))].filter(
    (name) => !obstacles.some(({ kind, application }) => kind === 'down' && application === name),
  );
}

function describePrice({ remedies, cost, nodes }: RulePrice, { metrics }: PlanRow): Detail {
  return {
    text: `${(metrics.cost!.max - cost).toFixed(2)} an hour: the cluster needs ${counted(nodes, 'node')} for ${cost.toFixed(2)} if you`,
    children: remedies.map(({ remedy, subjects }) => ({ text: remedy, items: subjects })),
  };
}

export function cheapestDetails(row: PlanRow): readonly Detail[] {
  if (row.cheapest === undefined) return [];
  const { obstacles, existing, keptNodes, rulePrices, confirmedSeeds, doubts } = row.cheapest;
  const describe = (text: string, items: readonly string[], reason: string): Detail => ({
    text,
    items,
    reason: reason.replace(/\.$/, ''),
  });
  const byCause = (all: readonly Obstacle[]): readonly Detail[] =>
    Array.from(
      Map.groupBy(all, ({ kind, reason }) => kind + reason.replaceAll(/\d+/g, '')).values(),
      (group) => describe(obstacleLabels[group[0]!.kind], group.map(subjectOf), group[0]!.reason),
    );
  const lists = [
    { text: 'What prevents it, even with all offered nodes:', children: byCause(obstacles) },
    { text: 'What can fail now, and still can:', children: byCause(existing) },
    {
      text: 'What rules cost, found by planning again without them:',
      children: rulePrices.map((each) => describePrice(each, row)),
    },
    {
      text: 'Doubts, which you can settle after checking that the pods can run on other nodes:',
      children: Array.from(
        Map.groupBy(doubts, ({ vouch, reason }) => `${vouch} ${reason}`).values(),
        (group) =>
          describe(
            `--vouch ${group[0]!.vouch} for`,
            group.map(({ subject }) => subject),
            group[0]!.reason,
          ),
      ),
    },
    {
      text: 'Nodes that the search may not remove:',
      children: Array.from(
        Map.groupBy(keptNodes, ({ reason }) => reason),
        ([reason, group]) =>
          describe(
            'Keep',
            group.map(({ node }) => node),
            reason,
          ),
      ),
    },
  ].filter(({ children }) => children.length > 0);
  return [{ text: `Confirmed with ${confirmedSeeds.length} seeds that the search did not use.` }, ...lists];
}
