import { ApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import { encodeUtf8, equalBytes } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { byteStringOf } from '../../base/protobuf.ts';
import type { Compare, EtcdClient, Key, KeyValue, LeaseId } from '../../etcd/client/client.ts';
import type { RequestOp, ResponseOp, TxnRequest, TxnResponse } from '../../etcd/client/client.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import type { User } from '../authentication/user.ts';
import { checkFence, fenceCompare } from './fence.ts';
import type { Fence } from './fence.ts';
import { EncodedObject } from '../serialization/encoded-object.ts';
import type { ValueCodec } from './stored-value.ts';
import type { Claims, Change, Parent } from './claims.ts';
import { runAtOnce } from '../../platform/step-pacer.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';
import type { Write } from './object-quota.ts';
import type { RecentWrites } from './recent-writes.ts';

/** The number of attempts at a read-modify-write before the client gets a conflict. */
export const updateAttemptsMax = defineLimit('apiserver.update-attempts', 64, [8, 16]);

/** What a writer decides to do after seeing the current state. */
export type Decision =
  /** For a delete, `object` is the final state to return to the client. */
  | { readonly type: 'write' | 'delete'; readonly object: ApiObject; readonly claims?: Claims }
  | { readonly type: 'keep' };

/** A decision with its object encoded for the store. */
type EncodedDecision =
  | {
      readonly type: 'write' | 'delete';
      readonly written: ReturnType<ValueCodec['write']>;
      readonly claims: Claims;
    }
  | { readonly type: 'unchanged'; readonly object: EncodedObject };

/** The result of a successful read-modify-write. `created` is set if the object did not exist before. */
export interface Settled {
  readonly type: 'written' | 'deleted' | 'unchanged';
  readonly object: EncodedObject;
  readonly created: boolean;
}

export type Outcome =
  | Settled
  /**
   * A claimed key belongs to another object, or an object that was to change with this one has been modified.
   */
  | { readonly type: 'claimed' }
  /** Other writers won `updateAttemptsMax` times in a row. */
  | { readonly type: 'contended' };

export interface PageRequest {
  /** 0 means no limit. */
  readonly limit: number;
  /** 0 means the latest revision. */
  readonly revision: number;
  /** Defaults to the first key. */
  readonly start?: Key;
}

export interface Page {
  readonly objects: readonly EncodedObject[];
  /** The revision that was read. */
  readonly revision: number;
  /** The last key read, whether or not its object is in `objects`. */
  readonly lastKey: Key | undefined;
  readonly more: boolean;
  /** The number of keys in the range after this page. */
  readonly remaining: number;
}

interface StoreWriteOptions {
  readonly user: User;
  /** Skips the write to the store. */
  readonly dryRun?: boolean;
  /**
   * Makes the write conditional on this fencing token. If the token is stale, the write fails with ApiError
   * Conflict.
   */
  readonly fence?: Fence | undefined;
}

/** A value from the store. It is stale if it was not encrypted with the key that a write would use now. */
export interface ReadValue extends KeyValue {
  readonly isStale?: boolean;
}

/** The part of the etcd client that object storage uses. */
export type ObjectStore = Pick<EtcdClient, 'range' | 'txn' | 'watch'>;

interface StorageParts {
  /** For objects that expire, returns the etcd lease to attach their keys to. */
  readonly lease: (() => Promise<LeaseId>) | undefined;
  readonly recent: RecentWrites | undefined;
  /** Throws an ApiError for a write that does not fit. */
  readonly admit: ((write: Write) => void) | undefined;
}

/**
 * Stores one resource's objects in etcd, with Kubernetes' layout: keys are
 * `/registry/RESOURCE/[NAMESPACE/]NAME`, and values are encoded by stored-value.ts. Methods reject with
 * EtcdError.
 *
 * Only this directory reads and writes objects in etcd. It also handles revisions and compaction.
 */
export class Storage {
  readonly #etcd: ObjectStore;
  readonly #prefix: Key;
  readonly #codec: ValueCodec;
  readonly #lease: StorageParts['lease'];
  readonly #recent: StorageParts['recent'];
  readonly #admit: StorageParts['admit'];

  constructor(
    etcd: ObjectStore,
    storagePrefix: string,
    codec: ValueCodec,
    { lease, recent, admit }: StorageParts,
  ) {
    assert(!storagePrefix.endsWith('/'), 'a storage prefix must not end with a slash');
    this.#etcd = etcd;
    this.#prefix = storagePrefix;
    this.#codec = codec;
    this.#lease = lease;
    this.#recent = recent;
    this.#admit = admit;
  }

  /** Returns the prefix of all keys, or of one namespace's keys, without a trailing slash. */
  prefixOf(namespace: string | undefined): Key {
    return namespace === undefined ? this.#prefix : `${this.#prefix}/${byteString(namespace)}`;
  }

  keyOf(namespace: string | undefined, name: string): Key {
    return `${this.prefixOf(namespace)}/${byteString(name)}`;
  }

  /** Returns a write of `object`, conditional on `revision`, for another object's transaction. */
  changeTo(object: ApiObject, revision: number): Change {
    const { namespace, name } = object.metadata;
    return { key: this.keyOf(namespace, name), revision, value: this.#codec.encode(object) };
  }

  /** Reports whether both objects would be stored as the same bytes. */
  isSame(a: ApiObject, b: ApiObject): boolean {
    return equalBytes(this.#codec.encode(a), this.#codec.encode(b));
  }

  /** Wraps a stored value, which is decoded on first use. */
  decode({ key, value, modRevision, isStale }: ReadValue): EncodedObject {
    return new EncodedObject(this.#codec, key, value, modRevision, this.#recent?.find(key, value), isStale);
  }

  /** Reads an object linearizably. `revision` is the store's revision at that time. */
  async get(key: Key): Promise<{ readonly object: EncodedObject | undefined; readonly revision: number }> {
    const { kvs, header } = await this.#etcd.range({ key });
    return { object: kvs[0] && this.decode(kvs[0]), revision: header.revision };
  }

  /** Reads the store's revision linearizably, without reading any object. */
  async currentRevision(): Promise<number> {
    // Read a key that no object has, because only the response header is needed.
    const { header } = await this.#etcd.range({ key: `${this.#prefix}/` });
    return header.revision;
  }

  /** Rejects if `revision` is compacted or in the future. It reads no objects. */
  async checkRevision(revision: number): Promise<void> {
    await this.#etcd.range({ key: `${this.#prefix}/`, revision });
  }

  /**
   * Lists the objects under `prefix` (see `prefixOf`) in key order. A `revision` of 0 reads the latest state.
   * etcd rejects a revision that is compacted or in the future.
   */
  async list(prefix: Key, options: Partial<PageRequest> = {}): Promise<Page> {
    const { key, rangeEnd } = this.#rangeOf(prefix);
    const { limit = 0, revision = 0, start = key } = options;
    assert(start >= key, 'a page must start inside its list');
    const response = await this.#etcd.range({ key: start, rangeEnd, limit, revision });
    return {
      objects: response.kvs.map((kv) => this.decode(kv)),
      revision: revision > 0 ? revision : response.header.revision,
      lastKey: response.kvs.at(-1)?.key,
      more: response.more,
      remaining: response.count - response.kvs.length,
    };
  }

  /**
   * Writes a new object, unless it is a dry run. The result `exists` carries the object that already has the
   * key.
   */
  async create(
    key: Key,
    object: ApiObject,
    options: StoreWriteOptions & { readonly claims: Claims },
  ): Promise<
    { readonly type: 'created' | 'exists'; readonly object: EncodedObject } | { readonly type: 'claimed' }
  > {
    const written = this.#codec.write(object);
    if (options.dryRun === true) {
      const existing = (await this.get(key)).object;
      if (existing !== undefined) return { type: 'exists', object: existing };
      return { type: 'created', object: this.#encoded(key, written, 0) };
    }
    const { claims, fence, user } = options;
    try {
      this.#admit?.({ object, bytes: written.value.length, previous: undefined, user });
    } catch (error) {
      // Many clients create an object to ensure that it exists.
      const existing = (await this.get(key)).object;
      if (existing === undefined) throw error;
      return { type: 'exists', object: existing };
    }
    const response = await this.#write(fence, claims, {
      compare: [absent(key), ...claimCompares(claims)],
      success: [await this.#put(key, written), ...claimOps(claims)],
      failure: [{ type: 'range', request: { key } }],
    });
    if (response.succeeded) {
      return { type: 'created', object: this.#encoded(key, written, response.header.revision) };
    }
    const existing = rereadOf(response);
    return existing === undefined ? { type: 'claimed' } : { type: 'exists', object: this.decode(existing) };
  }

  /**
   * Performs a read-modify-write: reads the object, calls `decide`, and writes only if the object is
   * unchanged. Otherwise it calls `decide` again with the newer state. Exceptions from `decide` propagate. A
   * no-op update writes nothing, unless the stored value is stale. `dryRun` returns what would be written.
   *
   * `known` is a possibly stale state from a cache, which saves a read. A write compares its revision. Any
   * other outcome, including an error, is decided again if the current state differs.
   *
   * A write whose outcome is unknown is never retried. Its EtcdError reaches the caller.
   */
  async modify(
    key: Key,
    decide: (current: ApiObject | undefined) => Decision | Promise<Decision>,
    options: StoreWriteOptions & {
      readonly known?: EncodedObject | undefined;
      readonly runStep?: StepRunner;
    },
  ): Promise<Outcome> {
    const { dryRun = false, known } = options;
    let mayBeStale = known !== undefined && !dryRun;
    let current = mayBeStale ? known : (await this.get(key)).object;
    for (let attempt = 0; attempt < updateAttemptsMax.value; attempt++) {
      const encoded = await this.#decide(decide, current, options);
      if (mayBeStale && (encoded instanceof ApiError || encoded.type === 'unchanged')) {
        mayBeStale = false;
        const present = (await this.get(key)).object;
        // The keys may have changed since the cache read the value.
        if (present?.revision !== current?.revision || present?.isStale !== current?.isStale) {
          current = present;
          continue;
        }
      }
      if (encoded instanceof ApiError) throw encoded;
      const created = current === undefined;
      if (encoded.type === 'unchanged') {
        // Check the fence even so, or a deposed leader would mistake its successor's write for its own.
        if (options.fence !== undefined)
          await this.#writeFenced(options.fence, { compare: [], success: [], failure: [] });
        return { type: 'unchanged', object: encoded.object, created };
      }
      const { type, written, claims } = encoded;
      const at = (revision: number): Settled => ({
        type: type === 'write' ? 'written' : 'deleted',
        object: this.#encoded(key, written, revision),
        created,
      });
      if (dryRun) return at(current?.revision ?? 0);
      const response = await this.#write(options.fence, claims, {
        compare: [current === undefined ? absent(key) : unchangedSince(current), ...claimCompares(claims)],
        success: [
          type === 'write' ? await this.#put(key, written) : { type: 'delete-range', request: { key } },
          ...claimOps(claims),
        ],
        failure: [{ type: 'range', request: { key } }],
      });
      if (response.succeeded) return at(response.header.revision);
      const newer = rereadOf(response);
      if (newer?.modRevision === current?.revision) return { type: 'claimed' };
      current = newer && this.decode(newer);
      mayBeStale = false;
    }
    return { type: 'contended' };
  }

  /** Returns an ApiError instead of throwing it, because it may be the result of a stale state. */
  async #decide(
    decide: (current: ApiObject | undefined) => Decision | Promise<Decision>,
    current: EncodedObject | undefined,
    { dryRun, user, runStep = runAtOnce }: StoreWriteOptions & { readonly runStep?: StepRunner },
  ): Promise<EncodedDecision | ApiError> {
    const previous = await runStep(() => current?.object);
    let decision: Decision;
    try {
      decision = await decide(previous);
    } catch (error) {
      if (error instanceof ApiError) return error;
      throw error;
    }
    if (decision.type === 'keep') {
      assert(current !== undefined, 'cannot keep an object that does not exist');
      return { type: 'unchanged', object: current };
    }
    assert(current !== undefined || decision.type === 'write', 'cannot delete an object that does not exist');
    const { object } = decision;
    try {
      const written = await runStep(() => this.#codec.rewrite(object, previous));
      if (decision.type === 'write' && current?.isStoredAs(written.value) === true && !current.isStale) {
        return { type: 'unchanged', object: current };
      }
      if (decision.type === 'write' && dryRun !== true)
        this.#admit?.({ object, bytes: written.value.length, previous: current, user });
      return { type: decision.type, written, claims: decision.claims ?? {} };
    } catch (error) {
      if (error instanceof ApiError) return error;
      throw error;
    }
  }

  #encoded(key: Key, { value, object }: ReturnType<ValueCodec['write']>, revision: number): EncodedObject {
    return new EncodedObject(this.#codec, key, value, revision, object);
  }

  #write(
    fence: Fence | undefined,
    { parents = [] }: Claims,
    request: TxnRequest,
  ): ReturnType<EtcdClient['txn']> {
    return parents.length === 0 ? this.#send(fence, request) : this.#createIn(parents, fence, request);
  }

  /** Repeats only the transaction after a harmless change of a parent, so that webhooks are not called again. */
  async #createIn(
    known: readonly Parent[],
    fence: Fence | undefined,
    request: TxnRequest,
  ): ReturnType<EtcdClient['txn']> {
    let parents = known;
    for (let attempt = 1; ; attempt++) {
      const compare = [...request.compare, ...parents.map(unchangedSince)];
      const response = await this.#send(fence, { ...request, compare });
      if (response.succeeded || rereadOf(response) !== undefined || attempt === updateAttemptsMax.value)
        return response;
      const compared = parents;
      parents = await Promise.all(compared.map((parent) => parent.reread()));
      if (parents.every(({ revision }, index) => revision === compared[index]!.revision)) return response;
    }
  }

  #send(fence: Fence | undefined, request: TxnRequest): ReturnType<EtcdClient['txn']> {
    return fence === undefined ? this.#etcd.txn(request) : this.#writeFenced(fence, request);
  }

  async #writeFenced(fence: Fence, { compare, success, failure }: TxnRequest): ReturnType<EtcdClient['txn']> {
    const response = await this.#etcd.txn({
      compare: [...compare, fenceCompare(fence)],
      success,
      failure: [...failure, { type: 'range', request: { key: fence.key } }],
    });
    if (!response.succeeded) checkFence(fence, rangeOf(response.responses.at(-1)));
    return response;
  }

  #rangeOf(prefix: Key): { readonly key: Key; readonly rangeEnd: Key } {
    return { key: `${prefix}/`, rangeEnd: prefixEnd(`${prefix}/`) };
  }

  async #put(key: Key, { value, object }: ReturnType<ValueCodec['write']>): Promise<RequestOp> {
    if (this.#recent && object && !this.#codec.hasLargeInteger(object)) this.#recent.add(key, value, object);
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
  assert(reply?.type === 'range', 'a failed txn must return the current state');
  return reply.response.kvs[0];
}

/** etcd keys are bytes, so names that are not ASCII are encoded as UTF-8. */
function byteString(text: string): Key {
  // eslint-disable-next-line no-control-regex
  return /^[\x00-\x7f]*$/.test(text) ? text : byteStringOf(encodeUtf8(text));
}
