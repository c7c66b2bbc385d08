import { fnv1a64 } from '../../base/hash.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Clock } from '../../platform/clock.ts';
import { LoopPacer } from './loop-pacer.ts';

/** The seats and queues of one priority level. */
export interface QueueSettings {
  readonly seats: number;
  /** If 0, a request that finds no free seat is rejected. */
  readonly queues: number;
  /** The number of queues that a flow may use. Two flows rarely share all of theirs. */
  readonly handSize: number;
  readonly queueLengthLimit: number;
}

export interface Seat {
  readonly release: () => void;
  /**
   * If other requests of the flow are queued, resolves in the event loop iteration in which this one may
   * respond.
   */
  readonly awaitTurn: () => Promise<void> | undefined;
}

interface Flow {
  readonly hand: readonly Queue[];
  waiting: number;
  executing: number;
}

interface Waiting {
  readonly flow: Flow;
  readonly seated: PromiseWithResolvers<boolean>;
}

interface Queue {
  readonly waiting: Waiting[];
  executing: number;
  /** The seat time that the queue has used, in milliseconds. The queue with the least is dispatched next. */
  served: number;
}

/** The assumed duration of a request until it finishes. */
const estimateMillis = 3;
/** The maximum number of flows whose hands are cached. */
const knownFlowsMax = defineLimit('apiserver.known-flows', 10_000, [1, 8]);

/**
 * Limits concurrency with seats, and queues requests with shuffle sharding and fair queuing. A flow that
 * floods the server fills only its own few queues, and the next seat goes to the queue that has used the
 * least seat time.
 */
export class FairQueues {
  readonly #clock: Clock;
  readonly #turns: LoopPacer;
  readonly #flows = new Map<string, Flow>();
  #settings: QueueSettings;
  #queues: readonly Queue[];
  #executing = 0;
  #waiting = 0;
  #isDispatching = false;

  constructor(clock: Clock, settings: QueueSettings, turns = new LoopPacer(clock)) {
    this.#clock = clock;
    this.#turns = turns;
    this.#settings = settings;
    this.#queues = newQueues(settings.queues);
  }

  /** Applies new settings. Queued requests keep waiting, unless the new settings have no queues. */
  configure(settings: QueueSettings): void {
    if (settings.queues !== this.#settings.queues || settings.handSize !== this.#settings.handSize) {
      const old = this.#queues;
      this.#queues = newQueues(settings.queues);
      this.#flows.clear();
      const [first] = this.#queues;
      for (const { waiting } of old) {
        if (first === undefined) for (const { seated } of waiting) seated.resolve(false);
        else first.waiting.push(...waiting);
      }
      if (first === undefined) this.#waiting = 0;
    }
    this.#settings = settings;
    this.#dispatchSoon();
  }

  /**
   * Acquires a seat for a request of the flow. Resolves with undefined if the wait times out or the queue is
   * full.
   */
  async acquire(name: string, timeoutMillis: number): Promise<Seat | undefined> {
    const { queueLengthLimit } = this.#settings;
    const flow = this.#flowOf(name);
    const queue = shortestOf(flow.hand);
    if (this.#hasSeatFor(flow, queue) && (this.#waiting === 0 || this.#isNext(queue)))
      return this.#occupy(flow, queue);
    if (queue === undefined || queue.waiting.length >= queueLengthLimit) return undefined;
    const waiting: Waiting = { flow, seated: Promise.withResolvers<boolean>() };
    queue.waiting.push(waiting);
    this.#waiting++;
    const timer = this.#clock.setTimer(timeoutMillis, () => waiting.seated.resolve(false));
    flow.waiting++;
    const isSeated = await waiting.seated.promise;
    flow.waiting--;
    timer.cancel();
    if (isSeated) return this.#occupy(flow, queue, true);
    const at = queue.waiting.indexOf(waiting);
    if (at >= 0) {
      queue.waiting.splice(at, 1);
      this.#waiting--;
    }
    return undefined;
  }

  /**
   * Reports whether `queue` is idle and has used no more seat time than any active queue. Its request may
   * then take a free seat at once.
   */
  #isNext(queue: Queue | undefined): boolean {
    if (queue === undefined || queue.waiting.length + queue.executing > 0) return false;
    const least = this.#leastServed();
    // An idle queue does not accumulate credit.
    queue.served = Math.max(queue.served, least);
    return queue.served === least;
  }

