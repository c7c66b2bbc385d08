/**
 * One member of the replicated store: raft, wal and mvcc, driven over a Platform. Consensus and data
 * semantics are decided in those packages, not here.
 *
 * A write goes from Request to Proposal to Raft, becomes durable on a quorum, is committed, and is applied by
 * every member. The member that proposed it then responds. A linearizable read obtains a ReadIndex, waits
 * until that index is applied locally, and is served from the local store.
 *
 * `Member` assembles these parts and presents them as an `EtcdServer`:
 * - LocalState: the log, the state machine and its watches.
 * - RaftDriver: ticks, proposals, reads and the Ready loop.
 * - Transport: messages, snapshots and requests between members.
 * - LogApplier: committed entries, snapshot installation and log truncation.
 * - MemberLeases, ClusterAdmin, VersionMonitor, CorruptionCheck and AutoCompactor: mostly the leader's duties.
 *
 * Invariants
 *   E1  A message that depends on a Ready's write is not sent until the write is durable (Raft, figure 2).
 *   E2  A client's write is acknowledged only after it was applied here, hence after it was committed.
 *   E3  The state is a function of the applied entries, and becomes durable atomically with the applied index.
 *   E4  A failed write or fsync stops the member permanently. It is never retried.
 *   E5  A proposal is passed to Raft at most once.
 */

import { assert } from '../../base/assert.ts';
import type { Metrics } from '../../base/metrics.ts';
import type { AuthStore } from '../../mvcc/auth/auth-store.ts';
import type { BackendView } from '../../mvcc/backend.ts';
import type { Store } from '../../mvcc/store.ts';
import type { LeaseId } from '../../mvcc/types.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Index, MemberId, Term } from '../../raft/types.ts';
import type { MemberStatus, ResponseHeader, Watch, WatchEvents, WatchRequest } from '../client/client.ts';
import { EtcdError, stoppedError } from '../errors.ts';
import type { ClusterMember, Downgrade } from '../membership/membership.ts';
import { publish } from '../membership/publication.ts';
import type { Alarm } from '../storage/alarms.ts';
import { markIfReplaced } from '../storage/replaced-marker.ts';
import type { StateMachine } from '../storage/state-machine.ts';
import { AutoCompactor, type AutoCompaction } from './auto-compaction.ts';
import { openMember, type StartupState } from './bootstrap.ts';
import { ClusterAdmin } from './cluster-admin.ts';
import { Lifecycle, type MemberContext } from './context.ts';
import { CorruptionCheck } from './corruption-check.ts';
import { defragmentBackend } from './defragment.ts';
import type { Cancellable, Done, EtcdServer, ProposeOptions, StoreRead } from './etcd-server.ts';
import { hashKvRead } from './history-tasks.ts';
import { MemberMetrics } from './member-metrics.ts';
import { MemberLeases } from './leases.ts';
import { loadState } from './load-state.ts';
import { LocalState } from './local-state.ts';
import { LogApplier } from './log-applier.ts';
import { withDefaults, type MemberOptions, type ResolvedOptions } from './options.ts';
import { PendingRevocations } from './pending-revocations.ts';
import { purgeCompactedData } from './purge.ts';
import { Quota } from './quota.ts';
import { RaftDriver, type ReadyHandler } from './raft-driver.ts';
import type { Applied, Request } from './request.ts';
import { awaitRead } from './sliced-reads.ts';
import { SpaceReclaimer } from './space-reclaimer.ts';
import { Transport, type TransportHandler } from './transport.ts';
import { VersionMonitor } from './version-monitor.ts';

/** A running member. Create one with `Member.start`. */
export class Member implements EtcdServer {
  readonly id: MemberId;
  readonly clusterId: string;
  readonly name: string;
  readonly release: string;
  readonly platform: Platform;
  readonly electionTimeoutMillis: number;
  readonly quotaBytes: number;
  readonly metrics: MemberMetrics;
  /** Resolves with the error if the member stops on a fatal one. The process is then expected to exit. */
  readonly failed: Promise<Error>;
  /** Resolves with true once the member's name and client URLs are in the log, or false if it stops first. */
  published: Promise<boolean> = Promise.resolve(false);

