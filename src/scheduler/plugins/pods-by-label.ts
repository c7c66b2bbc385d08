import type { LabelSelector } from '../../api/types/meta.ts';
import type { PlacedPod, PodIndex } from '../state/node-snapshot.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import { affinityTermsOf } from './pod-affinity-terms.ts';

/** Labels are written as `key=value`. This one stands for a label that every pod has. */
const anyLabel = '';
const keysByShape = new WeakMap<PodShape, readonly string[]>();

/** The placed pods of one shape, by uid. */
type PodGroup = Map<string, PlacedPod>;

/** Finds the few pods that a selector or an affinity term can concern, so that a new index need not visit all. */
class PodsByLabel implements PodIndex {
  readonly readsOnlyPods = true;
  readonly #byShape = new Map<PodShape, PodGroup>();
  readonly #byKey = new Map<string, Set<PodGroup>>();

  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void {
    const group = this.#byShape.get(pod.shape) ?? this.#addGroup(pod.shape);
    if (by === 1) group.set(pod.uid, { pod, node });
    else group.delete(pod.uid);
    if (group.size === 0) this.#removeGroup(pod.shape, group);
  }

  /** Returns a superset of the pods that match any of the selectors, each once. */
  matching(selectors: readonly (LabelSelector | undefined)[]): Iterable<PlacedPod> {
    return this.#podsWith(selectors.flatMap((selector) => this.#rarestLabels(selector)));
  }

  /** Returns a superset of the pods that an affinity term of the shape matches, or whose terms match the shape. */
  relatedByAffinity(shape: PodShape): Iterable<PlacedPod> {
    const wanted = termSelectorsOf(shape).flatMap((selector) => this.#rarestLabels(selector));
    return this.#podsWith([...wanted, ...labelsOf(shape).map(termKey)]);
  }

  #rarestLabels(selector: LabelSelector | undefined): readonly string[] {
    const count = (labels: readonly string[]): number =>
      labels.reduce((sum, label) => sum + (this.#byKey.get(label)?.size ?? 0), 0);
    return requirementsOf(selector).reduce((a, b) => (count(b) < count(a) ? b : a));
  }

  *#podsWith(keys: readonly string[]): Generator<PlacedPod> {
    for (const group of new Set(keys.flatMap((key) => [...(this.#byKey.get(key) ?? [])])))
      yield* group.values();
  }

  #addGroup(shape: PodShape): PodGroup {
    const group: PodGroup = new Map();
    this.#byShape.set(shape, group);
    for (const key of keysOf(shape))
      this.#byKey.getOrInsertComputed(key, () => new Set<PodGroup>()).add(group);
    return group;
  }

  #removeGroup(shape: PodShape, group: PodGroup): void {
    this.#byShape.delete(shape);
    for (const key of keysOf(shape)) {
      const groups = this.#byKey.get(key);
      groups?.delete(group);
      if (groups?.size === 0) this.#byKey.delete(key);
    }
  }
}

export const podsByLabel = (): PodsByLabel => new PodsByLabel();

/** A shape is found by its own labels, and by those that its affinity terms require. */
function keysOf(shape: PodShape): readonly string[] {
  return keysByShape.getOrInsertComputed(shape, () => {
    const required = termSelectorsOf(shape).flatMap((selector) => requirementsOf(selector).at(-1)!);
    return [...labelsOf(shape), ...required.map(termKey)];
  });
}

function termKey(label: string): string {
  return `term ${label}`;
}

export function labelsOf({ labels }: PodShape): readonly string[] {
  return [anyLabel, ...Object.entries(labels).map(([key, value]) => `${key}=${value}`)];
}

function termSelectorsOf(shape: PodShape): readonly (LabelSelector | undefined)[] {
  const { affinity, antiAffinity, preferred } = affinityTermsOf(shape);
  return [...affinity, ...antiAffinity, ...preferred].map(({ selector }) => selector);
}

/** Returns lists of labels. A matching pod has at least one label of each list. */
export function requirementsOf({
  matchLabels = {},
  matchExpressions = [],
}: LabelSelector = {}): readonly (readonly string[])[] {
  return [
    [anyLabel],
    ...matchExpressions
      .filter(({ operator }) => operator === 'In')
      .map(({ key, values = [] }) => values.map((value) => `${key}=${value}`)),
    ...Object.entries(matchLabels).map(([key, value]) => [`${key}=${value}`]),
  ];
}
