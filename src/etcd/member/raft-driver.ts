import { defineLimit } from '../../base/limits.ts';
import { inMicrotask } from '../../base/microtask.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Message, MsgStorageAppend, MsgStorageApply } from '../../raft/messages.ts';
import { RawNode } from '../../raft/raw-node.ts';
import type { Ready } from '../../raft/ready.ts';
import { noMember, type Entry, type MemberId, type Snapshot } from '../../raft/types.ts';
import {
  noLeaderError,
  requestTooLargeError,
  stoppedError,
  timeoutError,
  tooManyRequestsError,
} from '../errors.ts';
import { bufferedBytesMax } from '../peer/peers.ts';
import { DiskQueue } from '../storage/disk-queue.ts';
import type { MemberContext } from './context.ts';
import { DiskProgress } from './disk-progress.ts';
import { ExactClock, exactTimingOf } from './exact-clock.ts';
import type { Done, ProposeOptions } from './etcd-server.ts';
import { type IsUnaffected, LinearizableReads } from './linearizable-reads.ts';
import type { LocalState } from './local-state.ts';
import { roundTicksMaxOf } from './options.ts';
import { ProposalBatcher } from './proposal-batcher.ts';
import { checkUserName, encodeProposal, incarnationMax } from './proposal-codec.ts';
import { Proposals, type ProposeBatch } from './proposals.ts';
import type { Applied, Request } from './request.ts';

/** A leader drops proposals while its uncommitted entries exceed this size. */
const uncommittedBytesMax = defineLimit('etcd.uncommitted-bytes', 1024 * 1024 * 1024, [16_384, 262_144]);
/** Beyond this many pending writes, a stalled member drops the responses that would only queue behind them. */
const stalledWritesMax = 1024;

/** Carries out the effects of Raft's Readys, apart from writing the log. */
export interface ReadyHandler {
  send(message: Message): void;
  /** Applies entries after all earlier ones, and then calls `done`, which is usually at once. */
  apply(entries: readonly Entry[], done: () => void): void;
  /** Replaces the log and the state with a leader's snapshot. */
  install(snapshot: Snapshot, ready: Ready): Promise<void>;
  lostLeadership(): void;
  foundLeader(): void;
}

/**
 * Runs the Raft node (etcd's raftNode): ticks it, feeds it proposals and ReadIndex requests, and processes
 * its Readys.
 */
export class RaftDriver {
  readonly node: RawNode;
  readonly disk: DiskQueue;
  readonly progress: DiskProgress;
  readonly proposals: Proposals;
  readonly reads: LinearizableReads;
  /** Tags this process's proposals, so that an entry from before a restart cannot complete a new request. */
  readonly incarnation: number;
  /** A prefix for request IDs that is unique to this member and incarnation. */
  readonly idPrefix: string;
  readonly #context: MemberContext;
  readonly #state: LocalState;
  readonly #handler: ReadyHandler;
  readonly #batcher: ProposalBatcher;
  readonly #exactClock: ExactClock | undefined;
  #nextSequence = 0;
  #driveQueued = false;
  #wasLeading = false;
  #observedTerm: number | undefined;
  #tick: Timer | undefined;

  constructor(context: MemberContext, state: LocalState, handler: ReadyHandler) {
    const { platform, id, options, metrics, lifecycle } = context;
    this.#context = context;
    this.#state = state;
    this.#handler = handler;
    this.node = createNode(context, state, () => this.progress.isStalled);
    this.#exactClock =
      options.electionTicksMax === undefined
        ? undefined
        : new ExactClock(platform.clock, this.node, options.tickMillis, () => this.drive());
    this.progress = new DiskProgress(context, this.node);
    const nonce = platform.random.bytes(6);
    this.incarnation = nonce.reduce((value, byte) => value * 256 + byte, 0) % incarnationMax;
    this.idPrefix = `${id}-${nonce.toHex()}`;
    this.proposals = new Proposals(platform.clock, options.requestTimeoutMillis, metrics.proposalsFailed);
    this.#batcher = new ProposalBatcher(platform.clock, () => this.drive());
    this.disk = new DiskQueue({
      log: state.log,
      install: (snapshot, ready) => handler.install(snapshot, ready),
      written: (ready, append) => this.#onWritten(ready, append),
      failed: (error) => lifecycle.fail(error),
    });
    this.reads = new LinearizableReads({
      clock: platform.clock,
      timeoutMillis: options.requestTimeoutMillis,
      contextPrefix: this.idPrefix,
      applied: state.appliedIndex,
      metrics,
      readIndex: (readContext) => {
        this.node.readIndex(readContext);
      },
    });
  }

  get leading(): boolean {
    return this.node.role === 'leader';
  }

  /** Returns the current leader. @throws EtcdError if none is known */
  requireLeader(): MemberId {
    const { leader } = this.node;
    if (leader === noMember) throw noLeaderError();
    return leader;
  }

