import { sum } from '../../base/lists.ts';
import { pluginsOf, type ExtenderResults } from '../extenders/extender-results.ts';
import type { Nomination, QueuedPod } from '../framework.ts';
import type { PodView } from '../state/pod-view.ts';
import type { Action } from './action.ts';
import type { DecideOptions, Decision, Unschedulable } from './cycle.ts';
import { buildDecisionRecord, type DecisionRecord } from './decision-record.ts';
import { planGangPreemption, withWholeGangs } from './gang-preemption.ts';
import { gangOf, gangScheduling, type GangFailure } from './gang.ts';
import { confinePod, domainsFor, topologyShapeOf } from './required-topology.ts';
import { Reservations, type FailedPod, type ReservedPod } from './reservations.ts';
import type { SchedulerState } from './scheduler-state.ts';

export interface PlacerOptions {
  readonly onDecision?: (record: DecisionRecord) => void;
  /** The number of decisions after which `onDecision` is no longer called. Defaults to no limit. */
  readonly explainedMax?: number;
  /**
   * Receives an exception from a scheduling cycle or a queueing hint. If it returns, the pods concerned are retried
   * with backoff. By default the exception propagates from `step`.
   */
  readonly contain?: (error: unknown, pod: string | undefined) => void;
}

/** The pods of one scheduling attempt: a gang or a single pod. */
export interface Attempt {
  readonly entries: readonly QueuedPod[];
  /** Minimum number of these pods that must be placed. */
  readonly needed: number;
  readonly extenderResults: Map<string, ExtenderResults>;
}

/** Carries out scheduling attempts: selects and reserves nodes, or returns the pods to the queue and preempts. */
export class Placer {
  readonly reservations: Reservations;
  readonly #state: SchedulerState;
  readonly #options: PlacerOptions;
  #decisionCount = 0;

  constructor(state: SchedulerState, options: PlacerOptions) {
    this.#state = state;
    this.#options = options;
    this.reservations = new Reservations(state, (failed, now) => this.reject(failed, now));
  }

  /**
   * Places the pods in turn, each seeing the earlier reservations. Rolls back unless at least `needed` pods
   * fit.
   */
  place(attempt: Attempt, now: number): readonly Action[] {
    const { entries, needed } = attempt;
    const rejections = this.#rejectIfStillTooLarge(attempt, now);
    if (rejections !== undefined) return rejections;
    const domains = this.#domainsOf(entries.map(({ pod }) => pod));
    const earlier: FailedPod[] = [];
    let { placed, failed } = this.#reserveAll(attempt, domains[0], now);
    for (let i = 1; i < domains.length && placed.length < needed; i++) {
      for (const each of placed.toReversed()) this.reservations.unreserve(each);
      earlier.push(...failed);
      ({ placed, failed } = this.#reserveAll(attempt, domains[i], now));
    }
    if (placed.length < needed && (entries.length > 1 || domains.length > 1))
      return this.#rejectGang(attempt, placed, failed, earlier, now);
    const actions: Action[] = [];
    for (const each of placed) actions.push(...this.reservations.permit(each, now));
    for (const each of failed) actions.push(...this.reject(each, now));
    return actions;
  }

  /**
   * A large gang is retried whenever a pod ends, and each try would filter and score the nodes for most of its members.
   * So once that has explained the failure, the gang is rejected for as long as the free resources cannot suffice.
   */
  #rejectIfStillTooLarge(attempt: Attempt, now: number): readonly Action[] | undefined {
    const { cache, gangs, pending } = this.#state;
    const failure = gangs.lastFailureOf(attempt.entries[0]!.pod);
    if (failure === undefined) return undefined;
    const entries = attempt.entries.filter(({ pod }) => pending.has(pod.uid));
    let fitMax = 0;
    for (const [shape, { length }] of Map.groupBy(entries, ({ pod }) => pod.shape)) {
      const { bounder } = this.#state.cycleOf(shape);
      if (bounder === undefined || !failure.rejectors.has(bounder.name)) return undefined;
      fitMax += Math.min(length, sum(cache.snapshot().nodes.map((node) => bounder.room!(shape, node))));
    }
    if (fitMax >= attempt.needed) return undefined;
    return this.#requeueGang(attempt, entries, `at most ${fitMax}`, failure, now);
  }

