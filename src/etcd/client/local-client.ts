import { assert } from '../../base/assert.ts';
import type { Result } from '../../base/result.ts';
import { decodedKvs } from '../../mvcc/kv-format.ts';
import { checkTxn, isReadOnly } from '../../mvcc/request-check.ts';
import { noLease, type LeaseId, type MvccError, type RangeRequest } from '../../mvcc/types.ts';
import type {
  EtcdClient,
  MemberStatus,
  ReadOptions,
  ResponseHeader,
  Watch,
  WatchEvents,
  WatchRequest,
} from './client.ts';
import { fromMvccError } from '../errors.ts';
import type { StoreRead } from '../member/etcd-server.ts';
import type { Member } from '../member/member.ts';
import type { Applied, Request } from '../member/request.ts';
import { awaitRead } from '../member/sliced-reads.ts';

/** The minimum lease TTL: 1.5 election timeouts, rounded up (etcd's minTTL with default settings). */
const ttlSecondsMin = 2;

/** What a LocalEtcdClient uses of its member. */
export type LocalMember = Pick<
  Member,
  'propose' | 'linearizableRead' | 'read' | 'watch' | 'newLeaseId' | 'leaseKeepAlive' | 'header' | 'status'
>;

/** An EtcdClient for a member in the same thread. */
export class LocalEtcdClient implements EtcdClient {
  readonly #member: LocalMember;

  constructor(member: LocalMember) {
    this.#member = member;
  }

  async range(request: RangeRequest & ReadOptions): ReturnType<EtcdClient['range']> {
    if (request.serializable !== true) await this.#member.linearizableRead();
    return await this.#read((store, budget) => store.rangeInSlices(request, decodedKvs, budget));
  }

  async put(request: Parameters<EtcdClient['put']>[0]): ReturnType<EtcdClient['put']> {
    return this.#toResponse(await this.#member.propose({ type: 'put', request }));
  }

  async deleteRange(
    request: Parameters<EtcdClient['deleteRange']>[0],
  ): ReturnType<EtcdClient['deleteRange']> {
    return this.#toResponse(await this.#member.propose({ type: 'delete-range', request }));
  }

  async txn(request: Parameters<EtcdClient['txn']>[0]): ReturnType<EtcdClient['txn']> {
    const invalid = checkTxn(request);
    if (invalid !== undefined) throw fromMvccError(invalid);
    if (isReadOnly(request)) {
      await this.#member.linearizableRead();
      // A read-only txn changes nothing, so it runs on the local store without a log entry.
      return await this.#read((store, budget) => store.txnInSlices(request, decodedKvs, budget));
    }
    return this.#toResponse(await this.#member.propose({ type: 'txn', request }));
  }

  async compact(revision: number): ReturnType<EtcdClient['compact']> {
    const { revision: applied } = await this.#member.propose({ type: 'compact', revision });
    return { header: { ...this.#member.header(), revision: applied } };
  }

  watch(request: WatchRequest, events: WatchEvents): Watch {
    return this.#member.watch(request, events);
  }

  async leaseGrant(ttlSeconds: number, id: LeaseId = noLease): ReturnType<EtcdClient['leaseGrant']> {
    const granted = id === noLease ? this.#member.newLeaseId() : id;
    const ttl = Math.max(ttlSecondsMin, ttlSeconds);
    await this.#member.propose({ type: 'lease-grant', id: granted, ttlSeconds: ttl });
    return { id: granted, ttlSeconds: ttl };
  }

  async leaseRevoke(id: LeaseId): Promise<void> {
    await this.#member.propose({ type: 'lease-revoke', id });
  }

  leaseKeepAlive(id: LeaseId): Promise<number> {
    return this.#member.leaseKeepAlive(id);
  }

  async status(): Promise<MemberStatus> {
    return this.#member.status();
  }

  /** Runs a sliced read. The header has the revision at which it started. */
  #read<T>(start: StoreRead<Result<T, MvccError>>): Promise<T & { readonly header: ResponseHeader }> {
    const member = this.#member;
    return awaitRead(member, function* (store, budget) {
      const header = member.header();
      const result = yield* start(store, budget);
      if (!result.ok) throw fromMvccError(result.error.code);
      return { ...result.value, header };
    });
  }

  #toResponse<R extends Request>(
    applied: Applied<R>,
  ): Applied<R>['response'] & { readonly header: ResponseHeader } {
    assert(applied.response !== null, 'applied request must have a response');
    return { ...applied.response, header: { ...this.#member.header(), revision: applied.revision } };
  }
}
