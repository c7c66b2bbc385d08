import { assert } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import { withOverrides } from '../../etcd/client/client.ts';
import type {
  Compare,
  EtcdClient,
  Event,
  Key,
  KeyValue,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
  Watch,
  WatchEvents,
  WatchRequest,
} from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { ReadValue } from '../storage/storage.ts';
import { registryPrefix, resourcesStoredAt, type GroupResource } from './stored-resources.ts';
import type { ValueTransformer } from './transformer.ts';

/** How the objects of one resource are stored. */
export interface ResourceEncryption {
  readonly transformer: ValueTransformer;
  /** A condition that holds while the transformer is current. Objects are written only if it holds. */
  readonly guard?: Compare;
}

/** One version of the keys. Returns undefined for resources whose values pass through unexamined. */
export type EncryptionRules = (resources: readonly GroupResource[]) => ResourceEncryption | undefined;

/** Supplies the keys, which may change at any time. */
export interface EncryptionSource {
  readonly rules: EncryptionRules;
  /** Updates `rules`. It is called when a value cannot be decrypted or a guard fails. Rejects with EtcdError. */
  refresh(): Promise<void>;
  /** What the operator can do about a value that cannot be decrypted. */
  readonly remedy: string;
}

/** How often a request is sent again because the keys changed. A write whose guard failed had no effect. */
const guardAttemptsMax = defineLimit('apiserver.key-guard-attempts', 8, [2, 4]);

class DecryptionError extends EtcdError {}

/** A response may need a key that was added and retired while it was delayed. The stored value then has a newer key. */
class KeysChangedError extends EtcdError {
  constructor() {
    super('unavailable', 'failed to decrypt a response, because the encryption keys have changed: try again');
  }
}

/**
 * Returns a client that encrypts the API objects below `prefix` as it writes them, and decrypts them as it
 * reads them. It wraps the whole client, so that no code of the API server can bypass it. A call that
 * returns a value that cannot be decrypted rejects with an EtcdError.
 */
export function withEncryption(
  etcd: EtcdClient,
  source: EncryptionSource,
  prefix: Key = registryPrefix,
): EtcdClient {
  const client = new EncryptingClient(etcd, source, prefix);
  const runAlone = async (op: RequestOp) => {
    const { header, responses } = await client.txn({ compare: [], success: [op], failure: [] });
    return { header, reply: responses[0] };
  };
  return withOverrides(etcd, {
    range: (request) => client.range(request),
    txn: (request) => client.txn(request),
    watch: (request, events) => client.watch(request, events),
    async put(request) {
      const { header, reply } = await runAlone({ type: 'put', request });
      assert(reply?.type === 'put', 'a put must have the response of a put');
      return { ...reply.response, header };
    },
    async deleteRange(request) {
      const { header, reply } = await runAlone({ type: 'delete-range', request });
      assert(reply?.type === 'delete-range', 'a deletion must have the response of a deletion');
      return { ...reply.response, header };
    },
  });
}

class EncryptingClient {
  readonly #etcd: EtcdClient;
  readonly #source: EncryptionSource;
  readonly #prefix: Key;

  constructor(etcd: EtcdClient, source: EncryptionSource, prefix: Key) {
    this.#etcd = etcd;
    this.#source = source;
    this.#prefix = `${prefix}/`;
  }