  readonly #lifecycle: Lifecycle;
  readonly #state: LocalState;
  readonly #raft: RaftDriver;
  readonly #transport: Transport;
  readonly #leases: MemberLeases;
  readonly #admin: ClusterAdmin;
  readonly #version: VersionMonitor;
  readonly #corruption: CorruptionCheck;
  readonly #quota: Quota;
  readonly #applier: LogApplier;
  readonly #autoCompactor: AutoCompactor | undefined;

  /**
   * Opens or creates the data directory and starts the member.
   *
   * @throws DataDirectoryError if the directory is another member's, damaged or locked
   * @throws NetworkError if the peer address cannot be bound
   */
  static async start(platform: Platform, options: MemberOptions): Promise<Member> {
    const startup = await openMember(platform, options);
    const resolved = withDefaults(options);
    const state = loadState(platform.clock, startup.backend, resolved.memoryQuotaBytes);
    const member = new Member(platform, resolved, startup, state instanceof Promise ? await state : state);
    try {
      await member.#transport.peers.start();
      const { succession } = member.#transport;
      if (succession.isSuccessor) await succession.start();
      if (member.#lifecycle.stopped) throw await member.failed;
    } catch (error) {
      await startup.log.close();
      await startup.backend.close();
      throw error;
    }
    const { hardState } = startup.log.storage.initialState();
    options.observer?.opened(member.id, {
      snapshot: startup.applied,
      entries: startup.log.entries(),
      hardState,
      release: member.release,
      cutBytes: startup.cutBytes,
    });
    member.#transport.updatePeers();
    member.#state.history.resume();
    member.#raft.start();
    member.#transport.announce();
    member.published = publish(member, resolved.advertiseClientUrls, () => member.#lifecycle.stopped);
    if (resolved.initialCorruptCheck) {
      try {
        await member.#corruption.checkBeforeServing();
      } catch (error) {
        await member.stop();
        throw error;
      }
    }
    return member;
  }

  private constructor(
    platform: Platform,
    options: ResolvedOptions,
    startup: StartupState,
    machine: StateMachine,
  ) {
    const { memberId: id, clusterId } = startup.identity;
    const metrics = new MemberMetrics(platform.clock, options.slowApplyMillis);
    const lifecycle = new Lifecycle((reason) => this.#abort(reason));
    const context: MemberContext = { platform, id, clusterId, options, metrics, lifecycle };
    this.id = id;
    this.clusterId = clusterId;
    this.name = options.name;
    this.release = options.release;
    this.platform = platform;
    this.electionTimeoutMillis = options.tickMillis * options.electionTicks;
    this.quotaBytes = options.quotaBytes;
    this.metrics = metrics;
    this.failed = lifecycle.failed.then(async (error) => {
      await markIfReplaced(platform, options.dataDirectory, error);
      return error;
    });
    this.#lifecycle = lifecycle;

    this.#state = new LocalState(context, startup.log, machine);
    this.#raft = new RaftDriver(context, this.#state, this.#readyHandler());
    this.#transport = new Transport(context, this.#state, this.#raft, startup, this.#transportHandler());
    this.#leases = new MemberLeases(
      context,
      this,
      this.#raft,
      this.#transport.requests,
      new PendingRevocations(this.#state),
    );
    this.#admin = new ClusterAdmin(context, this, this.#state, this.#raft, this.#transport);
    this.#version = new VersionMonitor(context, this, this.#state, this.#transport.peers);
    this.#corruption = this.#createCorruptionCheck(options);
    const { memoryQuotaBytes, reclaimsSpace } = options;
    const reclaimer = reclaimsSpace ? new SpaceReclaimer(this, lifecycle, memoryQuotaBytes) : undefined;
    this.#quota = new Quota(this, memoryQuotaBytes, reclaimer);
    this.#applier = new LogApplier(context, {
      state: this.#state,
      raft: this.#raft,
      transport: this.#transport,
      leases: this.#leases.tracker,
      confChanges: this.#admin.confChanges,
      version: this.#version,
      corruption: this.#corruption,
      quota: this.#quota,
    });
    this.#autoCompactor = options.autoCompaction && this.#createAutoCompactor(options.autoCompaction);
  }

  #readyHandler(): ReadyHandler {
    return {
      send: (message) => this.#transport.send(message),
      apply: (entries, done) => this.#applier.applyEntries(entries, done),
      install: (snapshot, ready) => this.#applier.installSnapshot(snapshot, ready),
      foundLeader: () => this.#leases.redirect(),
      lostLeadership: () => {
        this.#leases.tracker.demote();
        this.#corruption.stop();
      },
    };
  }

