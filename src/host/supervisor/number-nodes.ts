import { equalJson } from '../../api/formats/json.ts';
import type { NodeTemplate, PlannedNode } from './cluster-definition.ts';

const zoneLabel = 'topology.kubernetes.io/zone';

export const plainNode: NodeTemplate = { labels: {}, taints: [], capacity: {} };

type Matcher = (node: NodeTemplate, template: NodeTemplate) => boolean;

/** These recognize any node, from the best match to the worst. Without labels, only the taints identify one. */
const sameNode: readonly Matcher[] = [
  (a, b) => equalJson([a.labels, a.taints, a.capacity], [b.labels, b.taints, b.capacity]),
  (a, b) => equalJson([a.labels, a.taints], [b.labels, b.taints]),
  (a, b) => equalJson(a.labels, b.labels) && Object.keys(a.labels).length > 0,
];

/** These recognize a present node whose group was edited. No edit moves a node from one zone to another. */
const editedNode: readonly Matcher[] = [
  (a, b) => a.labels[zoneLabel] === b.labels[zoneLabel],
  (a, b) => a.labels[zoneLabel] === undefined || b.labels[zoneLabel] === undefined,
];

/**
 * Returns a node for each template, in the order of their numbers. A node has its volumes, so it stays in its group when
 * other groups grow or shrink, and a removed node returns only to its group. A new node gets the lowest unused number.
 */
export function numberNodes(
  templates: readonly NodeTemplate[],
  present: readonly PlannedNode[],
  removed: readonly PlannedNode[],
): readonly PlannedNode[] {
  const numbers: (number | undefined)[] = templates.map(() => undefined);
  const isFree = (number: number): boolean => !numbers.includes(number);
  const assign = (matchers: readonly Matcher[], candidates: readonly PlannedNode[]): void => {
    for (const matches of matchers) {
      for (const [i, template] of templates.entries())
        numbers[i] ??= candidates.find((node) => isFree(node.number) && matches(node, template))?.number;
    }
  };
  const known = [...present, ...removed];
  assign(sameNode, known);
  assign(editedNode, present);
  let next = 1;
  for (const i of templates.keys()) {
    while (!isFree(next) || known.some(({ number }) => number === next)) next++;
    numbers[i] ??= next;
  }
  return templates
    .map((template, i) => ({ ...template, number: numbers[i]! }))
    .toSorted((a, b) => a.number - b.number);
}
