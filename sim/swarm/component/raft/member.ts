import { assert } from '../../../../src/base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { applyToConfState, decodeConfChangeV2 } from '../../../../src/raft/conf-change.ts';
import type { Config } from '../../../../src/raft/config.ts';
import type { Message, MsgStorageAppend, MsgStorageApply } from '../../../../src/raft/messages.ts';
import { RawNode } from '../../../../src/raft/raw-node.ts';
import type { ReadState, Ready } from '../../../../src/raft/ready.ts';
import { MemoryStorage, bootstrapSnapshot, emptySnapshot } from '../../../../src/raft/storage.ts';
import type { TraceEvent } from '../../../../src/raft/trace.ts';
import { index, memberId, term } from '../../../../src/raft/types.ts';
import type { ConfState, Entry, HardState, MemberId, Snapshot } from '../../../../src/raft/types.ts';

export const id = (value: number): MemberId => memberId(value.toString(16));

export const ids = (...values: number[]): MemberId[] => values.map(id);

/**
 * Reports whether a member votes in either majority. A leader that an explicit joint change removes stays
 * leader until the joint configuration is left.
 */
export function isVoter({ voters, votersOutgoing = [] }: ConfState, member: MemberId): boolean {
  return voters.includes(member) || votersOutgoing.includes(member);
}

/** Returns a small seeded random number generator (mulberry32). */
export function generator(seed: number): (bound: number) => number {
  let state = seed >>> 0;
  return (bound) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * bound);
  };
}

export interface MemberOptions extends Partial<Config> {
  readonly voters?: readonly MemberId[];
  readonly learners?: readonly MemberId[];
  /**
   * Bootstraps the cluster at index 1, so that other members can join. Otherwise the log starts at 1, as in
   * the paper.
   */
  readonly bootstrap?: boolean;
}

/** A member with a minimal driver. Its state machine is the list of applied entries. */
export class TestMember {
  readonly id: MemberId;
  readonly storage: MemoryStorage;
  /** The applied entries in order, as `index/term data`. A snapshot contains this list. */
  applied: string[] = [];
  appliedIndex = index(0);
  confState: ConfState;
  /** The hard state as of the last write that had to be synced. */
  syncedState: HardState;
  readonly reads: ReadState[] = [];
  readonly trace: TraceEvent[] = [];
  node: RawNode;
  readonly #options: MemberOptions;

  constructor(id: MemberId, options: MemberOptions = {}) {
    this.id = id;
    this.#options = options;
    this.confState = { voters: options.voters ?? [], learners: options.learners ?? [] };
    const metadata = { ...emptySnapshot.metadata, confState: this.confState };
    this.storage = new MemoryStorage(
      options.bootstrap === true
        ? bootstrapSnapshot(this.confState, encodeState([]))
        : { metadata, data: encodeState([]) },
    );
    this.appliedIndex = index(this.storage.firstIndex() - 1);
    this.syncedState = this.storage.initialState().hardState;
    this.node = this.#start();
  }

