/**
 * A restore, a recovery and `--force-new-cluster` each create a *successor*: a cluster of one member that takes the
 * place of another. The same step on two hosts creates two successors of one cluster. This file decides which of two
 * clusters continues, and member/succession-watch.ts finds the other one.
 *
 * Invariants:
 * - S1: Of two different clusters with a common predecessor, exactly one loses.
 * - S2: A successor that has never had a leader loses to one that has, so a late start discards no write.
 */

import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { compareStrings } from '../../base/order.ts';
import { successionName } from '../../migrations/store-directory.ts';
import type { Backend, BackendReader } from '../../mvcc/backend.ts';
import type { Address } from '../../platform/network.ts';
import type { MemberId } from '../../raft/types.ts';
import type { ClusterMember } from './membership.ts';

/** The number of former members' addresses, and of predecessors, that a successor remembers. The newest stay. */
export const formerPeersMax = 64;
const predecessorsMax = 1024;
/** Successors that were created within this time count as the results of one step that ran on several hosts. */
const sameStepMillisMax = 10 * 60_000;

/** Part of a successor's replicated state, so the members that join it have it too. */
export interface Succession {
  /** The cluster ID after a restore or a recovery. `--force-new-cluster` keeps that, so it uses a random one. */
  readonly id: string;
  /** The IDs of the clusters that it has replaced, and of their predecessors. */
  readonly predecessors: readonly string[];
  /** The peer addresses of their members. */
  readonly formerPeers: readonly Address[];
  /** The members that `--force-new-cluster` has removed. */
  readonly removed: readonly MemberId[];
  /** The last index of the log when the successor was created. */
  readonly index: number;
  readonly createdAtMillis: number;
}

/** What a member reports about its cluster, so that another one can apply `losesTo`. Part of the wire format. */
export interface Claim extends Pick<Succession, 'id' | 'predecessors' | 'createdAtMillis'> {
  readonly hasLed: boolean;
  readonly hasPeers: boolean;
}

export function readSuccession(backend: BackendReader): Succession | undefined {
  const value = backend.value(successionName);
  return value && decodeSuccession(value);
}

export function decodeSuccession(value: Uint8Array): Succession {
  return JSON.parse(decodeUtf8(value)) as Succession;
}

/** `previous` is the record of the replaced cluster, if that was a successor too. */
export function writeSuccession(backend: Backend, next: Succession, previous: Succession | undefined): void {
  const record: Succession = {
    ...next,
    predecessors: [...new Set([...next.predecessors, ...(previous?.predecessors ?? [])])].slice(
      0,
      predecessorsMax,
    ),
    formerPeers: distinctAddresses([...next.formerPeers, ...(previous?.formerPeers ?? [])]),
  };
  backend.setValue(successionName, encodeUtf8(JSON.stringify(record)));
}

export function distinctAddresses(addresses: readonly Address[]): readonly Address[] {
  return [...new Map(addresses.map((one) => [addressText(one), one])).values()].slice(0, formerPeersMax);
}

export function addressText({ host, port }: Address): string {
  return `${host}:${port}`;
}

export function claimOf(
  clusterId: string,
  succession: Succession | undefined,
  { lastIndex, members }: { readonly lastIndex: number; readonly members: readonly ClusterMember[] },
): Claim {
  const { id = clusterId, predecessors = [], createdAtMillis = 0, index = 0 } = succession ?? {};
  // A member that was added but has never started has not joined.
  const hasPeers = members.filter(({ started }) => started).length > 1;
  // A leader's first act is to append an entry.
  return { id, predecessors, createdAtMillis, hasLed: lastIndex > index, hasPeers };
}

/**
 * Reports whether the cluster `own` must stop because `other` exists. If both have served, which needs a network fault
 * or a stopped host, the later one continues, because the operator created it after giving up the earlier one. That
 * does not hold if one step ran on several hosts, so then the one that servers have joined continues.
 */
export function losesTo(own: Claim, other: Claim): boolean {
  if (own.id === other.id || own.predecessors.includes(other.id)) return false;
  if (other.predecessors.includes(own.id)) return true;
  if (!own.predecessors.some((id) => other.predecessors.includes(id))) return false;
  const laterMillis = own.createdAtMillis - other.createdAtMillis;
  const advantage =
    Number(own.hasLed) - Number(other.hasLed) ||
    (Math.abs(laterMillis) <= sameStepMillisMax && Number(own.hasPeers) - Number(other.hasPeers)) ||
    laterMillis ||
    compareStrings(own.id, other.id);
  return advantage < 0;
}
