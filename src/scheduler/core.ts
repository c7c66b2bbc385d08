import { equalJson } from '../api/formats/json.ts';
import { must } from '../base/assert.ts';
import { isPodTerminal } from '../api/pods/state.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ObjectKinds } from './state/cluster-objects.ts';
import type { Action } from './cycle/action.ts';
import type { ExtenderResults } from './extenders/extender-results.ts';
import type { ClusterEvent, Profile, QueuedPod } from './framework.ts';
import { gangOf, gangScheduling, mayCompleteGang } from './cycle/gang.ts';
import { Placer, type Attempt, type PlacerOptions } from './cycle/placer.ts';
import { SchedulerState } from './cycle/scheduler-state.ts';
import { PodViews, type PodShape, type PodView } from './state/pod-view.ts';
import {
  SchedulingQueue,
  type BackoffTiming,
  type PodQueue,
  type QueueCounts,
  type QueueRules,
} from './queue.ts';
import type { NodeSnapshot } from './state/node-snapshot.ts';
import type { NodeView } from './state/node-view.ts';

/** An input to the core, as plain JSON. A sequence of inputs is sufficient to replay a scheduler. */
export type Input = { readonly atMillis: number } & (
  | { readonly type: 'node'; readonly node: Node }
  | { readonly type: 'node-gone'; readonly name: string }
  | { readonly type: 'pod'; readonly pod: Pod }
  | { readonly type: 'pod-gone'; readonly pod: Pod }
  | ObjectInput
  /** Requests a scheduling cycle for the next pod. */
  | { readonly type: 'decide' }
  /** The results of a `bind` action: the binding succeeded or failed. */
  | { readonly type: 'bound'; readonly uid: string }
  | { readonly type: 'binding-failed'; readonly uid: string }
  /** An `evict` action for the preemptor with this UID has failed. */
  | { readonly type: 'eviction-failed'; readonly uid: string }
  /** The extenders' response to an `ask` action. */
  | { readonly type: 'extended'; readonly answer: ExtenderResults }
);

/** An Input without its timestamp. */
export type UntimedInput = Input extends infer I ? (I extends Input ? Omit<I, 'atMillis'> : never) : never;

/** A change to an object that plugins look up. `value` is absent if the object was deleted. */
export type ObjectInput = {
  readonly [K in keyof ObjectKinds]: {
    readonly type: 'object';
    readonly kind: K;
    readonly name: string;
    readonly value?: ObjectKinds[K];
  };
}[keyof ObjectKinds];

export type { Action };

export interface CoreOptions extends PlacerOptions {
  /** Profiles by schedulerName. */
  readonly profiles: ReadonlyMap<string, Profile>;
  /** Seed for random tie-breaking. */
  readonly seed: number;
  readonly backoff?: BackoffTiming;
  /** Reports whether the extenders must be called for a pod. By default they are never called. */
  readonly needsExtenders?: (pod: PodView) => boolean;
  /** Converts the time of an input to the time of the snapshot. By default they are the same. */
  readonly snapshotTime?: (atMillis: number) => number;
  /** Replaces kube-scheduler's queue. */
  readonly createQueue?: (rules: QueueRules) => PodQueue;
}

/** The message of a pod's event and condition after an exception. */
export const internalErrorMessage = "internal error: see the scheduler's log";

/**
 * The scheduler as a pure state machine: cache, queue and scheduling cycles, without I/O. It is synchronous
 * and depends only on its options and inputs. Benchmarks, simulations and real clusters therefore run the
 * same code, and a recording from one replays identically in another.
 *
 * ```ts
 * core.step({ type: 'node', node, atMillis });
 * core.step({ type: 'pod', pod, atMillis });
 * core.step({ type: 'decide', atMillis }); // → [{ type: 'bind', pod, node: 'a' }]
 * ```
 */
export class SchedulerCore {
  readonly #options: CoreOptions;
  readonly #state: SchedulerState;
  readonly #cache: SchedulerState['cache'];
  readonly #queue: PodQueue;
  readonly #gangs: SchedulerState['gangs'];
  readonly #pending: SchedulerState['pending'];
  readonly #placer: Placer;
  readonly #views = new PodViews();
  /** The UIDs of the pending pods for which an eviction has failed. */
  readonly #failedPreemptors = new Set<string>();
  #attempt: Attempt | undefined;
  /** The pod of that attempt for which the extenders were called last. */
  #askedPod: PodView | undefined;
  /** The entries that the current cycle took from the queue. */
  #popped: readonly QueuedPod[] = [];

