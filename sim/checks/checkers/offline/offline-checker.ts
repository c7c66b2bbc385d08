import type { Event } from '../../../../src/mvcc/types.ts';
import { noMember } from '../../../../src/raft/types.ts';
import { index } from '../../../../src/raft/types.ts';
import { objectChange } from '../../../cluster/member-observations.ts';
import {
  ObservationBus,
  type Checker,
  type Fact,
  type FactSink,
  type Violation,
} from '../../../cluster/observations.ts';
import { Keyspace } from './keyspace.ts';

/**
 * Runs the simulator's checkers against real processes, where only client-visible behaviour can be observed.
 *
 * This directory does no I/O; sim/live starts processes and injects faults. The store's actual history is
 * read by a watch from the first revision, and may arrive after the clients' responses. All facts are
 * therefore recorded, and replayed to the checkers after the run in an order in which they could have
 * happened.
 *
 * Invariants:
 * - H1: A fact is checked after every revision that any client had seen when the fact was recorded.
 * - H2: Revisions are checked in order, once each, with the previous value of each changed key.
 * - H3: A revision that could not be read is reported as missing, and never treated as empty.
 */
export class OfflineChecker implements FactSink {
  readonly #now: () => number;
  readonly #facts: RecordedFact[] = [];
  #known = 0;
  #closed = false;

  /** `now` returns the milliseconds since the start of the run. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Number of facts recorded so far. */
  get count(): number {
    return this.#facts.length;
  }

  emit(fact: Fact): void {
    if (this.#closed) return;
    this.noteRevision(revisionIn(fact));
    this.#facts.push({ fact, atMillis: this.#now(), known: this.#known });
  }

  /** Records that a client has seen this revision. */
  noteRevision(revision: number): void {
    if (!this.#closed && revision > this.#known) this.#known = revision;
  }

  /**
   * Records that the history watch has just read this revision, so that it is not given a later timestamp.
   */
  read(revision: number): void {
    if (this.#closed) return;
    this.noteRevision(revision);
    this.#facts.push({ fact: undefined, atMillis: this.#now(), known: this.#known });
  }

  /** Stops recording. Later facts are not checked. */
  close(): void {
    this.#closed = true;
  }

  /**
   * Replays all facts to the checkers and returns the violations. `history` holds the store's changes by
   * revision.
   */
  check(checkers: readonly Checker[], history: ReadonlyMap<number, readonly Event[]>): readonly Violation[] {
    let atMillis = 0;
    const bus = new ObservationBus(() => atMillis, checkers);
    const keyspace = new Keyspace();
    let emitted = 1;
    const emitUpTo = (known: number): void => {
      while (emitted < known) {
        const changes = history.get(++emitted);
        if (changes === undefined) continue;
        const events = keyspace.apply(changes);
        bus.emit({ type: 'revision-applied', member: noMember, revision: emitted, events });
        if (!bus.wants('object-changed')) continue;
        for (const event of events) {
          const fact = objectChange(event, emitted);
          if (fact !== undefined) bus.emit(fact);
        }
      }
    };
    for (const { fact, atMillis: at, known } of this.#facts) {
      atMillis = at;
      emitUpTo(known);
      if (fact !== undefined) bus.emit(fact);
    }
    emitUpTo([...history.keys()].reduce((most, one) => Math.max(most, one), 0));
    return bus.finish();
  }

  /** Returns the first revision, up to the highest one seen, that `history` lacks. */
  missing(history: ReadonlyMap<number, readonly Event[]>): number | undefined {
    for (let revision = 2; revision <= this.#known; revision++) if (!history.has(revision)) return revision;
    return undefined;
  }
}

interface RecordedFact {
  /** Undefined for an entry that only marks the reading of a revision. */
  readonly fact: Fact | undefined;
  readonly atMillis: number;
  /** The highest revision that any client had seen. */
  readonly known: number;
}

/**
 * Returns the fact for a compaction request. The time at which it is applied is not observable, so checkers
 * treat the revision as compacted from the time of the request.
 */
export function compactionRequested(revision: number): Fact {
  return {
    type: 'request-applied',
    member: noMember,
    index: index(0),
    request: { type: 'compact', revision },
    auth: undefined,
    events: [],
    revision,
  };
}

function revisionIn(fact: Fact): number {
  switch (fact.type) {
    case 'client-return':
      return 'revision' in fact.outcome ? fact.outcome.revision : 0;
    case 'watch-started':
      return fact.afterRevision;
    case 'watch-events':
    case 'watch-progress':
    case 'snapshot-taken':
    case 'api-wrote':
    case 'api-seen':
      return fact.revision;
    case 'lock-acquired':
      return fact.fence;
    default:
      return 0;
  }
}