  /** Returns the domains to try, or just undefined if the pods require no topology. Placed members fix the domain. */
  #domainsOf(pods: readonly PodView[]): readonly (string | undefined)[] {
    const { cache, gangs } = this.#state;
    const shape = topologyShapeOf(pods);
    if (shape === undefined) return [undefined];
    const gang = gangOf(shape);
    const used = (gang === undefined ? [] : gangs.placedUids(gang)).flatMap((uid) => {
      const node = cache.node(cache.nodeOf(uid) ?? '');
      return node?.pods.get(uid)?.shape.requiredTopology === undefined ? [] : node;
    });
    return domainsFor(shape, used.length > 0 ? used : cache.snapshot().nodes);
  }

  #reserveAll(attempt: Attempt, domain: string | undefined, now: number) {
    const placed: ReservedPod[] = [];
    const failed: FailedPod[] = [];
    for (const entry of attempt.entries) {
      // The pod may have been deleted while the extenders were being called.
      if (!this.#state.pending.has(entry.pod.uid)) continue;
      const decision = this.#decide(confinePod(entry.pod, domain), attempt, now);
      const outcome =
        decision.type === 'scheduled'
          ? this.reservations.reserve(entry, decision)
          : toFailed(entry, decision);
      if ('node' in outcome) placed.push(outcome);
      else failed.push(outcome);
    }
    return { placed, failed };
  }

  /** Returns a pod to the queue. If it had no feasible node, preempts other pods for it. */
  reject(failed: FailedPod, now: number): readonly Action[] {
    const { entry, decision } = failed;
    const pod = this.#latestOf(entry);
    if (pod === undefined) return [];
    const snapshot = this.#state.cache.snapshot();
    const refusers = new Set<string>();
    const nomination =
      decision && this.#state.cycleOf(pod.shape).runPostFilters(pod, snapshot, decision, refusers);
    // A node reports only its first rejection, so the pod must also wait for the filters that prevented preemption.
    if (nomination === undefined && refusers.size > 0) {
      const rejectors = new Set([...failed.rejectors, ...refusers]);
      return this.#requeue(pod, { entry, message: failed.message, rejectors }, undefined, now);
    }
    const whole = nomination && {
      ...nomination,
      victims: withWholeGangs(this.#state, nomination.victims, pod),
    };
    return this.#requeue(pod, failed, whole, now);
  }

  #rejectGang(
    attempt: Attempt,
    placed: readonly ReservedPod[],
    failed: readonly FailedPod[],
    failedInOtherDomains: readonly FailedPod[],
    now: number,
  ): readonly Action[] {
    for (const each of placed.toReversed()) this.reservations.unreserve(each);
    const reason = failed[0]?.message ?? 'pods were deleted in the meantime';
    const rejectors = new Set([gangScheduling, ...failed.flatMap((each) => [...each.rejectors])]);
    for (const each of failedInOtherDomains) for (const name of each.rejectors) rejectors.add(name);
    // No plugin has rejected a pod if there are no nodes, so any event may help.
    if (rejectors.size === 1) rejectors.clear();
    const entries = [...placed, ...failed].map(({ entry }) => entry);
    if (failed.length > 0) this.#state.gangs.recordFailure(failed[0]!.entry.pod, { reason, rejectors });
    return this.#requeueGang(attempt, entries, `only ${placed.length}`, { reason, rejectors }, now);
  }

  #requeueGang(
    attempt: Attempt,
    entries: readonly QueuedPod[],
    howMany: string,
    { reason, rejectors }: GangFailure,
    now: number,
  ): readonly Action[] {
    const message = `${howMany} of ${attempt.needed} pods of the group fit: ${reason}`;
    const pods = entries.map((entry) => this.#latestOf(entry)!);
    const plan = this.#planPreemption(pods, attempt);
    return entries.flatMap((entry, i) =>
      this.#requeue(pods[i]!, { entry, message, rejectors }, plan?.get(entry.pod.uid), now),
    );
  }

  /** Tries the domain of an earlier nomination first, so that no further pods are evicted, and then the emptiest. */
  #planPreemption(pods: readonly PodView[], attempt: Attempt): ReadonlyMap<string, Nomination> | undefined {
    const nominated = pods.flatMap(
      ({ nominatedNode = '', shape }) =>
        this.#state.cache.node(nominatedNode)?.labels[shape.requiredTopology ?? ''] ?? [],
    );
    const optionsOf = (pod: PodView): DecideOptions => this.#preemptionOptions(pod, attempt);
    for (const domain of new Set([...nominated, ...this.#domainsOf(pods).toReversed()])) {
      const confined = pods.map((pod) => confinePod(pod, domain));
      const plan = planGangPreemption(this.#state, confined, attempt.needed, optionsOf);
      if (plan !== undefined) return plan;
    }
    return undefined;
  }

  /** The extenders have not received the full nodes, which are the ones where preemption helps. */
  #preemptionOptions(pod: PodView, attempt: Attempt): DecideOptions {
    const results = attempt.extenderResults.get(pod.uid);
    if (results === undefined) return extenderOptions(pod, attempt);
    const nodes = this.#state.cache.snapshot().nodes.map(({ name }) => name);
    return { extraPlugins: pluginsOf({ ...results, nodes }) };
  }

  /** Returns the pod as last observed, or undefined if it is no longer pending. */
  #latestOf({ pod }: QueuedPod): PodView | undefined {
    const waiting = this.#state.pending.get(pod.uid);
    // The API may not reflect the previous nomination yet.
    return waiting && { ...waiting, nominatedNode: pod.nominatedNode ?? waiting.nominatedNode };
  }

  #requeue(
    pod: PodView,
    failed: FailedPod,
    nomination: Nomination | undefined,
    now: number,
  ): readonly Action[] {
    const { cache, queue } = this.#state;
    const nominatedNode = nomination?.node;
    cache.nominate(pod, nominatedNode);
    queue.returnUnschedulable({ ...failed.entry, pod: { ...pod, nominatedNode } }, now, failed.rejectors);
    const evictions = nomination === undefined ? [] : this.#preempt(pod, nomination, now);
    const rejection: Action = {
      type: 'reject',
      pod,
      message: failed.message,
      nominatedNode,
    };
    return [...evictions, rejection];
  }

  #preempt(preemptor: PodView, { node, victims }: Nomination, now: number): readonly Action[] {
    const { cache } = this.#state;
    // Lower-priority pods lose their nomination for this node.
    for (const other of cache.node(node)?.nominated ?? []) {
      if (other.shape.priority < preemptor.shape.priority) cache.nominate(other, undefined);
    }
    const actions: Action[] = [];
    const victimsByNode = new Map<string, PodView[]>();
    for (const victim of victims) {
      // A victim that only waits at Permit is requeued instead of evicted.
      const rejection = this.reservations.rejectIfHeld(
        victim.uid,
        'preempted by a pod of higher priority',
        now,
      );
      if (rejection !== undefined) actions.push(...rejection);
      if (rejection !== undefined || victim.terminating) continue;
      const name = cache.nodeOf(victim.uid) ?? node;
      victimsByNode.getOrInsert(name, []).push(victim);
    }
    for (const [name, some] of victimsByNode)
      actions.push({ type: 'evict', victims: some, preemptor, node: name });
    return actions;
  }

  #decide(pod: PodView, attempt: Attempt, now: number): Decision {
    const { onDecision, explainedMax = Infinity } = this.#options;
    const { cache } = this.#state;
    const explain = onDecision !== undefined && this.#decisionCount < explainedMax;
    const decision = this.#decideSkippingFailingNodes(pod, { explain, ...extenderOptions(pod, attempt) });
    this.#decisionCount++;
    if (!explain) return decision;
    onDecision(
      buildDecisionRecord(pod, decision, {
        number: this.#decisionCount,
        atMillis: now,
        generation: cache.generation,
        nodeCount: cache.snapshot().nodes.length,
      }),
    );
    return decision;
  }

  /**
   * Decides on a node. If a plugin throws, retries without the nodes for which it throws, so that one bad
   * node cannot block every pod.
   */
  #decideSkippingFailingNodes(pod: PodView, options: DecideOptions): Decision {
    const cycle = this.#state.cycleOf(pod.shape);
    const snapshot = this.#state.cache.snapshot();
    try {
      return cycle.decide(pod, snapshot, options);
    } catch (error) {
      if (this.#options.contain === undefined) throw error;
      const decision = cycle.decide(pod, snapshot, { ...options, skipFailingNodes: true });
      // The pod itself may be the cause, so it is retried with backoff instead of waiting for an event.
      if (decision.type !== 'scheduled') throw error;
      this.#options.contain(error, pod.key);
      return decision;
    }
  }
}

function extenderOptions({ uid }: PodView, { extenderResults }: Attempt): DecideOptions {
  const results = extenderResults.get(uid);
  return results === undefined ? {} : { extraPlugins: pluginsOf(results) };
}

function toFailed(entry: QueuedPod, decision: Unschedulable): FailedPod {
  return { entry, message: decision.message, rejectors: new Set(decision.rejectors.keys()), decision };
}
