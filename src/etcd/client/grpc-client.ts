import { ProtoError } from '../../base/protobuf.ts';
import { isReadOnly } from '../../mvcc/request-check.ts';
import { type LeaseId, noLease, revision } from '../../mvcc/types.ts';
import type { Platform } from '../../platform/platform.ts';
import { type MemberId, noMember, term } from '../../raft/types.ts';
import type { EtcdClient, MemberStatus, ResponseHeader, Watch, WatchEvents, WatchRequest } from './client.ts';
import { EtcdError } from '../errors.ts';
import { GrpcCalls, type GrpcEtcdClientOptions } from './grpc-calls.ts';
import { GrpcKeepAlives } from './grpc-keep-alive.ts';
import { GrpcWatches } from './grpc-watch.ts';
import * as pb from '../proto/rpc.ts';
import { memberIdOfBig } from '../wire/ids.ts';
import {
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTxnRequest,
} from '../wire/requests.ts';
import {
  decodeCompactionResponse,
  type DecodedHeader,
  decodeDeleteRangeResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeTxnResponse,
} from '../wire/responses.ts';

export type { EtcdCredentials, GrpcEtcdClientOptions } from './grpc-calls.ts';

/**
 * An EtcdClient for any etcd v3 cluster over gRPC, whether its members are drydock's or etcd's.
 *
 * Calls go to one endpoint until it fails, then to the next (grpc-endpoints.ts). Reads, lease renewals and
 * unsent calls are retried there. A write that may have taken effect is never retried (grpc-calls.ts).
 *
 * All watches share one stream, and all renewals another. When a stream ends, it is reopened at another
 * endpoint. A watch resumes after the last revision delivered, without gaps or duplicates (grpc-watch.ts). It
 * ends only if its revision was compacted, the server rejects it, or the client is closed.
 */
export class GrpcEtcdClient implements EtcdClient {
  readonly #calls: GrpcCalls;
  readonly #watches: GrpcWatches;
  readonly #keepAlives: GrpcKeepAlives;

  constructor(platform: Platform, options: GrpcEtcdClientOptions) {
    this.#calls = new GrpcCalls(platform, options);
    this.#watches = new GrpcWatches(this.#calls);
    this.#keepAlives = new GrpcKeepAlives(this.#calls);
  }

  range(request: Parameters<EtcdClient['range']>[0]): ReturnType<EtcdClient['range']> {
    return this.#call('/etcdserverpb.KV/Range', encodeRangeRequest(request), true, decodeRangeResponse);
  }

  put(request: Parameters<EtcdClient['put']>[0]): ReturnType<EtcdClient['put']> {
    return this.#call('/etcdserverpb.KV/Put', encodePutRequest(request), false, decodePutResponse);
  }

  deleteRange(request: Parameters<EtcdClient['deleteRange']>[0]): ReturnType<EtcdClient['deleteRange']> {
    const message = encodeDeleteRangeRequest(request);
    return this.#call('/etcdserverpb.KV/DeleteRange', message, false, decodeDeleteRangeResponse);
  }

  txn(request: Parameters<EtcdClient['txn']>[0]): ReturnType<EtcdClient['txn']> {
    const message = encodeTxnRequest(request);
    return this.#call('/etcdserverpb.KV/Txn', message, isReadOnly(request), decodeTxnResponse);
  }

  compact(at: number): ReturnType<EtcdClient['compact']> {
    const message = encodeCompactionRequest({ revision: at, physical: false });
    return this.#call('/etcdserverpb.KV/Compact', message, false, decodeCompactionResponse);
  }

  watch(request: WatchRequest, events: WatchEvents): Watch {
    return this.#watches.watch(request, events);
  }

  async leaseGrant(ttlSeconds: number, id: LeaseId = noLease): ReturnType<EtcdClient['leaseGrant']> {
    const message = pb.LeaseGrantRequest.encode({ TTL: ttlSeconds, ID: id });
    const reply = await this.#calls.unary('/etcdserverpb.Lease/LeaseGrant', message, false);
    const { ID, TTL } = decodeReply(pb.LeaseGrantResponse.decode, reply);
    return { id: ID as LeaseId, ttlSeconds: TTL };
  }

  async leaseRevoke(id: LeaseId): Promise<void> {
    await this.#calls.unary(
      '/etcdserverpb.Lease/LeaseRevoke',
      pb.LeaseRevokeRequest.encode({ ID: id }),
      false,
    );
  }

  leaseKeepAlive(id: LeaseId): Promise<number> {
    return this.#keepAlives.renew(id);
  }

  /** Returns the status of the member at the current endpoint. */
  async status(): Promise<MemberStatus> {
    const path = '/etcdserverpb.Maintenance/Status';
    const reply = await this.#calls.unary(path, pb.StatusRequest.encode({}), true);
    const status = decodeReply(pb.StatusResponse.decode, reply);
    const { header } = status;
    const id = memberIdOfBig(header?.memberId ?? 0n) ?? noMember;
    return {
      memberId: id,
      clusterId: (header?.clusterId ?? 0n).toString(16),
      name: await this.#nameOf(id),
      version: status.version,
      leader: memberIdOfBig(status.leader) ?? noMember,
      raftTerm: term(status.raftTerm),
      raftIndex: status.raftIndex,
      raftAppliedIndex: status.raftAppliedIndex,
      revision: revision(header?.revision ?? 0),
    };
  }

  /** Fails all pending calls and closes all watches. Idempotent. */
  close(): void {
    this.#watches.close();
    this.#keepAlives.close();
    this.#calls.close();
  }

  /** Looks up a member's name, which StatusResponse lacks. Returns '' if the caller may not list members. */
  async #nameOf(memberId: MemberId): Promise<string> {
    try {
      const path = '/etcdserverpb.Cluster/MemberList';
      const reply = await this.#calls.unary(path, pb.MemberListRequest.encode({}), true);
      const { members } = decodeReply(pb.MemberListResponse.decode, reply);
      return members.find(({ ID }) => memberIdOfBig(ID) === memberId)?.name ?? '';
    } catch (error) {
      if (!(error instanceof EtcdError) || error.outcomeUnknown) throw error;
      return '';
    }
  }

  async #call<T extends { readonly header: DecodedHeader }>(
    path: string,
    message: Uint8Array,
    idempotent: boolean,
    decode: (reply: Uint8Array) => T,
  ): Promise<T & { readonly header: ResponseHeader }> {
    const reply = await this.#calls.unary(path, message, idempotent);
    // The decoded header differs from ResponseHeader only in its branded types.
    return decodeReply(decode, reply) as T & { readonly header: ResponseHeader };
  }
}

/**
 * Decodes a reply. A malformed one is reported as `unknown`, because the server may have executed the
 * request.
 */
function decodeReply<T>(decode: (reply: Uint8Array) => T, reply: Uint8Array): T {
  try {
    return decode(reply);
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
    throw new EtcdError('unknown', `etcd client: malformed reply: ${error.message}`, { cause: error });
  }
}
