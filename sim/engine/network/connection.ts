import type { Timer } from '../../../src/platform/clock.ts';
import type { NetworkErrorCode } from '../../../src/platform/errors.ts';
import { Fifo } from '../../../src/base/fifo.ts';
import type { Incarnation, EndReason, IncarnationResource } from '../core/incarnation.ts';
import type { Breakable, Path, Stalled } from './path.ts';
import { estimateBytes } from './plain-data.ts';

/** Callbacks of one end of a connection. */
export interface EndEvents {
  /** Called with each item from the peer, in order. */
  item(item: unknown): void;
  /**
   * Called once, as the last callback. An undefined `code` means that the peer closed cleanly after all its
   * items.
   */
  closed(code: NetworkErrorCode | undefined, reason: string): void;
}

const fin = Symbol('fin');

/** Upper bound of the random delay before the first retransmission after an outage. */
const resumeMillisMax = 1_000;

/**
 * One end of a TCP-like connection, owned by one incarnation. Items arrive in order and without gaps, or the
 * connection breaks. Links, streams and HTTP are built on it, so they share one model of cuts, loss, crashes
 * and resets.
 *
 * Items are passed by reference. Each arrival is an event of the receiving incarnation, so it is delayed if
 * the receiver is paused and dropped if the receiver has ended.
 */
export class ConnectionEnd implements IncarnationResource, Stalled, Breakable {
  readonly incarnation: Incarnation;
  /** The path to the peer. */
  readonly path: Path;
  #peer: ConnectionEnd | undefined;
  #events: EndEvents | undefined;
  #open = true;
  #closeReported = false;
  /**
   * Items that were sent and have not arrived. Each packet has one pending arrival event, which delivers the
   * head of the queue and the items that share its packet.
   */
  readonly #inFlight = new Fifo<unknown>();
  /** For each in-flight item, whether it shares the packet of the item before it. */
  readonly #sharesPacket = new Fifo<boolean>();
  /** The time at which the last packet was sent, if later items may be added to it. */
  #openPacketMillis: number | undefined;
  /** Sizes of the first in-flight items, computed on demand, and their sum. */
  readonly #sizes = new Fifo<number>();
  #sizedBytes = 0;
  /** The tap's IDs for the in-flight items, if a listener is set. */
  readonly #packets = new Fifo<number>();
  #lastArrivalMillis = 0;
  #lossCount = 0;
  #blockedUntilMillis = 0;
  #stalledArrivals = 0;
  #breakTimer: Timer | undefined;
  /** Whether a packet is in flight to a peer that no longer exists. */
  #probing = false;

  constructor(incarnation: Incarnation, path: Path) {
    this.incarnation = incarnation;
    this.path = path;
    incarnation.attach(this);
    path.attach(this);
  }

  /** Connects two new ends to each other. */
  static join(a: ConnectionEnd, b: ConnectionEnd): void {
    a.#peer = b;
    b.#peer = a;
  }

  set events(events: EndEvents) {
    this.#events = events;
  }

  /** Whether the peer has accepted the connection. */
  get isJoined(): boolean {
    return this.#peer !== undefined;
  }

  get isOpen(): boolean {
    return this.#open && this.incarnation.alive;
  }

