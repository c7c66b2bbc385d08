import { fields, integer, bool, type Decoder } from '../config/decoders.ts';
import { nodeScoreMax, unresolvable, unschedulable, type NodeFilter, type Plugin } from '../framework.ts';
import { competingNominees, type NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import { DomainSums } from './domain-sums.ts';
import { affinityTermsOf, matchesTerm, type AffinityTerm } from './pod-affinity-terms.ts';
import { podsByLabel } from './pods-by-label.ts';
import type { PlacedPod, PodIndexMaker, PodIndex, NodeSnapshot } from '../state/node-snapshot.ts';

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
  const indexes = new WeakMap<PodShape, IndexFactories>();
  const indexesFor = (shape: PodShape): IndexFactories => {
    let factories = indexes.get(shape);
    if (factories === undefined) {
      factories = {
        counts: (snapshot) => new AffinityCounts(shape, snapshot),
        weights: (snapshot) => new AffinityWeights(shape, snapshot, hardPodAffinityWeight),
      };
      indexes.set(shape, factories);
    }
    return factories;
  };
  return {
    name: 'InterPodAffinity',
    uses: ['namespaces'],
    preFilter(pod, snapshot) {
      const { affinity, antiAffinity } = affinityTermsOf(pod.shape);
      const hasTerms = affinity.length + antiAffinity.length > 0;
      const nominees = conflictingNominees(pod, snapshot);
      if (!hasTerms && nominees.length === 0 && snapshot.index(termCounts).antiAffinity === 0)
        return undefined;
      const placed = snapshot.index(indexesFor(pod.shape).counts);
      const counts = nominees.length === 0 ? placed : placed.withNominees(nominees);
      return !hasTerms && counts.hasNoExistingAntiAffinity() ? undefined : new AffinityFilter(counts);
    },
    skipsByPod: true,
    preScore({ shape }, _, snapshot) {
      if (affinityTermsOf(shape).preferred.length === 0) {
        if (ignorePreferredTermsOfExistingPods || snapshot.index(termCounts).any === 0) return undefined;
      }
      const { sums } = snapshot.index(indexesFor(shape).weights);
      // Without a matching pod every score is 0, so nothing needs scaling.
      if (sums.isZero()) return { score: () => 0, normalize: () => {} };
      return { score: (node) => sums.total(node), normalize: normalizeToRange };
    },
  };
}

interface Nominee {
  readonly shape: PodShape;
  readonly node: NodeView;
}

/**
 * Returns the nominated pods that the pod must avoid because of its anti-affinity or theirs. kube-scheduler
 * protects at most the nominated node, so the replacement of each victim takes another node of the same domain
 * and is preempted in turn.
 */
function conflictingNominees(pod: PodView, snapshot: NodeSnapshot): readonly Nominee[] {
  if (!snapshot.isRoomMade()) return [];
  const repels = (owner: PodShape, other: PodShape): boolean =>
    affinityTermsOf(owner).antiAffinity.some((term) => matchesTerm(term, other, snapshot.objects));
  const nominees: Nominee[] = [];
  for (const node of snapshot.nodes) {
    if (node.nominated.length === 0) continue;
    for (const { shape } of competingNominees(pod, node))
      if (repels(shape, pod.shape) || repels(pod.shape, shape)) nominees.push({ shape, node });
  }
  return nominees;
}

interface IndexFactories {
  readonly counts: PodIndexMaker<AffinityCounts>;
  readonly weights: PodIndexMaker<AffinityWeights>;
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
  readonly readsOnlyPods = true;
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
  readonly affinity: readonly string[];
  readonly antiAffinity: readonly string[];
  readonly existingAntiAffinity: readonly string[];
}

/** Counts, per domain, the existing pods that affect a pod's required affinity and anti-affinity. */
class AffinityCounts implements PodIndex {
  readonly shape: PodShape;
  readonly #snapshot: NodeSnapshot;
  readonly #relations: WeakMap<PodShape, Relation>;
  /** Pods that match all terms of the pod's affinity. */
  readonly affinity: DomainSums;
  /** Pods that match a term of its anti-affinity. */
  readonly antiAffinity: DomainSums;
  /** Pods with an anti-affinity term that the pod matches. */
  readonly existingAntiAffinity: DomainSums;

  constructor(shape: PodShape, snapshot: NodeSnapshot, of?: AffinityCounts) {
    this.shape = shape;
    this.#snapshot = snapshot;
    this.#relations = of === undefined ? new WeakMap() : of.#relations;
    this.affinity = of?.affinity.copy() ?? new DomainSums(snapshot);
    this.antiAffinity = of?.antiAffinity.copy() ?? new DomainSums(snapshot);
    this.existingAntiAffinity = of?.existingAntiAffinity.copy() ?? new DomainSums(snapshot);
  }

  podMoved({ shape }: PodView, node: NodeView, by: 1 | -1): void {
    const relation = this.#relationTo(shape);
    for (const key of relation.affinity) this.affinity.add(key, node, by);
    this.#countAntiAffinity(relation, node, by);
  }

  relevantPods(snapshot: NodeSnapshot): Iterable<PlacedPod> {
    return snapshot.index(podsByLabel).relatedByAffinity(this.shape);
  }

