import { emptyBytes } from '../base/bytes.ts';
import { isJoint } from './changer.ts';
import { decodeConfChangeV2, encodeConfChangeV2, leaveJointChange } from './conf-change.ts';
import type { MsgProp } from './messages.ts';
import type { RaftState } from './raft-state.ts';
import type { Entry, Index, Term } from './types.ts';

/** Appends proposals to the leader's log (§5.3, thesis §4.1) and enforces the limits on them. */
export class Proposals {
  readonly #state: RaftState;
  /**
   * Conf changes are dropped until this index is applied. This allows one pending change at a time, and none
   * before the leader's first commit in its term, which fixes the bug in single-server changes that was found
   * after the thesis.
   */
  #pendingConfIndex: Index;
  /** Size of this leader's unapplied proposals. Entries from previous leaders are not counted. */
  #uncommittedBytes = 0;

  constructor(state: RaftState) {
    this.#state = state;
    // The leader needs an entry from its own term to commit earlier entries (§5.4.2, §8).
    this.#append([{ type: 'normal', data: emptyBytes }]);
    this.#pendingConfIndex = state.log.lastIndex;
  }

  propose(entries: MsgProp['entries']): 'accepted' | 'dropped' {
    let changes = false;
    let bytes = 0;
    for (const entry of entries) {
      bytes += entry.data.length;
      if (entry.type === 'conf-change') changes = true;
    }
    if (changes && (entries.length > 1 || !this.#mayChange(entries[0]!.data))) return 'dropped';
    // A proposal of any size is accepted if nothing else is uncommitted.
    const { uncommittedBytesMax } = this.#state.config;
    if (this.#uncommittedBytes > 0 && this.#uncommittedBytes + bytes > uncommittedBytesMax) return 'dropped';
    this.#uncommittedBytes += bytes;
    this.#append(entries);
    if (changes) this.#pendingConfIndex = this.#state.log.lastIndex;
    return 'accepted';
  }

  /**
   * Reports whether a conf change may be proposed. Only one may be pending. A joint configuration accepts
   * only the change that leaves it, and that change is invalid otherwise.
   */
  #mayChange(data: Uint8Array): boolean {
    const { config, log, confState } = this.#state;
    if (config.disableConfChangeValidation === true) return true;
    if (this.#pendingConfIndex > log.applied) return false;
    return (decodeConfChangeV2(data).changes.length === 0) === isJoint(confState);
  }

  /**
   * Accounts for applied entries. Returns true if the leader proposed to leave a joint configuration as a
   * result.
   */
  applied(entries: readonly Entry[]): boolean {
    let bytes = 0;
    for (const entry of entries) bytes += entry.data.length;
    this.#uncommittedBytes = Math.max(0, this.#uncommittedBytes - bytes);
    const { confState, log } = this.#state;
    if (confState.autoLeave !== true || log.applied < this.#pendingConfIndex) return false;
    // Bypass the limits, so that a busy leader cannot keep the cluster in a joint configuration.
    this.#append([{ type: 'conf-change', data: encodeConfChangeV2(leaveJointChange) }]);
    this.#pendingConfIndex = log.lastIndex;
    return true;
  }

  #append(proposals: MsgProp['entries']): void {
    const { log, term, config } = this.#state;
    let last = log.lastIndex;
    const entries: Entry[] = [];
    for (const { type, data } of proposals) {
      last = (last + 1) as Index;
      entries.push({ index: last, term, type, data });
    }
    if (config.traceSpec !== undefined) this.#traceAppending(entries);
    log.append(entries);
    if (config.traceSpec !== undefined) traceOwnAck(this.#state, 'send', last);
  }

  #traceAppending(entries: readonly Entry[]): void {
    for (const { type, data } of entries) {
      if (type === 'normal') this.#state.spec({ name: 'Replicate' });
      else this.#state.spec({ name: 'ChangeConf', change: decodeConfChangeV2(data) });
    }
  }
}

/** Traces the leader's own ack, which the specification models as a message to itself, as etcd does. */
export function traceOwnAck(state: RaftState, name: 'send' | 'receive', index: Index): void {
  const { id, term } = state;
  const response = { reject: false, rejectHint: 0 as Index, logTerm: 0 as Term };
  state.spec({ name, message: { type: 'MsgAppResp', from: id, to: id, term, index, ...response } });
}
