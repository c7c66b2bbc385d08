import { decodeUtf8 } from '../../../src/base/bytes.ts';
import type { KeyValue } from '../../../src/mvcc/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/** A key's versions, oldest first. An undefined `kv` is a deletion. */
type Versions = { readonly revision: number; readonly kv: KeyValue | undefined }[];

/**
 * Checks that a snapshot taken by a client contains exactly the store's keys and values at the snapshot's
 * revision.
 */
export class SnapshotsMatch implements Checker {
  readonly name = 'snapshots-match';
  readonly factTypes: readonly FactType[] = ['revision-applied', 'snapshot-taken'];
  exercised = false;
  readonly #keys = new Map<string, Versions>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type === 'revision-applied') {
      for (const { type, kv } of observation.events) {
        const versions = this.#keys.getOrInsert(kv.key, []);
        // Store the shared bytes without decoding them, because few of a large cluster's writes end up in a
        // snapshot.
        versions.push({ revision: kv.modRevision, kv: type === 'delete' ? undefined : kv });
      }
      return undefined;
    }
    if (observation.type !== 'snapshot-taken') return undefined;
    this.exercised = true;
    const { client, revision, pairs } = observation;
    const problem = this.#check(revision, pairs);
    if (problem === undefined) return undefined;
    const message = `the snapshot of revision ${revision} that ${client} took ${problem}`;
    return { checker: this.name, atMillis: observation.atMillis, message };
  }

  #check(
    revision: number,
    pairs: (Observation & { readonly type: 'snapshot-taken' })['pairs'],
  ): string | undefined {
    let found = 0;
    for (const [key, versions] of this.#keys) {
      const real = versions.findLast((version) => version.revision <= revision);
      const held = pairs.get(key);
      if (held !== undefined) found++;
      const value = real?.kv && decodeUtf8(real.kv.value);
      if (held?.value === value && (held === undefined || held.modRevision === real?.revision)) continue;
      const expectedText = value === undefined ? 'nothing' : `"${value}" of revision ${real?.revision}`;
      const actualText = held === undefined ? 'nothing' : `"${held.value}" of revision ${held.modRevision}`;
      return `has ${actualText} in ${key}, where the store had ${expectedText}`;
    }
    if (found === pairs.size) return undefined;
    const unknownKey = [...pairs.keys()].find((key) => !this.#keys.has(key));
    return `contains ${unknownKey}, which was never written`;
  }
}
