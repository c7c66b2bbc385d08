import { must } from '../../base/assert.ts';
import type { Decision, Explanation, Rejected } from './cycle.ts';
import type { PodView } from '../state/pod-view.ts';

/** How much of a decision is written down, where there are many nodes. */
export interface RecordBounds {
  /** Nodes whose scores are told. */
  readonly scoredMax: number;
  /** Nodes that are named for each reason that speaks against some. */
  readonly rejectedMax: number;
}

const usualBounds: RecordBounds = { scoredMax: 8, rejectedMax: 8 };

/** One decision with what led to it, as it is written down: plain JSON, the same on every run. */
export interface DecisionRecord {
  /** Counts the decisions of one scheduler. */
  readonly number: number;
  /** By the scheduler's clock, which begins anywhere. */
  readonly atMillis: number;
  /** Of the snapshot. */
  readonly generation: number;
  /** The profile. */
  readonly scheduler: string;
  /** `namespace/name`. */
  readonly pod: string;
  readonly uid: string;
  /** null: no node suits. */
  readonly node: string | null;
  /** Of the cluster. Of those that are neither feasible nor rejected nobody asked, for enough had been found. */
  readonly nodeCount: number;
  /** Nodes that would have done. */
  readonly feasibleCount: number;
  /** Nodes with the best score. */
  readonly tieCount: number;
  /** The node that was taken, then the best others, highest score first. */
  readonly scored: readonly ScoredNode[];
  /** Why other nodes would not do, the most frequent reason first. */
  readonly rejected: readonly RejectedNodes[];
}

export interface ScoredNode {
  readonly node: string;
  readonly score: number;
  /** What each plugin added, its weight included. */
  readonly plugins: Readonly<Record<string, number>>;
}

/** Nodes that one plugin rejected for the same reasons. */
export interface RejectedNodes {
  readonly plugin: string;
  readonly reasons: readonly string[];
  readonly nodeCount: number;
  /** The first of them. */
  readonly nodes: readonly string[];
}

export function recordOf(
  { key, uid, shape }: PodView,
  decision: Decision,
  when: Pick<DecisionRecord, 'number' | 'atMillis' | 'generation' | 'nodeCount'>,
  { scoredMax, rejectedMax }: RecordBounds = usualBounds,
): DecisionRecord {
  const common = { ...when, scheduler: shape.schedulerName, pod: key, uid };
  if (decision.type === 'unschedulable') {
    const rejected = groupsOf(decision.rejected, rejectedMax);
    return { ...common, node: null, feasibleCount: 0, tieCount: 0, scored: [], rejected };
  }
  const { node } = decision;
  const explanation = must(decision.explanation, 'a decision that is written down was explained');
  const { scores, ties } = explanation;
  const rejected = groupsOf(explanation.rejected, rejectedMax);
  const scored = bestOf(node, explanation, scoredMax);
  return { ...common, node, feasibleCount: scores.length, tieCount: ties.length, scored, rejected };
}

function bestOf(node: string, { parts, scores }: Explanation, countMax: number): readonly ScoredNode[] {
  const taken = scores.findIndex((each) => each.node === node);
  const isBefore = (a: number, b: number): boolean =>
    a === taken || (b !== taken && scores[a]!.score > scores[b]!.score);
  // Of thousands few are wanted: each is compared with the last of these.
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

function groupsOf(rejected: readonly Rejected[], namedMax: number): readonly RejectedNodes[] {
  const groups = new Map<
    string,
    { plugin: string; reasons: readonly string[]; nodes: string[]; count: number }
  >();
  for (const { node, refusal } of rejected) {
    const { reasons } = refusal.rejection;
    const key = `${refusal.plugin}\n${reasons.join('\n')}`;
    let group = groups.get(key);
    if (group === undefined)
      groups.set(key, (group = { plugin: refusal.plugin, reasons, nodes: [], count: 0 }));
    group.count++;
    if (group.nodes.length < namedMax) group.nodes.push(node.name);
  }
  return [...groups.values()]
    .toSorted((a, b) => b.count - a.count)
    .map(({ plugin, reasons, nodes, count }) => ({ plugin, reasons, nodeCount: count, nodes }));
}
