import { must } from '../../base/assert.ts';
import type { CrashPoint } from '../../platform/fault-points.ts';
import type { Message } from '../../raft/messages.ts';
import { bootstrapIndex } from '../../raft/storage.ts';
import { noMember, type MemberId } from '../../raft/types.ts';
import { addressOf, peerOf } from '../membership/cluster.ts';
import { isOutdatedChange } from '../membership/conf-changes.ts';
import { startedBeforeError } from '../membership/joining.ts';
import { EmptyLogGuard, withPendingPublications } from '../membership/lost-data.ts';
import type { ClusterMember } from '../membership/membership.ts';
import { MovedPeers } from '../membership/moved-peers.ts';
import { PeerDiscovery } from '../membership/peer-discovery.ts';
import { removalErrorOf } from '../membership/replaced-clusters.ts';
import { Peers } from '../peer/peers.ts';
import type { MembersResponse, Peer, PeerMessage } from '../peer/protocol.ts';
import { PeerRequests, type PeerRequestsOptions } from '../peer/requests.ts';
import { Snapshots } from '../peer/snapshots.ts';
import { LostDataError } from '../storage/data-directory.ts';
import type { StartupState } from './bootstrap.ts';
import type { MemberContext } from './context.ts';
import type { LocalState } from './local-state.ts';
import { LogRetention } from './log-retention.ts';
import type { RaftDriver } from './raft-driver.ts';
import { SuccessionWatch } from './succession-watch.ts';

export interface TransportHandler {
  /** Serves the requests of other members. */
  readonly requests: PeerRequestsOptions['handlers'];
  /** Called when a peer has completed its handshake, which includes its release. */
  readonly peerConnected: () => void;
  /** Changes a member's peer URL in the membership. Rejects with an EtcdError. */
  readonly updatePeerUrl: (member: MemberId, peerUrl: string) => Promise<void>;
}

/**
 * Connects the Raft node to the other members. Carries Raft messages, snapshots and peer requests, and stops
 * the member if its peers' messages prove that it has lost data.
 */
export class Transport {
  readonly peers: Peers;
  readonly requests: PeerRequests;
  readonly snapshots: Snapshots;
  readonly retention: LogRetention;
  readonly succession: SuccessionWatch;
  readonly #context: MemberContext;
  readonly #state: LocalState;
  readonly #raft: RaftDriver;
  readonly #bootstrappedAlone: boolean;
  readonly #discovery: PeerDiscovery;
  readonly #moved: MovedPeers;
  /** When the last Raft message arrived from each member, and from a leader, on the monotonic clock. */
  readonly #receivedAtMillis = new Map<MemberId, number>();
  #followedAtMillis: number;
  readonly #emptyLogGuard: EmptyLogGuard;

  constructor(
    context: MemberContext,
    state: LocalState,
    raft: RaftDriver,
    startup: StartupState,
    handler: TransportHandler,
  ) {
    const { platform, options } = context;
    this.#context = context;
    this.#state = state;
    this.#raft = raft;
    this.#bootstrappedAlone = startup.identity.bootstrappedAlone === true;
    this.#discovery = this.#createDiscovery(startup.initialPeers);
    this.#followedAtMillis = this.#context.platform.clock.monotonicMillis();
    this.#moved = this.#createMovedPeers(handler);
    this.#emptyLogGuard = this.#createEmptyLogGuard();
    this.succession = new SuccessionWatch(context, state, () => raft.node.lastIndex);
    this.peers = this.#createPeers(handler);
    this.requests = new PeerRequests({
      clock: platform.clock,
      logger: platform.logger,
      timeoutMillis: options.requestTimeoutMillis,
      idPrefix: raft.idPrefix,
      send: (to, message) => this.peers.send(to, message),
      handlers: handler.requests,
    });
    this.retention = new LogRetention(context, state, raft);
    this.snapshots = this.#createSnapshots();
  }

