import { must } from '../../../../src/base/assert.ts';
import { concatBytes, decodeUtf8, emptyBytes, encodeUtf8 } from '../../../../src/base/bytes.ts';
import * as concurrency from '../../../../src/etcd/proto/concurrency.ts';
import * as pb from '../../../../src/etcd/proto/rpc.ts';
import { memberIdOfBig } from '../../../../src/etcd/wire/ids.ts';
import * as requests from '../../../../src/etcd/wire/requests.ts';
import * as responses from '../../../../src/etcd/wire/responses.ts';
import { noLease, type RequestOp, type TxnResponse } from '../../../../src/mvcc/types.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { durationMillis, durationSchema, objectSchema } from '../../../cluster/input/schema.ts';
import type { StoreResult } from '../../../cluster/store-calls.ts';
import { LeaseHolder } from '../leases.ts';
import { actorsNamed, Session, type Workload, type WorkloadContext } from '../workload.ts';
import { RandomRequests } from './random-requests.ts';
import { RpcClient } from './rpc-client.ts';

/** Clients that use etcd's services with random options. `store-responses` checks the results. */
export interface RequestsWorkload {
  readonly clients: number;
  /** Defaults to 12. */
  readonly keys?: number;
  /** The time between two calls of a client. Defaults to 50ms. */
  readonly pause?: string;
  /** The calls to make in addition to key-value requests. Defaults to all. */
  readonly with?: readonly (typeof requestGroups)[number][];
}

export const requestGroups = [
  'leases',
  'locks',
  'compaction',
  'alarms',
  'maintenance',
  'health',
  'malformed',
  'administration',
] as const;

export const requestsWorkload: Workload = {
  name: 'requests',
  schema: objectSchema(
    {
      clients: { type: 'integer', minimum: 1, maximum: 100 },
      keys: { type: 'integer', minimum: 1, maximum: 1000 },
      pause: durationSchema,
      with: {
        type: 'array',
        items: { enum: requestGroups, description: `one of ${requestGroups.join(', ')}` },
      },
    },
    ['clients'],
  ),
  actors: (value) => {
    const workload = value as RequestsWorkload;
    return [
      ...actorsNamed('requester', workload.clients, (platform, context) =>
        new Requester(platform, context, workload).run(),
      ),
      ...((workload.with ?? requestGroups).includes('alarms')
        ? [{ name: 'alarm-operator', run: toggleAlarm }]
        : []),
    ];
  },
};

const alarmIntervalMillis = 400;
const jitterMillis = 3;
const leaseSeconds = 2;

/** Raises and disarms NOSPACE. It keeps disarming after the workload, because a request can arrive late. */
async function toggleAlarm(platform: Platform, context: WorkloadContext): Promise<void> {
  const rpc = new RpcClient(platform, context);
  const [activate, deactivate] = [1, 2];
  for (;;) {
    await platform.clock.sleep(alarmIntervalMillis);
    const action = !context.stopped() && platform.random.integer(5) === 0 ? activate : deactivate;
    void rpc.call('Alarm', pb.AlarmRequest.encode({ action, alarm: 1, memberID: 1n }));
  }
}

class Requester {
  readonly #platform: Platform;
  readonly #context: WorkloadContext;
  readonly #workload: RequestsWorkload;
  readonly #rpc: RpcClient;
  readonly #random: RandomRequests;
  readonly #holder: LeaseHolder;

  constructor(platform: Platform, context: WorkloadContext, workload: RequestsWorkload) {
    this.#platform = platform;
    this.#context = context;
    this.#workload = workload;
    this.#rpc = new RpcClient(platform, context);
    this.#random = new RandomRequests(platform.random, workload.keys ?? 12);
    this.#holder = new LeaseHolder(new Session(platform, context), context);
  }

