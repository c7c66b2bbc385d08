import type { MemberId } from '../../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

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
  readonly factTypes: readonly FactType[] = [
    'log-opened',
    'hard-state-saved',
    'entry-applied',
    'snapshot-installed',
  ];
  exercised = false;
  readonly #progress = new Map<MemberId, Progress>();
  readonly #durable = new Map<MemberId, { readonly term: number; readonly commit: number }>();

  observe(observation: Observation): Violation | undefined {
    switch (observation.type) {
      case 'log-opened': {
        const { member, hardState, snapshot: applied } = observation;
        this.#progress.delete(member);
        // The disk may have been wiped or swapped, so take its contents as the new baseline. Recovery raises the
        // commit index to the applied index, and a new segment may then repeat the lower one that is stored.
        if (hardState === undefined) this.#durable.delete(member);
        else
          this.#durable.set(member, {
            ...hardState,
            commit: hardState.commit > applied.index ? hardState.commit : 0,
          });
        return undefined;
      }
      case 'hard-state-saved': {
        const { member, hardState } = observation;
        const last = this.#durable.get(member);
        this.#durable.set(member, hardState);
        if (last === undefined) return undefined;
        return (
          this.#checkNotLower(observation, 'its durable term', last.term, hardState.term) ??
          this.#checkNotLower(observation, 'its durable commit index', last.commit, hardState.commit)
        );
      }
      case 'entry-applied':
        return this.#advance(
          observation,
          observation.entry.index,
          observation.entry.term,
          observation.revision,
        );
      case 'snapshot-installed':
        return this.#advance(
          observation,
          observation.index,
          this.#progress.get(observation.member)?.term ?? 0,
          observation.revision,
        );
      default:
        return undefined;
    }
  }

  #advance(
    observation: Observation & { readonly member: MemberId },
    index: number,
    term: number,
    revision: number,
  ): Violation | undefined {
    const last = this.#progress.get(observation.member);
    if (last === undefined) {
      this.#progress.set(observation.member, { index, term, revision });
      return undefined;
    }
    const violation =
      this.#checkNotLower(observation, 'its applied index', last.index, index) ??
      this.#checkNotLower(observation, 'its applied term', last.term, term) ??
      this.#checkNotLower(observation, "its store's revision", last.revision, revision);
    last.index = index;
    last.term = term;
    last.revision = revision;
    return violation;
  }

  #checkNotLower(
    { member, atMillis }: { readonly member: MemberId; readonly atMillis: number },
    what: string,
    from: number,
    to: number,
  ): Violation | undefined {
    this.exercised = true;
    if (to >= from) return undefined;
    return {
      checker: this.name,
      atMillis,
      message: `${member} went backwards: ${what} fell from ${from} to ${to}`,
    };
  }
}
