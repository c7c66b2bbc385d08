/** This directory carries the traffic between members: Raft messages, snapshots and peer requests. */

import { defineLimit } from '../../base/limits.ts';
import type { Link, LinkEvents } from '../../platform/links.ts';
import type { Address, Identity, Listener } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import type { MemberId } from '../../raft/types.ts';
import { type PeerMetrics, AllPeerMetrics } from './metrics.ts';
import { isRelease } from '../membership/cluster-version.ts';
import { clusterReplacedReason, forcedReason } from '../membership/replaced-clusters.ts';
import type { Claim } from '../membership/succession.ts';
import { isClaim, isObject, isPeerMessage } from './message-validation.ts';
import { packMessage, unpackMessage } from './codec.ts';
import {
  peerFormat,
  peerProtocol,
  peerVersionOf,
  type Hello,
  type Peer,
  type PeerMessage,
  type Rejection,
  type WireMessage,
} from './protocol.ts';

/**
 * Messages are dropped while a link has more than this many bytes buffered. Raft retransmits what it needs.
 */
export const bufferedBytesMax = defineLimit('etcd.peer-buffer-bytes', 64 * 1024 * 1024, [16_384, 262_144]);
const reconnectMillis = 200;
/** An attempt to connect fails within this time. */
const dialMillisMax = 12_000;
const rejectedPrefix = 'rejected by peer: ';
/** How often a member announces itself at its hints, and how long it keeps each such link open. */
const announceMillis = 2000;
/** How long a rejected link stays open, so that the peer can read the reason. */
const rejectionGraceMillis = 1000;

const otherHistoryReason =
  'history mismatch: the cluster was created twice with the same flags, and these two members have different data. ' +
  'Decide which data to keep, and replace the members that have the other';

export interface PeersOptions {
  readonly clusterId: string;
  readonly self: MemberId;
  readonly release: string;
  readonly listen: readonly Address[];
  /** The peer URL that this member announces, if any. */
  readonly peerUrl?: string | undefined;
  /** Without `peerUrl`, returns this member's URL in its membership. Call `setMembers` when it changes. */
  readonly recordedUrl?: (() => string | undefined) | undefined;
  /** Returns this member's `History.id`. Call `closeOtherHistories` when it changes. */
  readonly history?: () => string | undefined;
  /** Returns the peer if it is currently allowed to connect. */
  readonly peer: (member: MemberId) => Peer | undefined;
  readonly isRemoved: (member: MemberId) => boolean;
  /** Reports whether it was `--force-new-cluster` that removed a member. Defaults to false. */
  readonly isForcedOut?: (member: MemberId) => boolean;
  /** Reports whether this cluster has replaced another one. Defaults to false. */
  readonly hasReplaced?: (clusterId: string) => boolean;
  readonly receive: (from: MemberId, message: PeerMessage) => void;
  /** Takes over a link that carries a snapshot. Returns the receiver of the messages after the hello. */
  readonly receiveSnapshot: (from: MemberId, link: Link) => LinkEvents;
  readonly listMembers: (claim: Claim | undefined, sender: Identity | undefined) => unknown;
  /** Called when a message to the member was dropped. */
  readonly unreachable: (member: MemberId) => void;
  /** Called when an outbound link has been established. */
  readonly reachable: () => void;
  /** Called when an unknown member tries to connect, with the peer URL in its handshake. */
  readonly unknownPeer: (member: MemberId, url: string | undefined) => void;
  /** Called when a member has identified itself and its release on an inbound link. */
  readonly identified: (member: MemberId) => void;
  /** Called when a peer reports that this member was removed. */
  readonly removed: (reason: string) => void;
}

/** What a member reported in its handshake. */
interface InboundLink {
  readonly memberId: MemberId;
  readonly release: string | undefined;
  readonly peerUrl: string | undefined;
  readonly recordedUrl: string | undefined;
  readonly history: unknown;
}

/**
 * Manages the links between members (etcd's rafthttp). Each member dials every other one. It sends only on
 * the links it dialled and receives only on those it accepted. Each link therefore has one direction and one
 * owner, and simultaneous dials cannot conflict.
 */