  constructor(options: CoreOptions) {
    const { profiles, backoff, createQueue } = options;
    const first = must([...profiles.values()][0], 'a scheduler needs at least one profile');
    const rules: QueueRules = {
      // All profiles use the same queue order.
      less: (a, b) => this.#state.cycleOf(a.pod.shape).less(a, b),
      preEnqueue: (pod) => this.#state.cycleOf(pod.shape).preEnqueue(pod),
      helps: (event, shape, rejectors) => {
        try {
          return this.#helps(event, shape, rejectors);
        } catch (error) {
          this.#contain(error, undefined);
          // As in kube-scheduler, a hint that throws requeues the pods.
          return true;
        }
      },
    };
    this.#options = options;
    this.#queue = createQueue?.(rules) ?? new SchedulingQueue(rules, backoff ?? first.backoff);
    this.#state = new SchedulerState(this.#queue);
    this.#cache = this.#state.cache;
    this.#gangs = this.#state.gangs;
    this.#pending = this.#state.pending;
    this.#placer = new Placer(this.#state, options);
    this.useProfiles(profiles);
  }

  /** Switches to other profiles with the same schedulerNames. The queue is not sorted again. */
  useProfiles(profiles: ReadonlyMap<string, Profile>): void {
    this.#state.useProfiles(profiles, this.#options.seed);
  }

  /** Restarts the tie-breaks and the sampling, so that the next decisions do not depend on the earlier ones. */
  restartChoices(): void {
    this.#state.restartChoices(this.#options.seed);
  }

  /** Reports whether this scheduler has a profile for `schedulerName`. */
  hasProfile(schedulerName: string): boolean {
    return this.#state.hasProfile(schedulerName);
  }

  pendingCounts(): QueueCounts {
    return this.#queue.counts();
  }

  node(name: string): NodeView | undefined {
    return this.#cache.node(name);
  }

  snapshot(): NodeSnapshot {
    return this.#cache.snapshot();
  }

  /** Returns the snapshot for a reader between two steps. */
  snapshotAt(atMillis: number): NodeSnapshot {
    this.#cache.setTime(this.#options.snapshotTime?.(atMillis) ?? atMillis);
    return this.#cache.snapshot();
  }

