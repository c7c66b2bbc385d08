import { assert, must } from '../base/assert.ts';
import { isPodTerminal } from '../api/pods/state.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import { SchedulerCache } from './state/cache.ts';
import type { ObjectKinds } from './state/cluster-objects.ts';
import { SchedulingCycle, type DecideOptions, type Decision, type Scheduled } from './cycle/cycle.ts';
import type { DecisionRecord } from './cycle/decision-record.ts';
import { buildDecisionRecord } from './cycle/decision-record.ts';
import { pluginsOf, type ExtenderResults } from './extenders/extender-results.ts';
import type { ClusterEvent, Nomination, Plugin, Profile, QueuedPod, Rejection } from './framework.ts';
import { Gangs, gangOf, gangScheduling, mayCompleteGang } from './cycle/gang.ts';
import { PodViews, type PodShape, type PodView } from './state/pod-view.ts';
import { SchedulingQueue, type BackoffTiming, type QueueCounts } from './queue.ts';
import { seededIntegers } from './cycle/tie-break.ts';
import type { NodeSnapshot } from './state/node-snapshot.ts';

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

/** An effect that the driver must perform. */
export type Action =
  /** Bind the pod, then reply with `bound` or `binding-failed`. `pod.devices` are its assigned devices. */
  | { readonly type: 'bind'; readonly pod: PodView; readonly node: string }
  /** Requires no API call: a Permit plugin makes the pod wait, and the pod keeps its reserved node. */
  | { readonly type: 'hold'; readonly pod: PodView }
  /** Report why the pod is unschedulable. */
  | {
      readonly type: 'reject';
      readonly pod: PodView;
      readonly message: string;
      readonly nominatedNode: string | undefined;
    }
  | {
      readonly type: 'evict';
      readonly victims: readonly PodView[];
      readonly preemptor: PodView;
      readonly node: string;
    }
  /** Call the extenders, then reply with `extended`. No other cycle runs until then. */
  | { readonly type: 'ask'; readonly pod: PodView; readonly nodes: readonly string[] };

export interface CoreOptions {
  /** Profiles by schedulerName. */
  readonly profiles: ReadonlyMap<string, Profile>;
  /** Seed for random tie-breaking. */
  readonly seed: number;
  readonly backoff?: BackoffTiming;
  /** Reports whether the extenders must be called for a pod. By default they are never called. */
  readonly needsExtenders?: (pod: PodView) => boolean;
  readonly onDecision?: (record: DecisionRecord) => void;
  /**
   * Receives an exception from a scheduling cycle or a queueing hint. If it returns, the pods concerned are retried
   * with backoff. By default the exception propagates from `step`.
   */
  readonly contain?: (error: unknown, pod: string | undefined) => void;
}

/** The message of a pod's event and condition after an exception. */
export const internalErrorMessage = "internal error: see the scheduler's log";

/** A pod with a reserved node. */
interface ReservedPod {
  readonly entry: QueuedPod;
  readonly node: string;
  readonly devices: readonly number[];
  /** Set while the pod waits at Permit: the plugin that holds it, and the timeout. */
  readonly permitWait?: { readonly plugin: string; readonly untilMillis: number };
}

interface FailedPod {
  readonly entry: QueuedPod;
  readonly message: string;
  readonly rejectors: ReadonlySet<string>;
  readonly decision?: Extract<Decision, { type: 'unschedulable' }>;
}

