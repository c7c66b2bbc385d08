import { DirectEvaluator, type LocalFilter, type PluginRejection } from '../cycle/node-evaluator.ts';
import type { NodeFilter, TrialNode } from '../framework.ts';
import { NodeInfo, type NodeView } from './node-view.ts';
import type { PodShape, PodView } from './pod-view.ts';

/** A per-cycle filter and the name of its plugin. */
export interface CycleFilter {
  readonly plugin: string;
  readonly filter: NodeFilter;
}

/** Returns the first rejection of the node by the per-cycle filters. */
export function firstRejection(filters: readonly CycleFilter[], node: NodeView): PluginRejection | undefined {
  for (const { plugin, filter } of filters) {
    const rejection = filter.everywhere ?? filter.filter?.(node);
    if (rejection !== undefined) return { plugin, rejection };
  }
  return undefined;
}

/**
 * A copy of a node for simulating pod changes. It also notifies the per-cycle filters, so call `undo` before
 * reusing them.
 */
export class NodeTrial implements TrialNode {
  readonly #node: NodeInfo;
  readonly #local: DirectEvaluator;
  readonly #filters: readonly CycleFilter[];
  readonly #refusers: Set<string> | undefined;
  readonly #moves: { readonly pod: PodView; readonly by: 1 | -1 }[] = [];

  /** `refusers` receives the name of each per-cycle filter that rejects the copy. */
  constructor(
    node: NodeView,
    shape: PodShape,
    local: readonly LocalFilter[],
    filters: readonly CycleFilter[],
    refusers?: Set<string>,
  ) {
    this.#node = NodeInfo.copyOf(node);
    this.#local = new DirectEvaluator(shape, local, []);
    this.#filters = filters;
    this.#refusers = refusers;
  }

  putBack(pod: PodView): void {
    this.#node.addPod(pod, pod.devices);
    this.#move(pod, 1);
  }

  remove(pod: PodView): void {
    this.#node.removePod(pod, pod.devices);
    this.#move(pod, -1);
  }

  fits(): boolean {
    return this.refusal() === undefined;
  }

  refusal(): PluginRejection | undefined {
    const local = this.#local.rejectionOf(this.#node);
    if (local !== undefined) return local;
    const refusal = firstRejection(this.#filters, this.#node);
    if (refusal !== undefined) this.#refusers?.add(refusal.plugin);
    return refusal;
  }

  undo(): void {
    for (const { pod, by } of this.#moves.toReversed()) this.#notifyFilters(pod, by === 1 ? -1 : 1);
    this.#moves.length = 0;
  }

  #move(pod: PodView, by: 1 | -1): void {
    this.#moves.push({ pod, by });
    this.#notifyFilters(pod, by);
  }

  #notifyFilters(pod: PodView, by: 1 | -1): void {
    for (const { filter } of this.#filters) filter.podMoved?.(pod, this.#node, by);
  }
}
