import type { Entry, Index, MemberId, Term } from '../../../src/raft/types.ts';
import { hashBytes, RollingHash } from '../../engine/core/hash.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { FactChecker } from './store/fact-checker.ts';

/** One applied entry in the cluster's hash chain. */
interface Link {
  /** The first member that applied this index. */
  readonly member: MemberId;
  readonly term: Term;
  readonly dataHash: number;
  readonly revision: number;
}

interface State {
  readonly member: MemberId;
  readonly hash: string;
  readonly revision: number;
}

/**
 * Checks that no two members apply different entries at the same index (Raft, figure 3). A cluster's applied
 * entries form one hash chain, and each member's next entry must be the chain's next link. The stores'
 * revisions and hashes are also compared, periodically and after each installed snapshot.
 */
export class StateMachineSafety extends FactChecker {
  readonly name = 'state-machine-safety';
  readonly factTypes: readonly FactType[] = [
    'entry-applied',
    'state-hashed',
    'snapshot-installed',
    'log-opened',
  ];
  readonly #chain = new Map<Index, Link>();
  readonly #states = new Map<Index, State>();
  /** The last index that each member applied in its current incarnation, if any. */
  readonly #applied = new Map<MemberId, Index>();
  readonly #hash = new RollingHash();
  #newest = 0 as Index;

  /** The chain's last index and hash, which are equal for two runs that applied the same entries. */
  get head(): { readonly index: Index; readonly chain: string } {
    return { index: this.#newest, chain: this.#newest === 0 ? '' : this.#hash.digest() };
  }

  protected check(observation: Observation): string | undefined {
    switch (observation.type) {
      case 'log-opened':
        this.#applied.delete(observation.member);
        return undefined;
      case 'entry-applied':
        return this.#apply(observation.member, observation.entry, observation.revision);
      case 'state-hashed':
        return this.#compare(observation.member, observation.index, observation);
      case 'snapshot-installed':
        this.#applied.set(observation.member, observation.index);
        return (
          this.#installed(observation.member, observation.index, observation.revision) ??
          this.#compare(observation.member, observation.index, observation)
        );
      default:
        return undefined;
    }
  }

  #apply(member: MemberId, { index, term, data }: Entry, revision: number): string | undefined {
    const last = this.#applied.get(member);
    this.#applied.set(member, index);
    if (last !== undefined && index !== last + 1) {
      return `${member} applied entry ${index} directly after entry ${last}; entries must be applied once, in order`;
    }
    this.exercised = true;
    const link = this.#chain.get(index);
    if (link === undefined) {
      this.#append({ member, term, dataHash: hashBytes(data), revision }, index);
      return undefined;
    }
    const difference =
      link.term !== term
        ? `different entries, of terms ${link.term} and ${term},`
        : link.dataHash !== hashBytes(data)
          ? `different entries of term ${term}`
          : link.revision !== revision
            ? `the same entry with different results, revisions ${link.revision} and ${revision},`
            : undefined;
    return difference && `${link.member} and ${member} applied ${difference} at index ${index}`;
  }

  #append(link: Link, index: Index): void {
    const { term, dataHash, revision } = link;
    for (const part of [index, term, dataHash, revision]) this.#hash.mix(part);
    this.#chain.set(index, link);
    this.#newest = Math.max(this.#newest, index) as Index;
  }

  #installed(member: MemberId, index: Index, revision: number): string | undefined {
    const link = this.#chain.get(index);
    if (link === undefined || link.revision === revision) return undefined;
    return (
      `the snapshot that ${member} installed at index ${index} has revision ${revision}, ` +
      `but ${link.member} was at revision ${link.revision}`
    );
  }

  /** Compares a member's store with that of the first member that was hashed at this index. */
  #compare(member: MemberId, index: Index, { hash, revision }: Omit<State, 'member'>): string | undefined {
    const first = this.#states.get(index);
    if (first === undefined) {
      this.#states.set(index, { member, hash, revision });
      return undefined;
    }
    if (first.hash === hash && first.revision === revision) return undefined;
    return (
      `${first.member} and ${member} have different state after the same ${index} entries: ` +
      `${first.hash} of revision ${first.revision} and ${hash} of revision ${revision}`
    );
  }
}
