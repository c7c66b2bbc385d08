import { matchesLabelSelector } from '../../api/meta/selector.ts';
import type { LabelSelector } from '../../api/types/meta.ts';
import type { PodAffinity, PodAffinityTerm } from '../../api/types/pod.ts';
import type { ClusterObjects } from '../state/cluster-objects.ts';
import type { PodShape } from '../state/pod-view.ts';

/** A pod affinity term, with its namespaces resolved against the pod that owns it. */
export interface AffinityTerm {
  readonly topologyKey: string;
  readonly namespaces: readonly string[];
  readonly namespaceSelector: LabelSelector | undefined;
  /** The selector of the matching pods. If undefined, no pod matches. */
  readonly selector: LabelSelector | undefined;
}

export interface WeightedTerm extends AffinityTerm {
  /** The term's weight, which is negative for anti-affinity. */
  readonly weight: number;
}

export interface AffinityTerms {
  readonly affinity: readonly AffinityTerm[];
  readonly antiAffinity: readonly AffinityTerm[];
  readonly preferred: readonly WeightedTerm[];
}

const none: AffinityTerms = { affinity: [], antiAffinity: [], preferred: [] };
const termsOfShape = new WeakMap<PodShape, AffinityTerms>();

export function affinityTermsOf(shape: PodShape): AffinityTerms {
  const { podAffinity, podAntiAffinity } = shape.affinity;
  if (podAffinity === undefined && podAntiAffinity === undefined) return none;
  let terms = termsOfShape.get(shape);
  if (terms === undefined) {
    const required = (affinity: PodAffinity = {}): AffinityTerm[] =>
      (affinity.requiredDuringSchedulingIgnoredDuringExecution ?? []).map((term) => termOf(term, shape));
    const preferred = (affinity: PodAffinity = {}, sign: 1 | -1): WeightedTerm[] =>
      (affinity.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ weight, podAffinityTerm }) => ({
        ...termOf(podAffinityTerm, shape),
        weight: sign * weight,
      }));
    terms = {
      affinity: required(podAffinity),
      antiAffinity: required(podAntiAffinity),
      preferred: [...preferred(podAffinity, 1), ...preferred(podAntiAffinity, -1)],
    };
    termsOfShape.set(shape, terms);
  }
  return terms;
}

/** Reports whether the term matches pods of this shape. */
export function matchesTerm(
  { namespaces, namespaceSelector, selector }: AffinityTerm,
  { namespace, labels }: PodShape,
  objects: ClusterObjects,
): boolean {
  return (
    selector !== undefined &&
    (namespaces.includes(namespace) ||
      (namespaceSelector !== undefined &&
        matchesLabelSelector(namespaceSelector, objects.namespaces.get(namespace)))) &&
    matchesLabelSelector(selector, labels)
  );
}

function termOf(term: PodAffinityTerm, { namespace }: PodShape): AffinityTerm {
  const { topologyKey, namespaces = [], namespaceSelector } = term;
  return {
    topologyKey,
    // Without namespaces or a namespace selector, the term applies to the pod's own namespace.
    namespaces: namespaces.length === 0 && namespaceSelector === undefined ? [namespace] : namespaces,
    namespaceSelector,
    selector: term.labelSelector,
  };
}
