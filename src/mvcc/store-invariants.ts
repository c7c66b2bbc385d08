import { assert } from '../base/assert.ts';
import type { Backend } from './backend.ts';
import { unboundedEnd } from './key-range.ts';
import { decodeKeyValue } from './key-value-codec.ts';
import type { Keyspace } from './keyspace.ts';
import type { Lessor } from './lessor.ts';
import { type KeyValue, noLease } from './types.ts';

export interface CheckedState {
  readonly backend: Backend;
  readonly keyspace: Keyspace;
  readonly lessor: Lessor;
  /** The newest revision that may have records. */
  readonly revision: number;
  readonly scrubbedRevision: number;
}

/**
 * Checks that the index, the records and the leases agree, by reading all of them. Store lists the invariants.
 *
 * @throws AssertionError
 */
export function checkRecords({ backend, keyspace, lessor, revision, scrubbedRevision }: CheckedState): void {
  let records = 0;
  let leased = 0;
  const cursor = keyspace.index.all('', unboundedEnd);
  while (cursor.next()) {
    const history = cursor.value;
    const { key, length } = history;
    records += length;
    let kv: KeyValue | undefined;
    for (let i = 0; i < length; i++) {
      // Bypasses the cache, so that the check does not fill it.
      const main = history.mainAt(i);
      kv = decodeKeyValue(keyspace.stored(history, i), main);
      assert(kv.key === key, 'M7: record must have the key of its history');
      assert(
        (kv.version === 0) === history.isTombstone(i),
        'M7: record must have version 0 exactly if it is a tombstone',
      );
      assert(main <= revision, 'M2: record must not be newer than the current revision');
      const superseded = i + 1 < length && history.mainAt(i + 1) <= scrubbedRevision;
      assert(!superseded, 'M3: superseded record must have been scrubbed');
    }
    const last = history.mainAt(length - 1);
    assert(
      history.exists || last >= scrubbedRevision,
      'M3: tombstone before the compaction must have been scrubbed',
    );
    if (!history.exists) continue;
    assert(
      kv?.version === history.version && kv.lease === history.lease,
      'index must match the version and lease of the newest record',
    );
    assert(
      kv.createRevision === history.createRevision,
      'index must match the create revision of the newest record',
    );
    if (kv.lease === noLease) continue;
    leased++;
    assert(lessor.holds(kv.lease, kv.key), 'M4: lease must list its key');
  }
  assert(records === backend.recordCount, 'M7: backend and index must have the same number of records');
  assert(lessor.keyCount === leased, 'M4: leases must list only their own keys');
}
