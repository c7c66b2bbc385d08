import { assert } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import type { EtcdClient, Key, KeyValue } from '../../etcd/client/client.ts';
import type { Clock } from '../../platform/clock.ts';

/** etcd's default limit on operations in one transaction. */
const keysMax = defineLimit('apiserver.revision-read-keys', 128, [1, 4]);

/** The state of a key at the store's `revision`. */
export interface KeyRevision {
  /** The revision of its last change, or 0 if the key does not exist. */
  readonly modRevision: number;
  readonly revision: number;
}

interface PendingRead {
  readonly key: Key;
  readonly result: PromiseWithResolvers<KeyRevision>;
}

/**
 * Reads the modification revisions of keys linearizably, without their values. A cache that has the same
 * revision can then serve the read. Concurrent reads are batched into one request, so many readers cost the
 * store no more than one.
 */
export class RevisionReader {
  readonly #etcd: EtcdClient;
  readonly #clock: Clock;
  #waiting: PendingRead[] = [];
  #isReading = false;

  constructor(etcd: EtcdClient, clock: Clock) {
    this.#etcd = etcd;
    this.#clock = clock;
  }

  /** Rejects with EtcdError. */
  read(key: Key): Promise<KeyRevision> {
    const read = { key, result: Promise.withResolvers<KeyRevision>() };
    this.#waiting.push(read);
    if (!this.#isReading) {
      this.#isReading = true;
      this.#clock.setTimer(0, () => void this.#readAll());
    }
    return read.result.promise;
  }

  async #readAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const reads = this.#waiting.splice(0, keysMax.value);
      try {
        await this.#readBatch(reads);
      } catch (error) {
        // This includes unexpected exceptions, which each waiting request contains.
        for (const { result } of reads) result.reject(error);
      }
    }
    this.#isReading = false;
  }

  async #readBatch(reads: readonly PendingRead[]): Promise<void> {
    const [first] = reads;
    if (reads.length === 1 && first !== undefined) {
      const { kvs, header } = await this.#etcd.range({ key: first.key, keysOnly: true });
      first.result.resolve(keyRevisionOf(kvs, header.revision));
      return;
    }
    const { responses, header } = await this.#etcd.txn({
      compare: [],
      success: reads.map(({ key }) => ({ type: 'range', request: { key, keysOnly: true } })),
      failure: [],
    });
    for (const [index, { result }] of reads.entries()) {
      const response = responses[index];
      assert(response?.type === 'range', 'a txn must return one range response per key');
      result.resolve(keyRevisionOf(response.response.kvs, header.revision));
    }
  }
}

function keyRevisionOf([kv]: readonly KeyValue[], revision: number): KeyRevision {
  return { modRevision: kv?.modRevision ?? 0, revision };
}