export class Peers {
  readonly metrics = new AllPeerMetrics();
  readonly #platform: Platform;
  readonly #options: PeersOptions;
  readonly #dialled = new Map<MemberId, DialledPeer>();
  /** The open inbound links, in the order in which they were accepted. */
  readonly #accepted = new Map<Link, InboundLink>();
  #listeners: Listener[] = [];
  /** The `recordedUrl` in the handshakes of the outbound links. */
  #recordedUrl: string | undefined;
  #stopped = false;

  constructor(platform: Platform, options: PeersOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Listens on the peer addresses. @throws NetworkError if an address cannot be bound */
  async start(): Promise<void> {
    try {
      for (const address of this.#options.listen) {
        this.#listeners.push(
          await this.#platform.network.links.listen(address, (link) => this.#accept(link)),
        );
      }
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /**
   * Connects to exactly these members from now on. Reconnects to a member whose address has changed, and to all if
   * the handshake has.
   */
  setMembers(members: ReadonlyMap<MemberId, Peer>): void {
    if (this.#stopped) return;
    const previousUrl = this.#recordedUrl;
    this.#recordedUrl = this.#options.recordedUrl?.() ?? previousUrl;
    const isHelloCurrent = this.#recordedUrl === previousUrl;
    for (const [id, dialled] of this.#dialled) {
      const peer = members.get(id);
      if (isHelloCurrent && peer !== undefined && sameAddress(peer.address, dialled.address)) continue;
      dialled.stop();
      this.#dialled.delete(id);
    }
    for (const [id, peer] of members) {
      if (id === this.#options.self || this.#dialled.has(id)) continue;
      this.#dialled.set(
        id,
        new DialledPeer(this.#platform, this.#options, id, peer.address, this.metrics.of(id)),
      );
    }
    for (const [link, { memberId }] of this.#accepted) {
      if (!members.has(memberId)) link.close();
    }
  }

  /** Closes the links of the members that have another history, so that their next handshake is rejected. */
  closeOtherHistories(): void {
    for (const [link, { memberId, history }] of this.#accepted) {
      if (!this.#isOtherHistory(history)) continue;
      link.close();
      this.#dialled.get(memberId)?.reconnect();
    }
  }

  #isOtherHistory(history: unknown): boolean {
    return history !== undefined && history !== (this.#options.history?.() ?? history);
  }

  /**
   * Returns the release that a member reported on its newest open inbound link, or undefined if it has none.
   */
  releaseOf(member: MemberId): string | undefined {
    let newest: string | undefined;
    for (const { memberId, release } of this.#accepted.values()) if (memberId === member) newest = release;
    return newest;
  }

  /** Returns a URL from a member's handshake, on its newest open inbound link that has one. */
  urlOf(member: MemberId, field: 'peerUrl' | 'recordedUrl'): string | undefined {
    return [...this.#accepted.values()].findLast(
      (link) => link.memberId === member && link[field] !== undefined,
    )?.[field];
  }

  /**
   * Sends the handshake to whichever member listens at `address`, repeatedly while `isNeeded` returns true. That member
   * then dials this one, and announces its own URL in turn.
   */
  async announceTo(address: Address, isNeeded: () => boolean): Promise<void> {
    const { clock, network, logger } = this.#platform;
    while (!this.#stopped && isNeeded()) {
      const link = await network.links
        .connect(address, { message: () => {}, closed: () => {} })
        .catch((error: unknown) => logger.debug('failed to announce peer URL', { error: String(error) }));
      link?.send(helloOf(this.#options));
      await clock.sleep(announceMillis);
      link?.close();
    }
  }

  send(to: MemberId, message: PeerMessage): void {
    if (this.#dialled.get(to)?.send(pack(message)) === true) return;
    this.metrics.of(to).sendFailures.add();
    this.#options.unreachable(to);
  }

  /** Reports whether the outbound link to the member is established. */
  isConnected(member: MemberId): boolean {
    return this.#dialled.get(member)?.connected ?? false;
  }

  /**
   * Returns when the outbound link was established, on the monotonic clock, or undefined if there is none.
   */
  connectedSinceMillis(member: MemberId): number | undefined {
    return this.#dialled.get(member)?.sinceMillis;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const dialled of this.#dialled.values()) dialled.stop();
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }

  #accept(link: Link): LinkEvents {
    let from: MemberId | undefined;
    let snapshot: LinkEvents | undefined;
    let rejected = false;
    const reject = (rejection: Rejection): void => {
      rejected = true;
      this.#platform.logger.warn('rejected peer connection', { reason: rejection.reason });
      link.send(rejection);
      // The peer normally closes the link after reading the reason. The timer covers a peer that does not.
      this.#platform.clock.setTimer(rejectionGraceMillis, () => link.close());
    };
    return {
      meter: {
        sent: () => {},
        received: (bytes) => {
          if (from !== undefined) this.metrics.of(from).received(bytes);
        },
      },
      message: (message) => {
        if (this.#stopped || rejected) return;
        if (snapshot !== undefined) snapshot.message(message);
        else if (from !== undefined) {
          if (isPeerMessage(message)) this.#options.receive(from, unpack(message));
          else reject(rejectionOf('malformed peer message'));
        } else if (isObject(message) && message['type'] === 'members') {
          link.send(
            this.#options.listMembers(
              isClaim(message['claim']) ? message['claim'] : undefined,
              link.identity,
            ),
          );
        } else {
          const hello: Partial<Hello> = isObject(message) ? message : {};
          const rejection = this.#validateHello(hello, link.identity?.user);
          if (rejection !== undefined) {
            reject(rejection);
            return;
          }
          const { memberId, release, peerUrl, recordedUrl, history } = hello as Hello;
          from = memberId;
          this.#accepted.set(link, {
            memberId,
            release: isRelease(release) ? release : undefined,
            peerUrl: typeof peerUrl === 'string' ? peerUrl : undefined,
            recordedUrl: typeof recordedUrl === 'string' ? recordedUrl : undefined,
            history,
          });
          if (hello.purpose === 'snapshot') snapshot = this.#options.receiveSnapshot(from, link);
          this.#dialled.get(memberId)?.dialBack();
          this.#options.identified(memberId);
        }
      },
      closed: (reason) => {
        this.#accepted.delete(link);
        snapshot?.closed(reason);
      },
    };
  }

  #validateHello(hello: Partial<Hello>, user: string | undefined): Rejection | undefined {
    // A rejection quotes these fields, and converting an arbitrary object to a string can throw.
    const isReadable = ![hello.protocol, hello.clusterId, hello.memberId].some(isObject);
    if (hello.type !== 'hello' || !isReadable) return rejectionOf('missing or malformed handshake');
    const problem = peerFormat.problemWith(peerVersionOf(hello.protocol), 'the connecting member');
    if (problem !== undefined) return rejectionOf(`peer protocol mismatch: ${problem}`);
    if (hello.clusterId !== this.#options.clusterId) {
      if (this.#options.hasReplaced?.(String(hello.clusterId)) === true)
        return rejectionOf(clusterReplacedReason, true);
      return rejectionOf(`cluster ID mismatch: got ${hello.clusterId}, expected ${this.#options.clusterId}`);
    }
    const id = hello.memberId;
    if (id === undefined) return rejectionOf('handshake has no member ID');
    const isOtherHistory = this.#isOtherHistory(hello.history);
    if (this.#options.isRemoved(id) && !isOtherHistory) {
      if (this.#options.isForcedOut?.(id) === true) return rejectionOf(forcedReason, true);
      return rejectionOf(`member ${id} has been permanently removed from the cluster`, true);
    }
    const peer = this.#options.peer(id);
    if (peer === undefined) {
      const url = hello.peerUrl ?? hello.recordedUrl;
      this.#options.unknownPeer(id, typeof url === 'string' ? url : undefined);
      return rejectionOf(`unknown member ${id}`);
    }
    if (isOtherHistory) return rejectionOf(otherHistoryReason);
    if (peer.user !== undefined && peer.user !== user) {
      return rejectionOf(`certificate of ${user ?? 'an anonymous peer'} does not match member ${id}`);
    }
    return undefined;
  }
}

/** The outbound link to one member. It reconnects until it is stopped. */
class DialledPeer {
  readonly address: Address;
  readonly #platform: Platform;
  readonly #options: PeersOptions;
  readonly #member: MemberId;
  readonly #metrics: PeerMetrics;
  readonly #stop = new AbortController();
  readonly #wakeup: Wakeup;
  #link: Link | undefined;
  #sinceMillis: number | undefined;

  constructor(
    platform: Platform,
    options: PeersOptions,
    member: MemberId,
    address: Address,
    metrics: PeerMetrics,
  ) {
    this.address = address;
    this.#platform = platform;
    this.#options = options;
    this.#member = member;
    this.#metrics = metrics;
    this.#wakeup = new Wakeup(platform.clock);
    void this.#dialLoop();
  }

  get connected(): boolean {
    return this.#link !== undefined;
  }

  get sinceMillis(): number | undefined {
    return this.#sinceMillis;
  }

  /** Sends a message. Returns false if the message was dropped. */
  send(message: WireMessage): boolean {
    const link = this.#link;
    if (link === undefined || link.bufferedBytes() > bufferedBytesMax.value) return false;
    link.send(message);
    if (this.#platform.faults.rare('peers.reconnect')) link.close();
    return true;
  }

  /** Retries the connection immediately, because the peer has just dialled this member and so is up. */
  dialBack(): void {
    if (!this.connected) this.#wakeup.notify();
  }

  reconnect(): void {
    this.#link?.close();
  }

  stop(): void {
    this.#stop.abort();
    this.#link?.close();
  }

  get #subject(): string {
    return `connection to the peer ${this.address.host} on port ${this.address.port}`;
  }

  async #dialLoop(): Promise<void> {
    const { logger } = this.#platform;
    const member = this.#member;
    let loggedReason = '';
    while (!this.#stop.signal.aborted) {
      let reason: string;
      try {
        reason = await this.#dial(loggedReason.startsWith(rejectedPrefix));
      } catch (error) {
        reason = String(error);
      }
      this.#link = undefined;
      this.#sinceMillis = undefined;
      if (this.#stop.signal.aborted) return;
      if (reason !== loggedReason) logger.info('no connection to peer, retrying', { member, reason });
      loggedReason = reason;
      this.#platform.lastingErrors?.publish({
        component: 'store',
        object: this.#subject,
        cause: reason,
        remedy: 'run `drydock status` on that host, and allow this port between the servers',
        lifetimeMillis: dialMillisMax,
      });
      await this.#wakeup.wait(reconnectMillis, this.#stop.signal);
    }
  }

  /** Connects, and resolves with the reason once the link has closed. */
  async #dial(wasRejected: boolean): Promise<string> {
    const { clock, network } = this.#platform;
    let resolveClosed: (reason: string) => void = () => {};
    const end = new Promise<string>((resolve) => {
      resolveClosed = resolve;
    });
    let rejection: Rejection | undefined;
    const link = await network.links.connect(this.address, {
      meter: this.#metrics,
      message: (message) => {
        if (!isObject(message) || message['type'] !== 'refused') return;
        rejection = rejectionOf(
          typeof message['reason'] === 'string' ? message['reason'] : '',
          message['removed'] === true,
        );
        this.#link?.close();
      },
      closed: resolveClosed,
    });
    if (this.#stop.signal.aborted) {
      link.close();
      return '';
    }
    link.send(helloOf(this.#options));
    this.#link = link;
    this.#sinceMillis = clock.monotonicMillis();
    this.#options.reachable();
    // A peer does not confirm a link, so a rejection ends only by not recurring.
    if (!wasRejected) this.#platform.lastingErrors?.clear('store', this.#subject);
    const reason = await end;
    this.#metrics.disconnections.add();
    if (rejection === undefined) return reason;
    if (rejection.removed) this.#options.removed(rejection.reason);
    return rejectedPrefix + rejection.reason;
  }
}

function helloOf(options: PeersOptions): Hello {
  const { clusterId, self: memberId, release, peerUrl } = options;
  const recordedUrl = options.recordedUrl?.();
  const history = options.history?.();
  return {
    type: 'hello',
    protocol: peerProtocol,
    clusterId,
    memberId,
    release,
    purpose: 'messages',
    ...(peerUrl !== undefined && { peerUrl }),
    ...(recordedUrl !== undefined && { recordedUrl }),
    ...(history !== undefined && { history }),
  };
}

function rejectionOf(reason: string, removed = false): Rejection {
  return { type: 'refused', removed, reason };
}

function sameAddress(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}

function pack(message: PeerMessage): WireMessage {
  if (message.type !== 'raft') return message;
  const packed = packMessage(message.message);
  return message.disk === undefined ? { type: 'raft', packed } : { type: 'raft', packed, disk: message.disk };
}

function unpack(message: WireMessage): PeerMessage {
  return message.type === 'raft'
    ? { type: 'raft', message: unpackMessage(message.packed), disk: message.disk }
    : message;
}
