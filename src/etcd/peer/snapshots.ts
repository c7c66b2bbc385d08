import { assert, must } from '../../base/assert.ts';
import type { Backend } from '../../mvcc/backend.ts';
import type { Link, LinkEvents } from '../../platform/links.ts';
import type { Platform } from '../../platform/platform.ts';
import type { MsgSnap } from '../../raft/messages.ts';
import type { MemberId, SnapshotMetadata } from '../../raft/types.ts';
import type { RevocableView } from '../member/open-views.ts';
import type { Peer } from './protocol.ts';
import { receiveSnapshot, sendSnapshot, type ReceiveSnapshotOptions } from './snapshot-transfer.ts';

export interface SnapshotsOptions {
  readonly platform: Platform;
  readonly clusterId: string;
  readonly self: MemberId;
  readonly release: string;
  readonly peer: (member: MemberId) => Peer | undefined;
  /** Returns the applied state's metadata and a view of it. */
  readonly currentState: () => { readonly applied: SnapshotMetadata; readonly view: RevocableView };
  readonly isWorking: (member: MemberId) => boolean;
  /** Called when a transfer starts. The member will need the entries after `index`. */
  readonly started: (to: MemberId, index: number) => void;
  /** Called when a transfer has ended, with whether the member received the snapshot. */
  readonly sent: (to: MemberId, received: boolean) => void;
  readonly appliedIndex: () => number;
  /** Opens an empty backend for the state at an index above the applied one. */
  readonly open: (index: number) => Promise<Backend>;
  /**
   * Called when a snapshot is complete and durable. If Raft decides to install it, `take` returns its
   * backend. Also called for a snapshot that is not ahead of the applied index, which Raft only acknowledges.
   */
  readonly received: (message: MsgSnap) => void;
  readonly writes: ReceiveSnapshotOptions['writes'];
  /** Reports whether a received snapshot is queued for installation or being installed. */
  readonly installing: () => boolean;
  readonly failed: (error: Error) => void;
}

/**
 * Tracks a member's snapshot transfers: at most one outbound transfer per peer, and one inbound transfer in
 * total.
 */
export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #sendingTo = new Set<MemberId>();
  /** The inbound transfer, with the term of its sender. */
  #receiving: { readonly link: Link; readonly term: number } | undefined;
  /** The snapshot that has been received and is waiting for Raft to install it. */
  #received: { readonly index: number; readonly backend: Backend } | undefined;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
  }

  /** Sends the current state, which is at least as new as the snapshot that Raft requested. */
  async send(message: MsgSnap): Promise<void> {
    const { platform, clusterId, self, release, peer, currentState, isWorking, started, sent } =
      this.#options;
    const { to, snapshot } = message;
    const target = peer(to);
    // Raft repeats its request during a long transfer. The outcome of that transfer answers both.
    if (this.#sendingTo.has(to)) return;
    if (target === undefined || !isWorking(to)) {
      sent(to, false);
      return;
    }
    this.#sendingTo.add(to);
    const { applied, view } = currentState();
    assert(
      applied.index >= snapshot.metadata.index,
      'snapshot requested by Raft must not be ahead of the applied index',
    );
    // Raft continues from the index that it requested, which may be older than the state that is sent.
    started(to, snapshot.metadata.index);
    const received = await sendSnapshot(platform, {
      clusterId,
      self,
      release,
      peer: target,
      message: { ...message, snapshot: { ...snapshot, metadata: applied } },
      view,
      isPeerWorking: () => isWorking(to),
    });
    this.#sendingTo.delete(to);
    sent(to, received);
  }

  /** Returns the receiver for a link that carries a snapshot. */
  receive(link: Link): LinkEvents {
    return receiveSnapshot(this.#options.platform, link, {
      // A snapshot of an applied index is not stored, because its directory may be the one in use.
      hasApplied: (index) => index <= this.#options.appliedIndex(),
      skipped: this.#options.received,
      open: ({ term, snapshot }) => {
        const { installing, platform } = this.#options;
        // A deposed leader may be slow or unreachable. Ending its transfer lets the new leader's retry succeed.
        if (this.#receiving !== undefined && this.#receiving.term < term) this.#receiving.link.close();
        // A snapshot that is queued behind a slow disk will still be installed, so its directory must not be
        // reused.
        if (this.#receiving !== undefined || installing() || platform.faults.rare('snapshot.refuse'))
          return undefined;
        this.#receiving = { link, term };
        return this.#open(snapshot.metadata.index);
      },
      received: (message, backend) => {
        this.#receiving = undefined;
        this.#received = { index: message.snapshot.metadata.index, backend };
        this.#options.received(message);
      },
      abandoned: () => {
        this.#receiving = undefined;
      },
      writes: this.#options.writes,
      failed: this.#options.failed,
    });
  }

  async #open(index: number): Promise<Backend> {
    // The backend of a snapshot that Raft ignored is still open.
    await this.#received?.backend.close();
    this.#received = undefined;
    return await this.#options.open(index);
  }

  /** Returns the backend of the snapshot at `index`, which Raft has decided to install. */
  take(index: number): Backend {
    const { index: received, backend } = must(this.#received, 'no received snapshot to install');
    assert(received === index, 'snapshot to install must be the one that was received');
    this.#received = undefined;
    return backend;
  }

  async close(): Promise<void> {
    await this.#received?.backend.close();
  }
}