  /** Connects to the current members and disconnects from all others. */
  updatePeers(): void {
    const peers = new Map<MemberId, Peer>();
    for (const member of this.#discovery.members()) {
      const peer = peerOf(this.#moved.withCurrentUrl(member));
      if (peer !== undefined) peers.set(member.id, peer);
      else {
        const urls = member.peerUrls.join(' ');
        this.#context.platform.logger.warn('member has no usable peer URL', { member: member.id, urls });
      }
    }
    this.peers.setMembers(peers);
    for (const member of this.#receivedAtMillis.keys())
      if (!peers.has(member)) this.#receivedAtMillis.delete(member);
    this.#moved.reconcile();
  }

  /** Announces this member at the configured hints, and logs whom it waits for, until it has reached a quorum. */
  announce(): void {
    const isNeeded = (): boolean => this.#raft.node.leader === noMember;
    for (const hint of this.#context.options.peerHints) void this.peers.announceTo(hint, isNeeded);
    if (!this.#context.options.startsWithMajority) void this.#emptyLogGuard.reportWait();
  }

  send(message: Message): void {
    const { platform, id, options } = this.#context;
    const { faults } = platform;
    options.observer?.sent?.(id, message);
    faults.reach('peers.before-send');
    if (options.isLost?.(message) === true) return;
    if (message.type === 'MsgSnap') void this.snapshots.send(message);
    else if (faults.rare('peers.drop')) this.#raft.node.reportUnreachable(message.to);
    else {
      const envelope = { type: 'raft', message, disk: this.#raft.progress.report } as const;
      this.peers.send(message.to, envelope);
      // Raft tolerates lost and duplicated messages, except that a duplicated proposal is applied twice.
      if (message.type !== 'MsgProp' && faults.rare('peers.twice')) this.peers.send(message.to, envelope);
    }
    faults.reach('peers.after-send');
    const point = pointAfter(message);
    if (point !== undefined) faults.reach(point);
  }

  /**
   * Returns since when a member has been working, or undefined if it is not. A member works if it is linked to this
   * one and is not stalled. Membership changes, leadership transfers, snapshots and status all use this definition.
   */
  workingSinceMillis(member: MemberId): number | undefined {
    const { progress } = this.#raft;
    if (member === this.#context.id) return progress.isStalled ? undefined : -Infinity;
    return progress.isPeerStalled(member) ? undefined : this.peers.connectedSinceMillis(member);
  }

  isWorking(member: MemberId): boolean {
    return this.workingSinceMillis(member) !== undefined;
  }

  /** The time as a follower does not count, because followers send each other nothing. */
  silentMillis(member: MemberId): number {
    const sinceMillis = Math.max(this.#receivedAtMillis.get(member) ?? -Infinity, this.#followedAtMillis);
    return this.#context.platform.clock.monotonicMillis() - sinceMillis;
  }

  #receive(from: MemberId, envelope: PeerMessage): void {
    this.#context.platform.faults.reach('peers.received');
    if (envelope.type !== 'raft') {
      this.requests.receive(from, envelope);
      return;
    }
    const { message } = envelope;
    if (message.to !== this.#context.id || message.from !== from) return;
    if (!this.#emptyLogGuard.admits(message)) return;
    const { node } = this.#raft;
    const { lastIndex, term } = node;
    // A heartbeat's commit index never exceeds what this member has acknowledged to that leader.
    if (message.type === 'MsgHeartbeat' && message.term >= term && message.commit > lastIndex) {
      this.#stopOnLostData(
        `it acknowledged entry ${message.commit} to the leader, but its log ends at ${lastIndex}`,
      );
      return;
    }
    if (message.type === 'MsgProp' && isOutdatedChange(message, this.#state.machine.membership)) return;
    this.#raft.step(message);
    const nowMillis = this.#context.platform.clock.monotonicMillis();
    this.#receivedAtMillis.set(from, nowMillis);
    this.#raft.progress.received(message, envelope.disk);
    if (from === node.leader) this.#followedAtMillis = nowMillis;
    this.#raft.queueDrive();
  }

  /** Handles a peer that has this cluster's ID but is not among the known members. */
  #onUnknownPeer(peer: MemberId, url: string | undefined): void {
    // An agent of `drydock server` can connect too, and must not choose whom this member trusts.
    const isTrusted = this.#context.options.peerGroup === undefined;
    const address = isTrusted && url !== undefined ? addressOf(url) : undefined;
    if (address !== undefined) {
      this.#emptyLogGuard.queryUnknown(peer, address);
      this.succession.discover(address);
    }
    const [only, ...others] = this.#state.machine.membership.members();
    // No member can be added without the only voter, so the peer is from a history that this member has lost.
    // Where peers must present a member's certificate, an unknown one proves nothing.
    const knowsAllMembers =
      this.#raft.leading && others.length === 0 && this.#state.appliedIndex === this.#raft.node.lastIndex;
    // A forced member has lost no data, but may lack the addition of that peer.
    const isOriginal = this.#bootstrappedAlone && !this.succession.isSuccessor;
    if (isOriginal && knowsAllMembers && only?.user === undefined) {
      this.#stopOnLostData(`member ${peer} belongs to this cluster, but the log has no record of it`);
    } else this.#discovery.lookUp(peer);
  }

  #stopOnLostData(evidence: string): void {
    const { id, options, lifecycle } = this.#context;
    lifecycle.fail(new LostDataError(options.dataDirectory, { memberId: id, name: options.name }, evidence));
  }

  #peer(id: MemberId): Peer | undefined {
    const member = this.#discovery.members().find((one) => one.id === id);
    return member && peerOf(this.#moved.withCurrentUrl(member));
  }

  #describe(): MembersResponse {
    const { machine, log, appliedIndex } = this.#state;
    const { origin } = machine.history;
    const { claim } = this.succession;
    const unapplied = log.entries(appliedIndex + 1);
    const last = log.lost ?? unapplied.at(-1) ?? machine.applied;
    return {
      type: 'cluster',
      clusterId: this.#context.clusterId,
      members: withPendingPublications(machine.membership.members(), unapplied),
      ...(origin !== undefined && { origin }),
      ...(claim && { claim }),
      log: { term: this.#raft.node.term, lastTerm: last.term, lastIndex: last.index },
    };
  }

  #createDiscovery(initial: readonly ClusterMember[]): PeerDiscovery {
    const { platform, clusterId, lifecycle } = this.#context;
    return new PeerDiscovery({
      platform,
      clusterId,
      initial,
      known: () => this.#state.machine.membership.members(),
      isRemoved: (member) => this.#state.machine.membership.isRemoved(member),
      changed: () => {
        if (!lifecycle.stopped) this.updatePeers();
      },
    });
  }

  #createMovedPeers(handler: TransportHandler): MovedPeers {
    const { platform, id, clusterId, options, lifecycle } = this.#context;
    return new MovedPeers({
      platform,
      clusterId,
      self: id,
      members: () => this.#discovery.members(),
      announcedUrlOf: (member) =>
        member === id ? options.announcedPeerUrl : this.peers.urlOf(member, 'peerUrl'),
      recordedUrlOf: (member) => this.peers.urlOf(member, 'recordedUrl'),
      update: handler.updatePeerUrl,
      changed: () => this.updatePeers(),
      isStopped: () => lifecycle.stopped,
    });
  }

  #createEmptyLogGuard(): EmptyLogGuard {
    const { platform, id, clusterId, options, lifecycle } = this.#context;
    return new EmptyLogGuard({
      platform,
      cluster: options.cluster,
      clusterId,
      self: id,
      startsWithMajority: options.startsWithMajority,
      members: () => this.#discovery.members(),
      peer: (member) => this.#peer(member),
      isLogEmpty: () => this.#raft.node.lastIndex <= bootstrapIndex && this.#state.log.lost === undefined,
      // A joining member has no data, because it starts from the leader's snapshot.
      hasOtherOrigin: (origin) =>
        this.#state.appliedIndex > 0 && origin !== this.#state.machine.history.origin,
      isStopped: () => lifecycle.stopped,
      lost: (peer) => {
        const peerName = this.#state.machine.membership.get(peer)?.name || peer;
        lifecycle.fail(startedBeforeError(options.dataDirectory, options.name, id, peerName));
      },
    });
  }

  #createPeers(handler: TransportHandler): Peers {
    const { platform, id, clusterId, options, lifecycle } = this.#context;
    const state = this.#state;
    const raft = this.#raft;
    return new Peers(platform, {
      clusterId,
      self: id,
      release: options.release,
      listen: options.listenPeer ?? [
        must(options.cluster.members.find(({ name }) => name === options.name)).peerAddress,
      ],
      peerUrl: options.announcedPeerUrl,
      recordedUrl:
        options.announcedPeerUrl === undefined
          ? () => this.#discovery.members().find((member) => member.id === id)?.peerUrls[0]
          : undefined,
      peer: (member) => this.#peer(member),
      history: () => state.machine.history.id,
      isRemoved: (member) => state.machine.membership.isRemoved(member),
      isForcedOut: (member) => state.machine.succession?.removed.includes(member) === true,
      hasReplaced: (other) => state.machine.replacedClusters.has(other),
      receive: (from, message) => this.#receive(from, message),
      receiveSnapshot: (_from, link) => this.snapshots.receive(link),
      listMembers: (claim, sender) => {
        if (claim !== undefined) this.succession.receive(claim, sender);
        return this.#describe();
      },
      unreachable: (member) => raft.node.reportUnreachable(member),
      reachable: () => {
        raft.node.reportReachable();
        raft.queueDrive();
      },
      unknownPeer: (member, url) => this.#onUnknownPeer(member, url),
      identified: (member) => {
        // Queries the peer now, so that its first Raft message is not dropped.
        this.#emptyLogGuard.query(member);
        this.#moved.reconcile();
        handler.peerConnected();
      },
      removed: (reason) => lifecycle.fail(removalErrorOf(reason)),
    });
  }

  #createSnapshots(): Snapshots {
    const { platform, id, clusterId, options, lifecycle } = this.#context;
    const state = this.#state;
    const raft = this.#raft;
    return new Snapshots({
      platform,
      clusterId,
      self: id,
      release: options.release,
      peer: (member) => this.#peer(member),
      currentState: () => ({ applied: state.machine.applied, view: state.view() }),
      isWorking: (member) => this.isWorking(member),
      started: (to, index) => this.retention.transferStarted(to, index),
      sent: (to, received) => {
        this.retention.transferEnded(to, received);
        const peerMetrics = this.peers.metrics.of(to);
        (received ? peerMetrics.snapshotsSent : peerMetrics.snapshotsNotSent).add();
        if (lifecycle.stopped) return;
        raft.node.reportSnapshot(to, received);
        raft.drive();
      },
      appliedIndex: () => state.appliedIndex,
      open: (index) => state.openSnapshotBackend(index),
      received: (message) => {
        this.peers.metrics.of(message.from).snapshotsReceived.add();
        if (lifecycle.stopped || !this.#emptyLogGuard.admits(message)) return;
        raft.step(message);
        raft.drive();
      },
      writes: raft.progress.snapshotWrites,
      installing: () => raft.disk.installing,
      failed: (error) => lifecycle.fail(error),
    });
  }
}

/** Returns the fault point that follows a message on which an election or a membership change depends. */
function pointAfter(message: Message): CrashPoint | undefined {
  switch (message.type) {
    case 'MsgVote':
      return 'raft.vote-requested';
    case 'MsgVoteResp':
      return message.reject ? undefined : 'raft.vote-granted';
    case 'MsgApp':
      if (message.entries.length === 0) return undefined;
      return message.entries.at(-1)!.type === 'conf-change' ? 'raft.conf-change-sent' : 'raft.entries-sent';
    case 'MsgReadIndex':
      return 'raft.read-index-sent';
    default:
      return undefined;
  }
}
