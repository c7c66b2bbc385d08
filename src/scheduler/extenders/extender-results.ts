import { nodeScoreMax, unresolvable, unschedulable, type Profile } from '../framework.ts';

/** The maximum score that an extender can give. */
const extenderScoreMax = 10;

/**
 * The extenders' results for one pod. They are collected before the cycle, so that the decision is a pure
 * function of them.
 */
export interface ExtenderResults {
  /** The nodes that were sent to the extenders. No other node can be selected. */
  readonly nodes: readonly string[];
  readonly extenders: readonly ExtenderResult[];
  /** Set if a non-ignorable extender failed, in which case the pod is not scheduled. */
  readonly error?: string;
}

export interface ExtenderResult {
  readonly name: string;
  readonly weight: number;
  /** Rejection reasons by node. */
  readonly failed: Readonly<Record<string, string>>;
  /** Rejection reasons by node, where preemption would not help. */
  readonly unresolvable: Readonly<Record<string, string>>;
  /** Scores from 0 to 10 by node. A missing node scores 0. */
  readonly scores: Readonly<Record<string, number>>;
}

/** Converts each extender's result to a plugin for this one pod. */
export function pluginsOf({ nodes, extenders }: ExtenderResults): Profile['plugins'] {
  const evaluated = new Set(nodes);
  return extenders.map(({ name, weight, failed, unresolvable: unresolvableReasons, scores }) => ({
    weight,
    plugin: {
      name,
      preFilter: () => ({
        filter({ name: node }) {
          if (!evaluated.has(node)) return unresolvable('node(s) were added after the extenders were called');
          if (Object.hasOwn(unresolvableReasons, node)) return unresolvable(unresolvableReasons[node]!);
          return Object.hasOwn(failed, node) ? unschedulable(failed[node]!) : undefined;
        },
      }),
      preScore: () => ({
        score: ({ name: node }) =>
          ((Object.hasOwn(scores, node) ? scores[node]! : 0) * nodeScoreMax) / extenderScoreMax,
      }),
    },
  }));
}
