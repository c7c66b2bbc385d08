import { noMember, type LogPosition, type Index, type MemberId, type Term } from '../../raft/types.ts';
import type { StoredLog } from '../../wal/stored-log.ts';
import type { WalAppend, WalSummary } from '../../wal/wal.ts';
import { decode, encode } from './codec.ts';
import {
  decodeTerm,
  isEntryRecord,
  isMarkRecord,
  recordTypes,
  type LostEntries,
  type Mark,
  type StoredHardState,
} from './log-records.ts';

type Encoded = readonly [
  term: Term,
  vote: MemberId,
  lastIndex: Index,
  lastTerm: Term,
  backendIndex: number | null,
  lost: LostEntries | null,
];

/** What a member must know about its log, even if the newest records become unreadable. */
export class LogSummary implements WalSummary {
  /** The newest term and vote. They may be ahead of the log, because adopting a vote that was never sent is safe. */
  term = 0 as Term;
  vote = noMember;
  /** The last entry, or the snapshot that has replaced the log. */
  last: LogPosition = { index: 0 as Index, term: 0 as Term };
  /** Identifies the backend in use. Undefined before the log's first record. */
  backendIndex: number | undefined;
  lost: LostEntries | undefined;

  /** Returns the summary of a log as it was before any damage. */
  static of({ records, persisted, damage }: StoredLog): LogSummary {
    const summary = new LogSummary();
    summary.add(records);
    if (persisted !== undefined) {
      const [term, vote, index, lastTerm, backendIndex, lost] = decode<Encoded>(persisted.summary);
      summary.#adopt(term, vote);
      if (damage?.isRecorded === true) {
        summary.last = { index, term: lastTerm };
        summary.backendIndex = backendIndex ?? undefined;
        summary.lost = lost ?? undefined;
      }
    }
    if (damage !== undefined) summary.add(damage.records);
    return summary;
  }

  add(records: readonly WalAppend[]): void {
    const hardState = newestHardState(records);
    if (hardState !== undefined) {
      this.#adopt(hardState.term, hardState.vote);
      this.lost = hardState.lost;
    }
    const mark = records.findLast(isMarkRecord);
    if (mark !== undefined) this.backendIndex = decode<Mark>(mark.payload).backendIndex;
    const last = records.findLast((one) => isEntryRecord(one) || one.type === recordTypes.installedSnapshot);
    if (last === undefined) return;
    const { index, term } = isEntryRecord(last)
      ? { index: last.index as Index, term: decodeTerm(last.head ?? last.payload) }
      : decode<Mark>(last.payload);
    this.last = { index, term };
  }

  /** A new term or vote gets its second copy at once, because no other member can restore it. */
  anticipate(records: readonly WalAppend[]): boolean {
    const hardState = newestHardState(records);
    return hardState !== undefined && this.#adopt(hardState.term, hardState.vote);
  }

  encode(): Uint8Array {
    const { term, vote, last, backendIndex = null, lost = null } = this;
    return encode([term, vote, last.index, last.term, backendIndex, lost] satisfies Encoded);
  }

  /** Takes the term and the vote if they are newer, and reports whether they were. */
  #adopt(term: Term, vote: MemberId): boolean {
    const isNewer = term > this.term || (term === this.term && this.vote === noMember && vote !== noMember);
    if (isNewer) Object.assign(this, { term, vote });
    return isNewer;
  }
}

export function newestHardState(records: readonly WalAppend[]): StoredHardState | undefined {
  const newest = records.findLast(({ type }) => type === recordTypes.hardState);
  return newest && decode<StoredHardState>(newest.payload);
}
