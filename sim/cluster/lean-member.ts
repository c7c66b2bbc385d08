import type {
  MemberStatus,
  ResponseHeader,
  Watch,
  WatchEvents,
  WatchRequest,
} from '../../src/etcd/client/client.ts';
import type { LocalMember } from '../../src/etcd/client/local-client.ts';
import { requestTooLargeError, stoppedError } from '../../src/etcd/errors.ts';
import { apply } from '../../src/etcd/member/applier.ts';
import { HistoryTasks } from '../../src/etcd/member/history-tasks.ts';
import { LeaseTracker } from '../../src/etcd/member/lease-tracker.ts';
import { requestBytesDefault } from '../../src/etcd/member/options.ts';
import type { Applied, Request } from '../../src/etcd/member/request.ts';
import { MemberWatches } from '../../src/etcd/member/watches.ts';
import type { ClusterMember } from '../../src/etcd/membership/membership.ts';
import type { Alarm } from '../../src/etcd/storage/alarms.ts';
import { writeApplied } from '../../src/etcd/storage/applied-state.ts';
import { StateMachine } from '../../src/etcd/storage/state-machine.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import { finish, unlimited } from '../../src/mvcc/slices.ts';
import type { Store } from '../../src/mvcc/store.ts';
import type { LeaseId } from '../../src/mvcc/types.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { index, term, type Index } from '../../src/raft/types.ts';
import { estimateBytes } from '../engine/network/plain-data.ts';
import type { Watcher } from '../../src/mvcc/watcher.ts';
import { prefixEnd } from '../../src/mvcc/types.ts';

/** `lean` replaces the store's members with one LeanMember. */
export const controlPlanes = ['lean', 'full'] as const;
export type ControlPlane = (typeof controlPlanes)[number];

/** A write takes about as long as on a simulated disk, so that concurrent requests still conflict. */
const writeMillis = 1;

/**
 * The store of a lean control plane: a member's state machine, watches and leases, without Raft or disk. A write
 * is durable as soon as it is applied. Each incarnation of the server has its own LeanMember.
 */
export class LeanMember implements LocalMember {
  readonly leading = true;
  readonly term = term(1);
  readonly clusterVersion: string;
  readonly store: Store;
  readonly #platform: Pick<Platform, 'clock' | 'faults'>;
  readonly #self: ClusterMember;
  readonly #machine: StateMachine;
  readonly #watches: MemberWatches;
  readonly #history: HistoryTasks;
  readonly #leases: LeaseTracker;
  #applied: Index;
  #lastLeaseId: bigint;

  /** Takes over the data of `previous`, whose process has ended. */
  constructor(
    platform: Pick<Platform, 'clock' | 'faults'>,
    self: ClusterMember,
    version: string,
    previous?: LeanMember,
  ) {
    this.#platform = platform;
    this.#self = self;
    this.clusterVersion = version;
    this.#applied = previous?.applied ?? index(0);
    this.#lastLeaseId = previous === undefined ? 0n : previous.#lastLeaseId;
    const backend = previous === undefined ? new MemoryBackend() : previous.#machine.backend;
    const confState = { voters: [self.id], learners: [] };
    writeApplied(backend, { index: this.#applied, term: this.term, confState });
    this.#machine = new StateMachine(backend);
    this.store = this.#machine.store;
    this.#watches = new MemberWatches(platform, this.store);
    this.#history = new HistoryTasks(platform.clock, () => this.#machine);
    this.#history.resume();
    this.#leases = new LeaseTracker({
      clock: platform.clock,
      confirmLeadership: () => Promise.resolve(),
      revoke: (id) => this.propose({ type: 'lease-revoke', id }),
      checkpoint: (checkpoints) => this.propose({ type: 'lease-checkpoint', checkpoints }),
      supportsCheckpoints: () => true,
    });
    this.#leases.promote(this.store, 0);
  }

  get applied(): Index {
    return this.#applied;
  }

  get dbSizeInUseBytes(): number {
    return this.#machine.backend.liveBytes;
  }

  get committed(): Index {
    return this.#applied;
  }

  async propose<R extends Request>(request: R): Promise<Applied<R>> {
    if (estimateBytes(request) > requestBytesDefault) throw requestTooLargeError();
    await this.#platform.clock.sleep(writeMillis);
    this.#applied = index(this.#applied + 1);
    const result = apply(this.#machine, request, undefined, { index: this.#applied, term: this.term });
    if (!result.ok) throw result.error;
    if (request.type === 'lease-grant') this.#leases.granted(request.id, request.ttlSeconds);
    if (request.type === 'lease-revoke') this.#leases.revoked(request.id);
    if (request.type === 'compact') this.#history.scrub();
    // The checkers watch the store too, and must see even a large revision before a crash can intervene.
    this.#syncWatchers();
    this.#watches.progress();
    return result.value as Applied<R>;
  }

  linearizableRead(): Promise<void> {
    return Promise.resolve();
  }

  readonly read: LocalMember['read'] = (start, done) => {
    try {
      done.ok(finish(start(this.store, unlimited)));
    } catch (error) {
      done.failed(error as Error);
    }
  };

  watch(request: WatchRequest, events: WatchEvents): Watch {
    return this.#watches.open(request, events);
  }

  /** Calls `changed` whenever a key with `prefix` has changed after `revision`, or that is no longer known. */
  onChange(prefix: string, revision: number, changed: () => void): Watcher {
    const request = { key: prefix, rangeEnd: prefixEnd(prefix), startRevision: revision + 1 };
    const watcher = this.store.watch(request, { events: changed, compacted: changed });
    this.#syncWatchers();
    return watcher;
  }

  modRevisionOf(key: string): number | undefined {
    const result = this.store.range({ key, keysOnly: true });
    return result.ok ? result.value.kvs[0]?.modRevision : undefined;
  }

  #syncWatchers(): void {
    while (this.store.hasUnsyncedWatchers && this.store.syncWatchers());
  }

  newLeaseId(): LeaseId {
    for (;;) {
      const id = ++this.#lastLeaseId as LeaseId;
      if (this.store.lease(id) === undefined) return id;
    }
  }

  leaseKeepAlive(id: LeaseId): Promise<number> {
    return this.#leases.renew(id);
  }

  header(): ResponseHeader {
    const { id } = this.#self;
    return { clusterId: id, memberId: id, revision: this.store.revision, raftTerm: this.term };
  }

  status(): MemberStatus {
    return {
      ...this.header(),
      name: this.#self.name,
      version: this.clusterVersion,
      leader: this.#self.id,
      raftIndex: this.#applied,
      raftAppliedIndex: this.#applied,
    };
  }

  members(): readonly ClusterMember[] {
    return [this.#self];
  }

  alarms(): readonly Alarm[] {
    return this.#machine.alarms.list();
  }

  checkInvariants(): void {
    this.store.checkInvariants();
  }

  stop(): void {
    this.#leases.stop();
    this.#history.stop();
    this.#watches.close(stoppedError().message);
  }
}
