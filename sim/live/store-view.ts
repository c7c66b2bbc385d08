import { assert } from '../../src/base/assert.ts';
import { noMember, type MemberId } from '../../src/raft/types.ts';
import type { Status } from './member-client.ts';
import type { RealMember } from './real-member.ts';

const statusMillisMax = 500;

/** The most recently polled status of a store's members. */
export class StoreView {
  readonly #members: readonly RealMember[];
  #statuses = new Map<RealMember, Status>();

  constructor(members: readonly RealMember[]) {
    this.#members = members;
  }

  /** Polls all running members. `onStatus` receives each response. */
  async refresh(onStatus: (member: RealMember, status: Status) => void = () => {}): Promise<void> {
    const statuses = new Map<RealMember, Status>();
    await Promise.all(
      this.#members.map(async (member) => {
        if (!member.isUp) return;
        try {
          const status = await member.client.status(statusMillisMax);
          member.learnId?.(status.id);
          assert(
            status.id === member.id,
            () => `${member.name} reports the ID ${status.id}, expected ${member.id}`,
          );
          statuses.set(member, status);
          onStatus(member, status);
        } catch (error) {
          if (!(error instanceof Error && error.name === 'GrpcError')) throw error;
        }
      }),
    );
    this.#statuses = statuses;
  }

  /** Returns the leader of the highest term that any member has reported. */
  leader(): RealMember | undefined {
    let newest: Status | undefined;
    for (const status of this.#statuses.values()) {
      if (status.leader !== noMember && status.term > (newest?.term ?? 0)) newest = status;
    }
    return newest && this.memberOf(newest.leader);
  }

  followers(): readonly RealMember[] {
    const leader = this.leader();
    return this.#members.filter((member) => member !== leader);
  }

  memberOf(id: MemberId): RealMember | undefined {
    return this.#members.find((member) => member.id === id);
  }

  statusOf(member: RealMember): Status | undefined {
    return this.#statuses.get(member);
  }

  withNames(text: string): string {
    const known = this.#members.filter(({ id }) => id !== noMember);
    return known.reduce((named, { id, name }) => named.replaceAll(id, name), text);
  }
}