  async run(): Promise<void> {
    const { clock, random } = this.#platform;
    const { pause = '50ms', with: groups = requestGroups } = this.#workload;
    while (!this.#context.stopped()) {
      // All clients call at about the same time, so that few calls give many overlaps.
      const periodMillis = Math.max(1, durationMillis(pause));
      await clock.sleep(
        periodMillis - (clock.monotonicMillis() % periodMillis) + random.float() * jitterMillis,
      );
      if (random.integer(14) < groups.length) await this[this.#random.pick(groups)]();
      else {
        const result = await (this.#random.oneIn(6)
          ? this.#streamRange()
          : this.#perform(this.#random.operation()));
        this.#random.revision = Math.max(this.#random.revision, result?.revision ?? 0);
      }
    }
  }

  #perform(call: RequestOp): Promise<StoreResult | undefined> {
    // As in etcd, a transaction without operations counts as serializable.
    const isEmpty = call.type === 'txn' && call.request.success.length + call.request.failure.length === 0;
    const isLocal = isEmpty || (call.type === 'range' && this.#random.oneIn(3));
    const check = (
      method: string,
      request: Uint8Array,
      decode: (bytes: Uint8Array) => responses.WithHeader<object>,
    ) => this.#rpc.check({ ...call, isLocal }, method, request, (bytes) => resultOf(decode(bytes)));
    switch (call.type) {
      case 'range':
        return check(
          'Range',
          requests.encodeRangeRequest({ ...call.request, serializable: isLocal }),
          responses.decodeRangeResponse,
        );
      case 'put':
        return check('Put', requests.encodePutRequest(call.request), responses.decodePutResponse);
      case 'delete-range':
        return check(
          'DeleteRange',
          requests.encodeDeleteRangeRequest(call.request),
          responses.decodeDeleteRangeResponse,
        );
      case 'txn':
        return check('Txn', requests.encodeTxnRequest(call.request), responses.decodeTxnResponse);
    }
  }

  #streamRange(): Promise<StoreResult | undefined> {
    const request = this.#random.range();
    return this.#rpc.check(
      { type: 'range', request, isStreamed: true },
      'RangeStream',
      requests.encodeRangeRequest(request),
      (...chunks) => {
        const parts = chunks.map((bytes) =>
          pb.RangeResponse.encode(pb.RangeStreamResponse.decode(bytes).rangeResponse ?? {}),
        );
        return resultOf(responses.decodeRangeResponse(concatBytes(parts)));
      },
    );
  }