  start(): void {
    this.#scheduleTick();
    // A sole voter need not wait for an election timeout.
    const { voters } = this.#state.confState;
    if (voters.length === 1 && voters[0] === this.#context.id) this.node.campaign();
    this.drive();
  }

  stopTicking(): void {
    this.#tick?.cancel();
    this.#exactClock?.stop();
  }

  /** Passes a peer's message to Raft. The caller drives it. */
  step(message: Message): void {
    this.#exactClock?.advance();
    this.node.step(message);
  }

  /** Acts as if the election timeout had just expired. */
  campaign(): void {
    this.#exactClock?.advance();
    this.node.campaign();
    this.drive();
  }

  transferLeader(transferee: MemberId): void {
    this.#exactClock?.advance();
    this.node.transferLeader(transferee);
    this.drive();
  }

  /** Queues a proposal. Calls `done` once it has been applied locally or has failed. */
  submit<R extends Request>(
    request: R,
    { auth, encoded, format, onlyInTerm }: ProposeOptions,
    done: Done<Applied<R>>,
  ): void {
    const { platform, options, lifecycle } = this.#context;
    if (lifecycle.stopped) {
      done.failed(stoppedError());
      return;
    }
    if (platform.faults.rare('proposal.refused')) {
      done.failed(tooManyRequestsError());
      return;
    }
    const invalidUser = auth && checkUserName(auth.username);
    if (invalidUser !== undefined) {
      done.failed(invalidUser);
      return;
    }
    const sequence = this.#nextSequence++;
    const bytes = encodeProposal(this.incarnation, sequence, request, auth, encoded);
    if (bytes.length > options.requestBytesMax) {
      done.failed(requestTooLargeError());
      return;
    }
    this.proposals.add(sequence, bytes, done as Done<Applied>, format, onlyInTerm);
    this.queueDrive();
  }

  /** Queues a linearizable read. Calls `done` once the local state is recent enough to serve it. */
  whenReadable(done: Done<void>, isUnaffected?: IsUnaffected): void {
    if (this.#context.lifecycle.stopped) {
      done.failed(stoppedError());
      return;
    }
    this.reads.wait(done, isUnaffected);
    this.queueDrive();
  }

  /**
   * Wraps a call into Raft that is made during a client request. Request handlers contain exceptions, but
   * after one in Raft the member's state cannot be trusted, so the member stops. All other calls into Raft
   * run outside requests, where an exception is already fatal.
   */
  stopIfThrows<T>(run: () => T): T {
    try {
      return run();
    } catch (error) {
      this.#context.lifecycle.fail(
        new Error(`unexpected exception in Raft: ${String(error)}`, { cause: error }),
      );
      throw error;
    }
  }

