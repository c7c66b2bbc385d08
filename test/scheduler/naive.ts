import type { Plugin, Profile } from '../../src/scheduler/framework.ts';
import type { NodeView } from '../../src/scheduler/state/node-view.ts';
import type { PodView } from '../../src/scheduler/state/pod-view.ts';
import type { NodeSnapshot } from '../../src/scheduler/state/node-snapshot.ts';

/** A reference implementation of the framework that calls every plugin for every node, without caching. */

export function passes(plugin: Plugin, pod: PodView, node: NodeView, snapshot: NodeSnapshot): boolean {
  if (plugin.filter?.(pod.shape, node) !== undefined) return false;
  const filter = plugin.preFilter?.(pod, snapshot);
  return (
    filter?.nodeNames?.has(node.name) !== false &&
    (filter?.everywhere ?? filter?.filter?.(node)) === undefined
  );
}

export function normalizedScores(
  plugin: Plugin,
  pod: PodView,
  nodes: readonly NodeView[],
  snapshot: NodeSnapshot,
): number[] {
  const scorer = plugin.preScore?.(pod, nodes, snapshot);
  if (plugin.score === undefined && scorer === undefined) return nodes.map(() => 0);
  const scores = Float64Array.from(nodes, (node) => plugin.score?.(pod.shape, node) ?? scorer!.score(node));
  if (scorer?.normalize === undefined) plugin.normalize?.(scores);
  else scorer.normalize(scores, nodes);
  return [...scores];
}

export interface NaiveDecision {
  readonly scores: readonly { readonly node: string; readonly score: number }[];
  readonly ties: readonly string[];
}

/** Returns the scores and the best nodes, or undefined if no node is feasible. */
export function decideNaively(
  pod: PodView,
  snapshot: NodeSnapshot,
  { plugins }: Profile,
): NaiveDecision | undefined {
  const feasible = snapshot.nodes.filter((node) =>
    plugins.every(({ plugin }) => passes(plugin, pod, node, snapshot)),
  );
  if (feasible.length === 0) return undefined;
  const totals = feasible.map(() => 0);
  for (const { plugin, weight } of plugins) {
    const scores = normalizedScores(plugin, pod, feasible, snapshot);
    for (const [i, score] of scores.entries()) totals[i]! += weight * score;
  }
  const best = Math.max(...totals);
  return {
    scores: feasible.map(({ name }, i) => ({ node: name, score: totals[i]! })),
    ties: feasible.filter((_, i) => totals[i] === best).map(({ name }) => name),
  };
}
