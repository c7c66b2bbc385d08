import type { Lease } from '../../src/api/types/coordination.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

interface Write {
  readonly leaseRevision: number;
  readonly revision: number;
  readonly what: string;
}

/** One candidate's leadership term, starting at the revision at which the Lease first names it. */
interface LeaderTerm {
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
  readonly factTypes: readonly FactType[] = ['object-changed', 'controller-wrote'];
  readonly #terms = new Map<string, LeaderTerm[]>();
  readonly #last = new Map<string, Write>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type === 'object-changed') {
      if (observation.object.kind === 'Lease' && observation.change !== 'DELETED') {
        this.#held(observation.object as Lease, observation.revision);
      }
      return undefined;
    }
    if (observation.type !== 'controller-wrote') return undefined;
    const message = this.#wrote(observation.election, observation.identity, observation);
    return message === undefined
      ? undefined
      : { checker: this.name, atMillis: observation.atMillis, message };
  }

  finish(): undefined {
    return undefined;
  }

  #held({ metadata, spec }: Lease, revision: number): void {
    const holder = spec?.holderIdentity ?? '';
    const terms = this.#termsOf(metadata.name);
    if (holder === '' || terms.at(-1)?.holder === holder) return;
    terms.push({ holder, since: revision, first: undefined });
  }

  /**
   * Compares a write with both earlier and later terms, because responses can arrive late and out of order.
   */
  #wrote(election: string, identity: string, write: Write): string | undefined {
    // A no-op write returns the object's old revision, which may belong to another leader's term.
    if (write.revision < write.leaseRevision) return undefined;
    const terms = this.#termsOf(election);
    const termIndex = terms.findLastIndex(
      ({ holder, since }) => ranOn(holder, identity) && since <= write.leaseRevision,
    );
    const term = terms[termIndex];
    if (term === undefined) return undefined;
    if (term.first === undefined || write.revision < term.first.revision) term.first = write;
    const name = `${election} ${termIndex}`;
    const last = this.#last.get(name);
    if (last === undefined || write.revision > last.revision) this.#last.set(name, write);
    for (const [i, other] of terms.entries()) {
      if (ranOn(other.holder, identity)) continue;
      const newer = i > termIndex ? other.first : write;
      const older = i > termIndex ? write : this.#last.get(`${election} ${i}`);
      if (newer === undefined || older === undefined || older.revision < newer.revision) continue;
      const [late, successor] = i > termIndex ? [term.holder, other.holder] : [other.holder, term.holder];
      return `the ${older.what} by ${late} took effect at revision ${older.revision}, but ${successor} has led ${election} since revision ${Math.max(term.since, other.since)} and had written at revision ${newer.revision}: ${newer.what}`;
    }
    return undefined;
  }

  #termsOf(election: string): LeaderTerm[] {
    let terms = this.#terms.get(election);
    if (terms === undefined) {
      terms = [];
      this.#terms.set(election, terms);
    }
    return terms;
  }
}

/**
 * Reports whether `holder` ran on `host`. An identity is the host name plus a suffix unique to the
 * incarnation.
 */
function ranOn(holder: string, host: string): boolean {
  return holder.startsWith(`${host}_`) || holder === host;
}
