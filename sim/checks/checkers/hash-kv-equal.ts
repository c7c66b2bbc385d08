import type { MemberId } from '../../../src/raft/types.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { FactChecker } from './store/fact-checker.ts';

/**
 * Checks that members with the same compact revision have the same HashKV at a revision (etcd's corruption
 * check).
 */
export class HashKvEqual extends FactChecker {
  readonly name = 'hash-kv-equal';
  readonly factTypes: readonly FactType[] = ['kv-hashed'];
  readonly #first = new Map<string, { readonly member: MemberId; readonly hash: number }>();

  protected check(observation: Observation): string | undefined {
    if (observation.type !== 'kv-hashed') return undefined;
    const { member, revision, compactRevision, hash } = observation;
    const key = `${revision}/${compactRevision}`;
    const first = this.#first.get(key);
    if (first === undefined) this.#first.set(key, { member, hash });
    else this.exercised = true;
    if (first === undefined || first.hash === hash) return undefined;
    const compacted = compactRevision > 0 ? `compacted at ${compactRevision}` : 'never compacted';
    return (
      `the histories of ${first.member} and ${member} differ: at revision ${revision}, ${compacted}, ` +
      `HashKV is ${first.hash} and ${hash}`
    );
  }
}
