import { must } from '../../../src/base/assert.ts';
import { Heap } from '../../../src/base/heap.ts';
import type { ClusterEvent, QueuedPod } from '../../../src/scheduler/framework.ts';
import type { PodQueue, QueueCounts, QueueRules } from '../../../src/scheduler/queue.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { PodView } from '../../../src/scheduler/state/pod-view.ts';

/** What rejected jobs wait for. Jobs share the object if the failure of one implies the failure of all. */
export interface WakeCondition {
  /** Reports whether the event may let such a job start. */
  helps(event: ClusterEvent): boolean;
  /**
   * A quick test that is false only if no such job can start now. Only the nodes in `freed` can have gained room
   * since the jobs last failed.
   */
  mayStart(freed: readonly NodeView[]): boolean;
}

export interface WakeQueueRules extends Pick<QueueRules, 'less' | 'preEnqueue'> {
  /** Returns an object that is the same for all pods of a job. */
  jobOf(pod: PodView): object;
  /** Returns the condition of a job that these plugins have just rejected. */
  conditionOf(pod: PodView, rejectors: ReadonlySet<string>): WakeCondition;
}

/** The queued pods of one job. */
interface Unit {
  readonly job: object;
  /** Insertion order, which breaks ties. */
  readonly sequence: number;
  readonly entries: Map<string, QueuedPod>;
  /** The number of the job's pods that were added and not removed, including those that are being placed. */
  podCount: number;
  /** Whether a pod of the job has waited at Permit, and so may have kept other jobs from its node. */
  wasHeld?: boolean;
  /** The job's place in a heap. Any other ticket of the job is stale. */
  ticket: Ticket | undefined;
}

interface Ticket {
  readonly unit: Unit;
  /** The pod that represents the job in the queue's order. */
  readonly entry: QueuedPod;
  /** The group in which the job waits, or from which it was woken. */
  readonly group: Group | undefined;
}

interface Group {
  readonly condition: WakeCondition;
  readonly tickets: Heap<Ticket>;
}

const noRejectors: ReadonlySet<string> = new Set();

/**
 * The pod queue of a replay. It has the order of kube-scheduler's queue, but no backoff and no periodic retry,
 * because a replay loses no events. Rejected jobs wait in groups. An event wakes only a group's first job, and the
 * next one follows until one fails, so that the cost of an event does not depend on the number of waiting jobs.
 */
export class WakeQueue implements PodQueue {
  readonly #rules: WakeQueueRules;
  readonly #isBefore: (a: Ticket, b: Ticket) => boolean;
  readonly #byJob = new Map<object, Unit>();
  readonly #byUid = new Map<string, Unit>();
  readonly #groups = new Map<WakeCondition, Group>();
  readonly #asleep = new Set<Group>();
  /** The nodes that may have gained room since no job was last active. */
  #freed: NodeView[] = [];
  #active: Heap<Ticket>;
  /** The group of the job that was popped last. */
  #tried: Group | undefined;
  #sequence = 0;

  constructor(rules: WakeQueueRules) {
    this.#rules = rules;
    this.#isBefore = (a, b) =>
      a.unit.sequence < b.unit.sequence ? !rules.less(b.entry, a.entry) : rules.less(a.entry, b.entry);
    this.#active = new Heap(this.#isBefore);
  }

  counts(): QueueCounts {
    const counts = { active: 0, backoff: 0, unschedulable: 0, gated: 0 };
    for (const { entries, ticket } of this.#byJob.values()) {
      if (ticket === undefined) counts.gated += entries.size;
      else counts[ticket.group === undefined ? 'active' : 'unschedulable'] += entries.size;
    }
    return counts;
  }

