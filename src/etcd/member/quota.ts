import { EtcdError, noMemoryError, noSpaceError } from '../errors.ts';
import { consumesQuota } from './applier.ts';
import type { EtcdServer } from './etcd-server.ts';
import type { Request } from './request.ts';
import type { SpaceReclaimer } from './space-reclaimer.ts';

/** The quota cost of a put beyond its key and value, and of a lease (etcd's storage/quota.go). */
const putOverheadBytes = 256;
const leaseBytes = 64;

/**
 * Raises the NOSPACE alarm when the member's data reaches its space quota, or its keys, revisions and leases
 * reach its memory quota. The memory quota uses NOSPACE too, because etcdctl and monitoring know
 * that alarm, and because the remedy is the same: delete, compact and disarm.
 */
export class Quota {
  readonly #member: EtcdServer;
  readonly #memoryBytesMax: number;
  readonly #reclaimer: SpaceReclaimer | undefined;
  #raising: Promise<void> | undefined;

  constructor(member: EtcdServer, memoryBytesMax: number, reclaimer: SpaceReclaimer | undefined) {
    this.#member = member;
    this.#memoryBytesMax = memoryBytesMax;
    this.#reclaimer = reclaimer;
  }

  /**
   * Checks a request before it is proposed. Returns undefined if it may proceed. Otherwise resolves with the
   * error once the alarm is in the log, so that the rejected client is sure to find it.
   */
  check(request: Request): Promise<EtcdError> | undefined {
    // The alarm may come from before a restart, or from a snapshot.
    this.#reclaimer?.recoverIfAlarmed();
    const cost = costOf(request);
    if (cost === 0) return undefined;
    const { name, store, quotaBytes, dbSizeInUseBytes } = this.#member;
    if (this.#isMemoryFull) {
      const error = noMemoryError(name, store.memoryBytes, this.#memoryBytesMax);
      return this.#raise().then(() => error);
    }
    if (quotaBytes === 0 || dbSizeInUseBytes + cost < quotaBytes) return undefined;
    return this.#raise().then(() => noSpaceError());
  }

  /** Checks a request that was applied. It may have come through a member that has more memory. */
  applied(request: Request): void {
    if (this.#isMemoryFull && consumesQuota(request)) void this.#raise();
    this.#reclaimer?.written(costOf(request));
    this.#reclaimer?.recoverIfAlarmed();
  }

  get #isMemoryFull(): boolean {
    return this.#member.store.memoryBytes >= this.#memoryBytesMax;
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
    if (this.#isMemoryFull) {
      member.platform.logger.warn('memory quota exceeded, raising the NOSPACE alarm', {
        usedBytes: member.store.memoryBytes,
        quotaBytes: this.#memoryBytesMax,
        keys: member.store.keyCount,
        remedy:
          'delete keys or revoke leases, compact, and run `etcdctl alarm disarm`; or restart with more memory and a larger --max-old-space-size in NODE_OPTIONS',
      });
    }
    try {
      await member.propose({ type: 'alarm', action: 'activate', alarm: 'nospace', memberId: member.id });
    } catch (error) {
      // The next write raises the alarm again.
      if (!(error instanceof EtcdError)) throw error;
    }
  }
}

function costOf(request: Request): number {
  switch (request.type) {
    case 'put':
      return putOverheadBytes + request.request.key.length + request.request.value.length;
    case 'lease-grant':
      return leaseBytes;
    case 'txn': {
      const branch = (ops: typeof request.request.success): number =>
        ops.reduce(
          (sum, op) => sum + (op.type === 'put' || op.type === 'txn' ? costOf(op as Request) : 0),
          0,
        );
      return Math.max(branch(request.request.success), branch(request.request.failure));
    }
    default:
      return 0;
  }
}
