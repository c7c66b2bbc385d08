import { assert } from '../../base/assert.ts';
import { ok, type Result } from '../../base/result.ts';
import { discardedKvs } from '../../mvcc/kv-format.ts';
import { costs, type Sliced } from '../../mvcc/slices.ts';
import type { KvList } from '../../mvcc/types.ts';
import type { Timer } from '../../platform/clock.ts';
import { decodeConfChange } from '../../raft/conf-change.ts';
import type { Ready } from '../../raft/ready.ts';
import type { Entry, Snapshot } from '../../raft/types.ts';
import { type EtcdError, fromMembershipError } from '../errors.ts';
import type { ConfChanges } from '../membership/conf-changes.ts';
import { MemberRemovedError } from '../storage/data-directory.ts';
import { apply } from './applier.ts';
import type { MemberContext } from './context.ts';
import type { CorruptionCheck } from './corruption-check.ts';
import type { LeaseTracker } from './lease-tracker.ts';
import { loadState } from './load-state.ts';
import type { LocalState } from './local-state.ts';
import type { Quota } from './quota.ts';
import { logBytesMaxOf, truncationBytesOf } from './options.ts';
import { decodeProposal } from './proposal-codec.ts';
import type { RaftDriver } from './raft-driver.ts';
import type { Applied, Request } from './request.ts';
import { SlicePacer } from './slice-pacer.ts';
import { applyInSlices, needsSlices } from './sliced-applier.ts';
import type { Transport } from './transport.ts';
import type { VersionMonitor } from './version-monitor.ts';

/** The parts of a member that applying an entry or a snapshot affects. */
export interface LogApplierParts {
  readonly state: LocalState;
  readonly raft: RaftDriver;
  readonly transport: Transport;
  readonly leases: LeaseTracker;
  readonly confChanges: ConfChanges;
  readonly version: VersionMonitor;
  readonly corruption: CorruptionCheck;
  readonly quota: Quota;
}

/**
 * Advances the state machine with committed entries and leaders' snapshots, and truncates the log behind it.
 * applier.ts has the deterministic effect of each request. This class adds the effects that are local to one
 * member, such as completing a client's call, tracking a lease or connecting to a new peer.
 */
export class LogApplier {
  readonly #context: MemberContext;
  readonly #parts: LogApplierParts;
  /** The size of the entries that were applied since the log was last truncated. */
  #appliedBytes = 0;
  /** All batches share its slices, so that a backlog of small entries also pauses. */
  readonly #pacer = new SlicePacer();
  /** The batches that are not fully applied, oldest first. Raft limits their size (committedBytesMax). */
  readonly #batches: { readonly operation: Sliced<void>; readonly done: () => void }[] = [];
  #nextSlice: Timer | undefined;
  /** Set while a snapshot waits for the batches before it. */
  #idle: PromiseWithResolvers<void> | undefined;
  /** The last applied entry, if the backend has not been committed since. */
  #uncommitted: Entry | undefined;

