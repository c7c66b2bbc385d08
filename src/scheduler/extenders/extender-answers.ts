import { nodeScoreMax, unresolvable, unschedulable, type Profile } from '../framework.ts';

/** What extenders scored the best with. */
const extenderScoreMax = 10;

/** What extenders said of one pod. They are asked before the decision, so that it is a function of what they said. */
export interface ExtenderAnswers {
  /** The nodes that they were asked about; no other can be taken. */
  readonly nodes: readonly string[];
  readonly extenders: readonly ExtenderAnswer[];
  /** One failed that must not be ignored: nothing is decided. */
  readonly error?: string;
}

export interface ExtenderAnswer {
  readonly name: string;
  readonly weight: number;
  /** Why, by node. */
  readonly failed: Readonly<Record<string, string>>;
  /** The same, where no pod that leaves would help. */
  readonly unresolvable: Readonly<Record<string, string>>;
  /** By node, from 0 to 10; absent: 0. */
  readonly scores: Readonly<Record<string, number>>;
}

/** An extender that has answered is a plugin for this one pod. */
export function pluginsOf({ nodes, extenders }: ExtenderAnswers): Profile['plugins'] {
  const asked = new Set(nodes);
  return extenders.map(({ name, weight, failed, unresolvable: never, scores }) => ({
    weight,
    plugin: {
      name,
      preFilter: () => ({
        filter({ name: node }) {
          if (!asked.has(node)) return unresolvable('node(s) came when extenders had been asked');
          if (Object.hasOwn(never, node)) return unresolvable(never[node]!);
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
