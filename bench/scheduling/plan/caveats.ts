/** States the limits of a plan's answers. */

import type { Node } from '../../../src/api/types/node.ts';
import { listOf } from '../../../src/base/text.ts';
import { instanceTypeOf, isControlPlane, isNotReady, nameOf, priceOf, zoneOf } from './nodes.ts';
import type { PlanRow } from './plan-types.ts';

/** `nodesByRow` starts with the present nodes. */
export function nodeWarnings(nodesByRow: readonly (readonly Node[])[]): readonly string[] {
  const [present = []] = nodesByRow;
  const remaining = nodesByRow.map((nodes) => new Set(nodes.map(nameOf)));
  const unpriced = nodesByRow.flat().filter((node) => priceOf(node) === undefined);
  const about = (text: string, applies: (node: Node) => boolean | undefined): readonly string[] =>
    present.some(applies) ? [`${text}: ${listOf(present.filter(applies).map(nameOf))}`] : [];
  const types = [...new Set(unpriced.map((node) => instanceTypeOf(node) ?? nameOf(node)))];
  return [
    ...about('nodes that are not ready take no pods, and their pods count as unhealthy', isNotReady),
    ...about('cordoned nodes keep their pods, but take no others', ({ spec }) => spec.unschedulable),
    ...about('nodes without a zone label are in no zone loss', (node) => zoneOf(node) === undefined),
    ...about(
      'a row removes control-plane nodes, but does not check the control plane',
      (node) => isControlPlane(node) && remaining.some((names) => !names.has(nameOf(node))),
    ),
    ...(types.length === 0
      ? []
      : [
          `costs are unknown without a price for ${listOf(types)}: use --prices PRICE, --prices TYPE=PRICE, or price= in --shape`,
        ]),
  ];
}

export function listUntested(rows: readonly PlanRow[], seeds: readonly number[]): readonly string[] {
  const sampled = rows.find(({ nodeLoss }) => nodeLoss.rescheduled < nodeLoss.domains)?.nodeLoss;
  return [
    'actual usage (only requests count)',
    'autoscalers, quotas and admission webhooks',
    'the time to recover, quorums and the control plane',
    rows.some(({ steps }) => steps.length > 0) && 'whether new pods become ready',
    rows.some(({ addedNodes }) => addedNodes.length > 0) && 'the volume limits of new nodes',
    rows.some(({ added }) => added.length > 0) && 'LimitRanges, and the zones of the volumes of added pods',
    seeds.length === 1 && 'other orders of the pods (use --seeds 1..5)',
    sampled !== undefined &&
      `room after the loss of other nodes than the ${sampled.rescheduled} most exposed (use --node-losses ${sampled.domains})`,
  ].filter((line) => line !== false);
}
