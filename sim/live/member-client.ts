import {
  HashKVRequest,
  HashKVResponse,
  PutRequest,
  StatusRequest,
  StatusResponse,
} from '../../src/etcd/proto/rpc.ts';
import { memberIdOfBig } from '../../src/etcd/wire/ids.ts';
import { GrpcChannel } from '../../src/grpc/channel.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { noMember, term, type MemberId, type Term } from '../../src/raft/types.ts';

/** The status that a member reports. */
export interface Status {
  readonly id: MemberId;
  readonly leader: MemberId;
  readonly term: Term;
  readonly applied: number;
  readonly revision: number;
}

/** Calls one member over a connection that faults do not affect. Methods reject with GrpcError on timeout. */
export class MemberClient {
  readonly #channel: GrpcChannel;

  constructor(
    platform: Platform,
    address: Address,
    options: { connectTimeoutMillis?: number } = { connectTimeoutMillis: 500 },
  ) {
    this.#channel = new GrpcChannel(platform, address, options);
  }

  async status(timeoutMillis: number): Promise<Status> {
    const reply = await this.#channel.unary('/etcdserverpb.Maintenance/Status', StatusRequest.encode({}), {
      timeoutMillis,
    });
    const { header, leader, raftTerm, raftAppliedIndex } = StatusResponse.decode(reply);
    return {
      id: memberIdOfBig(header?.memberId ?? 0n) ?? noMember,
      leader: memberIdOfBig(leader) ?? noMember,
      term: term(raftTerm),
      applied: raftAppliedIndex,
      revision: header?.revision ?? 0,
    };
  }

  /** Calls HashKV for a revision, or for the latest if it is 0. */
  async hashKv(
    revision: number,
    timeoutMillis: number,
  ): Promise<{ readonly hash: number; readonly revision: number; readonly compactRevision: number }> {
    const reply = await this.#channel.unary(
      '/etcdserverpb.Maintenance/HashKV',
      HashKVRequest.encode({ revision }),
      { timeoutMillis },
    );
    const { hash, compactRevision, hashRevision: of } = HashKVResponse.decode(reply);
    return { hash, revision: of, compactRevision };
  }

  async put(key: Uint8Array, value: Uint8Array, timeoutMillis: number): Promise<void> {
    await this.#channel.unary('/etcdserverpb.KV/Put', PutRequest.encode({ key, value }), { timeoutMillis });
  }

  close(): void {
    this.#channel.close();
  }
}
