import { Heap } from '../base/heap.ts';
import type { ClusterEvent, QueuedPod, Verdict } from './framework.ts';
import type { PodShape, PodView } from './state/pod-view.ts';

/** A pod nobody woke is tried again after this (kube: flushed from unschedulablePods after 5 min). */
const unschedulableMillisMax = 300_000;
/** What is remembered for a pod whose decision takes long; more, and anything may have helped it. */
const eventsHeldMax = 1000;

/** What the profiles say about pods that wait. */
export interface QueueRules {
  /** Whether `a` is tried before `b`. */
  less(a: QueuedPod, b: QueuedPod): boolean;
  /** Why the pod must not be tried yet. */
  preEnqueue(pod: PodView): Verdict;
  /** Whether what happened may help pods of this shape, which these plugins rejected. */
  helps(event: ClusterEvent, pod: PodShape, rejectors: ReadonlySet<string>): boolean;
}

export interface BackoffTiming {
  readonly initialMillis: number;
  readonly maxMillis: number;
}

const defaultBackoff: BackoffTiming = { initialMillis: 1000, maxMillis: 10_000 };

/** Where pods wait. */
export type QueueCounts = Readonly<Record<'active' | 'backoff' | 'unschedulable' | 'gated', number>>;

interface Entry extends QueuedPod {
  /** Orders what the rules find equal. */
  readonly sequence: number;
}

interface Waiting extends Entry {
  readonly failedAtMillis: number;
  readonly readyAtMillis: number;
}

/** Pods of one shape that suit no node. What helps one of them helps all. */
interface Unschedulable {
  readonly rejectors: Set<string>;
  /** Nobody in particular rejected one of them. */
  mayAlwaysBeHelped: boolean;
  readonly pods: Map<string, Waiting>;
}

const nobody: ReadonlySet<string> = new Set();

/**
 * Pods without a node (kube: PriorityQueue). *Active*: may be tried now. *Back-off*: failed lately, 1 s · 2^attempts up to
 * 10 s; it is cut short when nothing is active, but not after an error. *Unschedulable*: waits for something that
 * may help against the plugins that rejected it. *Gated*: waits for its own change. Pure: the caller says what time it is.
 */
export class SchedulingQueue {
  readonly #rules: QueueRules;
  readonly #backoffTiming: BackoffTiming;
  readonly #active: Heap<Entry>;
  readonly #backoff = new Heap<Waiting>(isReadyBefore);
  readonly #errorBackoff = new Heap<Waiting>(isReadyBefore);
  readonly #unschedulable = new Map<PodShape, Unschedulable>();
  /** The same pods, in the order in which they failed. */
  readonly #byFailure = new Map<string, Waiting>();
  /** What happened since each of these was held; undefined: too much. */
  readonly #held = new Map<string, ClusterEvent[] | undefined>();
  /** Where each pod's newest entry is; heap entries that are not it are stale and skipped. */
  readonly #current = new Map<string, QueuedPod>();
  #sequence = 0;

  constructor(rules: QueueRules, backoff: BackoffTiming = defaultBackoff) {
    this.#rules = rules;
    this.#backoffTiming = backoff;
    this.#active = new Heap((a, b) => rules.less(a, b) || (a.sequence < b.sequence && !rules.less(b, a)));
  }

  /** Pods in the queue, wherever in it. */
  get size(): number {
    return this.#current.size;
  }

  /** Looks at every pod: for who asks now and then. */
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

