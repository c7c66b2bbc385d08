import { isEmptySelector } from '../../api/meta/label-selector.ts';
import { selectorWithKeys } from '../../api/pods/label-keys.ts';
import { matchesLabelSelector } from '../../api/meta/selector.ts';
import type { TopologySpreadConstraint } from '../../api/types/pod.ts';
import type { NodeSnapshot, NodeView } from '../state/node-view.ts';
import type { PodIndex } from '../state/pod-indexes.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import { matchesNodeAffinity } from './node-affinity.ts';
import { hasUntoleratedTaint } from '../../api/nodes/toleration.ts';

export const hostname = 'kubernetes.io/hostname';

/** One constraint of a pod, and how many of the pods that it is about are in each domain. */
export interface Spread {
  readonly constraint: TopologySpreadConstraint;
  /** Whether it is about pods of this shape. */
  readonly isAbout: (shape: PodShape) => boolean;
  /** By the node's slot; -1: it has no such label. */
  readonly domains: Int32Array;
  /** By the node's slot: 1 if the pods on it count. */
  readonly counted: Uint8Array;
  /** By domain: 1 if a node in it counts. */
  readonly eligible: Uint8Array;
  /** By domain. */
  readonly counts: Int32Array;
}

/** How pods are spread that the constraints of one pod are about (kube: TpValueToMatchNum). */
export class SpreadCounts implements PodIndex {
  readonly namespace: string;
  readonly spreads: readonly Spread[];

  constructor(namespace: string, spreads: readonly Spread[]) {
    this.namespace = namespace;
    this.spreads = spreads;
  }

  podMoved({ shape, terminating }: PodView, { slot }: NodeView, by: 1 | -1): void {
    // Who is on his way out is as good as gone (kubernetes#87621).
    if (terminating || shape.namespace !== this.namespace) return;
    for (const { isAbout, domains, counted, counts } of this.spreads) {
      if (counted[slot] === 1 && isAbout(shape)) counts[domains[slot]!]! += by;
    }
  }

  /** With counts of its own. */
  copy(): SpreadCounts {
    const spreads = this.spreads.map((spread) => ({ ...spread, counts: spread.counts.slice() }));
    return new SpreadCounts(this.namespace, spreads);
  }
}

/** A constraint of pods of this shape, with no pod counted yet. Nodes count that have all labels in `labelsNeeded`. */
export function spreadOf(
  shape: PodShape,
  constraint: TopologySpreadConstraint,
  labelsNeeded: readonly string[],
  snapshot: NodeSnapshot,
): Spread {
  const { nodeAffinityPolicy = 'Honor', nodeTaintsPolicy = 'Ignore' } = constraint;
  const topology = snapshot.topology(constraint.topologyKey);
  // Scores look at the node's own pods there, whoever may come to the node (scoring.go: Score).
  const isPerNode = constraint.topologyKey === hostname && constraint.whenUnsatisfiable === 'ScheduleAnyway';
  const slots = 1 + snapshot.nodes.reduce((highest, { slot }) => Math.max(highest, slot), -1);
  const domains = new Int32Array(slots).fill(-1);
  const counted = new Uint8Array(slots);
  const domainCount = isPerNode ? slots : topology.size;
  const eligible = new Uint8Array(domainCount);
  const counts = (node: NodeView): boolean =>
    labelsNeeded.every((key) => Object.hasOwn(node.labels, key)) &&
    (nodeAffinityPolicy === 'Ignore' || matchesNodeAffinity(shape, node)) &&
    (nodeTaintsPolicy === 'Ignore' || !hasUntoleratedTaint(shape.tolerations, node.taints));
  for (const node of snapshot.nodes) {
    const found = topology.domainOf(node);
    if (found === -1) continue;
    const domain = isPerNode ? node.slot : found;
    domains[node.slot] = domain;
    if (!isPerNode && !counts(node)) continue;
    counted[node.slot] = 1;
    eligible[domain] = 1;
  }
  return {
    constraint,
    isAbout: selectionBy(constraint, shape),
    domains,
    counted,
    eligible,
    counts: new Int32Array(domainCount),
  };
}

/** Asked for every pod in the cluster, so each shape is matched once. */
function selectionBy(constraint: TopologySpreadConstraint, { labels }: PodShape): Spread['isAbout'] {
  const selector = selectorWithKeys(constraint, labels);
  // Here, and nowhere else, an empty selector selects nobody (common.go: countPodsMatchSelector).
  if (selector === undefined || isEmptySelector({ ...selector })) return () => false;
  const known = new WeakMap<PodShape, boolean>();
  return (shape) => {
    let isAbout = known.get(shape);
    if (isAbout === undefined) {
      isAbout = matchesLabelSelector(selector, shape.labels);
      known.set(shape, isAbout);
    }
    return isAbout;
  };
}
