import type { ApiObject } from '../../../src/api/types/meta.ts';
import { exponentialDelayMillis } from '../../../src/base/exponential-delay.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { timingOf } from '../../../src/cluster/timing.ts';
import type { Timer } from '../../../src/platform/clock.ts';
import { Snapshot } from '../../checks/checkers/cluster/convergence/snapshot.ts';
import { checkers, type CheckerName } from '../../checks/checkers/registry.ts';
import { actorsOfCheckers } from '../../checks/rules/checker-table.ts';
import { Deadlines } from '../../checks/rules/deadlines.ts';
import { duesOf, findOverdue, overdueText, type DueGoal, type Goal } from '../../checks/rules/goal.ts';
import { goals, writeRules } from '../../checks/rules/registry.ts';
import type { Rule } from '../../checks/rules/rule.ts';
import { WriteChecker, type WriteRule } from '../../checks/rules/write-rule.ts';
import type { ClusterModel } from '../../cluster/cluster-model.ts';
import type { CallFaults } from './call-faults.ts';
import type { Instance } from './instance.ts';
import type { ObservedRun, Requests } from './requests.ts';

interface CheckedRun extends ObservedRun {
  readonly requests: Requests;
  readonly faults: CallFaults;
  readonly hosts: readonly Instance['host'][];
  readonly instances: readonly Instance[];
  readonly policy: { readonly hasOwnRules?: boolean } | undefined;
  check(rule: Rule, holds: boolean, message: () => string): void;
}

/** Samples become rarer while nothing changes, so that idle hours stay cheap. */
const sampleMillis = { least: 2000, most: 60_000 };
/** The longest backoff of an informer, with its jitter. */
const reconnectMillis = 60_000;

/** Applies the rules of sim/checks to the run of a component. */
export class RunRules {
  /** The name of the process that the component is part of in a cluster. */
  process = 'component';
  model: ClusterModel = {
    timing: timingOf.default,
    behaviours: [],
    hasOwnSchedulingRules: false,
    serviceRulesOf: () => ({ find: () => undefined }),
  };
  /** The nodes for which a kubelet or a stand-in is responsible. */
  readonly liveNodes = new Set<string>();
  /** How long there may be no leader after an instance was interrupted. */
  failoverMillis = 0;
  readonly goals: Goal[] = [];
  readonly #run: CheckedRun;
  /** The goals for which the run has had an object. */
  readonly #applicable = new Set<Goal>();
  readonly #deadlines = new Deadlines<DueGoal>();
  #actors: readonly string[] = [];
  #excusedUntilMillis = 0;
  #changedAtMillis = 0;
  #next: { readonly timer: Timer; readonly atMillis: number } | undefined;

  constructor(run: CheckedRun) {
    this.#run = run;
    const general = ['no-swallowed-error', 'no-repeated-calls', 'caches-match'] as const;
    run.bus.add(general.map((name) => checkers[name]()));
  }

  /** Enables the checkers, write rules and goals of the component's actors. */
  enable(actors: readonly string[]): void {
    const { bus, requests, policy } = this.#run;
    this.#actors = actors;
    this.process = actors.find((one) => /^kube(let$|-)/.test(one)) ?? 'kube-controller-manager';
    this.model = { ...this.model, hasOwnSchedulingRules: policy?.hasOwnRules === true };
    requests.user = `system:${this.process}`;
    const applies = (of: readonly string[]): boolean => of.some((one) => one === '*' || actors.includes(one));
    for (const [name, of] of Object.entries(actorsOfCheckers))
      if (applies(of)) bus.add([checkers[name as CheckerName](this.model)]);
    bus.add(writeRules.filter(({ of }) => applies(of)).map((rule) => new WriteChecker(rule)));
    this.goals.push(...goals.filter(({ of }) => applies(of)));
  }

  /** Adds a rule on the component's writes that needs the state of a stand-in. */
  onWrite<T extends ApiObject>(rule: Rule, ref: ResourceRef<T>, check: WriteRule<T>['check']): void {
    this.#run.bus.add([new WriteChecker({ ...rule, of: ['*'], ref, check })]);
  }

