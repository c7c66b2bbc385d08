import type { Lease } from '../../src/api/types/coordination.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

interface Write {
  readonly leaseRevision: number;
  readonly revision: number;
  readonly what: string;
}

/** One candidate's leadership term, starting at the revision at which the Lease first names it. */
interface Turn {
  readonly holder: string;
  readonly since: number;
  first: Write | undefined;
}

/**
 * Checks that once an election's new leader has written, no write of an earlier leader takes effect.
 * Otherwise two controllers could undo each other's work. Terms are derived from the Lease objects and their
 * store revisions.
 */
export class NoZombieWrites implements Checker {
  readonly name = 'no-zombie-writes';
  readonly sees: readonly FactType[] = ['object-changed', 'controller-wrote'];
  readonly #turns = new Map<string, Turn[]>();
  readonly #last = new Map<string, Write>();

  observe(seen: Observation): Violation | undefined {
    if (seen.type === 'object-changed') {
      if (seen.object.kind === 'Lease' && seen.change !== 'DELETED') {
        this.#held(seen.object as Lease, seen.revision);
      }
      return undefined;
    }
    if (seen.type !== 'controller-wrote') return undefined;
    const message = this.#wrote(seen.election, seen.identity, seen);
    return message === undefined ? undefined : { checker: this.name, atMillis: seen.atMillis, message };
  }

  finish(): undefined {
    return undefined;
  }

  #held({ metadata, spec }: Lease, revision: number): void {
    const holder = spec?.holderIdentity ?? '';
    const turns = this.#turnsOf(metadata.name);
    if (holder === '' || turns.at(-1)?.holder === holder) return;
    turns.push({ holder, since: revision, first: undefined });
  }

  /**
   * Compares a write with both earlier and later terms, because responses can arrive late and out of order.
   */
  #wrote(election: string, identity: string, write: Write): string | undefined {
    // A no-op write returns the object's old revision, which may belong to another leader's term.
    if (write.revision < write.leaseRevision) return undefined;
    const turns = this.#turnsOf(election);
    const place = turns.findLastIndex(
      ({ holder, since }) => isOf(holder, identity) && since <= write.leaseRevision,
    );
    const turn = turns[place];
    if (turn === undefined) return undefined;
    if (turn.first === undefined || write.revision < turn.first.revision) turn.first = write;
    const name = `${election} ${place}`;
    const last = this.#last.get(name);
    if (last === undefined || write.revision > last.revision) this.#last.set(name, write);
    for (const [i, other] of turns.entries()) {
      if (isOf(other.holder, identity)) continue;
      const newer = i > place ? other.first : write;
      const older = i > place ? write : this.#last.get(`${election} ${i}`);
      if (newer === undefined || older === undefined || older.revision < newer.revision) continue;
      const [late, successor] = i > place ? [turn.holder, other.holder] : [other.holder, turn.holder];
      return `the ${older.what} by ${late} took effect at revision ${older.revision}, but ${successor} has led ${election} since revision ${Math.max(turn.since, other.since)} and had written at revision ${newer.revision}: ${newer.what}`;
    }
    return undefined;
  }

  #turnsOf(election: string): Turn[] {
    let turns = this.#turns.get(election);
    if (turns === undefined) {
      turns = [];
      this.#turns.set(election, turns);
    }
    return turns;
  }
}

/**
 * Reports whether `holder` ran on `host`. An identity is the host name plus a suffix unique to the
 * incarnation.
 */
function isOf(holder: string, host: string): boolean {
  return holder.startsWith(`${host}_`) || holder === host;
}
