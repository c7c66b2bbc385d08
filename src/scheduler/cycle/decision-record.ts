import { must } from '../../base/assert.ts';
import type { Decision, Explanation, Rejected } from './cycle.ts';
import type { PodView } from '../state/pod-view.ts';

/** Limits on the size of a decision record in a large cluster. */
export interface RecordBounds {
  /** Maximum number of nodes whose scores are recorded. */
  readonly scoredMax: number;
  /** Maximum number of nodes named per rejection reason. */
  readonly rejectedMax: number;
}

const defaultBounds: RecordBounds = { scoredMax: 8, rejectedMax: 8 };

/** The log record of one decision and its reasons. It is plain JSON and identical on every run. */
export interface DecisionRecord {
  /** Sequence number of the decision within one scheduler. */
  readonly number: number;
  /** Time of the decision on the scheduler's monotonic clock, whose origin is arbitrary. */
  readonly atMillis: number;
  /** Generation of the snapshot. */
  readonly generation: number;
  /** Name of the profile. */
  readonly scheduler: string;
  /** The pod, as `namespace/name`. */
  readonly pod: string;
  readonly uid: string;
  /** The selected node, or null if none is feasible. */
  readonly node: string | null;
  /**
   * Number of nodes in the cluster. Nodes that are neither feasible nor rejected were skipped by sampling.
   */
  readonly nodeCount: number;
  /** Number of feasible nodes. */
  readonly feasibleCount: number;
  /** Number of nodes with the best score. */
  readonly tieCount: number;
  /** The selected node, followed by the best other nodes in descending order of score. */
  readonly scored: readonly ScoredNode[];
  /** The rejected nodes grouped by reason, most frequent first. */
  readonly rejected: readonly RejectedNodes[];
  /** The fields of the pod that may restrict its nodes, but are not modelled. Only `drydock explain` sets it. */
  readonly unmodelledFields?: readonly string[];
}

export interface ScoredNode {
  readonly node: string;
  readonly score: number;
  /** Each plugin's weighted contribution. */
  readonly plugins: Readonly<Record<string, number>>;
}

/** Nodes that one plugin rejected for the same reasons. */
export interface RejectedNodes {
  readonly plugin: string;
  readonly reasons: readonly string[];
  readonly nodeCount: number;
  /** Names of the first few of these nodes. */
  readonly nodes: readonly string[];
}

export function buildDecisionRecord(
  { key, uid, shape }: PodView,
  decision: Decision,
  context: Pick<DecisionRecord, 'number' | 'atMillis' | 'generation' | 'nodeCount'>,
  { scoredMax, rejectedMax }: RecordBounds = defaultBounds,
): DecisionRecord {
  const common = { ...context, scheduler: shape.schedulerName, pod: key, uid };
  if (decision.type === 'unschedulable') {
    const rejected = groupRejections(decision.rejected, rejectedMax);
    return { ...common, node: null, feasibleCount: 0, tieCount: 0, scored: [], rejected };
  }
  const { node } = decision;
  const explanation = must(decision.explanation, 'a recorded decision must have an explanation');
  const { scores, ties } = explanation;
  const rejected = groupRejections(explanation.rejected, rejectedMax);
  const scored = topScoredNodes(node, explanation, scoredMax);
  return { ...common, node, feasibleCount: scores.length, tieCount: ties.length, scored, rejected };
}

function topScoredNodes(
  node: string,
  { parts, scores }: Explanation,
  countMax: number,
): readonly ScoredNode[] {
  const selected = scores.findIndex((each) => each.node === node);
  const isBefore = (a: number, b: number): boolean =>
    a === selected || (b !== selected && scores[a]!.score > scores[b]!.score);
  // Only a few of thousands of nodes are needed, so keep a short sorted list instead of sorting all.
  const best: number[] = [];
  for (let i = 0; i < scores.length; i++) {
    if (best.length === countMax && !isBefore(i, best.at(-1)!)) continue;
    const at = best.findIndex((other) => isBefore(i, other));
    best.splice(at < 0 ? best.length : at, 0, i);
    if (best.length > countMax) best.pop();
  }
  return best.map((i) => ({
    ...scores[i]!,
    plugins: Object.fromEntries(parts.map(({ plugin, weight, scores: part }) => [plugin, weight * part[i]!])),
  }));
}

function groupRejections(rejected: readonly Rejected[], namedMax: number): readonly RejectedNodes[] {
  const groups = new Map<
    string,
    { plugin: string; reasons: readonly string[]; nodes: string[]; count: number }
  >();
  for (const { node, pluginRejection } of rejected) {
    const { reasons } = pluginRejection.rejection;
    const key = `${pluginRejection.plugin}\n${reasons.join('\n')}`;
    const group = groups.getOrInsertComputed(key, () => ({
      plugin: pluginRejection.plugin,
      reasons,
      nodes: [],
      count: 0,
    }));
    group.count++;
    if (group.nodes.length < namedMax) group.nodes.push(node.name);
  }
  return [...groups.values()]
    .toSorted((a, b) => b.count - a.count)
    .map(({ plugin, reasons, nodes, count }) => ({ plugin, reasons, nodeCount: count, nodes }));
}
