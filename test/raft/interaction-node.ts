import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import { decodeConfChangeV2 } from '../../src/raft/conf-change.ts';
import type { Config } from '../../src/raft/config.ts';
import type { LocalResponse, Message, MsgStorageAppend, MsgStorageApply } from '../../src/raft/messages.ts';
import { RawNode } from '../../src/raft/raw-node.ts';
import type { Ready } from '../../src/raft/ready.ts';
import { MemoryStorage } from '../../src/raft/storage.ts';
import { index } from '../../src/raft/types.ts';
import type { ConfState, Entry, Index, MemberId, Snapshot } from '../../src/raft/types.ts';

/** A member in a transcript. Its state machine is the concatenated text of all entries. */
export class InteractionNode {
  readonly id: MemberId;
  readonly storage: MemoryStorage;
  readonly node: RawNode;
  readonly asynchronous: boolean;
  /** The queues of the append and apply threads, oldest first. */
  readonly appends: MsgStorageAppend[] = [];
  readonly applies: MsgStorageApply[] = [];
  /** The random offset that the next election timeout adds to electionTicks. */
  timeoutOffset = 0;
  #content: string;
  #confState: ConfState;
  #applied: Index;

  constructor(
    id: MemberId,
    snapshot: Snapshot,
    config: Omit<Config, 'id' | 'storage' | 'applied' | 'randomInteger'>,
  ) {
    this.id = id;
    this.storage = new MemoryStorage(snapshot);
    this.asynchronous = config.asyncStorageWrites === true;
    this.#content = decodeUtf8(snapshot.data);
    this.#confState = snapshot.metadata.confState;
    this.#applied = snapshot.metadata.index;
    if (this.#applied > 0) {
      const { hardState } = this.storage.initialState();
      this.storage.setHardState({ ...hardState, commit: this.#applied });
    }
    const randomInteger = (bound: number): number => Math.min(this.timeoutOffset, bound - 1);
    this.node = new RawNode({ ...config, id, storage: this.storage, applied: this.#applied, randomInteger });
  }

  /** Handles a Ready synchronously and returns the messages to send. */
  handle(ready: Ready): Message[] {
    this.#write(ready);
    for (const entry of ready.committedEntries) this.#apply(entry);
    this.node.advance();
    return [...ready.messagesBeforeSync, ...ready.messages];
  }

  /** Queues the storage threads' work and returns the messages that may be sent immediately. */
  enqueue({ append, apply, messagesBeforeSync }: Ready): readonly Message[] {
    if (append !== undefined) this.appends.push(append);
    if (apply !== undefined) this.applies.push(apply);
    return messagesBeforeSync;
  }

  write(append: MsgStorageAppend): MsgStorageAppend['responses'] {
    this.#write(append);
    return append.responses;
  }

  apply(apply: MsgStorageApply): readonly LocalResponse[] {
    for (const entry of apply.entries) this.#apply(entry);
    return apply.responses;
  }

  #write({ snapshot, entries, hardState }: Pick<Ready, 'snapshot' | 'entries' | 'hardState'>): void {
    if (snapshot !== undefined) {
      this.storage.applySnapshot(snapshot);
      this.#content = decodeUtf8(snapshot.data);
      this.#confState = snapshot.metadata.confState;
      this.#applied = snapshot.metadata.index;
    }
    this.storage.append(entries);
    if (hardState !== undefined) this.storage.setHardState(hardState);
  }

  #apply(entry: Entry): void {
    if (entry.index !== this.#applied + 1) throw new Error(`applied ${entry.index} after ${this.#applied}`);
    this.#applied = entry.index;
    if (entry.type === 'normal') this.#content += decodeUtf8(entry.data);
    else this.#confState = this.node.applyConfChange(decodeConfChangeV2(entry.data));
  }

  /** Creates a snapshot at the applied index and compacts the log up to `upTo`. */
  compact(upTo: number): void {
    this.storage.createSnapshot(this.#applied, this.#confState, encodeUtf8(this.#content));
    this.storage.compact(index(upTo));
  }

  /** Returns a new snapshot at the applied index. */
  snapshot(): Snapshot {
    const stored = this.storage.term(this.#applied);
    if (!stored.ok) throw new Error(stored.error);
    const metadata = { index: this.#applied, term: stored.value, confState: this.#confState };
    return { metadata, data: encodeUtf8(this.#content) };
  }
}
