import type { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Labels } from '../meta/selector.ts';
import type { LabelSelector, SelectorRequirement } from '../types/meta.ts';
import type { PodAffinityTerm } from '../types/pod.ts';

/** `matchLabelKeys` and `mismatchLabelKeys`: a term selects pods that have the same value as its own pod, or another (KEP-3243, KEP-3633). */

type Term = Pick<PodAffinityTerm, 'labelSelector' | 'matchLabelKeys' | 'mismatchLabelKeys'>;

/** The selector of a term, with a requirement for each of its keys that is among `labels`. */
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

/** Where a pod has terms; lists on the way are gone through. */
const termPaths = [
  ['spec', 'topologySpreadConstraints'],
  ...['podAffinity', 'podAntiAffinity'].flatMap((side) => [
    ['spec', 'affinity', side, 'requiredDuringSchedulingIgnoredDuringExecution'],
    ['spec', 'affinity', side, 'preferredDuringSchedulingIgnoredDuringExecution', 'podAffinityTerm'],
  ]),
];

/** A new pod with those selectors in all its terms: kube-scheduler counts on that, and does not read the keys of affinities. */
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

/** The keys were made part of the selector before: twice there means that the client named them too. */
export function checkKeysOnce(
  keys: readonly unknown[],
  selector: unknown,
  path: string,
  errors: FieldErrors,
): void {
  const seen = new Set(Object.keys(mapOf(mapOf(selector)['matchLabels'])));
  for (const item of listOf(mapOf(selector)['matchExpressions'])) {
    const key = textOf(mapOf(item)['key']);
    const index = keys.indexOf(key);
    if (index >= 0 && seen.has(key))
      errors.invalid(`${path}[${index}]`, 'exists in both matchLabelKeys and labelSelector', key);
    seen.add(key);
  }
}