  /** `isCounted` means that the dispatcher has already accounted for the seat. */
  #occupy(flow: Flow, queue: Queue | undefined, isCounted = false): Seat {
    if (!isCounted) this.#take(flow, queue);
    const since = this.#clock.monotonicMillis();
    const release = (): void => {
      this.#executing--;
      flow.executing--;
      if (queue !== undefined) {
        queue.executing--;
        queue.served += this.#clock.monotonicMillis() - since - estimateMillis;
      }
      this.#dispatchSoon();
    };
    return { release, awaitTurn: () => (flow.waiting > 0 ? this.#turns.later() : this.#turns.bypass()) };
  }

  /**
   * Reserves the last seat for a flow or queue that has nothing executing. A request that arrives while one
   * user floods the server then does not wait for that user's requests to finish.
   */
  #hasSeatFor(flow: Flow, queue: Queue | undefined): boolean {
    const free = this.#settings.seats - this.#executing;
    return free > 1 || (free === 1 && (queue === undefined || queue.executing === 0 || flow.executing === 0));
  }

  /**
   * Dispatches one request per event loop iteration. Otherwise all queued requests would run before the
   * server reads any new ones.
   */
  #dispatchSoon(): void {
    if (this.#isDispatching || this.#waiting === 0 || this.#executing >= this.#settings.seats) return;
    this.#isDispatching = true;
    this.#turns.next(() => {
      this.#isDispatching = false;
      if (this.#dispatch()) this.#dispatchSoon();
    });
  }

  #take(flow: Flow, queue: Queue | undefined): void {
    this.#executing++;
    flow.executing++;
    if (queue === undefined) return;
    queue.executing++;
    queue.served += estimateMillis;
  }

  /** Gives a seat to the next queued request. Reports whether there was one that could take it. */
  #dispatch(): boolean {
    let next: Queue | undefined;
    for (const queue of this.#queues) {
      const [first] = queue.waiting;
      if (first === undefined || !this.#hasSeatFor(first.flow, queue)) continue;
      if (next === undefined || queue.served < next.served) next = queue;
    }
    const waiting = next?.waiting.shift();
    if (waiting === undefined) return false;
    this.#waiting--;
    this.#take(waiting.flow, next);
    waiting.seated.resolve(true);
    return true;
  }

  #leastServed(): number {
    let least = Infinity;
    for (const { waiting, executing, served } of this.#queues) {
      if (waiting.length + executing > 0) least = Math.min(least, served);
    }
    return least === Infinity ? 0 : least;
  }

  #flowOf(name: string): Flow {
    let flow = this.#flows.get(name);
    if (flow === undefined) {
      if (this.#flows.size >= knownFlowsMax.value) this.#flows.clear();
      flow = {
        hand: deal(name, this.#settings).map((card) => this.#queues[card]!),
        waiting: 0,
        executing: 0,
      };
      this.#flows.set(name, flow);
    }
    return flow;
  }
}

function shortestOf(hand: readonly Queue[]): Queue | undefined {
  let shortest: Queue | undefined;
  const lengthOf = (queue: Queue): number => queue.waiting.length + queue.executing;
  for (const queue of hand)
    if (shortest === undefined || lengthOf(queue) < lengthOf(shortest)) shortest = queue;
  return shortest;
}

function newQueues(count: number): readonly Queue[] {
  return Array.from({ length: count }, () => ({ waiting: [], executing: 0, served: 0 }));
}

/** Deals a flow's hand: `handSize` distinct queue indexes, always the same for the same flow. */
export function deal(
  flow: string,
  { queues, handSize }: Pick<QueueSettings, 'queues' | 'handSize'>,
): readonly number[] {
  let hash = fnv1a64(flow);
  const dealt: number[] = [];
  for (let i = 0; i < Math.min(handSize, queues); i++) {
    const left = BigInt(queues - i);
    let card = Number(hash % left);
    hash /= left;
    // Skip the indexes already dealt.
    for (const taken of dealt.toSorted((a, b) => a - b)) if (card >= taken) card++;
    dealt.push(card);
  }
  return dealt;
}
