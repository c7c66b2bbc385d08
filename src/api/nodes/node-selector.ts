import type { Labels } from '../meta/selector.ts';
import type { SelectorRequirement } from '../types/meta.ts';
import type { NodeAffinity, NodeSelectorTerm } from '../types/node.ts';

/** The parts of a node that nodeSelector and node affinity match on (component-helpers' nodeaffinity). */

export interface NodeIdentity {
  readonly name: string;
  readonly labels: Labels;
}

/** Reports whether the node has every label in `nodeSelector`. */
export function matchesNodeSelector(nodeSelector: Labels, node: NodeIdentity): boolean {
  for (const key in nodeSelector) {
    if (labelOf(node, key) !== nodeSelector[key]) return false;
  }
  return true;
}

/** Reports whether the node satisfies the required node affinity: at least one term must match. */
export function matchesRequiredNodeAffinity(affinity: NodeAffinity | undefined, node: NodeIdentity): boolean {
  const required = affinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return required === undefined || required.nodeSelectorTerms.some((term) => matchesNodeTerm(term, node));
}

/** Reports whether all requirements of a term hold. An empty term matches no node. */
export function matchesNodeTerm(
  { matchExpressions = [], matchFields = [] }: NodeSelectorTerm,
  node: NodeIdentity,
): boolean {
  if (matchExpressions.length + matchFields.length === 0) return false;
  return (
    matchExpressions.every((requirement) => holds(requirement, labelOf(node, requirement.key))) &&
    matchFields.every((requirement) => requirement.key === 'metadata.name' && holds(requirement, node.name))
  );
}

function labelOf(node: NodeIdentity, key: string): string | undefined {
  // A label key can be the name of an inherited property, such as "constructor".
  return Object.hasOwn(node.labels, key) ? node.labels[key] : undefined;
}

function holds({ operator, values = [] }: SelectorRequirement, value: string | undefined): boolean {
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
    case 'Gt':
    case 'Lt': {
      const [bound] = values;
      if (values.length !== 1 || !isInteger(value) || !isInteger(bound)) return false;
      return operator === 'Gt' ? BigInt(value) > BigInt(bound) : BigInt(value) < BigInt(bound);
    }
  }
}

function isInteger(text: string | undefined): text is string {
  return text !== undefined && /^-?\d+$/.test(text);
}