  /** Returns the next time at which `decide` may have work, in the absence of other inputs. */
  nextWakeMillis(): number | undefined {
    if (this.#attempt !== undefined) return undefined;
    const next = Math.min(
      this.#queue.nextWakeMillis?.() ?? Infinity,
      this.#placer.reservations.nextTimeoutMillis(),
    );
    return next === Infinity ? undefined : next;
  }

  /**
   * Processes an input and returns the actions to perform, in order. `decide` returns none if no pod is
   * ready.
   */
  step(input: Input): readonly Action[] {
    const now = input.atMillis;
    this.#cache.setTime(this.#options.snapshotTime?.(now) ?? now);
    switch (input.type) {
      case 'node':
        this.#wakeIfSuspect(input.node.metadata.name, now);
        this.#cache.setNode(input.node);
        this.#emit({ type: 'node-changed', node: must(this.#cache.node(input.node.metadata.name)) }, now);
        return [];
      case 'node-gone':
        this.#wakeWaitersOf(input.name, now);
        this.#wakeIfSuspect(input.name, now);
        this.#cache.removeNode(input.name);
        this.#emit({ type: 'node-gone', name: input.name }, now);
        return [];
      case 'object':
        if (this.#cache.setObject(input.kind, input.name, input.value)) {
          const node = input.kind === 'usage' && this.#cache.node(input.name);
          this.#emit(
            node ? { type: 'node-changed', node } : { type: 'object-changed', kind: input.kind },
            now,
          );
        }
        return [];
      case 'pod':
        if (isPodTerminal(input.pod)) this.deletePod(this.#views.of(input.pod), now);
        else this.updatePod(this.#views.of(input.pod), now);
        return [];
      case 'pod-gone':
        this.deletePod(this.#views.of(input.pod), now);
        return [];
      case 'decide':
        return this.#runCycle(() => this.#decide(now), now);
      case 'extended':
        return this.#runCycle(() => this.#onExtenderResponse(input.answer, now), now);
      case 'bound':
        this.#placer.reservations.confirm(input.uid);
        return [];
      case 'eviction-failed':
        if (this.#pending.has(input.uid)) this.#failedPreemptors.add(input.uid);
        this.#retryAfterBackoff(input.uid, now);
        return [];
      case 'binding-failed':
        this.#onBindingFailed(input.uid, now);
        return [];
    }
  }

  /** Retries the pods that may wait for a suspect node instead of preempting. Call it before the node changes or goes. */
  #wakeIfSuspect(name: string, now: number): void {
    const node = this.#cache.node(name);
    if (node?.isSuspect === true) this.#emit({ type: 'node-changed', node }, now);
  }

  #helps(event: ClusterEvent, shape: PodShape, rejectors: ReadonlySet<string>): boolean {
    const cycle = this.#state.cycleOf(shape);
    if (cycle.mayAllowPreemption(event, shape)) return true;
    // A pod that waits for a suspect node instead of preempting may have lost its room there.
    const filled = event.type === 'pod-placed' ? this.#cache.node(event.pod.nodeName ?? '') : undefined;
    if (shape.preempts && filled?.isSuspect === true) return true;
    if (!rejectors.has(gangScheduling)) return cycle.helps(event, shape, rejectors);
    // A claim that the members cannot share may have stopped the gang's preemption, which names no rejectors.
    const isClaim = event.type === 'object-changed' && event.kind === 'claims';
    if (isClaim && shape.preempts) return true;
    const others = [...rejectors].filter((name) => name !== gangScheduling);
    return mayCompleteGang(event, shape) || cycle.helps(event, shape, new Set(others));
  }

  #contain(error: unknown, pod: string | undefined): void {
    if (this.#options.contain === undefined) throw error;
    this.#options.contain(error, pod);
  }

  /** Runs a scheduling cycle. An exception that belongs to no pod propagates, because a retry would repeat it. */
  #runCycle(run: () => readonly Action[], now: number): readonly Action[] {
    this.#popped = this.#attempt?.entries ?? [];
    this.#placer.reservations.touchedUids = [];
    try {
      return run();
    } catch (error) {
      const [first] = this.#popped;
      if (first === undefined) throw error;
      this.#contain(error, first.pod.key);
      return this.#undoCycle(now);
    } finally {
      this.#notifyReleasedNominations(now);
    }
  }

  /** Wakes the pods that wait for room which is no longer reserved for a nominated pod. */
  #notifyReleasedNominations(now: number): void {
    for (const { pod, nodeName } of this.#cache.takeReleasedNominations())
      this.#emit({ type: 'pod-left', pod, node: this.#cache.node(nodeName), wasNominated: true }, now);
  }

  /**
   * Requeues every pod that a failed cycle touched, with backoff, because its actions are lost (S3 in
   * scheduler.ts).
   */
  #undoCycle(now: number): readonly Action[] {
    this.#attempt = undefined;
    const entries = new Map(this.#popped.map((entry) => [entry.pod.uid, entry]));
    for (const uid of this.#placer.reservations.touchedUids) {
      const placed = this.#placer.reservations.get(uid);
      if (placed === undefined) continue;
      entries.set(uid, placed.entry);
      this.#placer.reservations.unreserve(placed);
    }
    const actions: Action[] = [];
    for (const [uid, entry] of entries) {
      const pod = this.#pending.get(uid);
      if (pod === undefined) continue;
      this.#queue.remove(uid);
      this.#queue.returnFailed({ ...entry, pod }, now);
      actions.push(this.#rejectAfterError(pod, internalErrorMessage));
    }
    return actions;
  }

  /** The rejection clears the pod's nomination in the API, so no room may stay reserved for it. */
  #rejectAfterError(pod: PodView, message: string): Action {
    this.#cache.nominate(pod, undefined);
    return { type: 'reject', pod, message, nominatedNode: undefined };
  }

  /** Like the input `pod`, for a driver that has no Pod objects. The pod must not have terminated. */
  updatePod(view: PodView, now: number): void {
    const { uid, nodeName } = view;
    if (nodeName !== undefined) {
      const assumedOn = this.#cache.nodeOf(uid);
      this.#queue.remove(uid);
      this.#failedPreemptors.delete(uid);
      // The response to the binding may have ended the reservation already.
      const wasPending = this.#pending.delete(uid);
      this.#gangs.placed(view);
      const isChange = this.#cache.confirm(view) || this.#placer.reservations.get(uid) !== undefined;
      // Another scheduler bound the pod to a different node, so the assumed resources are free again.
      if (assumedOn !== undefined && assumedOn !== nodeName) this.#state.notifyPodLeft(view, assumedOn, now);
      if (isChange || wasPending) this.#emit({ type: 'pod-placed', pod: view }, now);
    } else if (view.terminating) {
      this.#removePending(view);
    } else if (this.hasProfile(view.shape.schedulerName)) {
      this.#enqueue(view, now);
    }
    this.#notifyReleasedNominations(now);
  }

  #enqueue(pod: PodView, now: number): void {
    const before = this.#pending.get(pod.uid);
    if (before !== undefined && before.shape !== pod.shape) this.#gangs.remove(before);
    this.#pending.set(pod.uid, pod);
    if (this.#cache.has(pod.uid)) return;
    this.#gangs.markPending(pod);
    // An update that leaves the shape unchanged, such as this scheduler's own condition, does not requeue the
    // pod.
    if (this.#queue.hasSameShape(pod) || this.#isBeingDecided(pod.uid)) return;
    if (gangOf(pod.shape) !== undefined) this.#emit({ type: 'pod-waiting', pod }, now);
    this.#queue.add(pod, now);
  }

  #removePending(pod: PodView): void {
    this.#queue.remove(pod.uid);
    this.#pending.delete(pod.uid);
    this.#failedPreemptors.delete(pod.uid);
    if (!this.#cache.has(pod.uid)) this.#gangs.remove(pod);
    this.#cache.nominate(pod, undefined);
  }

  /** Like the input `pod-gone`. */
  deletePod(pod: PodView, now: number): void {
    this.#removePending(pod);
    this.#notifyReleasedNominations(now);
    const nodeName = this.#cache.nodeOf(pod.uid);
    if (nodeName === undefined) return;
    this.#cache.remove(pod.uid);
    this.#gangs.remove(pod);
    this.#state.notifyPodLeft(pod, nodeName, now);
    // A preemptor repeats a failed eviction only after its other victims have left.
    for (const { uid } of this.#cache.node(nodeName)?.nominated ?? [])
      if (this.#failedPreemptors.has(uid)) this.#retryAfterBackoff(uid, now);
  }

  /** Retries the pods that wait for a deleted node: its nominees, and those that need a claim of one of its pods. */
  #wakeWaitersOf(node: string, now: number): void {
    for (const pod of this.#cache.node(node)?.nominated ?? [])
      if (this.#queue.hasSameShape(pod)) this.#queue.add({ ...pod, nominatedNode: undefined }, now);
    for (const pod of this.#cache.node(node)?.pods.values() ?? [])
      if (pod.claims.length > 0) this.#state.notifyPodLeft(pod, node, now);
  }

  #onBindingFailed(uid: string, now: number): void {
    const placed = this.#placer.reservations.get(uid);
    if (placed === undefined) return;
    this.#placer.reservations.unreserve(placed);
    const pod = this.#pending.get(uid);
    if (pod !== undefined) {
      this.#backOffGang(pod, now);
      this.#queue.returnFailed({ ...placed.entry, pod }, now);
    }
    // The assumed resources are free again, which may help other pods.
    this.#state.notifyPodLeft(placed.entry.pod, placed.node, now);
  }

  /** An attempt for any member includes the whole gang, so it would end the backoff of a member that has failed. */
  #backOffGang({ shape }: PodView, now: number): void {
    const gang = gangOf(shape);
    for (const { uid } of gang === undefined ? [] : this.#gangs.state(gang).waiting)
      this.#retryAfterBackoff(uid, now);
  }

  #retryAfterBackoff(uid: string, now: number): void {
    const entry = this.#queue.take(uid);
    if (entry !== undefined)
      this.#queue.returnFailed({ ...entry, attempts: Math.max(1, entry.attempts - 1) }, now);
  }

  #decide(now: number): readonly Action[] {
    if (this.#attempt !== undefined) return [];
    const expired = this.#placer.reservations.expire(now);
    if (expired.length > 0) return expired;
    const entry = this.#queue.pop(now);
    if (entry === undefined) return [];
    this.#popped = [entry];
    const gang = gangOf(entry.pod.shape);
    if (gang === undefined)
      return this.#callExtenders({ entries: [entry], needed: 1, extenderResults: new Map() }, now);
    const { waiting, needed } = this.#gangs.state(gang);
    const others = waiting.filter(({ uid }) => uid !== entry.pod.uid).map(({ uid }) => this.#queue.take(uid));
    const entries = [entry, ...others.filter((each) => each !== undefined)];
    this.#popped = entries;
    if (entries.length >= needed)
      return this.#callExtenders({ entries, needed, extenderResults: new Map() }, now);
    const message = `group ${gang.key} waits for ${needed - entries.length} more of at least ${gang.podCountMin} pods`;
    return entries.flatMap((each) =>
      this.#placer.reject({ entry: each, message, rejectors: new Set([gangScheduling]) }, now),
    );
  }

  /** Calls the extenders for one pod at a time. Once all have responded, places the pods. */
  #callExtenders(attempt: Attempt, now: number): readonly Action[] {
    const { needsExtenders } = this.#options;
    for (const entry of needsExtenders === undefined ? [] : attempt.entries) {
      const { pod } = entry;
      if (attempt.extenderResults.has(pod.uid) || !needsExtenders!(pod)) continue;
      const nodes = this.#candidatesOf(pod, attempt);
      // With no feasible node, skip the extenders and let the filters report the reason.
      if (nodes.length === 0) continue;
      if (this.#attempt === undefined) for (const each of attempt.entries) this.#queue.markInFlight?.(each);
      this.#attempt = attempt;
      this.#askedPod = pod;
      return [{ type: 'ask', pod, nodes: nodes.map(({ name }) => name) }];
    }
    this.#attempt = undefined;
    return this.#placer.place(attempt, now);
  }

  /** Returns the nodes for the extenders. Placing a gang ends its members' nominations, so those exclude no node. */
  #candidatesOf(pod: PodView, { entries }: Attempt): readonly NodeView[] {
    const cycle = this.#state.cycleOf(pod.shape);
    if (entries.length === 1) return cycle.feasible(pod, this.snapshot());
    return this.#cache.withoutNominations(
      entries.map((each) => each.pod.uid),
      () => cycle.feasible({ ...pod, nominatedNode: undefined }, this.snapshot()),
    );
  }

  #onExtenderResponse(results: ExtenderResults, now: number): readonly Action[] {
    const attempt = must(this.#attempt, 'received an extender response without a pending request');
    const pod = must(this.#askedPod);
    attempt.extenderResults.set(pod.uid, results);
    const message = this.#isOutdated(attempt)
      ? 'the pod or its group changed during the attempt'
      : results.error;
    if (message === undefined) return this.#callExtenders(attempt, now);
    this.#attempt = undefined;
    for (const entry of attempt.entries) {
      const waiting = this.#pending.get(entry.pod.uid);
      if (waiting !== undefined) this.#queue.returnFailed({ ...entry, pod: waiting }, now);
    }
    return [this.#rejectAfterError(pod, message)];
  }

  /** Reports whether a pod has changed, or its gang has lost a placed member, while the extenders were called. */
  #isOutdated({ entries, needed }: Attempt): boolean {
    const gang = gangOf(must(entries[0]).pod.shape);
    if (gang !== undefined && this.#gangs.state(gang).needed > needed) return true;
    return entries.some(({ pod }) => !equalJson(pod.shape, (this.#pending.get(pod.uid) ?? pod).shape));
  }

  #isBeingDecided(uid: string): boolean {
    return this.#attempt?.entries.some(({ pod }) => pod.uid === uid) === true;
  }

  #emit(event: ClusterEvent, now: number): void {
    this.#queue.onEvent(event, now);
  }
}