  /** Returns a copy that counts the nominees for anti-affinity. They may never run, so they satisfy no affinity. */
  withNominees(nominees: readonly Nominee[]): AffinityCounts {
    const copy = this.copy();
    for (const { shape, node } of nominees) copy.#countAntiAffinity(this.#relationTo(shape), node, 1);
    return copy;
  }

  #countAntiAffinity({ antiAffinity, existingAntiAffinity }: Relation, node: NodeView, by: 1 | -1): void {
    for (const key of antiAffinity) this.antiAffinity.add(key, node, by);
    for (const key of existingAntiAffinity) this.existingAntiAffinity.add(key, node, by);
  }

  hasNoExistingAntiAffinity(): boolean {
    return this.existingAntiAffinity.isZero();
  }

  copy(): AffinityCounts {
    return new AffinityCounts(this.shape, this.#snapshot, this);
  }

  /** Reports whether the pod matches its own affinity terms. */
  matchesItself(): boolean {
    return this.#relationTo(this.shape).affinity.length > 0;
  }

  #relationTo(other: PodShape): Relation {
    let relation = this.#relations.get(other);
    if (relation === undefined) {
      const { objects } = this.#snapshot;
      const own = affinityTermsOf(this.shape);
      const keysOf = (terms: readonly AffinityTerm[], of: PodShape): string[] =>
        terms.filter((term) => matchesTerm(term, of, objects)).map(({ topologyKey }) => topologyKey);
      const affinityKeys = keysOf(own.affinity, other);
      relation = {
        affinity: affinityKeys.length === own.affinity.length ? affinityKeys : [],
        antiAffinity: keysOf(own.antiAffinity, other),
        existingAntiAffinity: keysOf(affinityTermsOf(other).antiAffinity, this.shape),
      };
      this.#relations.set(other, relation);
    }
    return relation;
  }
}

class AffinityFilter implements NodeFilter {
  #counts: AffinityCounts;
  #isCopy = false;

  constructor(counts: AffinityCounts) {
    this.#counts = counts;
  }

  filter(node: NodeView): ReturnType<Required<NodeFilter>['filter']> {
    const { shape, antiAffinity: antiAffinityCounts, existingAntiAffinity } = this.#counts;
    const { affinity, antiAffinity } = affinityTermsOf(shape);
    if (affinity.length > 0 && !this.#satisfiesAffinity(affinity, node)) return affinityMismatch;
    for (const { topologyKey } of antiAffinity)
      if (antiAffinityCounts.at(topologyKey, node) > 0) return antiAffinityMismatch;
    return existingAntiAffinity.total(node) > 0 ? existingAntiAffinityMismatch : undefined;
  }

  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void {
    if (!this.#isCopy) this.#counts = this.#counts.copy();
    this.#isCopy = true;
    this.#counts.podMoved(pod, node, by);
  }

  #satisfiesAffinity(affinity: readonly AffinityTerm[], node: NodeView): boolean {
    const { affinity: affinityCounts } = this.#counts;
    let podsExist = true;
    for (const { topologyKey } of affinity) {
      if (!Object.hasOwn(node.labels, topologyKey)) return false;
      if (affinityCounts.at(topologyKey, node) <= 0) podsExist = false;
    }
    // Allow the first of a group of pods with affinity to each other, which has nothing to match yet.
    return podsExist || (this.#counts.matchesItself() && affinityCounts.isZero());
  }
}

/** Sums the affinity weights per domain, from the pod's own preferences and those of existing pods. */
class AffinityWeights implements PodIndex {
  readonly #shape: PodShape;
  readonly #snapshot: NodeSnapshot;
  readonly #hardPodAffinityWeight: number;
  readonly #termWeights = new WeakMap<PodShape, readonly { key: string; weight: number }[]>();
  readonly sums: DomainSums;

  constructor(shape: PodShape, snapshot: NodeSnapshot, hardPodAffinityWeight: number) {
    this.#shape = shape;
    this.#snapshot = snapshot;
    this.#hardPodAffinityWeight = hardPodAffinityWeight;
    this.sums = new DomainSums(snapshot);
  }

  podMoved({ shape }: PodView, node: NodeView, by: 1 | -1): void {
    let termWeights = this.#termWeights.get(shape);
    if (termWeights === undefined) {
      termWeights = this.#termWeightsOf(shape);
      this.#termWeights.set(shape, termWeights);
    }
    for (const { key, weight } of termWeights) this.sums.add(key, node, by * weight);
  }

  relevantPods(snapshot: NodeSnapshot): Iterable<PlacedPod> {
    return snapshot.index(podsByLabel).relatedByAffinity(this.#shape);
  }

  #termWeightsOf(other: PodShape): { key: string; weight: number }[] {
    const { objects } = this.#snapshot;
    const existingTerms = affinityTermsOf(other);
    return [
      ...affinityTermsOf(this.#shape).preferred.filter((term) => matchesTerm(term, other, objects)),
      ...existingTerms.preferred.filter((term) => matchesTerm(term, this.#shape, objects)),
      ...existingTerms.affinity
        .filter((term) => matchesTerm(term, this.#shape, objects))
        .map((term) => ({ ...term, weight: this.#hardPodAffinityWeight })),
    ].map(({ topologyKey, weight }) => ({ key: topologyKey, weight }));
  }
}
