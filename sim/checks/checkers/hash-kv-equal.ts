import type { MemberId } from '../../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/**
 * Checks that members with the same compact revision have the same HashKV at a revision (etcd's corruption
 * check).
 */
export class HashKvEqual implements Checker {
  readonly name = 'hash-kv-equal';
  readonly factTypes: readonly FactType[] = ['kv-hashed'];
  exercised = false;
  readonly #first = new Map<string, { readonly member: MemberId; readonly hash: number }>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'kv-hashed') return undefined;
    const { member, revision, compactRevision, hash } = observation;
    const key = `${revision}/${compactRevision}`;
    const first = this.#first.get(key);
    if (first === undefined) this.#first.set(key, { member, hash });
    else this.exercised = true;
    if (first === undefined || first.hash === hash) return undefined;
    const compacted = compactRevision > 0 ? `compacted at ${compactRevision}` : 'never compacted';
    const message =
      `the histories of ${first.member} and ${member} differ: at revision ${revision}, ${compacted}, ` +
      `HashKV is ${first.hash} and ${hash}`;
    return { checker: this.name, atMillis: observation.atMillis, message };
  }
}
