import type { TargetHost } from '../engine/fault-target.ts';
import type { MemberId } from '../../src/raft/types.ts';
import type { MemberClient } from './member-client.ts';

/** A member of a real store. */
export interface RealMember extends TargetHost {
  readonly id: MemberId;
  readonly client: MemberClient;
  /** Whether a step has cut its power at any time. */
  readonly hasCrashed: boolean;
  /** Receives the ID in each status response, before it is compared with `id`. */
  learnId?(id: MemberId): void;
}