  /** Adds a goal that needs the state of a stand-in. */
  addGoal(goal: Goal): void {
    this.goals.push(goal);
  }

  /** Pauses all deadlines, because the component cannot work until that time. */
  excuseUntil(millis: number): void {
    this.#excusedUntilMillis = Math.max(this.#excusedUntilMillis, millis);
  }

  /** Starts to sample the goals. */
  start(backoff: { readonly baseMillis: number; readonly maxMillis: number }): void {
    const { api, calls, world, bus } = this.#run;
    bus.state.model = this.model;
    const findGoals = (object: ApiObject): void => {
      for (const goal of this.goals)
        if (!this.#applicable.has(goal) && goal.appliesTo?.(object)) this.#applicable.add(goal);
    };
    for (const object of bus.state.all()) findGoals(object);
    api.listeners.add(({ resource, object }) => {
      if (resource === 'leases') return;
      findGoals(object);
      this.#changedAtMillis = world.now;
      this.#sampleWithin(sampleMillis.least);
    });
    const failuresOf = new Map<Instance, number>();
    calls.onOutcome.add(({ instance, target, fault, outcome }) => {
      if (fault !== undefined)
        this.excuseUntil(world.now + reconnectMillis + (target === 'leases' ? this.failoverMillis : 0));
      if (outcome?.error === undefined) return;
      const failures = (failuresOf.get(instance) ?? 0) + 1;
      failuresOf.set(instance, failures);
      this.excuseUntil(world.now + exponentialDelayMillis(backoff.baseMillis, backoff.maxMillis, failures));
    });
    this.#sampleWithin(sampleMillis.least);
  }

  /** Checks the deadlines, and returns what is due. */
  sample(): readonly DueGoal[] {
    const run = this.#run;
    const { world, bus, hosts, calls, faults, instances } = run;
    const interruptions = hosts.map((host) => (host.isUp ? host.pausedUntilMillis : world.now));
    const calmAtMillis = Math.max(
      this.#excusedUntilMillis,
      faults.heldUntilMillis + reconnectMillis,
      Math.max(...interruptions, instances.at(-1)?.startedAtMillis ?? 0, calls.faultyUntilMillis) +
        this.failoverMillis,
    );
    const isDisturbed = calmAtMillis >= world.now;
    const health = {
      fault: isDisturbed ? 'the component is recovering from a fault' : undefined,
      hasOutage: isDisturbed,
      isPerturbed: false,
      disturbedAtMillis: Math.min(calmAtMillis, world.now),
      informersLagUntilMillis: faults.heldUntilMillis + reconnectMillis,
      upAgents: this.liveNodes,
      clockErrorMillis: 0,
    };
    const { model } = this;
    bus.emit({ type: 'tick' });
    bus.emit({ type: 'health-sampled', health, model });
    const snapshot = new Snapshot({
      state: bus.state,
      health,
      model,
      nowMillis: world.now,
      actors: this.#actors,
    });
    const dues = this.goals.flatMap((goal) => duesOf(goal, snapshot, calmAtMillis));
    const late = findOverdue(this.#deadlines, dues, snapshot);
    for (const { goal } of dues) this.#applicable.add(goal);
    for (const goal of this.#applicable) run.check(goal, late?.goal !== goal, () => overdueText(late!));
    // A long interval must not count towards a deadline, because the goal may have held in between.
    const countsInMillis = dues.map(({ workingSinceMillis }) => workingSinceMillis - world.now);
    const idleMillis = Math.min(
      sampleMillis.most,
      (world.now - this.#changedAtMillis) / 4,
      ...countsInMillis,
    );
    this.#sampleWithin(Math.max(sampleMillis.least, idleMillis));
    return dues;
  }

  #sampleWithin(delayMillis: number): void {
    const { world } = this.#run;
    const atMillis = world.now + delayMillis;
    if (this.#next !== undefined && this.#next.atMillis <= atMillis) return;
    this.#next?.timer.cancel();
    const timer = world.schedule(delayMillis, 'sample', () => {
      this.#next = undefined;
      this.sample();
    });
    this.#next = { timer, atMillis };
  }
}