  #transportHandler(): TransportHandler {
    return {
      requests: {
        lease: (id, operation) => this.#leases.serve(id, operation),
        hash: async (revision) => {
          // Under load, a follower always lags slightly behind the leader that requests the hash.
          if (revision > this.store.revision) await this.linearizableRead();
          return await this.hashKv(revision);
        },
        promote: (id) => this.#admin.promoteAsLeader(id),
      },
      peerConnected: () => this.#version.reconcile(),
      updatePeerUrl: async (id, peerUrl) => {
        // A lagging member first catches up, because the log may already have the change.
        await this.linearizableRead();
        if (
          this.members()
            .find((each) => each.id === id)
            ?.peerUrls.includes(peerUrl) === false
        )
          await this.memberUpdate(id, [peerUrl]);
      },
    };
  }

  #createCorruptionCheck(options: ResolvedOptions): CorruptionCheck {
    const { peers, requests } = this.#transport;
    return new CorruptionCheck({
      member: this,
      directory: options.dataDirectory,
      intervalMillis: options.corruptCheckMillis,
      connectedSinceMillis: (member) => peers.connectedSinceMillis(member),
      hasInboundLink: (member) => peers.releaseOf(member) !== undefined,
      requestHash: (member, revision) => requests.hash(member, revision),
    });
  }

  #createAutoCompactor(compaction: AutoCompaction): AutoCompactor {
    return new AutoCompactor({
      clock: this.platform.clock,
      compaction,
      revision: () => this.store.revision,
      leading: () => this.leading,
      compact: async (revision) => {
        try {
          await this.propose({ type: 'compact', revision });
          return true;
        } catch (error) {
          if (!(error instanceof EtcdError)) throw error;
          this.platform.logger.warn('automatic compaction failed', { revision, error: error.message });
          return revision <= this.store.compactRevision;
        }
      },
    });
  }

  // ── Status ──────────────────────────────────────────────────────────────────────────────────────

  /** The key-value store as of the last applied entry. Callers must not modify it. */
  get store(): Store {
    return this.#state.machine.store;
  }

  get auth(): AuthStore {
    return this.#state.machine.auth;
  }

  get leader(): MemberId {
    return this.#raft.node.leader;
  }

  get leading(): boolean {
    return this.#raft.leading;
  }

  get term(): Term {
    return this.#raft.node.term;
  }

  get committed(): Index {
    return this.#raft.node.status().commit;
  }

  get applied(): Index {
    return this.#state.appliedIndex;
  }

  get learner(): boolean {
    return this.#state.confState.learners.includes(this.id);
  }

  get clusterVersion(): string | undefined {
    return this.#state.machine.membership.version;
  }

  get downgrade(): Downgrade {
    return this.#state.machine.membership.downgrade;
  }

  get dbSizeBytes(): number {
    return this.#state.machine.backend.fileBytes;
  }

  get dbSizeInUseBytes(): number {
    return this.#state.machine.backend.liveBytes;
  }

  /** The number of entries of the log that are in memory. */
  get logEntries(): number {
    return this.#raft.node.lastIndex - this.#state.log.storage.firstIndex() + 1;
  }

  get openViews(): number {
    return this.#state.views.size;
  }

  get installing(): boolean {
    return this.#raft.disk.installing;
  }

  get isStalled(): boolean {
    return this.#raft.progress.isStalled;
  }

  onStall(listener: (isStalled: boolean) => void): () => void {
    return this.#raft.progress.subscribe(listener);
  }

  /** Reports whether another member has recently reported that it is stalled. */
  isPeerStalled(member: MemberId): boolean {
    return this.#raft.progress.isPeerStalled(member);
  }

  /** Registers the member's metrics under etcd's names. */
  addMetrics(metrics: Metrics): void {
    const { peers } = this.#transport;
    this.metrics.addTo(metrics);
    peers.metrics.addTo(metrics, this.id, (member) => peers.isConnected(member));
  }

  get pendingProposals(): number {
    return this.#raft.proposals.size;
  }

  alarms(): readonly Alarm[] {
    return this.#state.machine.alarms.list();
  }

  members(): readonly ClusterMember[] {
    return this.#state.machine.membership.members();
  }

  /** Reports whether this member has a link to `member`, or is that member, and `member` is not stalled. */
  isWorking(member: MemberId): boolean {
    return this.#transport.isWorking(member);
  }

  /** Returns for how long this member has waited for a Raft message from another one. */
  silentMillis(member: MemberId): number {
    return this.#transport.silentMillis(member);
  }

  header(): ResponseHeader {
    return {
      clusterId: this.clusterId,
      memberId: this.id,
      revision: this.store.revision,
      raftTerm: this.#raft.node.term,
    };
  }

  status(): MemberStatus {
    const { leader, term, lastIndex } = this.#raft.node.status();
    return {
      memberId: this.id,
      clusterId: this.clusterId,
      name: this.name,
      version: this.release,
      leader,
      raftTerm: term,
      raftIndex: lastIndex,
      raftAppliedIndex: this.applied,
      ...(this.isStalled && { isStalled: true }),
      revision: this.store.revision,
    };
  }

  // ── Writes and reads ────────────────────────────────────────────────────────────────────────────

  propose<R extends Request>(request: R, options: ProposeOptions = {}): Promise<Applied<R>> {
    return new Promise((resolve, reject) => {
      this.submit(request, options, { ok: resolve, failed: reject });
    });
  }

  submit<R extends Request>(request: R, options: ProposeOptions, done: Done<Applied<R>>): void {
    const rejection = this.#quota.check(request);
    if (rejection === undefined) this.#raft.submit(request, options, done);
    else void rejection.then((error) => done.failed(error));
  }

  linearizableRead(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.whenReadable({ ok: resolve, failed: reject });
    });
  }

  whenReadable(done: Done<void>): void {
    this.#raft.whenReadable(done);
  }

  read<T>(start: StoreRead<T>, done: Done<T>, call?: Cancellable): void {
    this.#state.reads.run(start, done, call);
  }

  watch(request: WatchRequest, events: WatchEvents): Watch {
    return this.#state.watches.open(request, events);
  }

  // ── Leases ──────────────────────────────────────────────────────────────────────────────────────

  leaseKeepAlive(id: LeaseId): Promise<number> {
    return this.#leases.keepAlive(id);
  }

  leaseTimeToLive(id: LeaseId): ReturnType<EtcdServer['leaseTimeToLive']> {
    return this.#leases.timeToLive(id);
  }

  newLeaseId(): LeaseId {
    return this.#leases.newId();
  }

  leaseExpiryMillis(id: LeaseId): number | undefined {
    return this.#leases.tracker.expiryMillis(id);
  }

  // ── Membership ──────────────────────────────────────────────────────────────────────────────────

  memberAdd(peerUrls: readonly string[], learner: boolean, user?: string): Promise<ClusterMember> {
    return this.#admin.reconfigurer.add(peerUrls, learner, user);
  }

  memberRemove(id: MemberId): Promise<void> {
    return this.#admin.reconfigurer.remove(id);
  }

  async memberUpdate(memberId: MemberId, peerUrls: readonly string[]): Promise<void> {
    await this.propose({ type: 'member-update', memberId, peerUrls });
  }

  memberPromote(id: MemberId): Promise<void> {
    return this.#admin.promote(id);
  }

  /** Starts an election at once, or a pre-vote if that is enabled. Returns false if the member may not campaign. */
  campaign(): boolean {
    const { node } = this.#raft;
    if (this.leading) return false;
    this.#raft.campaign();
    return node.role !== 'follower';
  }

  moveLeader(target: MemberId): Promise<void> {
    return this.#admin.moveLeader(target);
  }

  /**
   * Transfers leadership before a planned stop, as etcd does, which saves the cluster an election timeout.
   * Waits at most one election timeout, and resolves even if no voter takes over.
   */
  resign(): Promise<void> {
    return this.#admin.resign();
  }

  // ── Maintenance ─────────────────────────────────────────────────────────────────────────────────

  compacted(): Promise<void> {
    return this.#state.history.scrubbed();
  }

  hashKv(revision: number, call?: Cancellable): ReturnType<EtcdServer['hashKv']> {
    return this.metrics.time(this.metrics.hashSeconds, () => awaitRead(this, hashKvRead(revision), call));
  }

  view(): BackendView {
    return this.#state.view();
  }

  async defragment(): Promise<void> {
    this.metrics.defragmenting++;
    try {
      await this.metrics.time(this.metrics.defragSeconds, () =>
        defragmentBackend(this.#lifecycle, this.#state),
      );
      this.platform.faults.reach('backend.defragmented');
    } finally {
      this.metrics.defragmenting--;
    }
  }

  /** Removes compacted data from the member's files. @throws EtcdError */
  purge(): Promise<void> {
    return purgeCompactedData(this.#lifecycle, this, this.#state, this.#applier);
  }

  /** Throws if an invariant of Raft, the store or the log is violated. */
  checkInvariants(): void {
    this.#raft.node.checkInvariants();
    this.store.checkInvariants();
    const { learners } = this.#state.confState;
    assert(
      this.members().every(({ id, learner }) => learner === learners.includes(id)),
      'the membership and Raft must agree on the learners',
    );
    assert(this.applied >= this.#state.snapshotIndex, 'log must not be truncated past the applied index');
  }

  // ── Shutdown ────────────────────────────────────────────────────────────────────────────────────

  /** Stops the member. Pending requests fail with `etcdserver: server stopped`. Idempotent. */
  async stop(): Promise<void> {
    if (this.#lifecycle.stopped) return;
    this.#lifecycle.markStopped();
    this.#cancelWork('etcdserver: server stopped');
    await this.#transport.peers.stop();
    // Writes in progress finish first. No new ones start.
    await this.#raft.disk.idle();
    await this.#state.log.close();
    await this.#transport.snapshots.close();
    await this.#state.machine.backend.close();
  }

  #abort(reason: Error): void {
    this.#cancelWork(`etcdserver: server stopped: ${reason.message}`);
    void this.#transport.peers.stop();
  }

  /** Cancels timers and background work, fails pending requests, and closes watches with `reason`. */
  #cancelWork(reason: string): void {
    this.#raft.stopTicking();
    this.#autoCompactor?.stop();
    this.#transport.succession.stop();
    this.#corruption.stop();
    this.#raft.proposals.failAll(stoppedError);
    this.#raft.reads.failAll(stoppedError);
    this.#transport.requests.failAll(stoppedError);
    this.#admin.confChanges.failAll(stoppedError);
    this.#leases.tracker.stop();
    this.#state.history.stop();
    this.#state.reads.stop();
    this.#applier.stop();
    this.#raft.disk.close();
    this.#state.watches.close(reason);
  }
}
