import { equalJson } from '../../../../src/api/formats/json.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { nodes, podDisruptionBudgets } from '../../../../src/client/resources.ts';
import type { Action, Input } from '../../../../src/scheduler/core.ts';
import type { ClusterCore, SchedulerAction } from '../../../../src/scheduler/create-core.ts';
import { flushMillis } from '../../../checks/checkers/cluster/convergence/pending-pods.ts';
import { placementProblem, withDevice } from '../../../checks/checkers/cluster/placement.ts';
import { resourceProblem, selects, type Placed } from '../../../checks/checkers/cluster/scheduling-rules.ts';
import { checkerTable } from '../../../checks/rules/checker-table.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Run } from '../run.ts';
import { cacheProblem, type InspectedCore } from './cache-rules.ts';
import type { PolicyTraits } from './policy-traits.ts';
import { QueuedGangs } from './queued-gangs.ts';
import { gangOfPod, priorityOf, unitOf, type Term } from './term.ts';

/** These rules need the decisions of the core, which a cluster shows only as later requests. */
export const schedulerRules = {
  ...checkerTable,
  ...defineRules('scheduler', {
    'whole-gangs': 'A gang is placed with at least its minimum number of pods.',
    'valid-victims':
      'A pod preempts only pods of lower priority whose room it needs, sparing budgets and higher priorities if it can, and a queue policy only pods that it manages.',
    'no-missed-event': 'The scheduler is not idle while a pending pod fits.',
    'intended-writes':
      'A write affects only the pod for which it was decided, and a binding follows its volumes.',
  }),
};

/** A change of these ends a pod's wait. */
const constraintsOf = ({ metadata, spec }: Pod) => [metadata.labels ?? {}, spec.tolerations ?? []];

/** Wraps the core of one term, because a binding can be sent long after the decision that must be checked. */
export class CheckedCore implements ClusterCore {
  readonly term: Term;
  readonly gangs: QueuedGangs;
  /** The pods that it has decided to bind, as `UID NODE`, and to delete, as `UID`. */
  readonly decided = new Set<string>();
  readonly #run: Run;
  readonly #core: InspectedCore;
  readonly #traits: PolicyTraits;
  /** The constraints with which each pod was last tried. */
  readonly #tried = new Map<string, unknown>();
  /** The pods for which, or for whose gang, a binding or eviction has failed. A change of the spec does not end their backoff. */
  readonly #backingOff = new Set<string>();
  /** By pod, when its last attempt began or ended a wait at Permit. After a timeout, it waits although it fits. */
  readonly #heldAtMillis = new Map<string, number>();
  #awaitsExtenders = false;

  constructor(run: Run, term: Term, core: InspectedCore, traits: PolicyTraits) {
    this.#run = run;
    this.term = term;
    this.gangs = new QueuedGangs(term, run.exemptions);
    this.#core = core;
    this.#traits = traits;
  }

  nextWakeMillis = () => this.#core.nextWakeMillis();
  pendingCounts = () => this.#core.pendingCounts();

