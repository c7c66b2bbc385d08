import type { Entry, HardState, Index, MemberId, SnapshotMetadata, Term } from '../../../src/raft/types.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';

/** A member's durable log, reconstructed from observations. */
export class MemberLog {
  /** Terms of the entries after the snapshot. */
  readonly #terms: Term[] = [];
  readonly snapshot: Pick<SnapshotMetadata, 'index' | 'term'>;
  #lastIndex: Index;

  constructor(snapshot: Pick<SnapshotMetadata, 'index' | 'term'>, entries: readonly Entry[] = []) {
    this.snapshot = snapshot;
    this.#lastIndex = snapshot.index;
    this.append(entries);
  }

  get lastIndex(): Index {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    return this.#terms[this.#lastIndex - this.snapshot.index - 1] ?? this.snapshot.term;
  }

  /**
   * Returns the term at `index`, `covered` if the snapshot includes that index, or undefined if there is no
   * entry.
   */
  at(index: Index): Term | 'covered' | undefined {
    if (index === this.snapshot.index) return this.snapshot.term;
    if (index < this.snapshot.index) return 'covered';
    return index <= this.#lastIndex ? this.#terms[index - this.snapshot.index - 1] : undefined;
  }

  /** Reports whether the entry is in the log or covered by the snapshot. */
  holds(index: Index, term: Term): boolean {
    const held = this.at(index);
    return held === 'covered' || held === term;
  }

  /** Appends entries, replacing the log from the first entry's index onwards. */
  append(entries: readonly Entry[]): void {
    for (const { index, term } of entries) this.#terms[index - this.snapshot.index - 1] = term;
    this.#lastIndex = entries.at(-1)?.index ?? this.#lastIndex;
  }
}

const emptyLog = new MemberLog({ index: 0 as Index, term: 0 as Term });

/** The durable logs and hard states of all members. */
export class MemberLogs {
  static readonly factTypes: readonly FactType[] = [
    'log-opened',
    'snapshot-saved',
    'entries-saved',
    'hard-state-saved',
  ];
  readonly #logs = new Map<MemberId, MemberLog>();
  readonly #hardStates = new Map<MemberId, HardState | undefined>();

  observe(observation: Observation): void {
    switch (observation.type) {
      case 'log-opened':
        this.#logs.set(observation.member, new MemberLog(observation.snapshot, observation.entries));
        this.#hardStates.set(observation.member, observation.hardState);
        return;
      case 'hard-state-saved':
        this.#hardStates.set(observation.member, observation.hardState);
        return;
      case 'snapshot-saved':
        this.#logs.set(observation.member, new MemberLog(observation.metadata));
        return;
      case 'entries-saved': {
        const log = this.#logs.get(observation.member);
        if (log !== undefined) log.append(observation.entries);
        else this.#logs.set(observation.member, new MemberLog(emptyLog.snapshot, observation.entries));
        return;
      }
      default:
    }
  }

  hardStateOf(member: MemberId): HardState | undefined {
    return this.#hardStates.get(member);
  }

  of(member: MemberId): MemberLog {
    return this.#logs.get(member) ?? emptyLog;
  }
}
