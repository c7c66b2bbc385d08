import { equalJson } from '../api/formats/json.ts';
import { exponentialDelayMillis } from '../base/exponential-delay.ts';
import { Heap } from '../base/heap.ts';
import { defineLimit } from '../base/limits.ts';
import type { ClusterEvent, QueuedPod, Verdict } from './framework.ts';
import type { PodShape, PodView } from './state/pod-view.ts';

/**
 * An unschedulable pod is retried after this long even without an event (kube: the unschedulablePods flush).
 */
const unschedulableMillisMax = 300_000;
/**
 * Maximum number of events retained for an in-flight pod. Beyond it, the pod is requeued as if one of them
 * had made it schedulable.
 */
const inFlightEventsMax = defineLimit('scheduler.in-flight-events', 1000, [1, 4]);

/** The queueing behavior that the profiles define. */
export interface QueueRules {
  /** Reports whether `a` is scheduled before `b`. */
  less(a: QueuedPod, b: QueuedPod): boolean;
  /** Returns a rejection if the pod must not be scheduled yet. */
  preEnqueue(pod: PodView): Verdict;
  /** Reports whether the event may help pods of this shape that `rejectors` rejected. */
  helps(event: ClusterEvent, pod: PodShape, rejectors: ReadonlySet<string>): boolean;
}

export interface BackoffTiming {
  readonly initialMillis: number;
  readonly maxMillis: number;
}

const defaultBackoff: BackoffTiming = { initialMillis: 1000, maxMillis: 10_000 };

/** Number of pods in each part of the queue. */
export type QueueCounts = Readonly<Record<'active' | 'backoff' | 'unschedulable' | 'gated', number>>;

/** What the core needs from a queue. SchedulingQueue documents the methods. */
export interface PodQueue {
  counts(): QueueCounts;
  add(pod: PodView, nowMillis: number): void;
  hasSameShape(pod: PodView): boolean;
  remove(uid: string): void;
  pop(nowMillis: number): QueuedPod | undefined;
  take(uid: string): QueuedPod | undefined;
  markInFlight?(entry: QueuedPod): void;
  returnUnschedulable(entry: QueuedPod, nowMillis: number, rejectors: ReadonlySet<string>): void;
  returnFailed(entry: QueuedPod, nowMillis: number): void;
  onEvent(event: ClusterEvent, nowMillis: number): void;
  nextWakeMillis?(): number | undefined;
}

interface Entry extends QueuedPod {
  /** Insertion order, which breaks ties. */
  readonly sequence: number;
}

interface BackoffEntry extends Entry {
  readonly failedAtMillis: number;
  readonly readyAtMillis: number;
}

/** The unschedulable pods of one shape. An event that helps one of them helps all. */
interface Unschedulable {
  readonly rejectors: Set<string>;
  /** Whether a pod was rejected by no specific plugin, so that any event may help. */
  requeuesOnAnyEvent: boolean;
  readonly pods: Map<string, BackoffEntry>;
}

const noRejectors: ReadonlySet<string> = new Set();

/**
 * The queue of pending pods (kube: PriorityQueue). It is pure: the caller passes the time. A pod is in one of
 * four states:
 *
 * - Active: ready to be scheduled.
 * - Backoff: failed recently, and waits 1 s, doubling per attempt up to 10 s. It is popped early if no pod is
 *   active, unless it failed with an error or was woken by a released nomination.
 * - Unschedulable: waits for an event that may satisfy the plugins that rejected it.
 * - Gated: waits for an update of the pod itself.
 */
export class SchedulingQueue implements PodQueue {
  readonly #rules: QueueRules;
  readonly #backoffTiming: BackoffTiming;
  readonly #active: Heap<Entry>;
  readonly #backoff = new Heap<BackoffEntry>(isReadyBefore);
  /** The pods in backoff that are not popped early. */
  readonly #fullBackoff = new Heap<BackoffEntry>(isReadyBefore);
  readonly #unschedulable = new Map<PodShape, Unschedulable>();
  /** The unschedulable pods by uid, in order of failure. */
  readonly #byFailure = new Map<string, BackoffEntry>();
  /** The events since each in-flight pod was held, or undefined if there were too many. */
  readonly #inFlightEvents = new Map<string, ClusterEvent[] | undefined>();
  /** Each pod's current entry. Any other heap entry for the pod is stale and is skipped. */
  readonly #current = new Map<string, QueuedPod>();
  #sequence = 0;

  constructor(rules: QueueRules, backoff: BackoffTiming = defaultBackoff) {
    this.#rules = rules;
    this.#backoffTiming = backoff;
    this.#active = new Heap((a, b) => rules.less(a, b) || (a.sequence < b.sequence && !rules.less(b, a)));
  }

