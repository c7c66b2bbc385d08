import type { HardState, MemberId } from '../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

interface Progress {
  index: number;
  term: number;
  revision: number;
}

/**
 * Checks that a member never goes backwards. Within one incarnation, this covers its applied index, applied
 * term and store revision. As long as its disk is not replaced, it also covers the durable term and commit
 * index.
 */
export class Monotonic implements Checker {
  readonly name = 'monotonic';
  readonly sees: readonly FactType[] = [
    'log-opened',
    'hard-state-saved',
    'entry-applied',
    'snapshot-installed',
  ];
  readonly #progress = new Map<MemberId, Progress>();
  readonly #durable = new Map<MemberId, HardState>();

  observe(seen: Observation): Violation | undefined {
    switch (seen.type) {
      case 'log-opened':
        this.#progress.delete(seen.member);
        // The disk may have been wiped or swapped, so take its contents as the new baseline.
        if (seen.hardState === undefined) this.#durable.delete(seen.member);
        else this.#durable.set(seen.member, seen.hardState);
        return undefined;
      case 'hard-state-saved': {
        const { member, hardState } = seen;
        const last = this.#durable.get(member);
        this.#durable.set(member, hardState);
        if (last === undefined) return undefined;
        return (
          this.#back(seen, 'its durable term', last.term, hardState.term) ??
          this.#back(seen, 'its durable commit index', last.commit, hardState.commit)
        );
      }
      case 'entry-applied':
        return this.#advance(seen, seen.entry.index, seen.entry.term, seen.revision);
      case 'snapshot-installed':
        return this.#advance(seen, seen.index, this.#progress.get(seen.member)?.term ?? 0, seen.revision);
      default:
        return undefined;
    }
  }

  finish(): undefined {
    return undefined;
  }

  #advance(
    seen: Observation & { readonly member: MemberId },
    index: number,
    term: number,
    revision: number,
  ): Violation | undefined {
    const last = this.#progress.get(seen.member);
    if (last === undefined) {
      this.#progress.set(seen.member, { index, term, revision });
      return undefined;
    }
    const violation =
      this.#back(seen, 'its applied index', last.index, index) ??
      this.#back(seen, 'its applied term', last.term, term) ??
      this.#back(seen, "its store's revision", last.revision, revision);
    last.index = index;
    last.term = term;
    last.revision = revision;
    return violation;
  }

  #back(
    { member, atMillis }: { readonly member: MemberId; readonly atMillis: number },
    what: string,
    from: number,
    to: number,
  ): Violation | undefined {
    if (to >= from) return undefined;
    return {
      checker: this.name,
      atMillis,
      message: `${member} went backwards: ${what} fell from ${from} to ${to}`,
    };
  }
}