  step(input: Input): readonly SchedulerAction[] {
    const { assumed, nominated } = this.term;
    const actions = this.#core.step(input);
    this.gangs.observeInput(input);
    if (input.type === 'binding-failed') assumed.delete(input.uid);
    if (input.type === 'binding-failed' || input.type === 'eviction-failed') {
      const failed = this.term.find(input.uid);
      for (const pod of this.term.pending())
        if (failed && unitOf(pod) === unitOf(failed)) this.#backingOff.add(pod.metadata.uid);
    }
    if (input.type === 'extended') this.#awaitsExtenders = false;
    if (input.type === 'node-gone')
      for (const [uid, { node }] of nominated) if (node === input.name) nominated.delete(uid);
    for (const action of actions) this.#observe(action, input);
    for (const action of actions) if (action.type === 'bind') this.#checkGang(action, input);
    for (const action of actions) this.gangs.observeAction(action);
    if (input.type === 'decide' && actions.length === 0 && !this.#awaitsExtenders) this.#checkIdle(input);
    return actions;
  }

  #observe(action: SchedulerAction, input: Input): void {
    const { term } = this;
    if (action.type === 'ask') this.#awaitsExtenders = true;
    if (action.type === 'evict') return this.#checkVictims(action);
    if (action.type === 'preempt') {
      const { uid, key, shape } = action.victim;
      const isManaged = shape.priority < 2e9 && shape.schedulerName === 'default-scheduler';
      this.#report(
        'valid-victims',
        !isManaged && `the queue policy preempted ${key}, which it does not manage`,
      );
      term.preempted.add(uid);
      return void this.decided.add(uid);
    }
    const { uid } = action.pod;
    const pod = term.find(uid);
    if (pod === undefined || action.type === 'resize') return;
    if (input.type === 'decide' && !term.assumed.has(uid)) {
      this.#checkOrder(pod);
      this.#backingOff.delete(uid);
    }
    for (const each of term.pending())
      if (unitOf(each) === unitOf(pod)) this.#tried.set(each.metadata.uid, constraintsOf(each));
    if (action.type === 'ask') return;
    if (action.type === 'hold' || (term.assumed.has(uid) && this.#heldAtMillis.has(uid)))
      this.#heldAtMillis.set(uid, input.atMillis);
    else this.#heldAtMillis.delete(uid);
    term.nominated.delete(uid);
    if (action.type === 'reject') return this.#rejected(pod, action.nominatedNode);
    if (action.type === 'bind') this.decided.add(`${uid} ${action.node}`);
    // A pod that waited at Permit was checked when its wait began.
    if (!term.assumed.has(uid)) this.#checkPlacement(pod);
  }

  #rejected(pod: Pod, node: string | undefined): void {
    const { assumed, nominated } = this.term;
    assumed.delete(pod.metadata.uid);
    if (node === undefined) return;
    for (const [uid, other] of nominated)
      if (other.node === node && priorityOf(other.pod) < priorityOf(pod)) nominated.delete(uid);
    nominated.set(pod.metadata.uid, { pod, node });
  }

  #checkPlacement(given: Pod): void {
    const { term } = this;
    const { uid } = given.metadata;
    const node = term.seen
      .cached(nodes)
      .find(({ metadata }) => this.#core.node(metadata.name)?.pods.has(uid));
    if (node === undefined || !term.pending().includes(given))
      return this.#report(
        'valid-placement',
        `${keyOf(given)} is not pending, or was not assumed on a known node`,
      );
    const { name } = node.metadata;
    const pod = withDevice(given, this.#core.node(name)!.pods.get(uid)!.devices.join());
    const placed = term.placed();
    const neighbours = [...placed, ...term.rivalsOf(pod)].flatMap((one) =>
      one.node === name ? one.pod : [],
    );
    const problem =
      placementProblem(term.seen.objects, pod, node, placed, this.#traits.hasQueue) ??
      term.domainProblem(pod, node, placed) ??
      resourceProblem(pod, node, neighbours);
    this.#report('valid-placement', problem && `${keyOf(pod)} was placed on ${name}, but ${problem}`);
    term.assumed.set(uid, { pod, node: name });
  }

  #checkGang({ pod: { uid, key }, node }: Action & { type: 'bind' }, input: Input): void {
    const { term, gangs } = this;
    const pod = term.assumed.get(uid)?.pod;
    const gang = pod && gangOfPod(pod);
    if (pod === undefined || gang === undefined) return;
    const incomplete = `${key} was placed without its gang`;
    if (this.#traits.hasQueue) {
      const binding = { pod, node, atMillis: Math.min(input.atMillis, this.nextWakeMillis() ?? Infinity) };
      this.#report('whole-gangs', !gangs.isWhole(binding) && incomplete);
      this.#report('valid-placement', gangs.placementProblem(binding));
    } else if (!this.#traits.hasOwnRules) {
      const members = term.placed().filter((one) => unitOf(one.pod) === gang.key);
      this.#report('whole-gangs', members.length < gang.podCountMin && incomplete);
    }
  }