  /** Number of pods in all parts of the queue. */
  get size(): number {
    return this.#current.size;
  }

  /** Counts the pods by state. It scans the whole queue, so call it sparingly. */
  counts(): QueueCounts {
    const counts = { active: 0, backoff: 0, unschedulable: this.#byFailure.size, gated: 0 };
    for (const [uid, entry] of this.#current) {
      if (this.#byFailure.has(uid)) continue;
      if ('readyAtMillis' in entry) counts.backoff++;
      else if ('sequence' in entry) counts.active++;
      else counts.gated++;
    }
    return counts;
  }

  /** Adds or updates a pending pod. It becomes active immediately, unless it is gated. */
  add(pod: PodView, nowMillis: number): void {
    const existing = this.#current.get(pod.uid);
    const entry = {
      pod,
      queuedAtMillis: existing?.queuedAtMillis ?? nowMillis,
      attempts: existing?.attempts ?? 0,
    };
    this.#forgetUnschedulable(pod.uid);
    if (this.#rules.preEnqueue(pod) === undefined) this.#activate(entry);
    else this.#current.set(pod.uid, entry);
  }

  /** Reports whether the pod is queued with the same shape as `pod`. */
  hasSameShape(pod: PodView): boolean {
    const existing = this.#current.get(pod.uid);
    // Equal shapes are distinct objects if the table of interned shapes was cleared in between.
    return existing !== undefined && equalJson(existing.pod.shape, pod.shape);
  }

  /** Removes a pod that was deleted or bound. */
  remove(uid: string): void {
    this.#current.delete(uid);
    this.#forgetUnschedulable(uid);
    this.#inFlightEvents.delete(uid);
  }

  /**
   * Removes and returns the next pod to schedule, if any. It stays out of the queue until it is added or
   * returned.
   */
  pop(nowMillis: number): QueuedPod | undefined {
    this.#activateDue(nowMillis);
    return this.#popFrom(this.#active) ?? this.#popFrom(this.#backoff);
  }

  /** Removes and returns a specific pod, whatever its state, unless it is gated. */
  take(uid: string): QueuedPod | undefined {
    const entry = this.#current.get(uid);
    if (entry === undefined || this.#rules.preEnqueue(entry.pod) !== undefined) return undefined;
    this.#forgetUnschedulable(uid);
    return this.#startAttempt(entry);
  }

  /**
   * Starts recording events for a popped pod whose decision takes time, so that they can requeue it when it
   * returns.
   */
  markInFlight({ pod }: QueuedPod): void {
    this.#inFlightEvents.set(pod.uid, []);
  }

  /**
   * Requeues a pod without a feasible node. It waits for an event that satisfies `rejectors`, or any event if
   * empty.
   */
  returnUnschedulable(
    entry: QueuedPod,
    nowMillis: number,
    rejectors: ReadonlySet<string> = noRejectors,
  ): void {
    const { uid, shape } = entry.pod;
    const waiting = this.#withBackoff(entry, nowMillis);
    this.#current.set(uid, waiting);
    this.#forgetUnschedulable(uid);
    if (this.#hadRelevantEvent(uid, shape, rejectors)) return this.#requeue(waiting, nowMillis);
    this.#byFailure.set(uid, waiting);
    const group = this.#unschedulable.getOrInsertComputed(shape, () => ({
      rejectors: new Set(),
      requeuesOnAnyEvent: false,
      pods: new Map(),
    }));
    group.pods.set(uid, waiting);
    if (rejectors.size === 0) group.requeuesOnAnyEvent = true;
    for (const name of rejectors) group.rejectors.add(name);
  }

  /** Requeues a pod after an error, such as a failed binding. It is retried after its backoff. */
  returnFailed(entry: QueuedPod, nowMillis: number): void {
    const waiting = this.#withBackoff(entry, nowMillis);
    this.#current.set(entry.pod.uid, waiting);
    this.#inFlightEvents.delete(entry.pod.uid);
    this.#fullBackoff.push(waiting);
  }

  /** Wakes the pods that the event may help. A pod's own events do not wake it. */
  onEvent(event: ClusterEvent, nowMillis: number): void {
    const sourceUid = 'pod' in event ? event.pod.uid : undefined;
    for (const [uid, events] of this.#inFlightEvents) {
      if (events === undefined || uid === sourceUid) continue;
      events.push(event);
      if (events.length > inFlightEventsMax.value) this.#inFlightEvents.set(uid, undefined);
    }
    const nominee = event.type === 'pod-left' && event.wasNominated === true ? event.pod : undefined;
    for (const [shape, { rejectors, requeuesOnAnyEvent, pods }] of this.#unschedulable) {
      // A nomination does not hold back pods of higher priority.
      if (nominee !== undefined && shape.priority > nominee.shape.priority) continue;
      if (!requeuesOnAnyEvent && !this.#rules.helps(event, shape, rejectors)) continue;
      for (const [uid, waiting] of pods) {
        if (uid === sourceUid) continue;
        this.#forgetUnschedulable(uid);
        // A retry can release another nomination, so pods could wake each other without a pause.
        if (nominee === undefined) this.#requeue(waiting, nowMillis);
        else this.#fullBackoff.push(waiting);
      }
    }
  }

  /**
   * Returns the next time at which `pop` may have a pod without further events, or undefined if there is
   * none.
   */
  nextWakeMillis(): number | undefined {
    const backoffs = [this.#backoff, this.#fullBackoff].map((heap) => this.#first(heap)?.readyAtMillis);
    const [oldest] = this.#byFailure.values();
    const flushAt = oldest === undefined ? undefined : oldest.failedAtMillis + unschedulableMillisMax;
    const next = Math.min(...[...backoffs, flushAt].map((millis) => millis ?? Infinity));
    return next === Infinity ? undefined : next;
  }

  #activateDue(nowMillis: number): void {
    for (const heap of [this.#backoff, this.#fullBackoff]) {
      for (
        let first = this.#first(heap);
        first !== undefined && first.readyAtMillis <= nowMillis;
        first = this.#first(heap)
      ) {
        heap.pop();
        this.#activate(first);
      }
    }
    for (const [uid, waiting] of this.#byFailure) {
      if (waiting.failedAtMillis + unschedulableMillisMax > nowMillis) break;
      this.#forgetUnschedulable(uid);
      this.#activate(waiting);
    }
  }

  /** Returns the heap's first entry that is not stale. */
  #first<E extends Entry>(heap: Heap<E>): E | undefined {
    for (let first = heap.peek(); first !== undefined; first = heap.peek()) {
      if (this.#current.get(first.pod.uid) === first) return first;
      heap.pop();
    }
    return undefined;
  }

  #popFrom(heap: Heap<Entry> | Heap<BackoffEntry>): QueuedPod | undefined {
    const entry = this.#first<Entry>(heap as Heap<Entry>);
    if (entry === undefined) return undefined;
    heap.pop();
    return this.#startAttempt(entry);
  }

  #startAttempt({ pod, queuedAtMillis, attempts }: QueuedPod): QueuedPod {
    this.#current.delete(pod.uid);
    return { pod, queuedAtMillis, attempts: attempts + 1 };
  }

  #hadRelevantEvent(uid: string, shape: PodShape, rejectors: ReadonlySet<string>): boolean {
    if (!this.#inFlightEvents.has(uid)) return false;
    const events = this.#inFlightEvents.get(uid);
    this.#inFlightEvents.delete(uid);
    return (
      events?.some((event) => rejectors.size === 0 || this.#rules.helps(event, shape, rejectors)) ?? true
    );
  }

  #forgetUnschedulable(uid: string): void {
    const waiting = this.#byFailure.get(uid);
    if (waiting === undefined) return;
    this.#byFailure.delete(uid);
    const group = this.#unschedulable.get(waiting.pod.shape);
    group?.pods.delete(uid);
    if (group?.pods.size === 0) this.#unschedulable.delete(waiting.pod.shape);
  }

  #requeue(waiting: BackoffEntry, nowMillis: number): void {
    if (waiting.readyAtMillis <= nowMillis) this.#activate(waiting);
    else this.#backoff.push(waiting);
  }

  #activate({ pod, queuedAtMillis, attempts }: QueuedPod): void {
    const entry = { pod, queuedAtMillis, attempts, sequence: this.#sequence++ };
    this.#current.set(pod.uid, entry);
    this.#active.push(entry);
  }

  #withBackoff(entry: QueuedPod, nowMillis: number): BackoffEntry {
    const { initialMillis, maxMillis } = this.#backoffTiming;
    return {
      ...entry,
      sequence: this.#sequence++,
      failedAtMillis: nowMillis,
      readyAtMillis: nowMillis + exponentialDelayMillis(initialMillis, maxMillis, entry.attempts - 1),
    };
  }
}

function isReadyBefore(a: BackoffEntry, b: BackoffEntry): boolean {
  return (
    a.readyAtMillis < b.readyAtMillis || (a.readyAtMillis === b.readyAtMillis && a.sequence < b.sequence)
  );
}
