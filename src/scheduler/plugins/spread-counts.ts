import { isEmptySelector } from '../../api/meta/label-selector.ts';
import { selectorWithKeys } from '../../api/pods/label-keys.ts';
import { matchesLabelSelector } from '../../api/meta/selector.ts';
import type { TopologySpreadConstraint } from '../../api/types/pod.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import { matchesNodeAffinity } from './node-affinity.ts';
import { hasUntoleratedTaint } from '../../api/nodes/toleration.ts';
import { podsByLabel } from './pods-by-label.ts';
import type { PlacedPod, PodIndex, NodeSnapshot } from '../state/node-snapshot.ts';

export const hostname = 'kubernetes.io/hostname';

/** One spread constraint of a pod, with the number of matching pods per domain. */
export interface Spread {
  readonly constraint: TopologySpreadConstraint;
  /** Reports whether the constraint's selector matches pods of this shape. */
  readonly matches: (shape: PodShape) => boolean;
  /** Each node's domain by slot, or -1 if the node lacks the topology label. */
  readonly domains: Int32Array;
  /** By node slot, 1 if the node's pods are counted. */
  readonly counted: Uint8Array;
  /** By domain, 1 if it has an eligible node. */
  readonly eligible: Uint8Array;
  /** Number of matching pods by domain. */
  readonly counts: Int32Array;
}

/** The per-domain counts for all spread constraints of one pod (kube: TpValueToMatchNum). */
export class SpreadCounts implements PodIndex {
  readonly namespace: string;
  readonly spreads: readonly Spread[];

  constructor(namespace: string, spreads: readonly Spread[]) {
    this.namespace = namespace;
    this.spreads = spreads;
  }

  podMoved({ shape, terminating }: PodView, { slot }: NodeView, by: 1 | -1): void {
    // Terminating pods are not counted (kubernetes#87621).
    if (terminating || shape.namespace !== this.namespace) return;
    for (const { matches, domains, counted, counts } of this.spreads) {
      if (counted[slot] === 1 && matches(shape)) counts[domains[slot]!]! += by;
    }
  }

  relevantPods(snapshot: NodeSnapshot): Iterable<PlacedPod> {
    return snapshot
      .index(podsByLabel)
      .matching(this.spreads.map(({ constraint }) => constraint.labelSelector));
  }

  /** Returns a copy with independent counts. */
  copy(): SpreadCounts {
    const spreads = this.spreads.map((spread) => ({ ...spread, counts: spread.counts.slice() }));
    return new SpreadCounts(this.namespace, spreads);
  }
}

/** Returns the empty counts for one constraint. Only nodes with all of `labelsNeeded` are eligible. */
export function spreadOf(
  shape: PodShape,
  constraint: TopologySpreadConstraint,
  labelsNeeded: readonly string[],
  snapshot: NodeSnapshot,
): Spread {
  const { topologyKey, whenUnsatisfiable, nodeAffinityPolicy, nodeTaintsPolicy } = constraint;
  const selection = [shape.nodeSelector, shape.affinity.nodeAffinity, shape.tolerations, labelsNeeded];
  const key = JSON.stringify([
    topologyKey,
    whenUnsatisfiable,
    nodeAffinityPolicy,
    nodeTaintsPolicy,
    selection,
  ]);
  const { byKey } = snapshot.index(layouts);
  const layout = byKey.get(key) ?? layoutOf(shape, constraint, labelsNeeded, snapshot);
  if (byKey.size < layoutsMax) byKey.set(key, layout);
  const counts = new Int32Array(layout.eligible.length);
  return { constraint, matches: createMatcher(constraint, shape), ...layout, counts };
}

/** The part of a spread that depends only on the nodes. Most workloads have the same, so they share it. */
type Layout = Pick<Spread, 'domains' | 'counted' | 'eligible'>;

const layoutsMax = 256;

/** It is an index so that it ends with any change of the nodes. */
const layouts = (): PodIndex & { readonly byKey: Map<string, Layout> } => ({
  byKey: new Map(),
  podMoved: () => {},
  relevantPods: () => [],
});

function layoutOf(
  shape: PodShape,
  constraint: TopologySpreadConstraint,
  labelsNeeded: readonly string[],
  snapshot: NodeSnapshot,
): Layout {
  const topology = snapshot.topology(constraint.topologyKey);
  // For the host name key, scoring counts each node's own pods regardless of eligibility (scoring.go: Score).
  const isPerNode = constraint.topologyKey === hostname && constraint.whenUnsatisfiable === 'ScheduleAnyway';
  const slots = 1 + snapshot.nodes.reduce((highest, { slot }) => Math.max(highest, slot), -1);
  const domains = new Int32Array(slots).fill(-1);
  const counted = new Uint8Array(slots);
  const domainCount = isPerNode ? slots : topology.size;
  const eligible = new Uint8Array(domainCount);
  const counts = createNodeMatcher(shape, constraint, labelsNeeded);
  for (const node of snapshot.nodes) {
    const found = topology.domainOf(node);
    if (found === -1) continue;
    const domain = isPerNode ? node.slot : found;
    domains[node.slot] = domain;
    if (!isPerNode && !counts(node)) continue;
    counted[node.slot] = 1;
    eligible[domain] = 1;
  }
  return { domains, counted, eligible };
}

/** Returns a function that reports whether a node is eligible for the constraint. */
export function createNodeMatcher(
  shape: PodShape,
  constraint: TopologySpreadConstraint,
  labelsNeeded: readonly string[],
): (node: Pick<NodeView, 'name' | 'labels' | 'taints'>) => boolean {
  const { nodeAffinityPolicy = 'Honor', nodeTaintsPolicy = 'Ignore' } = constraint;
  const selectsNodes =
    nodeAffinityPolicy !== 'Ignore' &&
    (shape.affinity.nodeAffinity !== undefined || Object.keys(shape.nodeSelector).length > 0);
  return (node) =>
    labelsNeeded.every((key) => Object.hasOwn(node.labels, key)) &&
    (!selectsNodes || matchesNodeAffinity(shape, node)) &&
    (nodeTaintsPolicy === 'Ignore' || !hasUntoleratedTaint(shape.tolerations, node.taints));
}

/** Returns a matcher that is memoized by shape, because it is called for every pod in the cluster. */
export function createMatcher(constraint: TopologySpreadConstraint, { labels }: PodShape): Spread['matches'] {
  const selector = selectorWithKeys(constraint, labels);
  // Unlike elsewhere, an empty selector matches no pods here (common.go: countPodsMatchSelector).
  if (selector === undefined || isEmptySelector({ ...selector })) return () => false;
  const cache = new WeakMap<PodShape, boolean>();
  return (shape) => {
    let matches = cache.get(shape);
    if (matches === undefined) {
      matches = matchesLabelSelector(selector, shape.labels);
      cache.set(shape, matches);
    }
    return matches;
  };
}