  /**
   * Schedules `drive` in a microtask, so that all input that arrives until then is processed as one batch.
   */
  queueDrive(): void {
    if (this.#driveQueued) return;
    this.#driveQueued = true;
    inMicrotask(this.#runQueuedDrive);
  }

  /**
   * Processes Readys until Raft has none. The next Ready does not wait for the disk, because a completed
   * write is reported back to Raft as a message.
   */
  drive(): void {
    const { lifecycle } = this.#context;
    if (lifecycle.stopped) return;
    this.#flushRequests();
    while (!lifecycle.stopped && this.node.hasReady()) {
      this.#handle(this.node.ready());
      this.#flushRequests();
    }
    if (!lifecycle.stopped) this.#exactClock?.arm();
  }

  readonly #runQueuedDrive = (): void => {
    this.#driveQueued = false;
    this.drive();
  };

  #scheduleTick(): void {
    const { platform, options, metrics } = this.#context;
    const { clock } = platform;
    const dueMillis = clock.monotonicMillis() + options.tickMillis;
    this.#tick = clock.setTimer(options.tickMillis, () => {
      // As in etcd, a heartbeat that is sent a whole interval late counts as failed.
      const lateMillis = clock.monotonicMillis() - dueMillis;
      if (this.leading && lateMillis > options.tickMillis) metrics.heartbeatSendFailures.add();
      if (this.#exactClock === undefined) this.node.tick();
      else this.#exactClock.advance();
      this.progress.tick();
      this.#state.views.tick();
      for (const probe of this.progress.probes()) this.#handler.send(probe);
      if (this.progress.isStalled) this.#giveWay();
      if (this.leading && platform.faults.rare('leader.transfer')) this.#transferToRandomVoter();
      this.#scheduleTick();
      this.drive();
    });
  }

  /** Hands over leadership, and fails requests so that clients move. Once per tick keeps retries from spinning. */
  #giveWay(): void {
    const successor = this.progress.successor();
    if (successor !== undefined) this.node.transferLeader(successor);
    this.proposals.failAll(timeoutError);
    this.reads.failAll(timeoutError);
  }

  /** Injects a fault: the cluster must tolerate a leadership transfer to any voter. */
  #transferToRandomVoter(): void {
    const { platform, id } = this.#context;
    const others = this.#state.confState.voters.filter((voter) => voter !== id);
    if (others.length > 0) this.node.transferLeader(others[platform.random.integer(others.length)]!);
  }

  #handle(ready: Ready): void {
    const { id, options } = this.#context;
    if (this.leading && ready.entries.length > 0) options.observer?.appended?.(id, ready.entries);
    for (const message of ready.messagesBeforeSync) this.#handler.send(message);
    const { role, term, leader } = this.node;
    // A candidate that campaigns again changes only its term.
    if (ready.softState !== undefined || term !== (this.#observedTerm ?? term))
      options.observer?.roleChanged(id, role, term, leader);
    this.#observedTerm = term;
    if (ready.softState !== undefined) this.#onRoleChanged();
    this.#context.platform.faults.reach('ready.before-write');
    if (ready.append !== undefined) this.#write(ready, ready.append);
    if (ready.apply !== undefined) this.#apply(ready.apply);
    for (const state of ready.readStates) this.reads.confirmed(state);
  }

  #write(ready: Ready, append: MsgStorageAppend): void {
    const { isStalled, logWrites } = this.progress;
    const hasData = ready.mustSync || ready.hardState !== undefined;
    if (isStalled && !hasData && logWrites.started - logWrites.finished >= stalledWritesMax) return;
    logWrites.started++;
    this.disk.write(ready, append);
  }

  /** Delivers the messages that had to wait until the Ready's write was durable. */
  #onWritten(ready: Ready, { responses }: MsgStorageAppend): void {
    const { platform, id, options } = this.#context;
    this.progress.logWrites.finished++;
    platform.faults.reach('ready.written');
    options.observer?.saved(id, ready);
    for (const response of responses) {
      if (response.to === id) this.node.step(response);
      else this.#handler.send(response as Message);
    }
    this.queueDrive();
  }

  /**
   * Applies entries, and acknowledges them to Raft once the backend has drained, which gives backpressure.
   */
  #apply({ entries, responses }: MsgStorageApply): void {
    this.#handler.apply(entries, () => {
      this.progress.backendWrites.started++;
      void this.#state.machine.backend.drained().then(() => {
        this.progress.backendWrites.finished++;
        if (this.#context.lifecycle.stopped) return;
        for (const response of responses) this.node.step(response);
        this.queueDrive();
      });
    });
  }

  /** Passes queued proposals and reads to Raft. */
  #flushRequests(): void {
    if (this.#context.lifecycle.stopped) return;
    // The others would commit a stalled member's writes, so its server would keep its Leases without using them.
    if (this.progress.isStalled) return;
    if (this.proposals.waitingCount > 0) this.#flushProposals();
    this.reads.startRound();
  }

  #flushProposals(): void {
    const { size, waitingCount } = this.proposals;
    const decision = this.#batcher.decide(waitingCount, size - waitingCount);
    if (decision === 'later') return;
    const batchBytesMax = decision === 'together' ? this.#context.options.appendBytesMax : 0;
    this.proposals.flush(this.node.term, batchBytesMax, this.#batchProposer());
  }

  /** Returns the function that proposes the batches of one flush. Fault points may end the flush early. */
  #batchProposer(): ProposeBatch {
    const { faults } = this.#context.platform;
    let flushEnded: boolean | undefined;
    return (batch) => {
      flushEnded ??= faults.rare('proposal.dropped');
      if (flushEnded) return 'dropped';
      const outcome = this.node.proposeAll(batch);
      faults.reach('proposal.handed-over');
      flushEnded = faults.rare('proposal.one-at-a-time');
      return outcome;
    };
  }

  #onRoleChanged(): void {
    const { platform } = this.#context;
    const { role, term, leader } = this.node;
    platform.logger.info('raft role', { role, term, leader });
    const leading = role === 'leader';
    if (leading) platform.faults.reach('raft.elected');
    if (this.#wasLeading && !leading) this.#handler.lostLeadership();
    this.#wasLeading = leading;
    if (leader !== noMember) this.#handler.foundLeader();
    // The ReadIndex request in flight was sent to another leader, or to none.
    this.reads.abandonRound();
  }
}

function createNode(
  { platform, id, options }: MemberContext,
  state: LocalState,
  avoidsLeadership: () => boolean,
): RawNode {
  const { observer } = options;
  const traced = observer?.traced;
  const roundTicksMax = options.checkQuorum ? roundTicksMaxOf(options) : Infinity;
  return new RawNode({
    id,
    electionTicks: options.electionTicks,
    heartbeatTicks: 1,
    roundTicksMax,
    ...exactTimingOf(options, roundTicksMax),
    preVote: options.preVote,
    keepsElectionTimer: !options.preVote,
    checkQuorum: options.checkQuorum,
    readOnly: options.leaseReads ? 'lease-based' : 'safe',
    avoidsLeadership,
    asyncStorageWrites: true,
    maxSizePerMessageBytes: options.appendBytesMax,
    inflightMessagesMax: options.inflightAppendsMax,
    // The window must fit in the link's buffer. After a dropped message the leader sends the whole window again,
    // so a larger one keeps a slow link full of duplicates.
    inflightBytesMax: Math.max(options.appendBytesMax, bufferedBytesMax.value / 2),
    uncommittedBytesMax: uncommittedBytesMax.value,
    storage: state.log.storage,
    applied: state.appliedIndex,
    randomInteger: (bound) => platform.random.integer(bound),
    ...(traced === undefined
      ? {}
      : { traceSpec: (traceState, event) => traced.call(observer, traceState, event) }),
  });
}
