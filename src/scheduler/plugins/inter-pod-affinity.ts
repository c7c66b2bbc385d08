import { fields, integer, bool, type Decoder } from '../config/decoders.ts';
import { nodeScoreMax, unresolvable, unschedulable, type NodeFilter, type Plugin } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import { DomainSums } from './domain-sums.ts';
import { affinityTermsOf, matchesTerm, type AffinityTerm } from './pod-affinity-terms.ts';
import type { PodIndexMaker, PodIndex, NodeSnapshot } from '../state/node-snapshot.ts';

export interface InterPodAffinityArgs {
  /** Scoring weight, from 0 to 100, of an existing pod's required affinity to the incoming pod. */
  readonly hardPodAffinityWeight?: number;
  /** Ignores the preferred terms of existing pods if the incoming pod has no preferred terms. */
  readonly ignorePreferredTermsOfExistingPods?: boolean;
}

export const interPodAffinityArgs: Decoder<InterPodAffinityArgs> = fields({
  hardPodAffinityWeight: integer(0, 100),
  ignorePreferredTermsOfExistingPods: bool,
});

const affinityMismatch = unresolvable("node(s) didn't match pod affinity rules");
const antiAffinityMismatch = unschedulable("node(s) didn't match pod anti-affinity rules");
const existingAntiAffinityMismatch = unschedulable(
  "node(s) didn't satisfy existing pods anti-affinity rules",
);

/** Applies inter-pod affinity and anti-affinity, both the incoming pod's and those of existing pods. */
export function interPodAffinity({
  hardPodAffinityWeight = 1,
  ignorePreferredTermsOfExistingPods = false,
}: InterPodAffinityArgs = {}): Plugin {
  const indexes = new WeakMap<PodShape, IndexMakers>();
  const indexesFor = (shape: PodShape): IndexMakers => {
    let makers = indexes.get(shape);
    if (makers === undefined) {
      makers = {
        neighbours: (snapshot) => new AffinityCounts(shape, snapshot),
        attraction: (snapshot) => new AffinityWeights(shape, snapshot, hardPodAffinityWeight),
      };
      indexes.set(shape, makers);
    }
    return makers;
  };
  return {
    name: 'InterPodAffinity',
    uses: ['namespaces'],
    preFilter({ shape }, snapshot) {
      const { affinity, antiAffinity } = affinityTermsOf(shape);
      const hasTerms = affinity.length + antiAffinity.length > 0;
      if (!hasTerms && snapshot.index(termCounts).antiAffinity === 0) return undefined;
      const neighbours = snapshot.index(indexesFor(shape).neighbours);
      return !hasTerms && neighbours.isAlone() ? undefined : new AffinityFilter(neighbours);
    },
    preScore({ shape }, _, snapshot) {
      if (affinityTermsOf(shape).preferred.length === 0) {
        if (ignorePreferredTermsOfExistingPods || snapshot.index(termCounts).any === 0) return undefined;
      }
      const { sums } = snapshot.index(indexesFor(shape).attraction);
      return { score: (node) => sums.total(node), normalize: normalizeToRange };
    },
  };
}

interface IndexMakers {
  readonly neighbours: PodIndexMaker<AffinityCounts>;
  readonly attraction: PodIndexMaker<AffinityWeights>;
}

/** Scales the scores linearly so that the lowest is 0 and the highest 100. Equal scores all become 0. */
function normalizeToRange(scores: Float64Array): void {
  let min = Infinity;
  let max = -Infinity;
  for (const score of scores) {
    if (score < min) min = score;
    if (score > max) max = score;
  }
  const range = max - min;
  for (let i = 0; i < scores.length; i++) {
    // Keep this order of operations, because rounding in the last bit affects the truncation.
    scores[i] = range === 0 ? 0 : Math.trunc(nodeScoreMax * ((scores[i]! - min) / range));
  }
}

/** Counts the pods that have affinity terms. Most clusters have few, so most pods can skip this plugin. */
class TermCounts implements PodIndex {
  any = 0;
  antiAffinity = 0;

  podMoved({ shape }: PodView, _: NodeView, by: 1 | -1): void {
    const { affinity, antiAffinity, preferred } = affinityTermsOf(shape);
    if (affinity.length + antiAffinity.length + preferred.length > 0) this.any += by;
    if (antiAffinity.length > 0) this.antiAffinity += by;
  }
}

const termCounts = (): TermCounts => new TermCounts();

/** The topology keys through which pods of another shape affect a pod, one per matching term. */
interface Relation {
  readonly wanted: readonly string[];
  readonly unwanted: readonly string[];
  readonly rejecting: readonly string[];
}

/** Counts, per domain, the existing pods that affect a pod's required affinity and anti-affinity. */
class AffinityCounts implements PodIndex {
  readonly shape: PodShape;
  readonly #snapshot: NodeSnapshot;
  readonly #relations: WeakMap<PodShape, Relation>;
  /** Pods that match all terms of the pod's affinity. */
  readonly wanted: DomainSums;
  /** Pods that match a term of its anti-affinity. */
  readonly unwanted: DomainSums;
  /** Pods with an anti-affinity term that the pod matches. */
  readonly rejecting: DomainSums;