  #checkOrder(pod: Pod): void {
    if (this.#traits.hasOwnRules || this.#traits.sortsPods) return;
    const passed = this.term
      .pending()
      .filter(({ metadata }) => !this.#backingOff.has(metadata.uid))
      .find(
        (one) =>
          priorityOf(one) > priorityOf(pod) &&
          !equalJson(this.#tried.get(one.metadata.uid), constraintsOf(one)),
      );
    this.#report('queue-order', passed && `${keyOf(pod)} was tried before ${keyOf(passed)}`);
  }

  #checkVictims({ victims, preemptor, node: name }: Action & { type: 'evict' }): void {
    const { term } = this;
    const pod = term.find(preemptor.uid)!;
    for (const { uid } of victims) {
      this.decided.add(uid);
      term.preemptors.set(uid, pod);
    }
    if (this.#traits.hasOwnRules) return;
    const node = term.seen.objects.get(nodes, undefined, name);
    const placed = term.placed();
    const evicted = placed.filter((one) => victims.some(({ uid }) => uid === one.pod.metadata.uid));
    const kept = placed.filter((one) => !evicted.includes(one));
    // A gang preempts, and is evicted, as a whole.
    const hasGang = [{ pod }, ...evicted].some((one) => gangOfPod(one.pod) !== undefined);
    for (const victim of evicted) {
      const text = `${preemptor.key} preempted ${keyOf(victim.pod)}`;
      const isAllowed = pod.spec.preemptionPolicy !== 'Never' && priorityOf(victim.pod) < priorityOf(pod);
      this.#report('valid-victims', !isAllowed && `${text}, which its priority or preemption policy forbids`);
      if (hasGang) continue;
      this.#report('valid-victims', term.fits(pod, node!, [...kept, victim]) && `${text}, but both fit`);
      const cheaper = this.#findCheaperNode(pod, victim.pod);
      this.#report('valid-victims', cheaper && `${text}, but ${keyOf(cheaper)} has less important victims`);
    }
  }

  #findCheaperNode(pod: Pod, victim: Pod) {
    const { term } = this;
    const budgetsOf = ({ metadata: { namespace, labels } }: Pod) =>
      term.seen
        .cached(podDisruptionBudgets)
        .filter(({ metadata, spec }) => metadata.namespace === namespace && selects(spec.selector, labels));
    // The scheduler ignores a budget with an empty selector.
    const isProtected = budgetsOf(victim).some(
      ({ spec, status }) => !status?.disruptionsAllowed && !selects(spec.selector),
    );
    const isLower = (one: Placed) => priorityOf(one.pod) < priorityOf(pod);
    const isCheaper = (one: Placed) =>
      priorityOf(one.pod) < priorityOf(isProtected ? pod : victim) && budgetsOf(one.pod).length === 0;
    const without = (node: string, goes: typeof isLower) =>
      term.placed().filter((one) => one.node !== node || !goes(one));
    return term.seen
      .cached(nodes)
      .find((node) => [isLower, isCheaper].every((goes) => term.fits(pod, node, without(keyOf(node), goes))));
  }

  /** Checks at once that no event was missed, because the retry after five minutes would hide that. */
  #checkIdle({ atMillis }: Input): void {
    const { term } = this;
    this.#report('caches-match', cacheProblem(this.#core, term));
    const { active, backoff } = this.pendingCounts();
    if (this.#traits.hasOwnRules || active + backoff > 0) return;
    // An assumed pod wakes the pods with affinity to it only when its binding is observed.
    if (term.placed().some(({ pod }) => pod.spec.nodeName === undefined)) return;
    const awaitsRetry = ({ metadata: { uid } }: Pod): boolean => {
      const retryAtMillis = (this.#heldAtMillis.get(uid) ?? -Infinity) + flushMillis;
      return this.#run.exemptions.grant('exempt-permit-timeout', uid, atMillis < retryAtMillis);
    };
    const unit = term.fittingUnits().find((all) => !all.some(awaitsRetry));
    this.#report(
      'no-missed-event',
      unit && `there is room for ${unit.map(keyOf)}, but the scheduler is idle`,
    );
  }

  #report(rule: keyof typeof schedulerRules, problem: string | false | undefined): void {
    this.#run.check(schedulerRules[rule], !problem, () => `${problem}`);
  }
}
