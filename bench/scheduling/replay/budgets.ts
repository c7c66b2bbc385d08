/**
 * The one check of a trace's disruption budgets. An eviction by a policy or a pool happens only if it passes. A
 * preemption happens in any case, as in Kubernetes, and counts as a broken budget if it does not pass.
 */

import { desiredHealthyOf, indexBudgets } from '../../../src/api/pods/disruption-budget.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../../src/api/types/policy.ts';
import type { ObjectInput } from '../../../src/scheduler/core.ts';
import type { Trace } from './trace.ts';

/** A job between its submission and its end. */
interface Member {
  readonly index: number;
  /** Undefined while it is pending. */
  readonly shares: unknown;
}

interface Budget {
  readonly object: PodDisruptionBudget;
  /** The number of pods that it selects, by job. */
  readonly members: Map<Member, number>;
  /** What the scheduler has last received. */
  reported?: number;
}

/** What only the control of services knows. */
export interface ReplicaFacts {
  /** Reports whether the job is a replica that is not ready yet. */
  isStarting(index: number): boolean;
  wantedOf(service: number): number;
}

export class Budgets {
  replicas: ReplicaFacts | undefined;
  readonly #trace: Trace;
  readonly #all: ReadonlyMap<PodDisruptionBudget, Budget>;
  readonly #find: ReturnType<typeof indexBudgets>;
  readonly #byPod = new Map<Pod, readonly Budget[]>();
  /** Only the jobs that a budget selects, by index. */
  readonly #jobs = new Map<number, { readonly member: Member; readonly budgets: ReadonlySet<Budget> }>();
  readonly #changed = new Set<Budget>();

  constructor(trace: Trace) {
    this.#trace = trace;
    const { budgets = [] } = trace;
    this.#all = new Map(budgets.map((object) => [object, { object, members: new Map() }]));
    this.#find = indexBudgets(budgets);
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  add(member: Member): void {
    if (this.isEmpty) return;
    const { pod, pods, podCount } = this.#trace.jobs[member.index]!;
    const budgets = new Set<Budget>();
    for (const each of pods ?? [pod])
      for (const budget of this.#selecting(each)) {
        budget.members.set(member, (budget.members.get(member) ?? 0) + (pods === undefined ? podCount : 1));
        budgets.add(budget);
      }
    if (budgets.size > 0) this.#jobs.set(member.index, { member, budgets });
    this.markChanged(member.index);
  }

  delete(member: Member): void {
    for (const { members } of this.#jobs.get(member.index)?.budgets ?? []) members.delete(member);
    this.#jobs.delete(member.index);
  }

  /** Must be called when a job starts, stops or ends. */
  markChanged(index: number): void {
    for (const budget of this.#jobs.get(index)?.budgets ?? []) this.#changed.add(budget);
  }

  /** Reports whether all victims can stop at once. The jobs in `stopped` are about to stop as well. */
  allow(victims: readonly number[], stopped: () => readonly number[] = () => []): boolean {
    const budgets = new Set(victims.flatMap((index) => [...(this.#jobs.get(index)?.budgets ?? [])]));
    if (budgets.size === 0) return true;
    const gone = new Set([...victims, ...stopped()]);
    return [...budgets].every((budget) => this.#surplusOf(budget, gone) >= 0);
  }

  /** Reports whether stopping the job takes a healthy pod that a budget needs. */
  areBrokenBy(index: number): boolean {
    const member = this.#jobs.get(index)?.member;
    return member !== undefined && this.#isHealthy(member) && !this.allow([index]);
  }

  /** Yields the budgets whose allowance has changed, from which a scheduler selects the victims of a preemption. */
  *takeChanges(): Iterable<ObjectInput> {
    for (const budget of this.#changed) {
      // A starting replica becomes healthy without an event.
      if (!budget.members.keys().some(({ index }) => this.replicas?.isStarting(index)))
        this.#changed.delete(budget);
      const disruptionsAllowed = Math.max(0, this.#surplusOf(budget));
      if (disruptionsAllowed === budget.reported) continue;
      budget.reported = disruptionsAllowed;
      const { metadata, spec } = budget.object;
      // Only a budget with a selector has members.
      const value = { selector: spec.selector!, disruptionsAllowed, disruptedPods: [] };
      yield {
        type: 'object',
        kind: 'disruptionBudgets',
        name: `${metadata.namespace}/${metadata.name}`,
        value,
      };
    }
  }

  /** Returns the healthy pods beyond those that the budget needs. The surge of a rollout does not raise that need. */
  #surplusOf({ object, members }: Budget, gone?: ReadonlySet<number>): number {
    const services = new Set<number>();
    let [healthy, expected] = [0, 0];
    for (const [member, podCount] of members) {
      if (this.#isHealthy(member) && gone?.has(member.index) !== true) healthy += podCount;
      const { service } = this.#trace.jobs[member.index]!;
      if (service === undefined) expected += podCount;
      else services.add(service);
    }
    for (const service of services) expected += this.replicas?.wantedOf(service) ?? 0;
    return healthy - desiredHealthyOf(object, expected);
  }

  #isHealthy({ index, shares }: Member): boolean {
    return shares !== undefined && this.replicas?.isStarting(index) !== true;
  }

  #selecting(pod: Pod): readonly Budget[] {
    const budgets = this.#byPod.get(pod) ?? this.#find(pod).map((object) => this.#all.get(object)!);
    this.#byPod.set(pod, budgets);
    return budgets;
  }
}
