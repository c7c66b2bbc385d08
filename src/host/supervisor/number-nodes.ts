import { equalJson } from '../../api/formats/json.ts';
import type { NodeTemplate, PlannedNode } from './cluster-definition.ts';

const zoneLabel = 'topology.kubernetes.io/zone';

export const plainNode: NodeTemplate = { labels: {}, taints: [], capacity: {} };

/** From the best match of an existing node and a template to the worst. */
const matchers: readonly ((node: NodeTemplate, template: NodeTemplate) => boolean)[] = [
  (a, b) => equalJson([a.labels, a.taints, a.capacity], [b.labels, b.taints, b.capacity]),
  (a, b) => equalJson(a.labels, b.labels),
  (a, b) => a.labels[zoneLabel] === b.labels[zoneLabel],
  () => true,
];

/**
 * Returns a node for each template, in the order of their numbers. A node has its volumes, so it stays in its group when
 * other groups grow or shrink. A new node gets the lowest number that is free.
 */
export function numberNodes(
  templates: readonly NodeTemplate[],
  existing: readonly PlannedNode[],
): readonly PlannedNode[] {
  const numbers: (number | undefined)[] = templates.map(() => undefined);
  const isFree = (number: number): boolean => !numbers.includes(number);
  for (const matches of matchers) {
    for (const [i, template] of templates.entries())
      numbers[i] ??= existing.find((node) => isFree(node.number) && matches(node, template))?.number;
  }
  let next = 1;
  for (const i of templates.keys()) {
    while (!isFree(next)) next++;
    numbers[i] ??= next;
  }
  return templates
    .map((template, i) => ({ ...template, number: numbers[i]! }))
    .toSorted((a, b) => a.number - b.number);
}
