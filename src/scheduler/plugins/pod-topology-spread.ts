import { checkSpreadConstraints } from '../../api/pods/scheduling.ts';
import type { TopologySpreadConstraint } from '../../api/types/pod.ts';
import { fields, list, oneOf, struct, type Decoder } from '../config/decoders.ts';
import {
  nodeScoreMax,
  unresolvable,
  unschedulable,
  type NodeFilter,
  type NodeScorer,
  type Plugin,
  type Verdict,
} from '../framework.ts';
import type { NodeSnapshot } from '../state/node-snapshot.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import { hostname, SpreadCounts, type Spread } from './spread-counts.ts';
import { SpreadRules } from './spread-rules.ts';

export interface PodTopologySpreadArgs {
  /** Constraints for pods that define none. Their selector is derived from the pod's Services and owner. */
  readonly defaultConstraints?: readonly TopologySpreadConstraint[];
  /** `System` uses the Kubernetes defaults instead of `defaultConstraints`. */
  readonly defaultingType?: 'System' | 'List';
}

export const podTopologySpreadArgs: Decoder<PodTopologySpreadArgs> = fields({
  defaultConstraints: list(
    struct<TopologySpreadConstraint>('v1.TopologySpreadConstraint', (constraint, field, errors) => {
      checkSpreadConstraints([constraint], field, errors);
      // The selector is derived from each pod's Services and owner.
      if ('labelSelector' in constraint)
        errors.forbidden(
          `${field}.labelSelector`,
          'constraint must not define a selector, as they deduced for each pod',
        );
    }),
  ),
  defaultingType: oneOf('System', 'List'),
});

const systemDefaults: readonly TopologySpreadConstraint[] = [
  { topologyKey: hostname, maxSkew: 3, whenUnsatisfiable: 'ScheduleAnyway' },
  { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 5, whenUnsatisfiable: 'ScheduleAnyway' },
];

const skewExceeded = unschedulable("node(s) didn't match pod topology spread constraints");
const missingLabel = unresolvable(
  "node(s) didn't match pod topology spread constraints (missing required label)",
);

/** Spreads matching pods evenly across topology domains, such as zones, racks or hosts. */
export function podTopologySpread({
  defaultConstraints = [],
  defaultingType = 'System',
}: PodTopologySpreadArgs = {}): Plugin {
  const rules =
    defaultingType === 'System'
      ? // Nodes without a zone label must still be spread by host name.
        new SpreadRules(systemDefaults, { needAllLabels: false })
      : new SpreadRules(defaultConstraints, { needAllLabels: true });
  return {
    name: 'PodTopologySpread',
    uses: ['services', 'owners'],
    preFilter({ shape }, snapshot) {
      const { hard } = rules.of(shape, snapshot.objects);
      return hard === undefined
        ? undefined
        : new SpreadFilter(shape, withoutAbsentDomains(snapshot.index(hard), snapshot));
    },
    skipsByPod: true,
    preScore({ shape }, feasible, snapshot) {
      const { soft, labelsNeeded } = rules.of(shape, snapshot.objects);
      return soft === undefined ? undefined : new SpreadScorer(snapshot.index(soft), labelsNeeded, feasible);
    },
  };
}

function withoutAbsentDomains(counts: SpreadCounts, { nodes, isAbsent }: NodeSnapshot): SpreadCounts {
  if (isAbsent === undefined) return counts;
  const spreads = counts.spreads.map((spread) => {
    const eligible = new Uint8Array(spread.eligible.length);
    for (const node of nodes)
      if (spread.counted[node.slot] === 1 && !isAbsent(node)) eligible[spread.domains[node.slot]!] = 1;
    return { ...spread, eligible };
  });
  return new SpreadCounts(counts.namespace, spreads);
}

/** Rejects nodes whose domain would exceed the least populated domain by more than `maxSkew` pods. */
class SpreadFilter implements NodeFilter {
  readonly #shape: PodShape;
  #counts: SpreadCounts;
  #isCopy = false;
  /** Per constraint, the highest pod count at which a domain can still accept this pod. */
  #countLimits: readonly number[];

  constructor(shape: PodShape, counts: SpreadCounts) {
    this.#shape = shape;
    this.#counts = counts;
    this.#countLimits = limitsOf(counts, shape);
  }