  /** Estimates the bytes in flight. Each item is measured only once. */
  inFlightBytes(): number {
    while (this.#sizes.size < this.#inFlight.size) {
      const bytes = estimateBytes(this.#inFlight.at(this.#sizes.size));
      this.#sizes.push(bytes);
      this.#sizedBytes += bytes;
    }
    return this.#sizedBytes;
  }

  send(item: unknown): void {
    if (!this.isOpen) return;
    this.#push(item, false);
  }

  /**
   * Like `send`, but items that are sent at the same instant may share a packet. The receiver then gets them
   * in one event, with no microtasks in between, as it does when one read from a socket returns them all.
   */
  sendCoalescing(item: unknown): void {
    if (!this.isOpen) return;
    this.#push(item, true);
  }

  /** Fails a connection attempt. */
  fail(code: NetworkErrorCode, reason: string): void {
    if (this.isOpen) this.#shut(code, reason);
  }

  /** Closes this end. The peer is notified after it has received all earlier items. It is idempotent. */
  close(reason = 'closed'): void {
    if (!this.isOpen) return;
    if (this.#peer !== undefined) this.#push(fin, true);
    this.#disarmBreak();
    this.#shut(undefined, reason);
  }

  /** Breaks this end immediately, and resets the peer after the path's latency. It is idempotent. */
  destroy(code: NetworkErrorCode, reason: string): void {
    if (!this.isOpen) return;
    this.#abandon();
    this.#shut(code, reason);
    this.resetPeer();
  }

  /** Drops this end without notifying the peer, which stays half-open until it sends data or times out. */
  forget(): void {
    if (!this.isOpen) return;
    this.path.hits.hit('connection-forgotten');
    this.#abandon();
    this.#shut('ECONNRESET', 'the connection was dropped locally');
    this.#resetPeer(this.path.options.silenceNoticedMillis);
  }

  /** Sends a reset to the peer. */
  resetPeer(): void {
    this.#resetPeer(this.path.delayMillis());
  }

  incarnationEnded(end: EndReason): void {
    if (!this.#open) return;
    this.#open = false;
    this.#abandon();
    this.path.detach(this);
    const { options, random } = this.path;
    if (end === 'silence') {
      const peer = this.#peer;
      if (peer === undefined) return;
      this.path.hits.hit('connection-forgotten');
      if (peer.#inFlight.size > 0) peer.#probe();
      this.#resetPeer(options.silenceNoticedMillis);
      return;
    }
    const noticeMillis = end === 'power' ? random.between(0, options.powerLossNoticedMillisMax) : 0;
    this.#resetPeer(this.path.delayMillis() + noticeMillis);
  }

  /** Resumes after the path has healed. The retransmission backoff grows with the length of the outage. */
  resume(outageMillis: number): void {
    this.#disarmBreak();
    const arrivals = this.#stalledArrivals;
    this.#stalledArrivals = 0;
    const backoffMillis = this.path.random.float() * Math.min(outageMillis, resumeMillisMax);
    this.#blockedUntilMillis = this.#nowMillis + backoffMillis + this.path.delayMillis();
    for (let i = 0; i < arrivals; i++) this.#scheduleArrival(this.#blockedUntilMillis);
  }

  get #nowMillis(): number {
    return this.incarnation.loop.nowMillis;
  }

  #push(item: unknown, mayCoalesce: boolean): void {
    const nowMillis = this.#nowMillis;
    const shares =
      mayCoalesce && this.#openPacketMillis === nowMillis && this.#inFlight.size > 0 && this.path.coalesces();
    this.#openPacketMillis = mayCoalesce ? nowMillis : undefined;
    this.#sharesPacket.push(shares);
    this.#inFlight.push(item);
    const { listener } = this.path.tap;
    if (listener !== undefined)
      this.#packets.push(listener.sent(this.path.from.name, this.path.to.name, item));
    if (!shares) this.#scheduleArrival(nowMillis + this.path.travelMillis(item, nowMillis));
  }

  #scheduleArrival(atMillis: number): void {
    this.#lastArrivalMillis = Math.max(this.#lastArrivalMillis, atMillis);
    const { incarnation } = this.#peer!;
    if (incarnation.alive)
      incarnation.after(this.#lastArrivalMillis - this.#nowMillis, 'packet', this.#onArrival);
    else this.#probe();
  }

  readonly #onArrival = (): void => this.#arrive();

  /**
   * Handles a send to a peer that died silently. Its kernel responds with a reset if it is running and
   * reachable.
   */
  #probe(): void {
    if (this.#probing || !this.isOpen) return;
    this.#probing = true;
    const back = this.#peer!.path;
    this.incarnation.after(this.path.delayMillis() + back.delayMillis(), 'probe', () => {
      this.#probing = false;
      if (!this.isOpen) return;
      const responds = this.path.to.hasPower && !this.path.isBlocked && !back.isBlocked;
      if (responds) this.#shut('ECONNRESET', 'the peer no longer exists');
      else this.#armBreak();
    });
  }

  /** Delivers the next item. Runs as an event of the peer's incarnation. */
  #arrive(): void {
    if (this.path.isBlocked) {
      this.#stalledArrivals++;
      this.path.stall(this);
      this.#armBreak();
      return;
    }
    if (this.#nowMillis < this.#blockedUntilMillis) {
      this.#scheduleArrival(this.#blockedUntilMillis);
      return;
    }
    if (this.path.losesPacket()) {
      this.#lossCount++;
      if (this.#lossCount > this.path.options.retransmitsMax) {
        this.#timeOut();
        return;
      }
      this.#blockedUntilMillis =
        this.#nowMillis + this.path.options.retransmitMillis * 2 ** (this.#lossCount - 1);
      this.#scheduleArrival(this.#blockedUntilMillis);
      return;
    }
    this.#lossCount = 0;
    const peer = this.#peer!;
    // The receiver may crash while it handles an item.
    do this.#deliver(peer);
    while (this.#sharesPacket.peek() === true && peer.incarnation.alive);
  }

  #deliver(peer: ConnectionEnd): void {
    const item = this.#inFlight.shift();
    this.#sharesPacket.shift();
    this.#sizedBytes -= this.#sizes.shift() ?? 0;
    const packet = this.#packets.shift();
    if (packet !== undefined && peer.isOpen) this.path.tap.listener?.arrived(packet);
    if (peer.isOpen) {
      // The acknowledgement cannot return, so the sender times out although its data arrived.
      if (peer.path.isBlocked) this.#armBreak();
      if (item === fin) peer.#shut(undefined, 'closed by the other end');
      else peer.#events?.item(item);
    } else if (item !== fin && this.isOpen) {
      // The peer is closed, so its kernel responds with a reset.
      peer.resetPeer();
    }
  }

  #armBreak(): void {
    if (this.#breakTimer !== undefined || !this.isOpen) return;
    this.#breakTimer = this.incarnation.after(this.path.options.brokenAfterMillis, 'tcp timeout', () => {
      this.#breakTimer = undefined;
      const peer = this.#peer!;
      if (this.path.isBlocked || peer.path.isBlocked || !peer.incarnation.alive) this.#timeOut();
    });
  }

  #disarmBreak(): void {
    this.#breakTimer?.cancel();
    this.#breakTimer = undefined;
  }

  /** Discards the items that are waiting for a blocked path. */
  #abandon(): void {
    this.#disarmBreak();
    this.path.unstall(this);
  }

  /** Times out this end. The peer is reset once the path carries packets again. */
  #timeOut(): void {
    if (!this.isOpen) return;
    this.path.hits.hit('connection-timed-out');
    this.#abandon();
    this.#shut('ETIMEDOUT', 'the connection timed out');
    this.resetPeer();
  }

  #resetPeer(delayMillis: number): void {
    const peer = this.#peer;
    if (peer === undefined) return;
    // A reset does not overtake earlier items.
    const waitMillis = Math.max(delayMillis, this.#lastArrivalMillis - this.#nowMillis);
    peer.incarnation.after(waitMillis, 'reset', () => {
      if (!peer.isOpen) return;
      if (this.path.isBlocked) {
        this.path.stall({ resume: () => this.resetPeer() });
        return;
      }
      peer.path.hits.hit('connection-reset');
      peer.#shut('ECONNRESET', 'connection reset by peer');
    });
  }

  #shut(code: NetworkErrorCode | undefined, reason: string): void {
    this.#open = false;
    this.incarnation.detach(this);
    this.path.detach(this);
    if (this.#closeReported) return;
    this.#closeReported = true;
    this.incarnation.after(0, 'connection closed', () => this.#events?.closed(code, reason));
  }
}
