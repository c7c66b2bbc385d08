import { ApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import { encodeUtf8, equalBytes } from '../../base/bytes.ts';
import { byteStringOf } from '../../base/protobuf.ts';
import type { Compare, EtcdClient, Key, KeyValue, LeaseId } from '../../etcd/client/client.ts';
import type { RequestOp, ResponseOp, TxnRequest, TxnResponse } from '../../etcd/client/client.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import { checkTurn, holds } from './fence.ts';
import type { Fence } from './fence.ts';
import { EncodedObject } from '../serialization/encoded-object.ts';
import type { ValueCodec } from './stored-value.ts';
import type { Claims, Change } from './claims.ts';

/** How often a read-modify-write is tried against concurrent writers before the client hears of it. */
export const updateAttemptsMax = 64;

/** What a writer wants once it has seen the current state. */
export type Decision =
  /** For a delete `object` is the last state, for the answer. */
  | { readonly type: 'write' | 'delete'; readonly object: ApiObject; readonly claims?: Claims }
  | { readonly type: 'keep' };

/** A decision in the terms of the store. */
type Wish =
  | {
      readonly type: 'write' | 'delete';
      readonly written: ReturnType<ValueCodec['write']>;
      readonly claims: Claims;
    }
  | { readonly type: 'unchanged'; readonly object: EncodedObject };

/** How a read-modify-write ended well; `created` if there was nothing before. */
export interface Settled {
  readonly type: 'written' | 'deleted' | 'unchanged';
  readonly object: EncodedObject;
  readonly created: boolean;
}

export type Outcome =
  | Settled
  /** A key that the write claims belongs to another object, or what was to change with it is not as it was. */
  | { readonly type: 'claimed' }
  /** Other writers won `updateAttemptsMax` times in a row. */
  | { readonly type: 'contended' };

export interface PageRequest {
  /** 0 = all. */
  readonly limit: number;
  /** 0 = the newest. */
  readonly revision: number;
  /** Default: the first key. */
  readonly start?: Key;
}

export interface Page {
  readonly objects: readonly EncodedObject[];
  /** The revision that was read. */
  readonly revision: number;
  /** The last key read, whether or not its object is in `objects`. */
  readonly lastKey: Key | undefined;
  readonly more: boolean;
  /** Keys in the range after this page. */
  readonly remaining: number;
}

/** How something is written. */
interface HowToWrite {
  /** Writes nothing. */
  readonly dryRun?: boolean;
  /** Writes only while this stands. @throws ApiError Conflict when it does not */
  readonly fence?: Fence | undefined;
}

/** What objects need of the store. */
export type ObjectStore = Pick<EtcdClient, 'range' | 'txn' | 'watch'>;

/**
 * storage/: the only part that speaks to etcd for objects: transactions, revisions, and what keeps the store small.
 *
 * One resource's objects in etcd, in Kubernetes' terms: keys `/registry/RESOURCE/[NAMESPACE/]NAME`, values as
 * stored-value.ts has them. Rejects with EtcdError.
 */
export class Storage {
  readonly #etcd: ObjectStore;
  readonly #prefix: Key;
  readonly #codec: ValueCodec;
  readonly #lease: (() => Promise<LeaseId>) | undefined;

  /** `lease` gives the lease that a written key is attached to, for objects that expire. */
  constructor(etcd: ObjectStore, storagePrefix: string, codec: ValueCodec, lease?: () => Promise<LeaseId>) {
    assert(!storagePrefix.endsWith('/'), 'a storage prefix has no slash at its end');
    this.#etcd = etcd;
    this.#prefix = storagePrefix;
    this.#codec = codec;
    this.#lease = lease;
  }

  /** The prefix of all keys, or of one namespace's, without the slash at its end. */
  prefixOf(namespace: string | undefined): Key {
    return namespace === undefined ? this.#prefix : `${this.#prefix}/${byteString(namespace)}`;
  }

  keyOf(namespace: string | undefined, name: string): Key {
    return `${this.prefixOf(namespace)}/${byteString(name)}`;
  }

  /** What makes `object` of its state at `revision`, in another object's transaction. */
  changeTo(object: ApiObject, revision: number): Change {
    const { namespace, name } = object.metadata;
    return { key: this.keyOf(namespace, name), revision, value: this.#codec.encode(object) };
  }

  /** Whether both would be stored as the same value. */
  isSame(a: ApiObject, b: ApiObject): boolean {
    return equalBytes(this.#codec.encode(a), this.#codec.encode(b));
  }

  /** What a key holds. */
  decode({ key, value, modRevision }: KeyValue): EncodedObject {
    return new EncodedObject(this.#codec, key, value, modRevision);
  }

  /** A linearizable read. `revision` is the store's at the time. */
  async get(key: Key): Promise<{ readonly object: EncodedObject | undefined; readonly revision: number }> {
    const { kvs, header } = await this.#etcd.range({ key });
    return { object: kvs[0] && this.decode(kvs[0]), revision: header.revision };
  }

  /** The store's revision, linearizably; reads no objects. */
  async currentRevision(): Promise<number> {
    // One key that no object has: the header is what is asked for.
    const { header } = await this.#etcd.range({ key: `${this.#prefix}/` });
    return header.revision;
  }

  /** Reads no objects; refused by etcd when `revision` is compacted or in the future. */
  async checkRevision(revision: number): Promise<void> {
    await this.#etcd.range({ key: `${this.#prefix}/`, revision });
  }

  /**
   * Objects in key order below `prefix` (see prefixOf). `revision` 0 reads the newest state; another one is
   * refused by etcd when it is compacted or in the future.
   */
  async list(prefix: Key, options: Partial<PageRequest> = {}): Promise<Page> {
    const { key, rangeEnd } = this.#rangeOf(prefix);
    const { limit = 0, revision = 0, start = key } = options;
    assert(start >= key, 'a page starts inside its list');
    const response = await this.#etcd.range({ key: start, rangeEnd, limit, revision });
    return {
      objects: response.kvs.map((kv) => this.decode(kv)),
      revision: revision > 0 ? revision : response.header.revision,
      lastKey: response.kvs.at(-1)?.key,
      more: response.more,
      remaining: response.count - response.kvs.length,
    };
  }

  /** Writes a new object; `exists` carries the one that has the key already. A dry run writes nothing. */
  async create(
    key: Key,
    object: ApiObject,
    options: HowToWrite & { readonly claims: Claims },
  ): Promise<
    { readonly type: 'created' | 'exists'; readonly object: EncodedObject } | { readonly type: 'claimed' }
  > {
    const written = this.#codec.write(object);
    const { value } = written;
    if (options.dryRun === true) {
      const existing = (await this.get(key)).object;
      if (existing !== undefined) return { type: 'exists', object: existing };
      return { type: 'created', object: this.#encoded(key, written, 0) };
    }
    const { claims, fence } = options;
    const response = await this.#write(fence, {
      compare: [absent(key), ...claimCompares(claims)],
      success: [await this.#put(key, value), ...claimOps(claims)],
      failure: [{ type: 'range', request: { key } }],
    });
    if (response.succeeded) {
      return { type: 'created', object: this.#encoded(key, written, response.header.revision) };
    }
    const existing = rereadOf(response);
    return existing === undefined ? { type: 'claimed' } : { type: 'exists', object: this.decode(existing) };
  }

  /**
   * Reads, asks `decide`, and writes only if nobody wrote in between; else asks again with the newer state.
   * What `decide` throws passes through. Writing back what is stored writes nothing, and so does `dryRun`,
   * which answers with what would be written.
   *
   * `known` is a state that may be old, from a cache. It saves a read: a write compares its revision, and whatever else is
   * decided on it, a refusal too, is decided again if the present state is another.
   *
   * A write whose outcome is unknown is never tried again: its EtcdError reaches the caller.
   */
  async modify(
    key: Key,
    decide: (current: ApiObject | undefined) => Decision | Promise<Decision>,
    options: HowToWrite & { readonly known?: EncodedObject | undefined } = {},
  ): Promise<Outcome> {
    const { dryRun = false, known } = options;
    let mayBeOld = known !== undefined && !dryRun;
    let current = mayBeOld ? known : (await this.get(key)).object;
    for (let attempt = 0; attempt < updateAttemptsMax; attempt++) {
      const wish = await this.#wishOf(decide, current);
      if (mayBeOld && (wish instanceof ApiError || wish.type === 'unchanged')) {
        mayBeOld = false;
        const present = (await this.get(key)).object;
        if (present?.revision !== current?.revision) {
          current = present;
          continue;
        }
      }
      if (wish instanceof ApiError) throw wish;
      const created = current === undefined;
      if (wish.type === 'unchanged') {
        // A deposed leader would take what its successor has written for its own.
        if (options.fence !== undefined)
          await this.#writeInTurn(options.fence, { compare: [], success: [], failure: [] });
        return { type: 'unchanged', object: wish.object, created };
      }
      const { type, written, claims } = wish;
      const at = (revision: number): Settled => ({
        type: type === 'write' ? 'written' : 'deleted',
        object: this.#encoded(key, written, revision),
        created,
      });
      if (dryRun) return at(current?.revision ?? 0);
      const response = await this.#write(options.fence, {
        compare: [current === undefined ? absent(key) : unchangedSince(current), ...claimCompares(claims)],
        success: [
          type === 'write' ? await this.#put(key, written.value) : { type: 'delete-range', request: { key } },
          ...claimOps(claims),
        ],
        failure: [{ type: 'range', request: { key } }],
      });
      if (response.succeeded) return at(response.header.revision);
      const newer = rereadOf(response);
      if (newer?.modRevision === current?.revision) return { type: 'claimed' };
      current = newer && this.decode(newer);
      mayBeOld = false;
    }
    return { type: 'contended' };
  }

  /** A refusal is returned: it may hold only in an old state. */
  async #wishOf(
    decide: (current: ApiObject | undefined) => Decision | Promise<Decision>,
    current: EncodedObject | undefined,
  ): Promise<Wish | ApiError> {
    let decision: Decision;
    try {
      decision = await decide(current?.object);
    } catch (error) {
      if (error instanceof ApiError) return error;
      throw error;
    }
    if (decision.type === 'keep') {
      assert(current !== undefined, 'only what exists can be kept');
      return { type: 'unchanged', object: current };
    }
    assert(current !== undefined || decision.type === 'write', 'only what exists can be deleted');
    const written = this.#codec.write(decision.object);
    if (decision.type === 'write' && current?.isStoredAs(written.value) === true) {
      return { type: 'unchanged', object: current };
    }
    return { type: decision.type, written, claims: decision.claims ?? {} };
  }

  #encoded(key: Key, { value, object }: ReturnType<ValueCodec['write']>, revision: number): EncodedObject {
    return new EncodedObject(this.#codec, key, value, revision, object);
  }

  #write(fence: Fence | undefined, request: TxnRequest): ReturnType<EtcdClient['txn']> {
    return fence === undefined ? this.#etcd.txn(request) : this.#writeInTurn(fence, request);
  }

  async #writeInTurn(fence: Fence, { compare, success, failure }: TxnRequest): ReturnType<EtcdClient['txn']> {
    const response = await this.#etcd.txn({
      compare: [...compare, holds(fence)],
      success,
      failure: [...failure, { type: 'range', request: { key: fence.key } }],
    });
    if (!response.succeeded) checkTurn(fence, rangeOf(response.responses.at(-1)));
    return response;
  }

  #rangeOf(prefix: Key): { readonly key: Key; readonly rangeEnd: Key } {
    return { key: `${prefix}/`, rangeEnd: prefixEnd(`${prefix}/`) };
  }

  async #put(key: Key, value: Uint8Array): Promise<RequestOp> {
    const lease = await this.#lease?.();
    return { type: 'put', request: { key, value, ...(lease !== undefined && { lease }) } };
  }
}

