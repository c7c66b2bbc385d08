/** The row of `--cheapest`: one change that qualifies with every seed. */

import type { Node } from '../../../../src/api/types/node.ts';
import { listOf } from '../../../../src/base/text.ts';
import { usageError } from '../../../../src/host/options.ts';
import { withRun } from '../arrange.ts';
import { carryOut } from '../carry-out.ts';
import type { Alternative, Offer } from '../changes.ts';
import type { Inventory } from '../inventory.ts';
import { nameOf, priceOf } from '../nodes.ts';
import { createEstimator, newNodes, nodesMax } from '../reshape.ts';
import { assessLosses, domainsOf } from '../risk.ts';
import type { Shape } from '../shape-nodes.ts';
import { tolerating, type Goal } from './check.ts';
import { findKept } from './kept.ts';
import { checkChange, findRoute } from './route.ts';
import { Search } from './search.ts';

/** @throws UserError (exit code 2) */
export function findCheapest(
  present: Alternative,
  offer: Offer,
  level: string,
  seeds: readonly number[],
): Alternative {
  const { inventory, shapes } = offer;
  const offered = [...offer.nodes, ...shapes.flatMap((shape) => enoughNodes(inventory, shape))];
  checkOffer(offered, level);
  const source = { inventory, policy: present.policy };
  const { pods, nodes } = withRun(source, seeds[0]!, (run) => findKept(run, offered));
  const fixed = offer.fixed.map((node) => [node, 'not selected by --replace'] as const);
  const goal: Goal = {
    inventory,
    level,
    seeds,
    kept: { pods, nodes: new Map([...nodes, ...fixed]) },
    tolerated: new Map(findDownToday(present, level).map((name) => [`down ${name}`, 1])),
    withRun: (seed, use) => withRun(source, seed, use),
  };
  const largest = findRoute(goal, offered, 'all');
  const start = largest.obstacles.length === 0 ? largest : (new Search(goal, offered).findAny() ?? largest);
  // One zonal volume can disqualify every cluster, so search for the cheapest one without further obstacles.
  const search = new Search(tolerating(goal, start.obstacles), offered);
  const lowerBound = search.relaxation.lowerBound();
  const { change } = search.improve(start);
  const obstacles = start.obstacles.length === 0 ? [] : checkChange(goal, change, 'all').obstacles.flat();
  const buysNodes = change.nodes.some((node) => !inventory.nodes.includes(node));
  return {
    ...source,
    name: `cheapest ${level}`,
    kind: 'cheapest',
    inherited: buysNodes ? [...new Set(shapes.flatMap(({ inherited }) => inherited))] : [],
    cheapest: {
      survive: level,
      lowerBound,
      obstacles: [
        ...new Map(obstacles.map((each) => [`${each.kind} ${each.pod ?? each.application}`, each])).values(),
      ],
      keptNodes: Array.from(goal.kept.nodes, ([node, reason]) => ({ node: nameOf(node), reason })),
    },
    arrange: (run) => carryOut(run, change),
  };
}

/** Unless the shape has a number, each zone could hold all pods on half-empty nodes, or each replica on its own. */
function enoughNodes(inventory: Inventory, shape: Shape): readonly Node[] {
  const estimate = createEstimator({ inventory }, shape.nodeAt(0));
  const forRoom = Math.ceil(2 * estimate(inventory.pods.filter((pod) => estimate([pod]) <= 1)));
  const perZone = 1 + Math.max(forRoom, ...Array.from(inventory.replicas.values(), ({ length }) => length));
  return newNodes(shape, 0, shape.count ?? Math.min(nodesMax, perZone * shape.zones));
}

function checkOffer(offered: readonly Node[], level: string): void {
  if (offered.length === 0)
    throw usageError('--cheapest has no nodes to choose from: drain fewer, or give a --shape');
  const unpriced = offered.filter((node) => priceOf(node) === undefined).map(nameOf);
  if (unpriced.length > 0)
    throw usageError(
      `--cheapest has no price for ${listOf(unpriced, 3)}: use --prices, and price= in each shape; --prices 1 finds the fewest nodes`,
    );
  if (level !== 'none' && domainsOf(offered, level).size === 0)
    throw usageError(
      `invalid --survive ${JSON.stringify(level)}: no node has such a label; expected none, node, zone, LABEL or LABEL=VALUE`,
    );
}

/** Returns the applications that such a loss takes down now. */
function findDownToday(present: Alternative, level: string): readonly string[] {
  const { losses } = withRun(present, 1, (run) => assessLosses(run, present.arrange(run), level, 0));
  return losses.flatMap(({ down }) => down.map(({ application }) => application));
}