  async leases(): Promise<void> {
    const random = this.#random;
    const { lease } = random;
    const type =
      lease === noLease
        ? 'grant'
        : random.pick(['grant', 'renew', 'revoke', 'leases', 'lease-ttl', 'lease-keys']);
    if (type === 'grant') random.lease = (await this.#holder.grant(leaseSeconds)) ?? lease;
    else if (type === 'renew') await this.#holder.keepAlive(lease);
    else if (type === 'revoke') await this.#holder.revoke(lease);
    else if (type === 'leases') {
      await this.#rpc.check({ type, isLocal: true }, 'LeaseLeases', emptyBytes, (bytes) => {
        const { header, leases } = pb.LeaseLeasesResponse.decode(bytes);
        return { revision: must(header).revision, response: leases.map(({ ID }) => String(ID)).toSorted() };
      });
    } else {
      const isLocal = type === 'lease-keys';
      await this.#rpc.check(
        { type, lease, isLocal },
        'LeaseTimeToLive',
        pb.LeaseTimeToLiveRequest.encode({ ID: lease, keys: isLocal }),
        (bytes) => {
          const { header, grantedTTL, keys } = pb.LeaseTimeToLiveResponse.decode(bytes);
          if (!isLocal) return { response: grantedTTL };
          return grantedTTL === 0
            ? undefined
            : { revision: must(header).revision, response: keys.map(decodeUtf8).toSorted() };
        },
      );
    }
  }

  /** Acquires a lock or campaigns in an election. A revocation of the lease may race with the wait. */
  async locks(): Promise<void> {
    const { clock, random } = this.#platform;
    const lease = await this.#holder.grant(leaseSeconds);
    if (lease === undefined) return;
    const revoked = clock.sleep(random.float() * 300).then(() => this.#holder.revoke(lease));
    const name = encodeUtf8('/queue');
    const call = { type: 'holder', prefix: '/queue/' } as const;
    const rpc = this.#rpc;
    if (this.#random.oneIn(2)) {
      const locked = await rpc.check(
        call,
        'Lock',
        concurrency.LockRequest.encode({ name, lease }),
        (bytes) => ({ response: concurrency.LockResponse.decode(bytes).key }),
      );
      const key = locked?.response;
      if (key instanceof Uint8Array && this.#random.oneIn(2))
        await rpc.call('Unlock', concurrency.UnlockRequest.encode({ key }));
    } else {
      const won = await rpc.call(
        'Campaign',
        concurrency.CampaignRequest.encode({ name, lease, value: name }),
      );
      const leader = won && concurrency.CampaignResponse.decode(won).leader;
      if (leader !== undefined) {
        await rpc.check(
          call,
          this.#random.pick(['Leader', 'Observe']),
          concurrency.LeaderRequest.encode({ name }),
          (bytes) => ({ response: concurrency.LeaderResponse.decode(bytes).kv?.key }),
        );
        // As in etcd, a campaign can succeed after its lease has ended. A proclamation cannot.
        await rpc.check(
          call,
          'Proclaim',
          concurrency.ProclaimRequest.encode({ leader, value: name }),
          () => ({ response: leader.key }),
        );
        await rpc.call('Resign', concurrency.ResignRequest.encode({ leader }));
      }
    }
    await revoked;
  }

  /** A member that reports itself healthy has caught up, so even a serializable read must then be current. */
  async health(): Promise<void> {
    const request = this.#random.range();
    await this.#rpc.check(
      { type: 'range', request },
      'Range',
      requests.encodeRangeRequest({ ...request, serializable: true }),
      (bytes) => resultOf(responses.decodeRangeResponse(bytes)),
      this.#random.pick(['/health', '/readyz']),
    );
  }

  malformed(): Promise<void> {
    return this.#rpc.checkMalformed();
  }

  /** Sends the calls that have no model of their own. The other checks then show that they did no harm. */
  async administration(): Promise<void> {
    const random = this.#random;
    // As in etcd, only the previous minor version is valid.
    const downgrade = { action: random.pick([0, 1, 2]), version: random.pick(['3.5', '3.5', '3.6']) };
    // Clients share these IDs, so that grants collide.
    const lease = { ID: random.pick([1n, 2n]), TTL: leaseSeconds };
    const [method, request] = random.pick([
      ['Hash', emptyBytes],
      ['Downgrade', pb.DowngradeRequest.encode(downgrade)],
      ['LeaseGrant', pb.LeaseGrantRequest.encode(lease)],
    ]);
    await this.#rpc.call(method, request);
  }

  async compaction(): Promise<void> {
    const revision = this.#random.nearRevision();
    const request = requests.encodeCompactionRequest({ revision, physical: this.#random.oneIn(2) });
    await this.#rpc.check({ type: 'compact', revision }, 'Compact', request, () => ({}));
  }

  async alarms(): Promise<void> {
    await this.#rpc.check({ type: 'alarms', isLocal: true }, 'Alarm', emptyBytes, (bytes) => {
      const { header, alarms } = pb.AlarmResponse.decode(bytes);
      return { revision: must(header).revision, response: idsOf(alarms.map(({ memberID }) => memberID)) };
    });
  }

  async maintenance(): Promise<void> {
    const rpc = this.#rpc;
    let targetID = 0n;
    await rpc.check(
      { type: 'members' },
      'MemberList',
      pb.MemberListRequest.encode({ linearizable: true }),
      (bytes) => {
        const { members } = pb.MemberListResponse.decode(bytes);
        targetID = this.#random.pick(members).ID;
        const [voters, learners] = [false, true].map((wanted) =>
          idsOf(members.filter(({ isLearner }) => isLearner === wanted).map(({ ID }) => ID)),
        );
        return { response: { voters, learners } };
      },
    );
    if (this.#random.oneIn(2) && !this.#context.stopped())
      void rpc.call('MoveLeader', pb.MoveLeaderRequest.encode({ targetID }));
    await rpc.check({ type: 'status', isLocal: true }, 'Status', emptyBytes, (bytes) => {
      const { header, errors } = pb.StatusResponse.decode(bytes);
      return {
        revision: must(header).revision,
        response: { alarms: errors.filter((error) => error.includes('alarm:')).length },
      };
    });
    const request = pb.HashKVRequest.encode({ revision: this.#random.nearRevision() });
    for (const bytes of await Promise.all([rpc.call('HashKV', request), rpc.call('HashKV', request)])) {
      if (bytes === undefined) continue;
      const { header, hash, compactRevision, hashRevision: revision } = pb.HashKVResponse.decode(bytes);
      const member = must(memberIdOfBig(must(header).memberId));
      this.#context.bus.emit({ type: 'kv-hashed', member, revision, compactRevision, hash });
    }
  }
}

function resultOf({ header, ...body }: responses.WithHeader<object>): StoreResult {
  // The operations of a transaction have headers too.
  const nested = (body as Partial<TxnResponse>).responses?.map(({ type, response }) => ({
    type,
    response: resultOf({ header, ...response }).response,
  }));
  return { revision: header.revision, response: { ...body, responses: nested } };
}

function idsOf(ids: readonly bigint[]): readonly string[] {
  return ids.map((id) => must(memberIdOfBig(id))).toSorted();
}
