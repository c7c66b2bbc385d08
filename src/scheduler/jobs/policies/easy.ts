import type { JobInfo, Pass, QueuePolicy, QueuePolicyDefinition, Timeline } from '../queue-policy.ts';
import { Backlog } from './backlog.ts';
import { keyAt, orderNamed, type Order } from './orders.ts';
import { predictionParameters, Predictor } from './predictor.ts';
import { holdUntilHandled, serialEventsOf, type SerialEvents } from './serial-events.ts';
import { fitsIn } from './sizes.ts';

export const easyParameters = { order: 'fcfs', ...predictionParameters, events: 'together' };
export type EasyParameters = typeof easyParameters;

/**
 * EASY backfilling (Lifka, JSSPP 1995). Jobs start in order. The first job that does not fit gets a reservation,
 * and a later job may start if it does not delay that reservation.
 */
export const easy: QueuePolicyDefinition<EasyParameters> = {
  name: 'easy',
  about: 'backfills jobs that do not delay the first waiting job',
  parameters: easyParameters,
  create: (parameters) => easyBackfilling(parameters, 'in-order'),
};

type Backfill = 'in-order' | 'shortest-first' | 'none' | ((round: BackfillRound) => void);

/** The state after the first job that does not fit, for a policy that makes its own reservations. */
export interface BackfillRound {
  readonly pass: Pass;
  readonly timeline: Timeline;
  readonly queue: Backlog;
  readonly gate: Gate;
  readonly millisOf: (job: JobInfo) => number;
}

/** Holds jobs for reasons other than room. A held job gets no reservation, and blocks no other. */
export interface Gate {
  allows(job: JobInfo): boolean;
  /** Called for a start if further jobs may start in the same pass. */
  started(job: JobInfo): void;
}

export function easyBackfilling(
  parameters: EasyParameters,
  backfill: Backfill,
  order = orderNamed(parameters.order),
  gate?: Gate,
): QueuePolicy {
  const scheduler = new EasyScheduler(parameters, backfill, order, gate);
  return { clairvoyant: parameters.clairvoyant, schedule: (pass) => scheduler.schedule(pass) };
}

class EasyScheduler {
  readonly #order: Order;
  readonly #predictor: Predictor;
  readonly #serial: SerialEvents | undefined;
  readonly #queue = new Backlog();
  /** The jobs of `#queue`, by predicted run time. */
  readonly #byLength = new Backlog();
  readonly #candidates: Backlog;
  readonly #method: Backfill;
  readonly #gate: Gate | undefined;

  constructor(parameters: EasyParameters, backfill: Backfill, order: Order, gate: Gate | undefined) {
    this.#method = backfill;
    this.#gate = gate;
    this.#order = order;
    this.#predictor = new Predictor(parameters);
    this.#serial = serialEventsOf(parameters.events);
    this.#candidates = backfill === 'shortest-first' ? this.#byLength : this.#queue;
  }

