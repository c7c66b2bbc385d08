import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import { decodeConfChange } from '../../raft/conf-change.ts';
import type { MsgProp } from '../../raft/messages.ts';
import type { ConfChange } from '../../raft/types.ts';
import { noLeaderError, timeoutError, tooManyRequestsError, type EtcdError } from '../errors.ts';
import type { Done } from '../member/etcd-server.ts';
import type { Membership } from './membership.ts';

export interface ConfChangesOptions {
  readonly clock: Clock;
  readonly timeoutMillis: number;
  readonly hasLeader: () => boolean;
  readonly propose: (change: ConfChange) => 'accepted' | 'dropped';
}

/** Tracks the membership changes that this member has proposed until they are applied. */
export class ConfChanges {
  readonly #options: ConfChangesOptions;
  /** Pending changes, keyed by change type and member ID. */
  readonly #pending = new Map<string, Done<void>>();

  constructor(options: ConfChangesOptions) {
    this.#options = options;
  }

  /** Proposes a change and resolves once it has been applied locally. @throws EtcdError */
  propose(change: ConfChange): Promise<void> {
    const { clock, hasLeader, propose, timeoutMillis } = this.#options;
    return new Promise((resolve, reject) => {
      const key = keyOf(change);
      // Replacing the pending entry would leave its caller without a response.
      if (this.#pending.has(key)) return reject(tooManyRequestsError());
      const timer = clock.setTimer(timeoutMillis, () => {
        if (this.#pending.delete(key)) reject(timeoutError());
      });
      this.#pending.set(key, {
        ok: () => {
          timer.cancel();
          resolve();
        },
        failed: (error) => {
          timer.cancel();
          reject(error);
        },
      });
      if (propose(change) === 'accepted') return;
      // Raft drops a change while another is in progress. etcd lets the client time out, but this fails
      // immediately.
      this.applied(change, hasLeader() ? tooManyRequestsError() : noLeaderError());
    });
  }

  /**
   * Completes a pending change. `rejection` is set if the change was dropped, or had become invalid at apply
   * time.
   */
  applied(change: ConfChange, rejection?: EtcdError): void {
    const key = keyOf(change);
    const done = this.#pending.get(key);
    if (done === undefined) return;
    this.#pending.delete(key);
    if (rejection === undefined) done.ok();
    else done.failed(rejection);
  }

  failAll(error: () => EtcdError): void {
    for (const done of this.#pending.values()) done.failed(error());
    this.#pending.clear();
  }
}

/** Records in a change for which voters its quorum check has passed. Applying the change ignores that. */
export function withCheckedVoters(change: ConfChange, membership: Membership): ConfChange {
  const context = { ...contextOf(change), checkedVoters: votersOf(membership) };
  return { ...change, context: encodeUtf8(JSON.stringify(context)) };
}

/**
 * Reports whether a follower has checked the change that it proposes against other voters than the leader's. The leader
 * must then drop it. Raft accepts a change only if all earlier ones are applied, so the leader's voters are those at
 * the change's position in the log.
 */
export function isOutdatedChange({ entries }: MsgProp, membership: Membership): boolean {
  return entries.some(({ type, data }) => {
    const checked = type === 'conf-change' ? contextOf(decodeConfChange(data)).checkedVoters : undefined;
    return checked !== undefined && checked !== votersOf(membership);
  });
}

function contextOf({ context }: ConfChange): { readonly checkedVoters?: string } {
  return context === undefined ? {} : (JSON.parse(decodeUtf8(context)) as object);
}

function votersOf(membership: Membership): string {
  return membership
    .members()
    .flatMap(({ id, learner }) => (learner ? [] : id))
    .join(' ');
}

function keyOf({ type, member }: ConfChange): string {
  return `${type} ${member}`;
}
