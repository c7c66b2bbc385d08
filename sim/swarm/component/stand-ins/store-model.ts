import { listOf, mapOf, textOf } from '../../../../src/api/formats/json.ts';
import { ApiError } from '../../../../src/api/meta/status.ts';
import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import type { EncryptionAdapters } from '../../../../src/cluster/encryption/cluster-keys.ts';
import {
  openSecretsEncryption,
  type SecretsEncryption,
} from '../../../../src/cluster/encryption/secrets-encryption.ts';
import type { ServerStore } from '../../../../src/cluster/server/store.ts';
import {
  type EtcdClient,
  type Watch,
  type WatchEvents,
  type WatchRequest,
  withOverrides,
} from '../../../../src/etcd/client/client.ts';
import { LocalEtcdClient } from '../../../../src/etcd/client/local-client.ts';
import { EtcdError, noSpaceError, timeoutError } from '../../../../src/etcd/errors.ts';
import type { ClusterMember } from '../../../../src/etcd/membership/membership.ts';
import type { Event } from '../../../../src/mvcc/types.ts';
import { simulatedCiphers } from '../../../cluster/credentials/simulated-ciphers.ts';
import { LeanMember } from '../../../cluster/lean-member.ts';
import type { ErrorOf } from '../call-faults.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';

export function memberOf(name: string, id = name): ClusterMember {
  return { id: id as ClusterMember['id'], name, peerUrls: [], clientUrls: [], learner: false };
}

export const storeErrorOf: ErrorOf = (effect, random, { isWrite }) =>
  effect === 'fail' && isWrite && random.chance(0.3) ? noSpaceError() : timeoutError();

/** The store of a lean control plane, behind the fault target `store`. Each instance counts as a member. */
export class StoreModel {
  readonly member: LeanMember;
  /** A client without faults. */
  readonly etcd: EtcdClient;
  readonly onRevision = new Set<(events: readonly Event[], revision: number) => void>();
  members: readonly ClusterMember[];
  leaderIndex = 0;
  onRemoval: ((id: string) => void) | undefined;
  readonly #run: Run;

  constructor(run: Run) {
    this.#run = run;
    this.members = run.hosts.map(({ name }) => memberOf(name));
    const host = run.world.addHost('store');
    host.boot();
    this.member = new LeanMember(host.platform, this.members[0]!, '3.6.0');
    this.etcd = new LocalEtcdClient(this.member);
    const changed = (events: readonly Event[]): void => {
      const { key, value, modRevision } = events[0]!.kv;
      for (const { type, kv } of events)
        run.log('store', () => `${type} ${kv.key}@${modRevision} ${decodeUtf8(kv.value)}`);
      // After a CA rotation, a restarted server responds to an old encryption probe with its new key.
      if (!/^\{"probe":\d+,"keyId"/.test(decodeUtf8(value))) run.changed(() => key);
      for (const listener of this.onRevision) listener(events, modRevision);
    };
    this.member.store.watch({ key: '/', rangeEnd: '0', prevKv: true }, { events: changed, compacted() {} });
  }

  async put(key: string, value: object): Promise<void> {
    await this.etcd.put({ key, value: encodeUtf8(JSON.stringify(value)) });
  }

  connect(instance: Instance): ServerStore {
    const client = withOverrides(this.etcd, {
      watch: (request, events) => this.#watch(instance, request, events),
      status: async () => ({
        ...this.member.status(),
        memberId: memberOf(instance.host.name).id,
        leader: this.members[this.leaderIndex % this.members.length]!.id,
      }),
    });
    const membership = {
      members: async () => this.members,
      remove: async (id: string) => {
        this.onRemoval?.(id);
        this.members = this.members.filter((one) => one.id !== id);
      },
    };
    const { calls } = this.#run;
    const options = { errorOf: storeErrorOf, timeoutMillis: 7000 };
    return {
      client: calls.wrap(instance, 'store', client, {
        ...options,
        reads: ['range'],
        writes: ['put', 'txn', 'deleteRange', 'compact', 'leaseGrant'],
        keyOf: (_, [request]) => textOf(mapOf(listOf(mapOf(request)['compare'])[0] ?? request)['key']),
      }),
      administration: calls.wrap(instance, 'store', membership, {
        ...options,
        reads: ['members'],
        writes: ['remove'],
      }),
    } as unknown as ServerStore;
  }

  /** A `stale` step names the second segment of the watched key, such as `services`. */
  #watch(instance: Instance, request: WatchRequest, listener: WatchEvents): Watch {
    const queue: (() => void)[] = [];
    const cancel = (): void => {
      queue.length = 0;
      watch.cancel();
    };
    const deliver = (end?: Error): void => {
      if (end === undefined) while (queue.length > 0) queue.shift()!();
      if (end === undefined || queue.length === 0) return;
      cancel();
      // The revision may be compacted already.
      if (end instanceof ApiError) this.etcd.compact(this.member.store.revision).catch(() => {});
      listener.closed({ reason: end.message });
    };
    const enqueue = (call: () => void): void => {
      if (queue.push(call) === 1)
        this.#run.calls.awaitDelivery(instance, request.key.split('/')[2]!, deliver);
    };
    const watch = this.etcd.watch(request, {
      created: (revision) => enqueue(() => listener.created(revision)),
      events: (events, revision) => enqueue(() => listener.events(events, revision)),
      progress: (revision) => enqueue(() => listener.progress(revision)),
      closed: (end) => enqueue(() => listener.closed(end)),
    });
    instance.incarnation.attach({ incarnationEnded: cancel });
    return {
      pause: () => watch.pause(),
      resume: () => watch.resume(),
      requestProgress: () => watch.requestProgress(),
      cancel,
    };
  }
}

/** Resolves with undefined after a store error, upon which a server exits. */
export async function openEncryption(
  { platform }: Instance,
  store: ServerStore,
  adapters?: Partial<EncryptionAdapters>,
): Promise<SecretsEncryption | undefined> {
  try {
    return await openSecretsEncryption(platform, store, {
      ciphers: simulatedCiphers,
      keyEncryptionKeys: () => [{ id: 'simulated', secret: new Uint8Array(32) }],
      keyFile: 'pki/ca.key',
      recordKeyId() {},
      async purgeStore() {},
      ...adapters,
    });
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return void (await platform.clock.sleep(3000));
  }
}