function absent(key: Key): Compare {
  return { key, target: 'create', result: 'equal', createRevision: 0 };
}

function unchangedSince({ key, revision }: Pick<EncodedObject, 'key' | 'revision'>): Compare {
  return { key, target: 'mod', result: 'equal', modRevision: revision };
}

function claimCompares({ take = [], change = [] }: Claims): Compare[] {
  return [...take.map(({ key }) => absent(key)), ...change.map(unchangedSince)];
}

function claimOps(claims: Claims): RequestOp[] {
  return [
    ...(claims.change ?? []).map(({ key, value }): RequestOp => ({ type: 'put', request: { key, value } })),
    ...[...(claims.take ?? []), ...(claims.set ?? [])].map(({ key, value }): RequestOp => ({
      type: 'put',
      request: { key, value: encodeUtf8(JSON.stringify(value)) },
    })),
    ...(claims.free ?? []).map((key): RequestOp => ({ type: 'delete-range', request: { key } })),
  ];
}

function rereadOf(response: TxnResponse): KeyValue | undefined {
  return rangeOf(response.responses[0]);
}

function rangeOf(reply: ResponseOp | undefined): KeyValue | undefined {
  assert(reply?.type === 'range', 'a failed txn answers with the current state');
  return reply.response.kvs[0];
}

/** A key of etcd holds bytes: names that are not ASCII become their UTF-8. */
function byteString(text: string): Key {
  // eslint-disable-next-line no-control-regex
  return /^[\x00-\x7f]*$/.test(text) ? text : byteStringOf(encodeUtf8(text));
}
