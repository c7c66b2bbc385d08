import { assert } from '../../base/assert.ts';
import type { Deferred } from '../../base/deferred.ts';
import { deferred } from '../../base/deferred.ts';
import type { EtcdClient, Key, KeyValue } from '../../etcd/client/client.ts';
import type { Clock } from '../../platform/clock.ts';

/** Operations that etcd takes in one transaction by default. */
const keysMax = 128;

/** What a key was at the store's `revision`. */
export interface SeenKey {
  /** Of its last change; 0 = there is no such key. */
  readonly modRevision: number;
  readonly revision: number;
}

interface Question {
  readonly key: Key;
  readonly answer: Deferred<SeenKey>;
}

/**
 * Asks the store, linearizably, when keys were last changed, without reading what they hold: a cache that has that revision may then
 * answer for the store. Whoever asks at the same time, or while an answer is under way, shares one question, so that a flood of reads
 * costs the store no more than one reader.
 */
export class RevisionReader {
  readonly #etcd: EtcdClient;
  readonly #clock: Clock;
  #waiting: Question[] = [];
  #asking = false;

  constructor(etcd: EtcdClient, clock: Clock) {
    this.#etcd = etcd;
    this.#clock = clock;
  }

  /** Rejects with EtcdError. */
  read(key: Key): Promise<SeenKey> {
    const question = { key, answer: deferred<SeenKey>() };
    this.#waiting.push(question);
    if (!this.#asking) {
      this.#asking = true;
      this.#clock.setTimer(0, () => void this.#askAll());
    }
    return question.answer.promise;
  }

  async #askAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const questions = this.#waiting.splice(0, keysMax);
      try {
        await this.#ask(questions);
      } catch (error) {
        // Also an unexpected exception: each waiting request contains it.
        for (const { answer } of questions) answer.reject(error);
      }
    }
    this.#asking = false;
  }

  async #ask(questions: readonly Question[]): Promise<void> {
    const [first] = questions;
    if (questions.length === 1 && first !== undefined) {
      const { kvs, header } = await this.#etcd.range({ key: first.key, keysOnly: true });
      first.answer.resolve(seen(kvs, header.revision));
      return;
    }
    const { responses, header } = await this.#etcd.txn({
      compare: [],
      success: questions.map(({ key }) => ({ type: 'range', request: { key, keysOnly: true } })),
      failure: [],
    });
    for (const [index, { answer }] of questions.entries()) {
      const response = responses[index];
      assert(response?.type === 'range', 'a question has its answer');
      answer.resolve(seen(response.response.kvs, header.revision));
    }
  }
}

function seen([kv]: readonly KeyValue[], revision: number): SeenKey {
  return { modRevision: kv?.modRevision ?? 0, revision };
}