  async range(request: Parameters<EtcdClient['range']>[0]): ReturnType<EtcdClient['range']> {
    for (let attempt = 1; ; attempt++) {
      const { rules } = this.#source;
      const response = await this.#etcd.range(request);
      try {
        return await this.#withKeys(rules, (each) => ({
          ...response,
          kvs: response.kvs.map((kv) => this.#decrypt(each, kv)),
        }));
      } catch (error) {
        if (!(error instanceof KeysChangedError) || attempt >= guardAttemptsMax.value) throw error;
      }
    }
  }

  async txn(request: TxnRequest): ReturnType<EtcdClient['txn']> {
    for (let attempt = 0; attempt < guardAttemptsMax.value; attempt++) {
      const { rules } = this.#source;
      const guards = new Set<Compare>();
      const response = await this.#sendGuarded(this.#encryptTxn(rules, request, guards), [...guards]);
      if (response !== undefined) {
        const { header } = response;
        return this.#withKeys(rules, (each) => ({ ...this.#decryptTxn(each, response), header }));
      }
      await this.#source.refresh();
    }
    throw new EtcdError('aborted', 'the encryption keys changed repeatedly during the write: try again');
  }

  watch(request: WatchRequest, listener: WatchEvents): Watch {
    let isCancelled = false;
    const watch = this.#etcd.watch(request, {
      created: (revision) => listener.created(revision),
      progress: (revision) => listener.progress(revision),
      closed: (end) => listener.closed(end),
      events: (events, revision) => {
        const decrypted = this.#decryptEvents(events);
        if (!(decrypted instanceof DecryptionError)) return listener.events(decrypted, revision);
        // No later event may be delivered, because the listener would have missed these.
        watch.cancel();
        void this.#isReadableAfterRefresh(events).then((isReadable) => {
          if (isCancelled) return;
          // A watch that resumed would fail at the same event, so the listener must list again instead.
          listener.closed({ reason: decrypted.message, ...(!isReadable && { compactRevision: revision }) });
        });
      },
    });
    return {
      pause: () => watch.pause(),
      resume: () => watch.resume(),
      requestProgress: () => watch.requestProgress(),
      cancel() {
        isCancelled = true;
        watch.cancel();
      },
    };
  }

  /** Resolves with undefined if a guard failed. */
  async #sendGuarded(
    request: TxnRequest,
    guards: readonly Compare[],
  ): Promise<Awaited<ReturnType<EtcdClient['txn']>> | undefined> {
    if (guards.length === 0) return this.#etcd.txn(request);
    const outer = await this.#etcd.txn({ compare: guards, success: [{ type: 'txn', request }], failure: [] });
    const [inner] = outer.responses;
    return inner?.type === 'txn' ? { ...inner.response, header: outer.header } : undefined;
  }

  /**
   * Decrypts a response with the keys from before the request, because a key may have been retired since. If
   * that fails, a key may have been added.
   */
  async #withKeys<T>(before: EncryptionRules, decrypt: (rules: EncryptionRules) => T): Promise<T> {
    try {
      return decrypt(before);
    } catch (error) {
      if (!(error instanceof DecryptionError)) throw error;
    }
    await this.#source.refresh();
    const { rules } = this.#source;
    try {
      return decrypt(rules);
    } catch (error) {
      throw error instanceof DecryptionError && rules !== before ? new KeysChangedError() : error;
    }
  }

  async #isReadableAfterRefresh(events: readonly Event[]): Promise<boolean> {
    try {
      await this.#source.refresh();
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    }
    return !(this.#decryptEvents(events) instanceof DecryptionError);
  }

  #encryptionOf(rules: EncryptionRules, key: Key): ResourceEncryption | undefined {
    if (!key.startsWith(this.#prefix)) return undefined;
    return rules(resourcesStoredAt(key.slice(this.#prefix.length)));
  }

  /** Adds the guards of the encrypted values to `guards`. */
  #encryptTxn(rules: EncryptionRules, request: TxnRequest, guards: Set<Compare>): TxnRequest {
    const encrypt = (op: RequestOp): RequestOp => {
      if (op.type === 'txn') return { type: 'txn', request: this.#encryptTxn(rules, op.request, guards) };
      if (op.type !== 'put' || op.request.ignoreValue === true) return op;
      const { key, value } = op.request;
      const encryption = this.#encryptionOf(rules, key);
      if (encryption === undefined) return op;
      if (encryption.guard !== undefined) guards.add(encryption.guard);
      return { type: 'put', request: { ...op.request, value: encryption.transformer.encrypt(key, value) } };
    };
    const { compare, success, failure } = request;
    return { compare, success: success.map(encrypt), failure: failure.map(encrypt) };
  }

  #decryptTxn(rules: EncryptionRules, { succeeded, responses }: TxnResponse): TxnResponse {
    const all = (kvs: readonly KeyValue[]) => kvs.map((kv) => this.#decrypt(rules, kv));
    const decrypt = (op: ResponseOp): ResponseOp => {
      switch (op.type) {
        case 'range':
          return { type: op.type, response: { ...op.response, kvs: all(op.response.kvs) } };
        case 'put': {
          const { prevKv } = op.response;
          return prevKv === undefined
            ? op
            : { type: op.type, response: { prevKv: this.#decrypt(rules, prevKv) } };
        }
        case 'delete-range':
          return { type: op.type, response: { ...op.response, prevKvs: all(op.response.prevKvs) } };
        case 'txn':
          return { type: op.type, response: this.#decryptTxn(rules, op.response) };
      }
    };
    return { succeeded, responses: responses.map(decrypt) };
  }

  #decryptEvents(events: readonly Event[]): readonly Event[] | DecryptionError {
    const { rules } = this.#source;
    try {
      return events.map(({ type, kv, prevKv }) => ({
        type,
        kv: this.#decrypt(rules, kv),
        ...(prevKv !== undefined && { prevKv: this.#decrypt(rules, prevKv) }),
      }));
    } catch (error) {
      if (error instanceof DecryptionError) return error;
      throw error;
    }
  }

  /** @throws DecryptionError */
  #decrypt(rules: EncryptionRules, kv: KeyValue): ReadValue {
    // A deletion event and a keys-only read have no value.
    const encryption = kv.value.length === 0 ? undefined : this.#encryptionOf(rules, kv.key);
    if (encryption === undefined) return kv;
    const result = encryption.transformer.decrypt(kv.key, kv.value);
    if (!result.ok) {
      const message = `failed to decrypt ${kv.key}: ${result.error}; ${this.#source.remedy}`;
      throw new DecryptionError('data-loss', message);
    }
    const { value, isStale } = result.value;
    return value === kv.value && !isStale ? kv : { ...kv, value, isStale };
  }
}