  constructor(shape: PodShape, snapshot: NodeSnapshot, of?: AffinityCounts) {
    this.shape = shape;
    this.#snapshot = snapshot;
    this.#relations = of === undefined ? new WeakMap() : of.#relations;
    this.wanted = of?.wanted.copy() ?? new DomainSums(snapshot);
    this.unwanted = of?.unwanted.copy() ?? new DomainSums(snapshot);
    this.rejecting = of?.rejecting.copy() ?? new DomainSums(snapshot);
  }

  podMoved({ shape }: PodView, node: NodeView, by: 1 | -1): void {
    const { wanted, unwanted, rejecting } = this.#relationTo(shape);
    for (const key of wanted) this.wanted.add(key, node, by);
    for (const key of unwanted) this.unwanted.add(key, node, by);
    for (const key of rejecting) this.rejecting.add(key, node, by);
  }

  isAlone(): boolean {
    return this.rejecting.isZero();
  }

  copy(): AffinityCounts {
    return new AffinityCounts(this.shape, this.#snapshot, this);
  }

  /** Reports whether the pod matches its own affinity terms. */
  matchesItself(): boolean {
    return this.#relationTo(this.shape).wanted.length > 0;
  }

  #relationTo(other: PodShape): Relation {
    let relation = this.#relations.get(other);
    if (relation === undefined) {
      const { objects } = this.#snapshot;
      const own = affinityTermsOf(this.shape);
      const keysOf = (terms: readonly AffinityTerm[], of: PodShape): string[] =>
        terms.filter((term) => matchesTerm(term, of, objects)).map(({ topologyKey }) => topologyKey);
      const wanted = keysOf(own.affinity, other);
      relation = {
        wanted: wanted.length === own.affinity.length ? wanted : [],
        unwanted: keysOf(own.antiAffinity, other),
        rejecting: keysOf(affinityTermsOf(other).antiAffinity, this.shape),
      };
      this.#relations.set(other, relation);
    }
    return relation;
  }
}

class AffinityFilter implements NodeFilter {
  #neighbours: AffinityCounts;
  #isCopy = false;

  constructor(neighbours: AffinityCounts) {
    this.#neighbours = neighbours;
  }

  filter(node: NodeView): ReturnType<Required<NodeFilter>['filter']> {
    const { shape, unwanted, rejecting } = this.#neighbours;
    const { affinity, antiAffinity } = affinityTermsOf(shape);
    if (affinity.length > 0 && !this.#isNearWanted(affinity, node)) return affinityMismatch;
    for (const { topologyKey } of antiAffinity)
      if (unwanted.at(topologyKey, node) > 0) return antiAffinityMismatch;
    return rejecting.total(node) > 0 ? existingAntiAffinityMismatch : undefined;
  }

  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void {
    if (!this.#isCopy) this.#neighbours = this.#neighbours.copy();
    this.#isCopy = true;
    this.#neighbours.podMoved(pod, node, by);
  }

  #isNearWanted(affinity: readonly AffinityTerm[], node: NodeView): boolean {
    const { wanted } = this.#neighbours;
    let isNear = true;
    for (const { topologyKey } of affinity) {
      if (!Object.hasOwn(node.labels, topologyKey)) return false;
      if (wanted.at(topologyKey, node) <= 0) isNear = false;
    }
    // Allow the first of a group of pods with affinity to each other, which has nothing to match yet.
    return isNear || (this.#neighbours.matchesItself() && wanted.isZero());
  }
}

/** Sums the affinity weights per domain, from the pod's own preferences and those of existing pods. */
class AffinityWeights implements PodIndex {
  readonly #shape: PodShape;
  readonly #snapshot: NodeSnapshot;
  readonly #hardPodAffinityWeight: number;
  readonly #pulls = new WeakMap<PodShape, readonly { key: string; weight: number }[]>();
  readonly sums: DomainSums;

  constructor(shape: PodShape, snapshot: NodeSnapshot, hardPodAffinityWeight: number) {
    this.#shape = shape;
    this.#snapshot = snapshot;
    this.#hardPodAffinityWeight = hardPodAffinityWeight;
    this.sums = new DomainSums(snapshot);
  }

  podMoved({ shape }: PodView, node: NodeView, by: 1 | -1): void {
    let pulls = this.#pulls.get(shape);
    if (pulls === undefined) {
      pulls = this.#pullsOf(shape);
      this.#pulls.set(shape, pulls);
    }
    for (const { key, weight } of pulls) this.sums.add(key, node, by * weight);
  }

  #pullsOf(other: PodShape): { key: string; weight: number }[] {
    const { objects } = this.#snapshot;
    const theirs = affinityTermsOf(other);
    return [
      ...affinityTermsOf(this.#shape).preferred.filter((term) => matchesTerm(term, other, objects)),
      ...theirs.preferred.filter((term) => matchesTerm(term, this.#shape, objects)),
      ...theirs.affinity
        .filter((term) => matchesTerm(term, this.#shape, objects))
        .map((term) => ({ ...term, weight: this.#hardPodAffinityWeight })),
    ].map(({ topologyKey, weight }) => ({ key: topologyKey, weight }));
  }
}