  /** A pod without a node appeared or changed: it may be tried at once, unless it has a gate. */
  add(pod: PodView, nowMillis: number): void {
    const known = this.#current.get(pod.uid);
    const entry = { pod, queuedAtMillis: known?.queuedAtMillis ?? nowMillis, attempts: known?.attempts ?? 0 };
    this.#forgetUnschedulable(pod.uid);
    if (this.#rules.preEnqueue(pod) === undefined) this.#activate(entry);
    else this.#current.set(pod.uid, entry);
  }

  /** Whether this pod is in the queue, asking for the same as `pod`. */
  holds(pod: PodView): boolean {
    const known = this.#current.get(pod.uid);
    return known !== undefined && known.pod.shape === pod.shape;
  }

  /** The pod is gone or has a node. */
  remove(uid: string): void {
    this.#current.delete(uid);
    this.#forgetUnschedulable(uid);
    this.#held.delete(uid);
  }

  /** Takes the next pod to try, or undefined. The pod is out of the queue until it is added or returned. */
  pop(nowMillis: number): QueuedPod | undefined {
    this.#wakeDue(nowMillis);
    return this.#popFrom(this.#active) ?? this.#popFrom(this.#backoff);
  }

  /** Takes this pod, wherever it waits, unless it has a gate. */
  take(uid: string): QueuedPod | undefined {
    const entry = this.#current.get(uid);
    if (entry === undefined || this.#rules.preEnqueue(entry.pod) !== undefined) return undefined;
    this.#forgetUnschedulable(uid);
    return this.#taken(entry);
  }

  /** Deciding about a pod that was taken needs time: what happens until it is returned or removed may help it too. */
  hold({ pod }: QueuedPod): void {
    this.#held.set(pod.uid, []);
  }

  /** No node suits it: it waits for something that helps against `rejectors`; nobody named: for anything. */
  returnUnschedulable(entry: QueuedPod, nowMillis: number, rejectors: ReadonlySet<string> = nobody): void {
    const { uid, shape } = entry.pod;
    const waiting = this.#waiting(entry, nowMillis);
    this.#current.set(uid, waiting);
    this.#forgetUnschedulable(uid);
    if (this.#wasHelped(uid, shape, rejectors)) return this.#leave(waiting, nowMillis);
    this.#byFailure.set(uid, waiting);
    let group = this.#unschedulable.get(shape);
    if (group === undefined) {
      group = { rejectors: new Set(), mayAlwaysBeHelped: false, pods: new Map() };
      this.#unschedulable.set(shape, group);
    }
    group.pods.set(uid, waiting);
    if (rejectors.size === 0) group.mayAlwaysBeHelped = true;
    for (const name of rejectors) group.rejectors.add(name);
  }

  /** Trying it failed for another reason (binding was refused): it comes again after its back-off. */
  returnFailed(entry: QueuedPod, nowMillis: number): void {
    const waiting = this.#waiting(entry, nowMillis);
    this.#current.set(entry.pod.uid, waiting);
    this.#held.delete(entry.pod.uid);
    this.#errorBackoff.push(waiting);
  }

  /** Lets those go on whom this may help. What a pod does itself does not help it. */
  happened(event: ClusterEvent, nowMillis: number): void {
    const doer = 'pod' in event ? event.pod.uid : undefined;
    for (const [uid, events] of this.#held) {
      if (events === undefined || uid === doer) continue;
      events.push(event);
      if (events.length > eventsHeldMax) this.#held.set(uid, undefined);
    }
    for (const [shape, { rejectors, mayAlwaysBeHelped, pods }] of this.#unschedulable) {
      if (!mayAlwaysBeHelped && !this.#rules.helps(event, shape, rejectors)) continue;
      for (const [uid, waiting] of pods) {
        if (uid === doer) continue;
        this.#forgetUnschedulable(uid);
        this.#leave(waiting, nowMillis);
      }
    }
  }

  /** When `pop` may next have something, if nothing else happens; undefined when there is nothing to wait for. */
  nextWakeMillis(): number | undefined {
    const backoffs = [this.#backoff, this.#errorBackoff].map((heap) => this.#first(heap)?.readyAtMillis);
    const [oldest] = this.#byFailure.values();
    const flushAt = oldest === undefined ? undefined : oldest.failedAtMillis + unschedulableMillisMax;
    const next = Math.min(...[...backoffs, flushAt].map((millis) => millis ?? Infinity));
    return next === Infinity ? undefined : next;
  }

  #wakeDue(nowMillis: number): void {
    for (const heap of [this.#backoff, this.#errorBackoff]) {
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

  /** The first entry that is not stale. */
  #first<E extends Entry>(heap: Heap<E>): E | undefined {
    for (let first = heap.peek(); first !== undefined; first = heap.peek()) {
      if (this.#current.get(first.pod.uid) === first) return first;
      heap.pop();
    }
    return undefined;
  }

  #popFrom(heap: Heap<Entry> | Heap<Waiting>): QueuedPod | undefined {
    const entry = this.#first<Entry>(heap as Heap<Entry>);
    if (entry === undefined) return undefined;
    heap.pop();
    return this.#taken(entry);
  }

  #taken({ pod, queuedAtMillis, attempts }: QueuedPod): QueuedPod {
    this.#current.delete(pod.uid);
    return { pod, queuedAtMillis, attempts: attempts + 1 };
  }

  #wasHelped(uid: string, shape: PodShape, rejectors: ReadonlySet<string>): boolean {
    if (!this.#held.has(uid)) return false;
    const events = this.#held.get(uid);
    this.#held.delete(uid);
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

  #leave(waiting: Waiting, nowMillis: number): void {
    if (waiting.readyAtMillis <= nowMillis) this.#activate(waiting);
    else this.#backoff.push(waiting);
  }

  #activate({ pod, queuedAtMillis, attempts }: QueuedPod): void {
    const entry = { pod, queuedAtMillis, attempts, sequence: this.#sequence++ };
    this.#current.set(pod.uid, entry);
    this.#active.push(entry);
  }

  #waiting(entry: QueuedPod, nowMillis: number): Waiting {
    const { initialMillis, maxMillis } = this.#backoffTiming;
    return {
      ...entry,
      sequence: this.#sequence++,
      failedAtMillis: nowMillis,
      readyAtMillis: nowMillis + Math.min(maxMillis, initialMillis * 2 ** (entry.attempts - 1)),
    };
  }
}

function isReadyBefore(a: Waiting, b: Waiting): boolean {
  return (
    a.readyAtMillis < b.readyAtMillis || (a.readyAtMillis === b.readyAtMillis && a.sequence < b.sequence)
  );
}
