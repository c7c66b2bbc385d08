import { must } from '../../base/assert.ts';
import type { Nomination } from '../framework.ts';
import type { PodView } from '../state/pod-view.ts';
import type { DecideOptions, Unschedulable } from './cycle.ts';
import { gangOf } from './gang.ts';
import type { SchedulerState } from './scheduler-state.ts';

/**
 * Returns the victims, followed by the other pods of each gang that would fall below its minimum size. A member
 * that is more important than the victim, and no less than the preemptor, is spared.
 */
export function withWholeGangs(
  { cache, gangs }: SchedulerState,
  victims: readonly PodView[],
  preemptor: PodView,
): readonly PodView[] {
  const all = new Map(victims.map((victim) => [victim.uid, victim]));
  const seen = new Set([gangOf(preemptor.shape)?.key]);
  for (const { shape } of victims) {
    const gang = gangOf(shape);
    if (gang === undefined || seen.has(gang.key)) continue;
    seen.add(gang.key);
    const others = gangs
      .placedUids(gang)
      .flatMap((uid) => cache.node(cache.nodeOf(uid) ?? '')?.pods.get(uid) ?? [])
      .filter(({ uid, terminating }) => !all.has(uid) && !terminating);
    if (others.length >= gang.podCountMin) continue;
    for (const other of others) {
      const { priority } = other.shape;
      if (priority <= shape.priority || priority < preemptor.shape.priority) all.set(other.uid, other);
    }
  }
  return [...all.values()];
}

/**
 * Plans the evictions after which `needed` of a gang's pending pods fit. Returns a nomination for each of those
 * pods by uid, or undefined if there is no such plan, so that no pod is evicted in vain. It tries the plan on the
 * cache and then undoes it.
 */
export function planGangPreemption(
  state: SchedulerState,
  members: readonly PodView[],
  needed: number,
  optionsOf: (pod: PodView) => DecideOptions,
): ReadonlyMap<string, Nomination> | undefined {
  const snapshot = state.cache.snapshot();
  if (!members.some(({ shape }) => state.cycleOf(shape).mayPreempt(shape, snapshot))) return undefined;
  const trial = new GangTrial(state, members);
  try {
    const plan = new Map<string, Nomination>();
    for (const [i, pod] of members.entries()) {
      if (plan.size === needed || plan.size + members.length - i < needed) break;
      const nomination = trial.place(pod, optionsOf(pod));
      if (nomination !== undefined) plan.set(pod.uid, nomination);
    }
    return plan.size === needed && trial.hasVictims ? plan : undefined;
  } finally {
    trial.undo();
  }
}

/** Changes the cache as if a gang's victims were gone and its pods placed. */
class GangTrial {
  readonly #state: SchedulerState;
  readonly #memberUids: ReadonlySet<string>;
  readonly #removed: { readonly pod: PodView; readonly node: string }[] = [];

  constructor(state: SchedulerState, members: readonly PodView[]) {
    this.#state = state;
    this.#memberUids = new Set(members.map(({ uid }) => uid));
    for (const member of members) {
      state.cache.nominate(member, undefined);
      // The victims of an earlier attempt are on their way out, so they need no substitutes.
      for (const pod of state.cache.node(member.nominatedNode ?? '')?.pods.values() ?? [])
        if (pod.terminating && pod.shape.priority < member.shape.priority) this.#remove(pod);
    }
  }

  get hasVictims(): boolean {
    return this.#removed.length > 0;
  }

  /** Places the pod, after removing victims if necessary. Changes nothing if that fails. */
  place(pod: PodView, options: DecideOptions): Nomination | undefined {
    const { cache } = this.#state;
    const cycle = this.#state.cycleOf(pod.shape);
    const removedBefore = this.#removed.length;
    let decision = cycle.decide(pod, cache.snapshot(), options);
    let victims: readonly PodView[] = [];
    if (decision.type === 'unschedulable') {
      const nomination = this.#nominate(pod, decision);
      if (nomination === undefined) return undefined;
      const chosen = nomination.victims.filter(({ uid }) => cache.has(uid) && !this.#memberUids.has(uid));
      victims = withWholeGangs(this.#state, chosen, pod);
      for (const victim of victims) this.#remove(victim);
      decision = cycle.decide({ ...pod, nominatedNode: nomination.node }, cache.snapshot(), options);
    }
    if (decision.type === 'unschedulable') {
      this.#restore(removedBefore);
      return undefined;
    }
    cache.assume(pod, decision.node, decision.devices);
    return { node: decision.node, victims };
  }

  undo(): void {
    for (const uid of this.#memberUids) this.#state.cache.forget(uid);
    this.#restore(0);
  }

  /** Prefers the pod's nominated node, where the API may not show the earlier evictions yet. */
  #nominate(pod: PodView, { resolvable }: Unschedulable): Nomination | undefined {
    const cycle = this.#state.cycleOf(pod.shape);
    const among = (nodes: Unschedulable['resolvable']): Nomination | undefined =>
      cycle.runPostFilters({ ...pod, nominatedNode: undefined }, this.#state.cache.snapshot(), {
        resolvable: nodes,
      });
    const nominated = resolvable.find(({ name }) => name === pod.nominatedNode);
    return (nominated && among([nominated])) ?? among(resolvable);
  }

  #remove(pod: PodView): void {
    const { cache } = this.#state;
    this.#removed.push({ pod, node: must(cache.nodeOf(pod.uid)) });
    cache.remove(pod.uid);
  }

  /** Puts back all removed pods but the first `keptCount`. */
  #restore(keptCount: number): void {
    for (const { pod, node } of this.#removed.splice(keptCount)) {
      if (pod.nodeName === undefined) this.#state.cache.assume(pod, node, pod.devices);
      else this.#state.cache.confirm(pod);
    }
  }
}