/** The pods of one scheduling attempt: a gang or a single pod. */
interface Attempt {
  readonly entries: readonly QueuedPod[];
  /** Minimum number of these pods that must be placed. */
  readonly needed: number;
  readonly extenderResults: Map<string, ExtenderResults>;
}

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
  #cycles: ReadonlyMap<string, SchedulingCycle>;
  readonly #cache = new SchedulerCache();
  readonly #queue: SchedulingQueue;
  readonly #views = new PodViews();
  readonly #gangs = new Gangs();
  /** This scheduler's unbound pods by uid, as last observed in the API. */
  readonly #pending = new Map<string, PodView>();
  /** Pods with a reserved node whose binding is not yet confirmed. */
  readonly #placed = new Map<string, ReservedPod>();
  #attempt: Attempt | undefined;
  #decisionCount = 0;
  /**
   * The entries that the current cycle took from the queue, and the uids of the pods that it reserved or
   * permitted.
   */
  #popped: readonly QueuedPod[] = [];
  #reservedUids: string[] = [];

  constructor(options: CoreOptions) {
    const { profiles, seed, backoff } = options;
    this.#options = options;
    this.#cycles = createCycles(profiles, seed);
    const [first] = this.#cycles.values();
    assert(first !== undefined, 'a scheduler needs at least one profile');
    this.#queue = new SchedulingQueue(
      {
        // All profiles use the same queue order.
        less: (a, b) => first.less(a, b),
        preEnqueue: (pod) => this.#cycleOf(pod).preEnqueue(pod),
        helps: (event, shape, rejectors) => {
          try {
            return this.#helps(event, shape, rejectors);
          } catch (error) {
            this.#contain(error, undefined);
            // As in kube-scheduler, a hint that throws requeues the pods.
            return true;
          }
        },
      },
      backoff ?? [...profiles.values()][0]?.backoff,
    );
  }

  /** Switches to other profiles with the same schedulerNames. The queue keeps its order. */
  useProfiles(profiles: ReadonlyMap<string, Profile>): void {
    this.#cycles = createCycles(profiles, this.#options.seed);
  }

  /** Reports whether this scheduler has a profile for `schedulerName`. */
  hasProfile(schedulerName: string): boolean {
    return this.#cycles.has(schedulerName);
  }

  /** Number of pods in the queue. */
  get pendingCount(): number {
    return this.#queue.size;
  }

  pendingCounts(): QueueCounts {
    return this.#queue.counts();
  }

  snapshot(): NodeSnapshot {
    return this.#cache.snapshot();
  }

  /** Returns the next time at which `decide` may have work, in the absence of other inputs. */
  nextWakeMillis(): number | undefined {
    if (this.#attempt !== undefined) return undefined;
    const next = Math.min(this.#queue.nextWakeMillis() ?? Infinity, this.nextPermitMillis() ?? Infinity);
    return next === Infinity ? undefined : next;
  }

  /** Returns the next time at which a pod's wait at Permit times out. */
  nextPermitMillis(): number | undefined {
    let next = Infinity;
    for (const { permitWait } of this.#placed.values())
      next = Math.min(next, permitWait?.untilMillis ?? Infinity);
    return next === Infinity ? undefined : next;
  }

  /**
   * Processes an input and returns the actions to perform, in order. `decide` returns none if no pod is
   * ready.
   */
  step(input: Input): readonly Action[] {
    const now = input.atMillis;
    this.#cache.setTime(now);
    switch (input.type) {
      case 'node':
        this.#cache.setNode(input.node);
        this.#emit({ type: 'node-changed', node: must(this.#cache.node(input.node.metadata.name)) }, now);
        return [];
      case 'node-gone':
        this.#cache.removeNode(input.name);
        this.#emit({ type: 'node-gone', name: input.name }, now);
        return [];
      case 'object':
        if (this.#cache.setObject(input.kind, input.name, input.value)) {
          this.#emit({ type: 'object-changed', kind: input.kind }, now);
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
        this.#placed.delete(input.uid);
        return [];
      case 'binding-failed':
        this.#onBindingFailed(input.uid, now);
        return [];
    }
  }

  #helps(event: ClusterEvent, shape: PodShape, rejectors: ReadonlySet<string>): boolean {
    const cycle = must(this.#cycles.get(shape.schedulerName));
    if (!rejectors.has(gangScheduling)) return cycle.helps(event, shape, rejectors);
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
    this.#reservedUids = [];
    try {
      return run();
    } catch (error) {
      const [first] = this.#popped;
      if (first === undefined) throw error;
      this.#contain(error, first.pod.key);
      return this.#undoCycle(now);
    }
  }

  /**
   * Requeues every pod that a failed cycle touched, with backoff, because its actions are lost (S3 in
   * scheduler.ts).
   */
  #undoCycle(now: number): readonly Action[] {
    this.#attempt = undefined;
    const entries = new Map(this.#popped.map((entry) => [entry.pod.uid, entry]));
    for (const uid of this.#reservedUids) {
      const placed = this.#placed.get(uid);
      if (placed === undefined) continue;
      entries.set(uid, placed.entry);
      this.#unreserve(placed);
    }
    const actions: Action[] = [];
    for (const [uid, entry] of entries) {
      const pod = this.#pending.get(uid);
      if (pod === undefined) continue;
      this.#queue.remove(uid);
      this.#queue.returnFailed({ ...entry, pod }, now);
      actions.push({ type: 'reject', pod, message: internalErrorMessage, nominatedNode: undefined });
    }
    return actions;
  }

  /** Like the input `pod`, for a driver that has no Pod objects. The pod must not have terminated. */
  updatePod(view: PodView, now: number): void {
    const { uid, nodeName } = view;
    if (nodeName !== undefined) {
      const assumedOn = this.#cache.nodeOf(uid);
      this.#queue.remove(uid);
      this.#pending.delete(uid);
      this.#gangs.placed(view);
      const isChange = this.#cache.confirm(view) || this.#placed.has(uid);
      // Another scheduler bound the pod to a different node, so the assumed resources are free again.
      if (assumedOn !== undefined && assumedOn !== nodeName) this.#onPodRemovedFromNode(view, assumedOn, now);
      if (isChange) this.#emit({ type: 'pod-placed', pod: view }, now);
    } else if (view.terminating) {
      this.#removePending(view);
    } else if (this.hasProfile(view.shape.schedulerName)) {
      this.#enqueue(view, now);
    }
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
    if (!this.#cache.has(pod.uid)) this.#gangs.remove(pod);
    this.#cache.nominate(pod, undefined);
  }

  /** Like the input `pod-gone`. */
  deletePod(pod: PodView, now: number): void {
    this.#removePending(pod);
    const nodeName = this.#cache.nodeOf(pod.uid);
    if (nodeName === undefined) return;
    this.#cache.remove(pod.uid);
    this.#gangs.remove(pod);
    this.#onPodRemovedFromNode(pod, nodeName, now);
  }

  #onPodRemovedFromNode(pod: PodView, nodeName: string, now: number): void {
    this.#emit({ type: 'pod-left', pod, node: this.#cache.node(nodeName) }, now);
  }

  #onBindingFailed(uid: string, now: number): void {
    const placed = this.#placed.get(uid);
    if (placed === undefined) return;
    this.#unreserve(placed);
    const pod = this.#pending.get(uid);
    if (pod !== undefined) this.#queue.returnFailed({ ...placed.entry, pod }, now);
    // The assumed resources are free again, which may help other pods.
    this.#onPodRemovedFromNode(placed.entry.pod, placed.node, now);
  }

  #decide(now: number): readonly Action[] {
    if (this.#attempt !== undefined) return [];
    const expired = this.#expirePermits(now);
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
      this.#reject({ entry: each, message, rejectors: new Set([gangScheduling]) }, now),
    );
  }

  /** Calls the extenders for one pod at a time. Once all have responded, places the pods. */
  #callExtenders(attempt: Attempt, now: number): readonly Action[] {
    const { needsExtenders } = this.#options;
    for (const entry of needsExtenders === undefined ? [] : attempt.entries) {
      const { pod } = entry;
      if (attempt.extenderResults.has(pod.uid) || !needsExtenders!(pod)) continue;
      const nodes = this.#cycleOf(pod).feasible(pod, this.snapshot());
      // With no feasible node, skip the extenders and let the filters report the reason.
      if (nodes.length === 0) continue;
      if (this.#attempt === undefined) for (const each of attempt.entries) this.#queue.markInFlight(each);
      this.#attempt = attempt;
      return [{ type: 'ask', pod, nodes: nodes.map(({ name }) => name) }];
    }
    this.#attempt = undefined;
    return this.#place(attempt, now);
  }

  #onExtenderResponse(results: ExtenderResults, now: number): readonly Action[] {
    const attempt = must(this.#attempt, 'received an extender response without a pending request');
    const { pod } = must(attempt.entries.find(({ pod: { uid } }) => !attempt.extenderResults.has(uid)));
    attempt.extenderResults.set(pod.uid, results);
    if (results.error === undefined) return this.#callExtenders(attempt, now);
    this.#attempt = undefined;
    for (const entry of attempt.entries) {
      const waiting = this.#pending.get(entry.pod.uid);
      if (waiting !== undefined) this.#queue.returnFailed({ ...entry, pod: waiting }, now);
    }
    return [{ type: 'reject', pod, message: results.error, nominatedNode: undefined }];
  }

  #isBeingDecided(uid: string): boolean {
    return this.#attempt?.entries.some(({ pod }) => pod.uid === uid) === true;
  }

  /**
   * Places the pods in turn, each seeing the earlier reservations. Rolls back unless at least `needed` pods
   * fit.
   */
  #place({ entries, needed, extenderResults }: Attempt, now: number): readonly Action[] {
    const placed: ReservedPod[] = [];
    const failed: FailedPod[] = [];
    for (const entry of entries) {
      // The pod may have been deleted while the extenders were being called.
      if (!this.#pending.has(entry.pod.uid)) continue;
      const results = extenderResults.get(entry.pod.uid);
      const decision = this.#decideOn(entry, results, now);
      const outcome =
        decision.type === 'scheduled' ? this.#reserve(entry, decision) : toFailed(entry, decision);
      if ('node' in outcome) placed.push(outcome);
      else failed.push(outcome);
    }
    if (placed.length < needed && entries.length > 1) {
      for (const each of placed.toReversed()) this.#unreserve(each);
      const reason = failed[0]?.message ?? 'pods were deleted in the meantime';
      const message = `only ${placed.length} of ${needed} pods of the group fit: ${reason}`;
      const rejectors = new Set([gangScheduling, ...failed.flatMap((each) => [...each.rejectors])]);
      const all = [...placed.map(({ entry }) => entry), ...failed.map(({ entry }) => entry)];
      return all.flatMap((entry) => this.#reject({ entry, message, rejectors }, now));
    }
    return [
      ...placed.flatMap((each) => this.#permit(each, now)),
      ...failed.flatMap((each) => this.#reject(each, now)),
    ];
  }

  /**
   * Decides on a node. If a plugin throws, retries without the nodes for which it throws, so that one bad
   * node cannot block every pod.
   */
  #decideSkippingFailingNodes(pod: PodView, options: DecideOptions): Decision {
    const cycle = this.#cycleOf(pod);
    try {
      return cycle.decide(pod, this.snapshot(), options);
    } catch (error) {
      if (this.#options.contain === undefined) throw error;
      const decision = cycle.decide(pod, this.snapshot(), { ...options, skipFailingNodes: true });
      // The pod itself may be the cause, so it is retried with backoff instead of waiting for an event.
      if (decision.type !== 'scheduled') throw error;
      this.#options.contain(error, pod.key);
      return decision;
    }
  }

  #decideOn({ pod }: QueuedPod, results: ExtenderResults | undefined, now: number): Decision {
    const { onDecision } = this.#options;
    const extraPlugins = results === undefined ? [] : pluginsOf(results);
    const decision = this.#decideSkippingFailingNodes(pod, {
      extraPlugins,
      explain: onDecision !== undefined,
    });
    this.#decisionCount++;
    onDecision?.(
      buildDecisionRecord(pod, decision, {
        number: this.#decisionCount,
        atMillis: now,
        generation: this.#cache.generation,
        nodeCount: this.snapshot().nodes.length,
      }),
    );
    return decision;
  }

  /** Assumes the pod on its node and runs the Reserve plugins. */
  #reserve(entry: QueuedPod, { node: name, devices }: Scheduled): ReservedPod | FailedPod {
    const { pod } = entry;
    const node = must(this.#cache.node(name));
    this.#cache.assume(pod, name, devices);
    this.#gangs.placed(pod);
    const placed = { entry, node: name, devices };
    this.#placed.set(pod.uid, placed);
    this.#reservedUids.push(pod.uid);
    for (const plugin of this.#pluginsOf(pod)) {
      const rejection = plugin.reserve?.(pod, node);
      if (rejection === undefined) continue;
      this.#unreserve(placed);
      return rejectedBy(entry, plugin, rejection);
    }
    return placed;
  }

  #unreserve({ entry: { pod }, node }: ReservedPod): void {
    this.#placed.delete(pod.uid);
    this.#cache.forget(pod.uid);
    for (const plugin of this.#pluginsOf(pod).toReversed()) plugin.unreserve?.(pod, node);
    const waiting = this.#pending.get(pod.uid);
    if (waiting !== undefined) this.#gangs.markPending(waiting);
  }

  /**
   * Runs Permit for a newly placed pod, and again for the waiting pods, because they may be waiting for this
   * one.
   */
  #permit(placed: ReservedPod, now: number): readonly Action[] {
    const held = [...this.#placed.values()].filter(({ permitWait }) => permitWait !== undefined);
    const actions = [...this.#permitOne(placed, held, now)];
    for (const each of held) {
      const others = [...held.filter((other) => other !== each), placed];
      const permitActions = this.#permitOne(each, others, now);
      if (permitActions[0]?.type !== 'hold') actions.push(...permitActions);
    }
    return actions;
  }

  #permitOne(placed: ReservedPod, others: readonly ReservedPod[], now: number): readonly Action[] {
    const { entry, node, devices, permitWait } = placed;
    this.#reservedUids.push(entry.pod.uid);
    const waiting = others.map((other) => other.entry.pod);
    for (const plugin of this.#pluginsOf(entry.pod)) {
      const permission = plugin.permit?.(entry.pod, node, waiting);
      if (permission === undefined) continue;
      if ('reasons' in permission) {
        this.#unreserve(placed);
        this.#onPodRemovedFromNode(entry.pod, node, now);
        return this.#reject(rejectedBy(entry, plugin, permission), now);
      }
      const untilMillis = permitWait?.untilMillis ?? now + permission.waitMillis;
      if (permitWait === undefined) this.#queue.markInFlight(entry);
      this.#placed.set(entry.pod.uid, {
        ...placed,
        permitWait: { plugin: plugin.name, untilMillis },
      });
      return [{ type: 'hold', pod: entry.pod }];
    }
    this.#placed.set(entry.pod.uid, { entry, node, devices });
    return [{ type: 'bind', pod: { ...entry.pod, devices }, node }];
  }

  #expirePermits(now: number): readonly Action[] {
    const actions: Action[] = [];
    for (const placed of this.#placed.values()) {
      if (placed.permitWait === undefined || placed.permitWait.untilMillis > now) continue;
      const { entry, node, permitWait } = placed;
      this.#unreserve(placed);
      this.#onPodRemovedFromNode(entry.pod, node, now);
      const message = `timed out waiting for permit plugin ${permitWait.plugin}`;
      actions.push(...this.#reject({ entry, message, rejectors: new Set([permitWait.plugin]) }, now));
    }
    return actions;
  }

  #reject(failed: FailedPod, now: number): readonly Action[] {
    const { entry, rejectors, decision } = failed;
    const { uid } = entry.pod;
    const waiting = this.#pending.get(uid);
    if (waiting === undefined) return [];
    // The API may not reflect the previous nomination yet.
    const pod = { ...waiting, nominatedNode: entry.pod.nominatedNode ?? waiting.nominatedNode };
    const nomination =
      decision === undefined ? undefined : this.#cycleOf(pod).runPostFilters(pod, this.snapshot(), decision);
    const nominatedNode = nomination?.node;
    this.#cache.nominate(pod, nominatedNode);
    this.#queue.returnUnschedulable({ ...entry, pod: { ...pod, nominatedNode } }, now, rejectors);
    const evictions = nomination === undefined ? [] : this.#preempt(pod, nomination, now);
    const rejection: Action = {
      type: 'reject',
      pod,
      // Computed lazily, because it aggregates thousands of verdicts and not every driver reads it.
      get message() {
        return failed.message;
      },
      nominatedNode,
    };
    return [...evictions, rejection];
  }

  #preempt(preemptor: PodView, { node, victims }: Nomination, now: number): readonly Action[] {
    // Lower-priority pods lose their nomination for this node.
    for (const other of this.#cache.node(node)?.nominated ?? []) {
      if (other.shape.priority < preemptor.shape.priority) this.#cache.nominate(other, undefined);
    }
    const actions: Action[] = [];
    const toEvict = victims.filter(({ uid, terminating }) => {
      const placed = this.#placed.get(uid);
      if (placed?.permitWait === undefined) return !terminating;
      // This victim is only waiting at Permit, so requeue it instead of evicting it.
      this.#unreserve(placed);
      this.#onPodRemovedFromNode(placed.entry.pod, node, now);
      const message = 'preempted by a pod of higher priority';
      actions.push(
        ...this.#reject(
          { entry: placed.entry, message, rejectors: new Set([placed.permitWait.plugin]) },
          now,
        ),
      );
      return false;
    });
    if (toEvict.length > 0) actions.push({ type: 'evict', victims: toEvict, preemptor, node });
    return actions;
  }

  #emit(event: ClusterEvent, now: number): void {
    this.#queue.onEvent(event, now);
  }

  #cycleOf({ shape }: PodView): SchedulingCycle {
    return must(this.#cycles.get(shape.schedulerName));
  }

  #pluginsOf({ shape }: PodView): readonly Plugin[] {
    return must(this.#options.profiles.get(shape.schedulerName)).plugins.map(({ plugin }) => plugin);
  }
}

function toFailed(entry: QueuedPod, decision: Extract<Decision, { type: 'unschedulable' }>): FailedPod {
  return {
    entry,
    get message() {
      return decision.message;
    },
    rejectors: new Set(decision.rejectors.keys()),
    decision,
  };
}

function rejectedBy(entry: QueuedPod, { name }: Plugin, { reasons }: Rejection): FailedPod {
  return { entry, message: reasons.join(', '), rejectors: new Set([name]) };
}

/** Creates one cycle per schedulerName. They share one random stream. */
function createCycles(profiles: ReadonlyMap<string, Profile>, seed: number): Map<string, SchedulingCycle> {
  const random = seededIntegers(seed);
  return new Map([...profiles].map(([name, profile]) => [name, new SchedulingCycle(profile, random)]));
}
