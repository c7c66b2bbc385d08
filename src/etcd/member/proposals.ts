import { defineLimit } from '../../base/limits.ts';
import { renewedMap } from '../../base/renewed-map.ts';
import type { Result } from '../../base/result.ts';
import { decodedKvs, type KvFormat } from '../../mvcc/kv-format.ts';
import type { KvList } from '../../mvcc/types.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Term } from '../../raft/types.ts';
import { leaderChangedError, timeoutError, tooManyRequestsError, type EtcdError } from '../errors.ts';
import type { Done } from './etcd-server.ts';
import { Counter } from '../../base/metrics.ts';
import type { Applied, Request } from './request.ts';

/** Offers proposals to Raft, which accepts or drops them together. */
export type ProposeBatch = (batch: readonly Uint8Array[]) => 'accepted' | 'dropped';

interface Pending {
  readonly sequence: number;
  readonly bytes: Uint8Array;
  readonly done: Done<Applied>;
  readonly deadlineMillis: number;
  readonly format: KvFormat<KvList>;
  readonly onlyInTerm: Term | undefined;
  /** Set once its entry is being applied in slices. It then no longer times out. */
  isApplying: boolean;
  /** The term in which the proposal was passed to Raft. Undefined while it waits for a leader. */
  term: Term | undefined;
}

/**
 * The maximum number of pending proposals. Further ones are rejected (etcd's
 * maxGapBetweenApplyAndCommitIndex).
 */
export const pendingMax = defineLimit('etcd.pending-proposals', 5000, [8, 64]);
/**
 * How often deadlines are checked. All proposals share one timer, because a timer would cost more than a
 * proposal.
 */
const sweepMillis = 250;

/**
 * Tracks this member's proposals until they are applied. A proposal that Raft has not accepted may be offered
 * again later. An accepted one is never proposed again, because it could be applied twice.
 */
export class Proposals {
  /** Pending proposals by sequence. Insertion order is also deadline order. */
  #pending = new Map<number, Pending>();
  #flushCount = 0;
  /** Proposals that Raft has not yet accepted, oldest first. */
  #waiting: Pending[] = [];
  readonly #clock: Clock;
  readonly #timeoutMillis: number;
  readonly #failures: Counter;
  #sweep: Timer | undefined;
  #appliedTerm: Term | undefined;

  constructor(clock: Clock, timeoutMillis: number, failures = new Counter()) {
    this.#clock = clock;
    this.#failures = failures;
    this.#timeoutMillis = timeoutMillis;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** The number of proposals that are waiting to be passed to Raft. */
  get waitingCount(): number {
    return this.#waiting.length;
  }

  get full(): boolean {
    return this.#pending.size >= pendingMax.value;
  }

  /**
   * Adds a proposal. `done` receives the result once it has been applied locally. Sequences must increase.
   */
  add(
    sequence: number,
    bytes: Uint8Array,
    done: Done<Applied>,
    format: KvFormat<KvList> = decodedKvs,
    onlyInTerm?: Term,
  ): void {
    if (this.full) {
      done.failed(tooManyRequestsError());
      return;
    }
    const deadlineMillis = this.#clock.monotonicMillis() + this.#timeoutMillis;
    const pending: Pending = {
      sequence,
      bytes,
      done,
      deadlineMillis,
      format,
      onlyInTerm,
      isApplying: false,
      term: undefined,
    };
    this.#pending.set(sequence, pending);
    this.#waiting.push(pending);
    this.#sweep ??= this.#clock.setTimer(sweepMillis, () => this.#expire());
  }

  /**
   * Passes waiting proposals to `propose` until it drops a batch, and records `term` on those accepted. A batch
   * has one proposal, or as many as fit into `batchBytesMax`.
   */
  flush(term: Term, batchBytesMax: number, propose: ProposeBatch): void {
    this.#pending = renewedMap(this.#pending, ++this.#flushCount);
    for (const pending of this.#waiting)
      if ((pending.onlyInTerm ?? term) !== term) this.#fail(pending, leaderChangedError());
    const waiting = this.#waiting.filter(({ sequence }) => this.#pending.has(sequence));
    this.#waiting = waiting;
    let passed = 0;
    while (passed < waiting.length) {
      const batch: Uint8Array[] = [];
      for (let i = passed, batchBytes = 0; i < waiting.length; i++) {
        const { bytes } = waiting[i]!;
        batchBytes += bytes.length;
        if (i > passed && batchBytes > batchBytesMax) break;
        batch.push(bytes);
      }
      if (propose(batch) === 'dropped') break;
      for (const end = passed + batch.length; passed < end; passed++) waiting[passed]!.term = term;
    }
    if (passed === waiting.length) this.#waiting = [];
    else if (passed > 0) waiting.splice(0, passed);
  }

  /**
   * Records that a proposal of this incarnation is being applied in slices, and returns the format of its
   * response. Returns undefined if the proposal has already failed.
   */
  beginApplying(sequence: number): KvFormat<KvList> | undefined {
    const pending = this.#pending.get(sequence);
    if (pending !== undefined) pending.isApplying = true;
    return pending?.format;
  }

  /** Completes a proposal of this incarnation. Does nothing if the proposal has already failed. */
  applied(sequence: number, result: Result<Applied<Request, KvList>, EtcdError>): void {
    const pending = this.#take(sequence);
    if (pending === undefined) return;
    // The lists are in the format that the proposer chose.
    if (result.ok) pending.done.ok(result.value as Applied);
    else pending.done.failed(result.error);
  }

  /**
   * Handles the application of an entry from `term`. Proposals from earlier terms that are still pending were
   * most likely lost with their leader. They fail now with an unknown outcome, instead of at their timeout.
   */
  termApplied(term: Term): void {
    if (term === this.#appliedTerm) return;
    this.#appliedTerm = term;
    for (const pending of this.#pending.values()) {
      if (pending.term !== undefined && pending.term < term) this.#fail(pending, leaderChangedError());
    }
  }

  failAll(error: () => EtcdError): void {
    this.#sweep?.cancel();
    this.#sweep = undefined;
    for (const pending of this.#pending.values()) this.#fail(pending, error());
    this.#waiting = [];
  }

  #expire(): void {
    this.#sweep = undefined;
    const now = this.#clock.monotonicMillis();
    for (const pending of this.#pending.values()) {
      if (pending.deadlineMillis > now) break;
      if (!pending.isApplying) this.#fail(pending, timeoutError());
    }
    this.#waiting = this.#waiting.filter(({ sequence }) => this.#pending.has(sequence));
    if (this.#pending.size > 0) this.#sweep = this.#clock.setTimer(sweepMillis, () => this.#expire());
  }

  #fail(pending: Pending, error: EtcdError): void {
    this.#failures.add();
    this.#take(pending.sequence)?.done.failed(error);
  }

  #take(sequence: number): Pending | undefined {
    const pending = this.#pending.get(sequence);
    if (pending !== undefined) this.#pending.delete(sequence);
    return pending;
  }
}