  add(pod: PodView, nowMillis: number): void {
    const job = this.#rules.jobOf(pod);
    const unit = this.#byJob.getOrInsertComputed(job, () => ({
      job,
      sequence: this.#sequence++,
      entries: new Map(),
      podCount: 0,
      ticket: undefined,
    }));
    this.#byUid.set(pod.uid, unit);
    unit.podCount++;
    const entry = { pod, queuedAtMillis: nowMillis, attempts: 0 };
    unit.entries.set(pod.uid, entry);
    if (this.#rules.preEnqueue(pod) === undefined && unit.ticket === undefined) this.#activate(unit, entry);
  }

  hasSameShape({ uid, shape }: PodView): boolean {
    return this.#byUid.get(uid)?.entries.get(uid)?.pod.shape === shape;
  }

  remove(uid: string): void {
    const unit = this.#byUid.get(uid);
    if (unit === undefined) return;
    this.#byUid.delete(uid);
    // A waiting pod is removed only together with the rest of its job.
    if (unit.entries.delete(uid)) unit.ticket = undefined;
    if (--unit.podCount === 0) this.#byJob.delete(unit.job);
  }

  pop(): QueuedPod | undefined {
    for (;;) {
      if (this.#tried !== undefined && !this.#asleep.has(this.#tried)) this.#wakeFirst(this.#tried);
      this.#tried = undefined;
      if (this.#active.size === 0) {
        if (this.#freed.length > 0) this.#freed = [];
        return undefined;
      }
      const ticket = this.#active.pop();
      const { unit, entry, group } = ticket;
      this.#tried = group;
      if (unit.ticket !== ticket) continue;
      if (group?.condition.mayStart(this.#freed) === false) {
        this.#sleep(unit, entry, group.condition);
        continue;
      }
      unit.ticket = undefined;
      return startAttempt(unit, entry);
    }
  }

  take(uid: string): QueuedPod | undefined {
    const unit = this.#byUid.get(uid);
    const entry = unit?.entries.get(uid);
    if (entry === undefined || this.#rules.preEnqueue(entry.pod) !== undefined) return undefined;
    return startAttempt(must(unit), entry);
  }

  markInFlight({ pod }: QueuedPod): void {
    must(this.#byUid.get(pod.uid)).wasHeld = true;
  }

  returnUnschedulable(entry: QueuedPod, _nowMillis: number, rejectors = noRejectors): void {
    const unit = must(this.#byUid.get(entry.pod.uid));
    unit.entries.set(entry.pod.uid, entry);
    if (unit.ticket === undefined) this.#sleep(unit, entry, this.#rules.conditionOf(entry.pod, rejectors));
  }

  returnFailed(entry: QueuedPod, nowMillis: number): void {
    this.returnUnschedulable(entry, nowMillis);
  }

  onEvent(event: ClusterEvent): void {
    // All pods of a job arrive together, so a new pod completes no other gang.
    if (event.type === 'pod-waiting') return;
    // A reservation that is undone within its cycle frees nothing that another job has missed.
    const source = event.type === 'pod-left' ? this.#byUid.get(event.pod.uid) : undefined;
    if (source !== undefined && source.wasHeld !== true) return;
    const node = freedNodeOf(event);
    if (node !== undefined && node !== this.#freed.at(-1)) this.#freed.push(node);
    for (const group of this.#asleep) {
      if (!group.condition.helps(event)) continue;
      this.#asleep.delete(group);
      this.#wakeFirst(group);
    }
  }

  /** Sorts and retries all waiting jobs, for a change of the rules. */
  wakeAll(): void {
    this.#active = new Heap(this.#isBefore);
    this.#groups.clear();
    this.#asleep.clear();
    this.#tried = undefined;
    for (const unit of this.#byJob.values()) {
      const [first] = unit.entries.values();
      unit.ticket = undefined;
      if (first !== undefined && this.#rules.preEnqueue(first.pod) === undefined) this.#activate(unit, first);
    }
  }

  #activate(unit: Unit, entry: QueuedPod): void {
    unit.ticket = { unit, entry, group: undefined };
    this.#active.push(unit.ticket);
  }

  #sleep(unit: Unit, entry: QueuedPod, condition: WakeCondition): void {
    const group = this.#groups.getOrInsertComputed(condition, () => ({
      condition,
      tickets: new Heap(this.#isBefore),
    }));
    unit.ticket = { unit, entry, group };
    group.tickets.push(unit.ticket);
    this.#asleep.add(group);
  }

  #wakeFirst(group: Group): void {
    if (group.tickets.size > 0) this.#active.push(group.tickets.pop());
    else if (this.#groups.get(group.condition) === group) this.#groups.delete(group.condition);
  }
}

/** Returns the node that may have gained room through the event. */
export function freedNodeOf(event: ClusterEvent): NodeView | undefined {
  return event.type === 'pod-left' || event.type === 'node-changed' ? event.node : undefined;
}

function startAttempt(unit: Unit, { pod, queuedAtMillis, attempts }: QueuedPod): QueuedPod {
  unit.entries.delete(pod.uid);
  return { pod, queuedAtMillis, attempts: attempts + 1 };
}