  constructor(context: MemberContext, parts: LogApplierParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Applies a non-empty batch of committed entries after all earlier batches, and then calls `done`. That is
   * at once, unless the slice is used up.
   */
  applyEntries(entries: readonly Entry[], done: () => void): void {
    this.#batches.push({ operation: this.#applyBatch(entries), done });
    if (this.#batches.length > 1) return;
    this.#context.metrics.beginApplying();
    this.#runSlice();
  }

  /** Abandons the unapplied entries. A paused write was never committed, so a restart applies it again. */
  stop(): void {
    this.#nextSlice?.cancel();
    this.#idle?.resolve();
  }

  #runSlice(): void {
    const { platform, lifecycle } = this.#context;
    this.#parts.state.watches.startSlice();
    for (let batch = this.#batches[0]; batch !== undefined; batch = this.#batches[0]) {
      if (batch.operation.next().done !== true) {
        if (lifecycle.stopped) return;
        this.#parts.raft.reads.serveUnaffected();
        this.#nextSlice = platform.clock.setTimer(this.#pacer.pauseMillis, () => {
          this.#pacer.startSlice();
          this.#runSlice();
          this.#parts.raft.queueDrive();
        });
        return;
      }
      this.#batches.shift();
      batch.done();
    }
    this.#idle?.resolve();
    this.#idle = undefined;
  }

  /** The backend is committed at the end of the batch and before every pause, but never inside an entry. */
  *#applyBatch(entries: readonly Entry[]): Sliced<void> {
    const { platform, id, options } = this.#context;
    const { state, raft } = this.#parts;
    const { budget } = this.#pacer;
    for (const entry of entries) {
      if (budget.isSpent || state.watches.isSliceFull) {
        this.#commit();
        yield;
      }
      budget.spend(costs.change + entry.data.length * costs.byte);
      if (entry.type === 'conf-change') this.#applyConfChange(entry);
      else if (entry.data.length === 0) this.#applyTermStart(entry);
      else {
        const proposal = decodeProposal(entry.data);
        const { incarnation, sequence, auth, request } = proposal;
        if (request.type === 'member-attributes') this.#beginHistory(incarnation);
        if (needsSlices(state.machine, request)) {
          // If this entry pauses, views of the backend must have everything before it.
          this.#commit();
          this.#pacer.injectTinySlices(platform.faults);
          const own = incarnation === raft.incarnation ? raft.proposals.beginApplying(sequence) : undefined;
          this.#applied(
            proposal,
            yield* applyInSlices(state.machine, request, auth, entry, own ?? discardedKvs, budget),
          );
        } else {
          const authWork = state.machine.auth.workUnits;
          this.#applied(proposal, apply(state.machine, request, auth, entry));
          budget.spend(state.machine.auth.workUnits - authWork);
        }
      }
      state.machine.advance(entry, state.confState);
      this.#uncommitted = entry;
      this.#appliedBytes += entry.data.length;
      options.observer?.applied(id, entry, state.machine, state.confState);
    }
    this.#commit();
  }

  /** Gives the history its ID, if the publication that is about to be applied is the cluster's first. */
  #beginHistory(nonce: number): void {
    const { state, transport } = this.#parts;
    const { membership, history } = state.machine;
    const isFirst = membership
      .members()
      .every(({ started, clientUrls }) => !started && clientUrls.length === 0);
    if (!isFirst || history.id !== undefined) return;
    history.begin(nonce);
    transport.peers.closeOtherHistories();
  }

  /** Commits the entries that were applied since the last commit, and releases what waited for them. */
  #commit(): void {
    const last = this.#uncommitted;
    if (last === undefined) return;
    this.#uncommitted = undefined;
    const { platform, options } = this.#context;
    const { state, raft } = this.#parts;
    const { faults } = platform;
    faults.reach('apply.before-commit');
    state.machine.commit();
    faults.reach('apply.after-commit');
    raft.proposals.termApplied(last.term);
    raft.reads.applied(last.index);
    state.watches.progress();
    const sinceSnapshot = state.appliedIndex - state.snapshotIndex;
    const isLarge = this.#appliedBytes >= truncationBytesOf(options, state.confState);
    if (sinceSnapshot >= options.snapshotEntries || isLarge || faults.rare('log.truncate-early'))
      this.#startTruncation((index) => this.#parts.transport.retention.entriesKept(index));
  }

  /** Replaces the log and the state with a leader's snapshot. */
  async installSnapshot(snapshot: Snapshot, ready: Ready): Promise<void> {
    const { platform, id, options, lifecycle } = this.#context;
    const { state, raft, transport, version } = this.#parts;
    const { metadata } = snapshot;
    if (this.#batches.length > 0 && !lifecycle.stopped) {
      await (this.#idle ??= Promise.withResolvers()).promise;
      if (lifecycle.stopped) return;
    }
    assert(metadata.index > state.appliedIndex, 'snapshot must be ahead of the applied index');
    // The old state serves reads while the new one is loaded.
    const loading = loadState(
      platform.clock,
      transport.snapshots.take(metadata.index),
      options.memoryQuotaBytes,
    );
    const machine = loading instanceof Promise ? await loading : loading;
    await state.closeForReplacement();
    platform.faults.reach('snapshot.install.before-log');
    await state.log.install(metadata, ready.hardState);
    if (ready.entries.length > 0) await state.log.append(ready.entries, undefined, true);
    if (lifecycle.stopped) return;
    platform.faults.reach('snapshot.installed');
    state.replace(machine, metadata);
    transport.updatePeers();
    transport.peers.closeOtherHistories();
    transport.succession.poll();
    version.checkRelease();
    options.observer?.installed(id, snapshot, state.machine);
    raft.reads.applied(metadata.index);
  }

  /**
   * Drops all but `entriesKept` applied entries, even those that a recovering member needs. Does nothing while a
   * truncation or the installation of a snapshot is in progress.
   */
  async truncateLog(entriesKept: number): Promise<void> {
    const { log, confState } = this.#parts.state;
    const bytesMax = logBytesMaxOf(this.#context.options, confState);
    this.#startTruncation((index) => log.countFitting(index, entriesKept, bytesMax));
    await this.#parts.raft.disk.idle();
  }

  /** Carries out the local effects of a proposal that was just applied. */
  #applied(
    { incarnation, sequence, request }: ReturnType<typeof decodeProposal>,
    result: Result<Applied<Request, KvList>, EtcdError>,
  ): void {
    const { platform, metrics } = this.#context;
    const { state, raft, leases } = this.#parts;
    metrics.applied(request.type, result.ok);
    if (result.ok) this.#afterSuccess(request);
    // The lease survives the revocation if the caller may not write its keys.
    if (request.type === 'lease-revoke' && state.machine.store.lease(request.id) === undefined) {
      leases.revoked(request.id);
      if (result.ok) metrics.leasesRevoked.add();
    }
    if (incarnation !== raft.incarnation) return;
    platform.faults.reach('proposal.before-answer');
    raft.proposals.applied(sequence, result);
  }

  #afterSuccess(request: Request): void {
    const { metrics } = this.#context;
    const { transport, leases, version, quota } = this.#parts;
    quota.applied(request);
    switch (request.type) {
      case 'lease-grant':
        leases.granted(request.id, request.ttlSeconds);
        metrics.leasesGranted.add();
        metrics.leaseTtlSeconds.observe(request.ttlSeconds);
        break;
      case 'compact':
        this.#startScrub();
        break;
      case 'member-update':
        transport.updatePeers();
        break;
      case 'cluster-version':
        version.checkRelease();
        break;
      case 'downgrade':
        version.reconcile();
        break;
      default:
    }
  }

  #startScrub(): void {
    const { platform, metrics } = this.#context;
    const { history } = this.#parts.state;
    history.scrub();
    metrics.lastCompactionSeconds = Math.floor(platform.clock.wallMillis() / 1000);
    void metrics.time(metrics.compactionMillis, () => history.scrubbed(), 1);
  }

  /**
   * Handles the empty entry that starts a term. Its leader has now applied everything that earlier leaders
   * committed, so it takes up the leader's duties.
   */
  #applyTermStart(entry: Entry): void {
    const { tickMillis, electionTicks } = this.#context.options;
    const { state, raft, leases, corruption, version } = this.#parts;
    if (!raft.leading || raft.node.term !== entry.term) return;
    leases.promote(state.machine.store, tickMillis * electionTicks);
    corruption.start();
    version.reconcile();
  }

  /**
   * Applies a membership change. Every member skips a change that has become invalid since it was proposed.
   */
  #applyConfChange(entry: Entry): void {
    const { platform, id, options, lifecycle } = this.#context;
    const { state, raft, transport, confChanges, version } = this.#parts;
    const change = decodeConfChange(entry.data);
    const { membership } = state.machine;
    const checked = change.context === undefined ? ok(undefined) : membership.check(change);
    if (!checked.ok) {
      confChanges.applied(change, fromMembershipError(checked.error));
      return;
    }
    state.confState = raft.node.applyConfChange(change);
    platform.faults.reach('apply.conf-change');
    membership.apply(change);
    transport.updatePeers();
    confChanges.applied(change);
    version.reconcile();
    if (change.type === 'remove' && change.member === id) {
      // Waits one tick, so that the response to the removal is sent first.
      platform.clock.setTimer(options.tickMillis, () =>
        lifecycle.fail(new MemberRemovedError('this member was removed from the cluster')),
      );
    }
  }

  /** Flushes the backend, then drops the applied entries, apart from those retained for slow followers. */
  #startTruncation(entriesKept: (appliedIndex: number) => number): void {
    const { lifecycle } = this.#context;
    const { state, raft } = this.#parts;
    const { disk } = raft;
    if (disk.truncating) return;
    const { machine } = state;
    const { applied } = machine;
    state.snapshotIndex = applied.index;
    this.#appliedBytes = 0;
    disk.truncate(async () => {
      await machine.backend.flush();
      // A leader's snapshot may have replaced the state during the flush, or be about to.
      if (lifecycle.stopped || state.machine !== machine || disk.installing) return;
      await state.log.compact(applied, entriesKept(applied.index));
    });
  }
}
