import type { Ground, GroundHost } from '../actions/fault-target.ts';
import type { FaultHits } from '../core/fault-hits.ts';
import type { Roles } from '../core/timeline.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import type { Address } from '../../src/platform/network.ts';
import type { MemberId } from '../../src/raft/types.ts';
import type { MemberClient } from './member-client.ts';
import type { StoreView } from './store-view.ts';

/** A member of a real store. */
export interface RealMember extends GroundHost {
  readonly id: MemberId;
  readonly client: MemberClient;
}

/** Where a scenario is played for real: members behind relays (real-ground.ts), or servers and agents on test hosts (hosts-ground.ts). */
export interface RealSite extends Ground, Roles<GroundHost> {
  readonly hits: FaultHits;
  readonly members: readonly RealMember[];
  readonly view: StoreView;
  /** Switches everyone on. Rejects when somebody does not start. */
  start(): Promise<void>;
  /** The run begins now: `now` counts from here. */
  begin(): void;
  /** Where a member serves the store, whatever is done to the network. */
  directAddress(member: RealMember): Address;
  /** Somebody who takes part: the addresses at which he reaches the members' store, in their order. */
  addActor(name: string): Promise<readonly Address[]>;
  /** A client of all API servers that begins with the one of that index; undefined: there are none. */
  apiClient(first: number): ApiClient | undefined;
  /** Ends everything at once; resolves when it is gone. */
  close(): Promise<void>;
}

/** Boots it if it is down. */
export function wake(host: GroundHost): void {
  if (!host.isUp) host.restart();
}
