import { EtcdError } from '../errors.ts';
import type { Lifecycle } from './context.ts';
import type { EtcdServer } from './etcd-server.ts';
import type { Request } from './request.ts';
import type { MemberId } from '../../raft/types.ts';

/** The alarm is disarmed below this part of both quotas, so that the next write does not raise it again. */
const disarmedShareMax = 0.9;
const recoveryIntervalMillis = 1_000;
/** The bounds on the writes between two compactions, as parts of the quota. */
const [stepShareMin, stepShareMax] = [1 / 256, 1 / 8];

type ReclaimingMember = EtcdServer & { isWorking(member: MemberId): boolean };

/**
 * Keeps superseded revisions from filling the quota, and disarms NOSPACE once there is room. etcd leaves both
 * to its operator, because it cannot know which history its clients need. Kubernetes clients list again.
 * Every member acts by itself, because their quotas may differ.
 */
export class SpaceReclaimer {
  readonly #member: ReclaimingMember;
  readonly #lifecycle: Lifecycle;
  readonly #memoryQuotaBytes: number;
  /** The revision at which the current step began, and the bytes written since. */
  #stepRevision: number;
  #stepBytes = 0;
  #isRecovering = false;

  constructor(member: ReclaimingMember, lifecycle: Lifecycle, memoryQuotaBytes: number) {
    this.#member = member;
    this.#lifecycle = lifecycle;
    this.#memoryQuotaBytes = memoryQuotaBytes;
    this.#stepRevision = member.store.revision;
  }

  /** Counts an applied write. After each step, it compacts what preceded that step. Steps shrink with the room. */
  written(bytes: number): void {
    const { quotaBytes, dbSizeInUseBytes, store } = this.#member;
    this.#stepBytes += bytes;
    if (quotaBytes === 0 || this.#stepBytes < quotaBytes * stepShareMin) return;
    if (this.#stepBytes < Math.min(quotaBytes * stepShareMax, (quotaBytes - dbSizeInUseBytes) / 4)) return;
    void this.#compact(this.#stepRevision);
    this.#stepRevision = store.revision;
    this.#stepBytes = 0;
  }

  /** If NOSPACE is raised, compacts all history and checks for room until the alarm is disarmed. */
  recoverIfAlarmed(): void {
    if (this.#isRecovering || !this.#isAlarmed) return;
    this.#isRecovering = true;
    void this.#recover().finally(() => (this.#isRecovering = false));
  }

  get #isAlarmed(): boolean {
    return this.#member.alarms().some(({ alarm }) => alarm === 'nospace');
  }

  get #hasRoom(): boolean {
    const { quotaBytes, dbSizeInUseBytes, store } = this.#member;
    return (
      (quotaBytes === 0 || dbSizeInUseBytes < quotaBytes * disarmedShareMax) &&
      store.memoryBytes < this.#memoryQuotaBytes * disarmedShareMax
    );
  }

  async #recover(): Promise<void> {
    const member = this.#member;
    for (;;) {
      await member.platform.clock.sleep(recoveryIntervalMillis);
      if (this.#lifecycle.stopped || !this.#isAlarmed) return;
      await (this.#hasRoom ? this.#disarm() : this.#compact(member.store.revision));
    }
  }

  /** Disarms this member's alarm. The leader also disarms those of members that are down or removed. */
  async #disarm(): Promise<void> {
    const member = this.#member;
    for (const { alarm, memberId } of member.alarms()) {
      const isResponsible = memberId === member.id || (member.leading && !member.isWorking(memberId));
      if (alarm === 'nospace' && isResponsible)
        await this.#propose({ type: 'alarm', action: 'deactivate', alarm, memberId });
    }
  }

  async #compact(revision: number): Promise<void> {
    if (revision > this.#member.store.compactRevision) await this.#propose({ type: 'compact', revision });
  }

  async #propose(request: Request): Promise<void> {
    try {
      await this.#member.propose(request);
    } catch (error) {
      // Another member has compacted first, or there is no leader. The next step or check tries again.
      if (!(error instanceof EtcdError)) throw error;
    }
  }
}