  #start(): RawNode {
    return new RawNode({
      id: this.id,
      electionTicks: 10,
      heartbeatTicks: 1,
      preVote: false,
      checkQuorum: false,
      maxSizePerMessageBytes: 1 << 20,
      inflightMessagesMax: 64,
      uncommittedBytesMax: 1 << 30,
      randomInteger: () => 0,
      trace: (event) => this.trace.push(event),
      ...this.#options,
      storage: this.storage,
      applied: this.appliedIndex,
    });
  }

  /** Like `restart`, but the state machine is restored from its last snapshot. */
  restartFromSnapshot(): void {
    const snapshot = this.storage.snapshot();
    if (!snapshot.ok) throw new Error(snapshot.error);
    this.#restoreState(snapshot.value);
    this.restart();
  }

  #restoreState({ metadata, data }: Snapshot): void {
    this.applied = JSON.parse(decodeUtf8(data)) as string[];
    this.appliedIndex = metadata.index;
    this.confState = metadata.confState;
  }

  /** Simulates a crash and restart. Storage, the state machine and its applied index all survive. */
  restart(): void {
    this.storage.setConfState(this.confState);
    this.node = this.#start();
  }

  /** Persists a Ready (step 1 in RawNode's protocol). */
  persist(ready: Pick<Ready, 'snapshot' | 'entries' | 'hardState'> & { readonly mustSync?: boolean }): void {
    if (ready.snapshot !== undefined) this.storage.applySnapshot(ready.snapshot);
    this.storage.append(ready.entries);
    if (ready.hardState !== undefined) this.storage.setHardState(ready.hardState);
    if (ready.mustSync !== false) this.syncedState = this.storage.initialState().hardState;
  }

  /** Applies a Ready (step 3 in RawNode's protocol). */
  apply(ready: Pick<Ready, 'snapshot' | 'committedEntries' | 'readStates'>): void {
    if (ready.snapshot !== undefined) this.#restoreState(ready.snapshot);
    for (const entry of ready.committedEntries) this.#applyEntry(entry);
    this.reads.push(...ready.readStates);
  }

  #applyEntry(entry: Entry): void {
    assert(
      entry.index === this.appliedIndex + 1,
      () => `${this.id} applies ${entry.index} after ${this.appliedIndex}`,
    );
    this.appliedIndex = entry.index;
    this.applied.push(describeEntry(entry));
    if (entry.type !== 'conf-change') return;
    const change = decodeConfChangeV2(entry.data);
    const expected = applyToConfState(this.confState, change);
    this.confState = this.node.applyConfChange(change);
    assert(
      JSON.stringify(this.confState) === JSON.stringify(expected),
      () => `${this.id} has another configuration than entry ${entry.index} gives`,
    );
  }

  /** Handles one Ready completely and returns the messages to send. */
  handleReady(): Message[] {
    const ready = this.node.ready();
    if (this.#options.asyncStorageWrites === true) return this.#handleAsync(ready);
    this.persist(ready);
    this.apply(ready);
    this.node.advance();
    return [...ready.messagesBeforeSync, ...ready.messages];
  }

  #handleAsync(ready: Ready): Message[] {
    const out = [...ready.messagesBeforeSync];
    if (ready.append !== undefined) out.push(...this.write(ready.append));
    this.reads.push(...ready.readStates);
    if (ready.apply !== undefined) this.applyAsync(ready.apply);
    return out;
  }

  /** Acts as the append thread. Returns the messages for other members. */
  write(append: MsgStorageAppend): Message[] {
    this.persist(append);
    if (append.snapshot !== undefined) this.#restoreState(append.snapshot);
    const out: Message[] = [];
    for (const response of append.responses) {
      if (response.type === 'MsgStorageAppendResp') this.node.step(response);
      else out.push(response);
    }
    return out;
  }

  /** Acts as the apply thread. */
  applyAsync(apply: MsgStorageApply): void {
    for (const entry of apply.entries) this.#applyEntry(entry);
    for (const response of apply.responses) this.node.step(response);
  }

  /** Snapshots the state machine and compacts the log up to it, keeping `trailing` entries. */
  compact(trailing = 0): void {
    this.storage.createSnapshot(this.appliedIndex, this.confState, encodeUtf8(JSON.stringify(this.applied)));
    this.storage.compact(index(Math.max(0, this.appliedIndex - trailing)));
  }

  propose(text: string): 'accepted' | 'dropped' {
    return this.node.propose(encodeUtf8(text));
  }

  /** Returns the stored log as `index/term data` strings. */
  log(): string[] {
    const lo = this.storage.firstIndex();
    const stored = this.storage.entries(lo, index(this.storage.lastIndex() + 1), Infinity);
    if (!stored.ok) throw new Error(stored.error);
    return stored.value.map(describeEntry);
  }

  /** Restarts the member with the given log terms and hard state. */
  seed(terms: readonly number[], hardState: Partial<HardState> = {}): void {
    const first = this.storage.lastIndex() + 1;
    this.storage.append(
      terms.map((value, i) => ({
        index: index(first + i),
        term: term(value),
        type: 'normal' as const,
        data: encodeUtf8(''),
      })),
    );
    const current = this.storage.initialState().hardState;
    this.storage.setHardState({ ...current, term: term(terms.at(-1) ?? 0), ...hardState });
    this.restart();
  }
}

function encodeState(applied: readonly string[]): Uint8Array {
  return encodeUtf8(JSON.stringify(applied));
}

export function describeEntry(entry: Entry): string {
  return `${entry.index}/${entry.term} ${decodeUtf8(entry.data)}`.trimEnd();
}
