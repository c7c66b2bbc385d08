import type { TopologySpreadConstraint } from '../../api/types/pod.ts';
import type { ClusterObjects } from '../state/cluster-objects.ts';
import type { PodShape } from '../state/pod-view.ts';
import { defaultSelectorOf } from './default-selector.ts';
import { SpreadCounts, spreadOf } from './spread-counts.ts';
import type { PodIndexMaker } from '../state/node-snapshot.ts';

/** The indexes for a pod's hard and soft constraints. Each is undefined if the pod has none of that kind. */
export interface PodRules {
  readonly hard: PodIndexMaker<SpreadCounts> | undefined;
  readonly soft: PodIndexMaker<SpreadCounts> | undefined;
  /** Nodes that lack one of these labels score 0. */
  readonly labelsNeeded: readonly string[];
}

interface CachedRules {
  readonly rules: PodRules;
  /** The cluster objects' generation when the default selector was derived, and that selector as JSON. */
  readonly generation: number;
  readonly selector: string;
}

/** Resolves a pod's own or default spread constraints, memoized by shape. */
export class SpreadRules {
  readonly #defaults: readonly TopologySpreadConstraint[];
  readonly #needAllLabels: boolean;
  readonly #own = new WeakMap<PodShape, PodRules>();
  readonly #defaulted = new WeakMap<PodShape, CachedRules>();

  /** With `needAllLabels`, nodes that lack a topology label of a default constraint are ignored. */
  constructor(
    defaults: readonly TopologySpreadConstraint[],
    { needAllLabels }: { readonly needAllLabels: boolean },
  ) {
    this.#defaults = defaults;
    this.#needAllLabels = needAllLabels;
  }

  of(shape: PodShape, objects: ClusterObjects): PodRules {
    if (shape.topologySpreadConstraints.length === 0) return this.#defaultsFor(shape, objects);
    let rules = this.#own.get(shape);
    if (rules === undefined) {
      rules = rulesOf(shape, shape.topologySpreadConstraints, true);
      this.#own.set(shape, rules);
    }
    return rules;
  }

  #defaultsFor(shape: PodShape, objects: ClusterObjects): PodRules {
    const { generation } = objects;
    const cached = this.#defaulted.get(shape);
    if (cached?.generation === generation) return cached.rules;
    const labelSelector = defaultSelectorOf(shape, objects);
    const selector = JSON.stringify(labelSelector ?? null);
    let rules = cached?.rules;
    // Reuse the rules if the selector is unchanged, so that their index need not be rebuilt.
    if (rules === undefined || cached?.selector !== selector) {
      const constraints =
        labelSelector === undefined ? [] : this.#defaults.map((each) => ({ ...each, labelSelector }));
      rules = rulesOf(shape, constraints, this.#needAllLabels);
    }
    this.#defaulted.set(shape, { rules, generation, selector });
    return rules;
  }
}

function rulesOf(
  shape: PodShape,
  constraints: readonly TopologySpreadConstraint[],
  needAllLabels: boolean,
): PodRules {
  const hard = constraints.filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule');
  const soft = constraints.filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'ScheduleAnyway');
  const labelsNeeded = needAllLabels ? soft.map(({ topologyKey }) => topologyKey) : [];
  return {
    hard: countsIndexFor(
      shape,
      hard,
      hard.map(({ topologyKey }) => topologyKey),
    ),
    soft: countsIndexFor(shape, soft, labelsNeeded),
    labelsNeeded,
  };
}

function countsIndexFor(
  shape: PodShape,
  constraints: readonly TopologySpreadConstraint[],
  labelsNeeded: readonly string[],
): PodIndexMaker<SpreadCounts> | undefined {
  if (constraints.length === 0) return undefined;
  return (snapshot) =>
    new SpreadCounts(
      shape.namespace,
      constraints.map((constraint) => spreadOf(shape, constraint, labelsNeeded, snapshot)),
    );
}
