import type { Message, MsgStorageAppend, MsgStorageApply } from './messages.ts';
import type { Entry, HardState, Index, MemberId, Role, Snapshot } from './types.ts';

/** Volatile state that is useful for logging and status. It is not persisted. */
export interface SoftState {
  readonly leader: MemberId;
  readonly role: Role;
}

/** A linearizable read with this context may be served once `index` is applied. */
export interface ReadState {
  readonly context: string;
  readonly index: Index;
}

/**
 * The work that the driver must do, in this order (etcd raft's `Ready`):
 * 1. Persist `snapshot`, `entries` and `hardState`, with fsync if `mustSync`.
 * 2. Send `messages`. `messagesBeforeSync` may be sent before step 1. It includes a leader's MsgApps, because
 *    the leader counts its own entries only once they are durable (Raft thesis §10.2.1).
 * 3. Apply `snapshot`, then `committedEntries`.
 * 4. Call `advance()`.
 *
 * With `asyncStorageWrites` there is no `advance`, and the next Ready may be taken immediately. The driver
 * sends `messagesBeforeSync`, and queues `append` for the append thread and `apply` for the apply thread.
 * These may be the same thread, and each queue is processed in order. `messages` is empty, because they are
 * in the append's `responses`. `entries`, `hardState`, `snapshot` and `committedEntries` duplicate the
 * contents of the two requests.
 */
export interface Ready {
  /** Set only if the soft state changed. */
  readonly softState?: SoftState;
  /** Set only if the hard state changed. */
  readonly hardState?: HardState;
  readonly readStates: readonly ReadState[];
  /** Entries to append. They replace any stored entries from `entries[0].index` on. */
  readonly entries: readonly Entry[];
  readonly snapshot?: Snapshot;
  readonly committedEntries: readonly Entry[];
  /** Messages that may be sent immediately, in parallel with the disk write. */
  readonly messagesBeforeSync: readonly Message[];
  /** Messages that must not be sent until this Ready's write is durable. */
  readonly messages: readonly Message[];
  readonly mustSync: boolean;
  /** `append` and `apply` are set only with `asyncStorageWrites`. */
  readonly append?: MsgStorageAppend;
  readonly apply?: MsgStorageApply;
}
