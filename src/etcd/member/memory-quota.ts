import { EtcdError, noMemoryError } from '../errors.ts';
import { consumesQuota } from './applier.ts';
import type { EtcdServer } from './etcd-server.ts';
import type { Request } from './request.ts';

/**
 * Raises the NOSPACE alarm when the member's keys, revisions and leases reach its memory quota. It uses
 * NOSPACE, because etcdctl, monitoring and older members know that alarm, and because the remedy is the same:
 * delete, compact and disarm.
 */
export class MemoryQuota {
  readonly #member: EtcdServer;
  readonly #quotaBytes: number;
  #raising: Promise<void> | undefined;

  constructor(member: EtcdServer, quotaBytes: number) {
    this.#member = member;
    this.#quotaBytes = quotaBytes;
  }

  /**
   * Checks a request before it is proposed. Returns undefined if it may proceed. Otherwise resolves with the
   * error once the alarm is in the log.
   */
  check(request: Request): Promise<EtcdError> | undefined {
    if (!this.#isExceededBy(request)) return undefined;
    const { name, store } = this.#member;
    const error = noMemoryError(name, store.memoryBytes, this.#quotaBytes);
    return this.#raise().then(() => error);
  }

  /** Checks a request that was applied. It may have come through a member that has more memory. */
  applied(request: Request): void {
    if (this.#isExceededBy(request)) void this.#raise();
  }

  #isExceededBy(request: Request): boolean {
    return this.#member.store.memoryBytes >= this.#quotaBytes && consumesQuota(request);
  }

  #raise(): Promise<void> {
    this.#raising ??= this.#propose().finally(() => {
      this.#raising = undefined;
    });
    return this.#raising;
  }

  async #propose(): Promise<void> {
    const member = this.#member;
    if (member.alarms().some(({ alarm, memberId }) => alarm === 'nospace' && memberId === member.id)) return;
    member.platform.logger.warn('memory quota exceeded, raising the NOSPACE alarm', {
      usedBytes: member.store.memoryBytes,
      quotaBytes: this.#quotaBytes,
      keys: member.store.keyCount,
      remedy:
        'delete keys or revoke leases, compact, and run `etcdctl alarm disarm`; or restart with more memory and a larger --max-old-space-size in NODE_OPTIONS',
    });
    try {
      await member.propose({ type: 'alarm', action: 'activate', alarm: 'nospace', memberId: member.id });
    } catch (error) {
      // The next write raises the alarm again.
      if (!(error instanceof EtcdError)) throw error;
    }
  }
}
