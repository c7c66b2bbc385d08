import type { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Labels } from '../meta/selector.ts';
import type { LabelSelector, SelectorRequirement } from '../types/meta.ts';
import type { PodAffinityTerm } from '../types/pod.ts';

/**
 * `matchLabelKeys` and `mismatchLabelKeys` select pods whose label values equal, or differ from, those of the
 * term's own pod (KEP-3243, KEP-3633).
 */

type Term = Pick<PodAffinityTerm, 'labelSelector' | 'matchLabelKeys' | 'mismatchLabelKeys'>;

/** Returns the selector of a term with a requirement added for each of its keys that `labels` has. */
export function selectorWithKeys(term: Term, labels: Labels): LabelSelector | undefined {
  const { labelSelector, matchLabelKeys = [], mismatchLabelKeys = [] } = term;
  const requirements = (keys: readonly string[], operator: 'In' | 'NotIn'): SelectorRequirement[] =>
    keys
      .filter((key) => Object.hasOwn(labels, key))
      .map((key) => ({ key, operator, values: [labels[key]!] }));
  const added = [...requirements(matchLabelKeys, 'In'), ...requirements(mismatchLabelKeys, 'NotIn')];
  if (labelSelector === undefined || added.length === 0) return labelSelector;
  return { ...labelSelector, matchExpressions: [...(labelSelector.matchExpressions ?? []), ...added] };
}

/** The paths of the terms in a pod. A list along a path stands for each of its items. */
const termPaths = [
  ['spec', 'topologySpreadConstraints'],
  ...['podAffinity', 'podAntiAffinity'].flatMap((side) => [
    ['spec', 'affinity', side, 'requiredDuringSchedulingIgnoredDuringExecution'],
    ['spec', 'affinity', side, 'preferredDuringSchedulingIgnoredDuringExecution', 'podAffinityTerm'],
  ]),
];

/**
 * Merges the label keys of every term into its selector. kube-scheduler relies on this, and does not read the
 * keys of affinity terms.
 */
export function withKeysInSelectors(pod: JsonMap): JsonMap {
  const { affinity, topologySpreadConstraints } = mapOf(pod['spec']);
  if (affinity === undefined && topologySpreadConstraints === undefined) return pod;
  const labels = mapOf(mapOf(pod['metadata'])['labels']) as Labels;
  const merged = (value: unknown, path: readonly string[]): unknown => {
    if (Array.isArray(value)) return value.map((item) => merged(item, path));
    const holder = mapOf(value);
    const [step = 'labelSelector', ...rest] = path;
    if (holder[step] === undefined) return value;
    return {
      ...holder,
      [step]: path.length === 0 ? selectorWithKeys(holder, labels) : merged(holder[step], rest),
    };
  };
  return mapOf(termPaths.reduce(merged, pod));
}

/**
 * The keys have already been merged into the selector, so a duplicate means that the client also put the key
 * there.
 */
export function checkKeysOnce(
  keys: readonly unknown[],
  selector: unknown,
  path: string,
  errors: FieldErrors,
): void {
  const seen = new Set(Object.keys(mapOf(mapOf(selector)['matchLabels'])));
  const indexes = new Map(keys.map((key, index) => [key, index] as const).toReversed());
  for (const item of listOf(mapOf(selector)['matchExpressions'])) {
    const key = textOf(mapOf(item)['key']);
    const index = indexes.get(key);
    if (index !== undefined && seen.has(key))
      errors.invalid(`${path}[${index}]`, 'exists in both matchLabelKeys and labelSelector', key);
    seen.add(key);
  }
}
