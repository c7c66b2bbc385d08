import { must } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Plugin } from '../framework.ts';
import type { PodShape } from '../state/pod-view.ts';
import { CachingEvaluator, NodeResults, type PluginGroup } from './caching-evaluator.ts';
import { DirectEvaluator, type NodeEvaluator } from './node-evaluator.ts';

/** Capacity of each LRU cache. */
const cachedMax = defineLimit('scheduler.cached-evaluators', 256, [1, 4]);
/** Maximum number of keys tracked as seen once. */
const seenOnceMax = defineLimit('scheduler.seen-shapes', 10_000, [1, 4]);

/** An LRU cache that creates a value only at the second request, because many pods are one of a kind. */
class RepeatCache<K, V> {
  /** Most recently used last. */
  readonly #values = new Map<K, V>();
  readonly #seenOnce = new Set<K>();

  get(key: K, create: () => V): V | undefined {
    let value = this.#values.get(key);
    if (value !== undefined) {
      this.#values.delete(key);
    } else if (this.#seenOnce.delete(key)) {
      value = create();
      if (this.#values.size >= cachedMax.value) this.#values.delete(must(this.#values.keys().next().value));
    } else {
      if (this.#seenOnce.size >= seenOnceMax.value) this.#seenOnce.clear();
      this.#seenOnce.add(key);
      return undefined;
    }
    this.#values.set(key, value);
    return value;
  }
}

/** Provides each shape's evaluator. Shapes share the results of plugins to which they look the same. */
export class Evaluators {
  readonly #all: PluginGroup;
  readonly #ofSpec: PluginGroup;
  readonly #ofPods: PluginGroup;
  readonly #columns: readonly number[];
  /** Whether every plugin of `#ofPods` reads only the resources of a shape. */
  readonly #sharesByResources: boolean;
  readonly #keys = new WeakMap<PodShape, { readonly spec: string; readonly resources: string }>();
  readonly #byShape = new RepeatCache<PodShape, NodeEvaluator>();
  readonly #bySpec = new RepeatCache<string, NodeResults>();
  readonly #byResources = new RepeatCache<string, NodeResults>();

  constructor(all: PluginGroup) {
    const { filters, scorers } = all;
    // The first rejection is reported, so only leading filters can run ahead of the others.
    const firstOther = filters.findIndex((plugin) => !readsSpec(plugin));
    const leading = firstOther < 0 ? filters.length : firstOther;
    const ofSpec = {
      filters: filters.slice(0, leading),
      scorers: scorers.filter(({ plugin }) => readsSpec(plugin)),
    };
    const ofPods = {
      filters: filters.slice(leading),
      scorers: scorers.filter(({ plugin }) => !readsSpec(plugin)),
    };
    this.#all = all;
    this.#ofSpec = ofSpec;
    this.#ofPods = ofPods;
    this.#columns = scorers.map((scorer) =>
      readsSpec(scorer.plugin) ? ofSpec.scorers.indexOf(scorer) : ~ofPods.scorers.indexOf(scorer),
    );
    const others: readonly Plugin[] = [...ofPods.filters, ...ofPods.scorers.map(({ plugin }) => plugin)];
    this.#sharesByResources = others.every(({ reads }) => reads === 'resources');
  }

  of(shape: PodShape): NodeEvaluator {
    const cached = this.#byShape.get(shape, () => {
      const [ofSpec = new NodeResults(shape, this.#ofSpec), ofPods = new NodeResults(shape, this.#ofPods)] =
        this.#sharedResults(shape);
      return new CachingEvaluator(ofSpec, ofPods, this.#columns);
    });
    if (cached !== undefined) return cached;
    const [ofSpec, ofPods] = this.#sharedResults(shape);
    return ofSpec === undefined || ofPods === undefined
      ? new DirectEvaluator(shape, this.#all.filters, this.#all.scorers)
      : new CachingEvaluator(ofSpec, ofPods, this.#columns);
  }

  #sharedResults(shape: PodShape): readonly (NodeResults | undefined)[] {
    const keys = this.#keys.getOrInsertComputed(shape, () => {
      const { nodeSelector, affinity, tolerations, requests, scoredRequests, gpu, hostPorts, disks } = shape;
      return {
        spec: JSON.stringify([nodeSelector, affinity.nodeAffinity, tolerations]),
        resources: JSON.stringify([requests, scoredRequests, gpu, hostPorts, disks]),
      };
    });
    return [
      this.#bySpec.get(keys.spec, () => new NodeResults(shape, this.#ofSpec)),
      this.#sharesByResources
        ? this.#byResources.get(keys.resources, () => new NodeResults(shape, this.#ofPods))
        : undefined,
    ];
  }
}

function readsSpec({ reads }: Plugin): boolean {
  return reads === 'node-spec';
}
