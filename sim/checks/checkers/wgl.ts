import { finish } from '../../engine/core/hash.ts';

/**
 * Wing and Gong's linearizability search with Lowe's cache ("Testing for linearizability", 2017), as in
 * Porcupine. It tries each call that may come next, and backtracks when it reaches the return of a call that
 * is not linearized yet. It ignores revisions, so it also works on a store that reports them incorrectly.
 */

/** The sequential specification of an object. States are compared by `key`. */
export interface SequentialModel<State, Call> {
  readonly initial: State;
  /** Returns the state after `call`, or undefined if the call's outcome is impossible in `state`. */
  step(state: State, call: Call): State | undefined;
  key(state: State): string;
}

export interface TimedCall {
  readonly callTime: number;
  /** Infinity if the outcome is unknown, because the call may then take effect at any later time. */
  readonly returnTime: number;
}

export interface Linearization<State> {
  /** `undecided` means that the search reached its step limit. */
  readonly verdict: 'linearizable' | 'not-linearizable' | 'undecided';
  /**
   * The longest valid order found, as call indexes. It is a full linearization if the history is
   * linearizable.
   */
  readonly longest: readonly number[];
  /** The state after `longest`. */
  readonly state: State;
  /** The call that could not be linearized after `longest`. */
  readonly stuck: number | undefined;
  readonly steps: number;
}

/** A call or a return, in a doubly linked list ordered by time. */
interface Node {
  readonly call: number;
  /** The matching return of a call. Undefined for a return. */
  readonly match: Node | undefined;
  previous: Node | undefined;
  next: Node | undefined;
}

/** Searches for an order of `calls` that `model` allows and that respects real time. */
export function findLinearization<State, Call extends TimedCall>(
  model: SequentialModel<State, Call>,
  calls: readonly Call[],
  stepsMax = 1_000_000,
): Linearization<State> {
  const head: Node = { call: -1, match: undefined, previous: undefined, next: undefined };
  link(head, calls);
  const linearized = new CallSet();
  const seen = new SeenStates();
  const done: { readonly node: Node; readonly before: State }[] = [];
  let state = model.initial;
  let longest: readonly number[] = [];
  let longestState = state;
  let stuck: number | undefined;
  let node = head.next;
  let steps = 0;
  /**
   * Number of returned calls that are not linearized yet. Calls with unknown outcomes may take effect last,
   * or never.
   */
  let waiting = calls.filter(({ returnTime }) => returnTime !== Infinity).length;
  const returned = (call: number): number => (calls[call]!.returnTime === Infinity ? 0 : 1);
  const orderSoFar = (): number[] => done.map((one) => one.node.call);
  for (; waiting > 0; steps++) {
    if (steps === stepsMax) {
      return { verdict: 'undecided', longest, state: longestState, stuck, steps };
    }
    if (node?.match !== undefined) {
      const after = model.step(state, calls[node.call]!);
      if (after !== undefined) {
        linearized.flip(node.call);
        if (seen.add(linearized, model.key(after))) {
          done.push({ node, before: state });
          state = after;
          lift(node);
          waiting -= returned(node.call);
          node = head.next;
          continue;
        }
        linearized.flip(node.call);
      }
      node = node.next;
      continue;
    }
    // Reached the end of the list or the return of a call that is not linearized, so backtrack.
    if (done.length > longest.length || stuck === undefined) {
      longest = orderSoFar();
      longestState = state;
      stuck = node?.call;
    }
    const last = done.pop();
    if (last === undefined)
      return { verdict: 'not-linearizable', longest, state: longestState, stuck, steps };
    state = last.before;
    linearized.flip(last.node.call);
    unlift(last.node);
    waiting += returned(last.node.call);
    node = last.node.next;
  }
  return { verdict: 'linearizable', longest: orderSoFar(), state, stuck: undefined, steps };
}

/** A set of calls, represented by an incremental 96-bit hash so that collisions are negligible. */
class CallSet {
  low = 0;
  middle = 0;
  high = 0;

  flip(call: number): void {
    const first = finish(call + 1);
    const second = finish(first ^ 0x9e3779b9);
    this.low ^= first;
    this.middle ^= second;
    this.high ^= finish(second ^ 0x7f4a7c15);
  }
}

/** The (set of calls, state) pairs that the search has visited. */
class SeenStates {
  readonly #states = new Map<string, number>();
  readonly #seen = new Map<number, number[]>();

  /** Adds a pair. Returns false if it was already present. */
  add({ low, middle, high }: CallSet, stateKey: string): boolean {
    const state = this.#states.getOrInsert(stateKey, this.#states.size);
    // 53 bits select the bucket. The remaining bits and the state are compared within it.
    const bucket = (low >>> 0) * 2 ** 21 + (middle >>> 11);
    const entries = this.#seen.get(bucket);
    if (entries === undefined) {
      this.#seen.set(bucket, [middle, high, state]);
      return true;
    }
    for (let i = 0; i < entries.length; i += 3) {
      if (entries[i] === middle && entries[i + 1] === high && entries[i + 2] === state) return false;
    }
    entries.push(middle, high, state);
    return true;
  }
}

function link(head: Node, calls: readonly TimedCall[]): void {
  const events = calls.flatMap(({ callTime, returnTime }, call) => [
    { time: callTime, isReturn: false, call },
    { time: returnTime, isReturn: true, call },
  ]);
  // At equal times, calls sort before returns, so that the operations count as concurrent.
  events.sort((a, b) =>
    a.time === b.time ? Number(a.isReturn) - Number(b.isReturn) || a.call - b.call : a.time - b.time,
  );
  const returns = calls.map((_, call): Node => ({
    call,
    match: undefined,
    previous: undefined,
    next: undefined,
  }));
  let tail = head;
  for (const { isReturn, call } of events) {
    const node = isReturn
      ? returns[call]!
      : { call, match: returns[call]!, previous: undefined, next: undefined };
    tail.next = node;
    node.previous = tail;
    tail = node;
  }
}

/** Removes a call and its return from the list. */
function lift(call: Node): void {
  call.previous!.next = call.next;
  if (call.next !== undefined) call.next.previous = call.previous;
  const end = call.match!;
  end.previous!.next = end.next;
  if (end.next !== undefined) end.next.previous = end.previous;
}

/** Undoes `lift`, in reverse order. */
function unlift(call: Node): void {
  const end = call.match!;
  end.previous!.next = end;
  if (end.next !== undefined) end.next.previous = end;
  call.previous!.next = call;
  if (call.next !== undefined) call.next.previous = call;
}