  schedule(pass: Pass): void {
    this.#order.observe?.(pass);
    for (const job of pass.ended) this.#dequeue(job);
    for (const job of pass.requeued) this.#enqueue(job, pass);
    if (this.#serial !== undefined) return this.#scheduleSerially(pass, this.#serial.takeEnds(pass));
    for (const job of pass.ended) this.#predictor.end(job);
    const only = this.#queue.size === 0 && pass.submitted.length === 1 ? pass.submitted[0] : undefined;
    // Many jobs find the queue empty and start at once. They need only their prediction.
    if (only?.state === 'pending' && !this.#isHeld(only) && pass.start(only))
      return void this.#predictor.millisOf(only);
    for (const job of pass.submitted) this.#enqueue(job, pass);
    if (this.#queue.size > 0) this.#startJobs(pass, undefined);
  }

  #scheduleSerially(pass: Pass, ends: readonly JobInfo[]): void {
    const { nowMillis } = pass;
    const timeline = this.#timelineOf(pass);
    holdUntilHandled(timeline, ends, nowMillis, (job) => this.#predictor.endOf(job, nowMillis));
    for (const job of pass.submitted) {
      this.#enqueue(job, pass);
      // The SC'15 simulator skips this pass if it backfills in order and the new job does not fit.
      if (this.#candidates !== this.#queue || timeline.fits(job, 0)) this.#startJobs(pass, timeline);
    }
    for (const job of ends) {
      timeline.release(job);
      this.#predictor.end(job);
      this.#startJobs(pass, timeline);
    }
    for (const job of pass.ended) if (job.startMillis === undefined) this.#predictor.end(job);
    if (ends.length + pass.submitted.length === 0 || pass.requeued.length + pass.ended.length > ends.length)
      this.#startJobs(pass, timeline);
  }

  /** `held` is the timeline if it may hold resources that the pass counts as free. */
  #startJobs(pass: Pass, held: Timeline | undefined): void {
    const mayFit = ({ size }: JobInfo): boolean => fitsIn(size, pass.free);
    if (!this.#queue.someGroup(mayFit)) return;
    if (this.#order.ages) this.#queue.reorder((job) => this.#keyOf(job, pass));
    let head = this.#findHead();
    while (head !== undefined && (held?.start(head, this.#predictor.millisOf(head)) ?? pass.start(head))) {
      this.#started(head);
      head = this.#findHead();
    }
    if (head === undefined || this.#method === 'none' || !this.#queue.someGroup(mayFit)) return;
    const timeline = held ?? this.#timelineOf(pass);
    if (typeof this.#method === 'function') {
      const gate: Gate = { allows: (job) => !this.#isHeld(job), started: (job) => this.#started(job) };
      const millisOf = (job: JobInfo): number => this.#predictor.millisOf(job);
      return this.#method({ pass, timeline, queue: this.#queue, gate, millisOf });
    }
    timeline.reserve(head, this.#predictor.millisOf(head));
    this.#backfill(timeline, head, mayFit);
    timeline.release(head);
  }

  #backfill(timeline: Timeline, head: JobInfo, mayFit: (job: JobInfo) => boolean): void {
    // By the shortest job of a group: the least run time with which a job of that group failed to start.
    const tooLong = new Map<JobInfo, number>();
    this.#candidates.scan(({ job }) => {
      if (!mayFit(job)) return false;
      if (this.#isHeld(job)) return true;
      const millis = this.#predictor.millisOf(job);
      const shortest = this.#byLength.firstLike(job);
      if (millis >= (tooLong.get(shortest) ?? Infinity)) return true;
      // The head does not fit even without its reservation, so neither does the rest of its group.
      if (job === head) return false;
      if (timeline.start(job, millis)) {
        this.#started(job);
        return true;
      }
      tooLong.set(shortest, millis);
      const leastMillis = this.#predictor.millisOf(shortest);
      return leastMillis < millis && timeline.fits(shortest, leastMillis);
    }, mayFit);
  }

  #isHeld(job: JobInfo): boolean {
    return this.#gate?.allows(job) === false;
  }

  /** Returns the first job that is not held. */
  #findHead(): JobInfo | undefined {
    const first = this.#queue.first();
    if (first === undefined || !this.#isHeld(first)) return first;
    let head: JobInfo | undefined;
    this.#queue.scan(({ job }) => {
      if (head === undefined && !this.#isHeld(job)) head = job;
      return head === undefined;
    });
    return head;
  }

  #timelineOf(pass: Pass): Timeline {
    return pass.timeline((job) => this.#predictor.endOf(job, pass.nowMillis), { isStable: true });
  }

  #keyOf(job: JobInfo, { nowMillis }: Pass): number {
    return keyAt(this.#order, job, this.#predictor.millisOf(job), nowMillis);
  }

  #enqueue(job: JobInfo, pass: Pass): void {
    if (job.state !== 'pending') return;
    this.#queue.add(job, this.#keyOf(job, pass));
    this.#byLength.add(job, this.#predictor.millisOf(job));
  }

  #started(job: JobInfo): void {
    this.#dequeue(job);
    this.#serial?.started(job);
    this.#gate?.started(job);
  }

  #dequeue(job: JobInfo): void {
    this.#queue.remove(job);
    this.#byLength.remove(job);
  }
}