  filter({ slot }: NodeView): Verdict {
    const { spreads } = this.#counts;
    for (let i = 0; i < spreads.length; i++) {
      const { domains, counts } = spreads[i]!;
      const domain = domains[slot]!;
      if (domain === -1) return missingLabel;
      if (counts[domain]! > this.#countLimits[i]!) return skewExceeded;
    }
    return undefined;
  }

  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void {
    if (!this.#isCopy) this.#counts = this.#counts.copy();
    this.#isCopy = true;
    this.#counts.podMoved(pod, node, by);
    this.#countLimits = limitsOf(this.#counts, this.#shape);
  }
}

function limitsOf({ spreads }: SpreadCounts, shape: PodShape): readonly number[] {
  return spreads.map(({ constraint: { maxSkew, minDomains = 1 }, matches, eligible, counts }) => {
    let minCount = Infinity;
    let domains = 0;
    for (let domain = 0; domain < counts.length; domain++) {
      if (eligible[domain] === 0) continue;
      domains++;
      if (counts[domain]! < minCount) minCount = counts[domain]!;
    }
    // With fewer than `minDomains` domains, the missing ones count as empty.
    if (domains < minDomains) minCount = 0;
    return minCount + maxSkew - (matches(shape) ? 1 : 0);
  });
}

/**
 * Prefers domains with fewer pods. A constraint with many domains has more weight, because each has few pods
 * (scoring.go).
 */
class SpreadScorer implements NodeScorer {
  readonly #counts: SpreadCounts;
  /** Whether a feasible node lacks a topology label that it needs, and so scores 0. */
  readonly #ignoresNodes: boolean;
  /** One weight per constraint. */
  readonly #weights: readonly number[];

  constructor(counts: SpreadCounts, labelsNeeded: readonly string[], feasible: readonly NodeView[]) {
    this.#counts = counts;
    const lacksLabel = (node: NodeView): boolean => !hasAllDomains(counts, node);
    this.#ignoresNodes = labelsNeeded.length > 0 && feasible.some(lacksLabel);
    const scored = this.#ignoresNodes ? feasible.filter((node) => !lacksLabel(node)) : feasible;
    this.#weights = counts.spreads.map((spread) => {
      const size = spread.constraint.topologyKey === hostname ? scored.length : countDomains(spread, scored);
      return Math.log(size + 2);
    });
  }

  score(node: NodeView): number {
    if (this.#isIgnored(node)) return 0;
    const { spreads } = this.#counts;
    let score = 0;
    for (let i = 0; i < spreads.length; i++) {
      const { constraint, domains, counts } = spreads[i]!;
      const domain = domains[node.slot]!;
      if (domain !== -1) score += counts[domain]! * this.#weights[i]! + (constraint.maxSkew - 1);
    }
    return Math.round(score);
  }

  normalize(scores: Float64Array, nodes: readonly NodeView[]): void {
    let min = Infinity;
    let max = 0;
    for (let i = 0; i < scores.length; i++) {
      if (this.#isIgnored(nodes[i]!)) continue;
      if (scores[i]! < min) min = scores[i]!;
      if (scores[i]! > max) max = scores[i]!;
    }
    for (let i = 0; i < scores.length; i++) {
      if (this.#isIgnored(nodes[i]!)) scores[i] = 0;
      else scores[i] = max === 0 ? nodeScoreMax : Math.trunc((nodeScoreMax * (max + min - scores[i]!)) / max);
    }
  }

  #isIgnored(node: NodeView): boolean {
    return this.#ignoresNodes && !hasAllDomains(this.#counts, node);
  }
}

function hasAllDomains({ spreads }: SpreadCounts, { slot }: NodeView): boolean {
  for (let i = 0; i < spreads.length; i++) if (spreads[i]!.domains[slot] === -1) return false;
  return true;
}

/** Nodes without the label count as one more domain. */
function countDomains({ domains, counts }: Spread, nodes: readonly NodeView[]): number {
  const isSeen = new Uint8Array(counts.length + 1);
  let count = 0;
  for (let i = 0; i < nodes.length; i++) {
    const index = domains[nodes[i]!.slot]! + 1;
    count += 1 - isSeen[index]!;
    isSeen[index] = 1;
  }
  return count;
}
