import {
  matchesRequiredNodeAffinity,
  matchesNodeSelector,
  matchesNodeTerm,
} from '../../api/nodes/node-selector.ts';
import type { NodeAffinity } from '../../api/types/node.ts';
import { checkAffinity } from '../../api/pods/affinity.ts';
import { fields, struct, type Decoder } from '../config/decoders.ts';
import { unresolvable, type Plugin } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import { normalizeToMax } from './normalize.ts';

export interface NodeAffinityArgs {
  /** Holds for every pod, besides what the pod says itself. */
  readonly addedAffinity?: NodeAffinity;
}

export const nodeAffinityArgs: Decoder<NodeAffinityArgs> = fields({
  addedAffinity: struct<NodeAffinity>('v1.NodeAffinity', (nodeAffinity, field, errors) =>
    checkAffinity({ nodeAffinity }, field, errors),
  ),
});

const unmatched = unresolvable("node(s) didn't match Pod's node affinity/selector");
const unmatchedAdded = unresolvable("node(s) didn't match scheduler-enforced node affinity");
const conflicting = unresolvable('pod affinity terms conflict');

/** nodeSelector and node affinity: required terms filter, preferred terms score by the sum of their weights. */
export function nodeAffinity({ addedAffinity = {} }: NodeAffinityArgs = {}): Plugin {
  return {
    name: 'NodeAffinity',
    preFilter({ shape }) {
      const names = namesRequired(shape.affinity.nodeAffinity);
      if (names === undefined) return undefined;
      return names.size === 0 ? { everywhere: conflicting } : { nodeNames: names };
    },
    filter(pod, node) {
      if (!matchesRequiredNodeAffinity(addedAffinity, node)) return unmatchedAdded;
      return matchesNodeAffinity(pod, node) ? undefined : unmatched;
    },
    score: (pod, node) => preference(addedAffinity, node) + preference(pod.affinity.nodeAffinity, node),
    normalize: normalizeToMax,
  };
}

/** Whether the pod's nodeSelector and required node affinity let it onto the node. */
export function matchesNodeAffinity(pod: PodShape, node: NodeView): boolean {
  return (
    matchesNodeSelector(pod.nodeSelector, node) &&
    matchesRequiredNodeAffinity(pod.affinity.nodeAffinity, node)
  );
}

/** Sum of the weights of the preferred terms that match. */
function preference(affinity: NodeAffinity | undefined, node: NodeView): number {
  let sum = 0;
  for (const { weight, preference: term } of affinity?.preferredDuringSchedulingIgnoredDuringExecution ??
    []) {
    if (matchesNodeTerm(term, node)) sum += weight;
  }
  return sum;
}

/**
 * The nodes that the terms name, if each names some: pods of a DaemonSet are for one node, and no other need be
 * looked at.
 */
function namesRequired(affinity: NodeAffinity | undefined): ReadonlySet<string> | undefined {
  const terms = affinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  if (terms === undefined || terms.length === 0) return undefined;
  const names = new Set<string>();
  for (const { matchFields = [] } of terms) {
    const [first, ...others] = matchFields.filter(
      ({ key, operator }) => key === 'metadata.name' && operator === 'In',
    );
    if (first === undefined) return undefined;
    for (const name of first.values ?? []) {
      if (others.every(({ values = [] }) => values.includes(name))) names.add(name);
    }
  }
  return names;
}
