/**
 * Decides whether this host has one address of a load balancer. It is a pure step function: the caller supplies the
 * time and its observations, and carries out the result. docs/design/virtual-ips.md explains the rules.
 *
 * Invariants:
 * - A holder needs no store. It yields only to a successor in the Lease, or to another holder that ARP shows.
 * - A host takes an address only after a probe has found it silent, or has found a host that the cluster has lost.
 * - While the store works, a host takes an address only with its Lease.
 */

import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import { announceMillisMax, announceMillisMin } from './address-host.ts';
import { headStartMillis, impairedMillisMin, ranks, type Rank } from './fitness.ts';

/** A keeper that has not renewed its Lease for this long, while the store works, has outdated proxy rules too. */
export const lostMillis = 10_000;
/** Without the store, an address must be silent for this long, so that a host that has the store acts first. */
const silenceMillisMin = 3500;
/** The time between the turns of two hosts without the store. It covers a probe and an assignment. */
const turnMillis = 700;
/**
 * Of two holders, the one with the higher hardware address yields when it first finds the other. The other yields at
 * this sighting, which occurs only if its rival has the Lease or is not a keeper.
 */
const sightingsMax = 3;
/** A conflict has ended after this time without a sighting. */
const conflictMillis = 3000;

export interface LeaseView {
  readonly isOwn: boolean;
  /** The time since its holder's renewal was due. It is negative before that, and infinite without a Lease. */
  readonly overdueMillis: number;
  readonly holderRank: Rank;
  /** For how long this host has used the store without a failure. */
  readonly workingMillis: number;
}

export interface Probe {
  readonly startedAtMillis: number;
  /** `lost-keeper` is a host of this cluster without a recent keeper's Lease. `stranger` includes one that has just left. */
  readonly result: 'silent' | 'keeper' | 'lost-keeper' | 'stranger';
}

export interface Observation {
  readonly nowMillis: number;
  readonly rank: Rank;
  /** This host's hardware address on the link of the address. */
  readonly mac: string;
  readonly isAssigned: boolean;
  /** This server's position among all servers, which orders their turns. */
  readonly position: number;
  readonly serverCount: number;
  /** Undefined while this host cannot use the store. */
  readonly lease: LeaseView | undefined;
  /** The probe that has ended since the last step. */
  readonly probe: Probe | undefined;
  /** The hardware address of another holder that has responded since the last step. */
  readonly rivalMac: string | undefined;
  /** Whether the host is about to be configured in any case. Repeated announcements wait for that. */
  readonly isRefreshing: boolean;
}

export interface KeeperState {
  readonly addedAtMillis: number;
  readonly rank: Rank;
  readonly mac: string;
  readonly isHeld: boolean;
  /** Whether this host has had the Lease since it took the address. */
  readonly hadLease: boolean;
  /** These two are infinite while their conditions are false. */
  readonly ownSinceMillis: number;
  readonly silentSinceMillis: number;
  /** When this host's rank last was no better than that of the Lease's holder. */
  readonly outrankedAtMillis: number;
  /** When this host last lacked the address, or found another holder. */
  readonly contestedAtMillis: number;
  readonly sightings: number;
  readonly announcements: number;
  readonly announceAtMillis: number;
}

export interface Step {
  readonly state: KeeperState;
  readonly announces: boolean;
  readonly wantsProbe: boolean;
  readonly wantsLease: boolean;
}

export function initialKeeperState(nowMillis: number): KeeperState {
  return {
    addedAtMillis: nowMillis,
    rank: ranks.unable,
    mac: '',
    isHeld: false,
    hadLease: false,
    ownSinceMillis: Infinity,
    silentSinceMillis: Infinity,
    outrankedAtMillis: nowMillis,
    contestedAtMillis: nowMillis,
    sightings: 0,
    announcements: 0,
    announceAtMillis: -Infinity,
  };
}

export function stepKeeper(before: KeeperState, seen: Observation): Step {
  const { nowMillis, rank, lease, isAssigned } = seen;
  const isAble = rank !== ranks.unable;
  const isLeftToOther = lease !== undefined && !lease.isOwn && lease.overdueMillis < 0;
  const recorded = record(before, seen, isAble && !isAssigned && !isLeftToOther);
  const isHeld = isAble && (isAssigned ? !mustYield(recorded, seen) : mayTake(recorded, seen));
  // Neighbors may have another hardware address after each of these events.
  const isNews = !isAssigned || seen.rivalMac !== undefined || seen.mac !== before.mac || rank < before.rank;
  const announces = isHeld && (isNews || (seen.isRefreshing && nowMillis >= before.announceAtMillis));
  const count = isNews ? 0 : before.announcements;
  const state = {
    ...recorded,
    isHeld,
    hadLease: isHeld && (recorded.hadLease || lease?.isOwn === true),
    ...(announces && {
      announcements: count + 1,
      announceAtMillis: nowMillis + exponentialDelayMillis(announceMillisMin, announceMillisMax, count),
    }),
  };
  return {
    state,
    announces,
    wantsProbe: isAble && !isHeld && !isLeftToOther,
    wantsLease: isAble && lease !== undefined && !lease.isOwn && mayClaim(state, lease, nowMillis),
  };
}

function record(before: KeeperState, seen: Observation, isProbing: boolean): KeeperState {
  const { nowMillis, rank, mac, lease, probe, isAssigned } = seen;
  const hasRival = seen.rivalMac !== undefined;
  const isInConflict = isAssigned && nowMillis < before.contestedAtMillis + conflictMillis;
  const isSilent = isProbing && (probe === undefined || probe.result === 'silent');
  return {
    ...before,
    rank,
    mac,
    ownSinceMillis: lease?.isOwn === true ? Math.min(before.ownSinceMillis, nowMillis) : Infinity,
    silentSinceMillis: isSilent
      ? Math.min(before.silentSinceMillis, probe === undefined ? Infinity : nowMillis)
      : Infinity,
    outrankedAtMillis: lease !== undefined && rank < lease.holderRank ? before.outrankedAtMillis : nowMillis,
    contestedAtMillis: hasRival || !isAssigned ? nowMillis : before.contestedAtMillis,
    sightings: (isInConflict ? before.sightings : 0) + (hasRival ? 1 : 0),
  };
}

function mustYield({ hadLease, sightings }: KeeperState, { lease, mac, rivalMac }: Observation): boolean {
  if (lease?.isOwn === true) return false;
  if (hadLease && lease !== undefined && lease.overdueMillis < 0) return true;
  return rivalMac !== undefined && (mac > rivalMac || sightings >= sightingsMax);
}

function mayTake(state: KeeperState, seen: Observation): boolean {
  const { nowMillis, rank, lease, probe } = seen;
  if (probe === undefined || probe.result === 'stranger' || probe.result === 'keeper') return false;
  if (lease !== undefined) {
    // A lost keeper cannot read the Lease, so only a second holder makes it yield.
    const isFree = probe.result === 'silent' || lease.workingMillis >= lostMillis;
    return isFree && probe.startedAtMillis >= state.ownSinceMillis;
  }
  // Without the store, no fitter host could take the address from one that cannot serve it.
  if (rank >= ranks.noCandidate) return false;
  const turn = rank * seen.serverCount + seen.position;
  return nowMillis - state.silentSinceMillis >= silenceMillisMin + turn * turnMillis;
}

function mayClaim(state: KeeperState, lease: LeaseView, nowMillis: number): boolean {
  const { overdueMillis, workingMillis, holderRank } = lease;
  // The Lease follows an address that has moved without the store.
  if (state.isHeld)
    return (
      overdueMillis >= 0 || Math.min(workingMillis, nowMillis - state.contestedAtMillis) >= conflictMillis
    );
  if (overdueMillis < 0) {
    const fitterMillisMin = holderRank === ranks.impaired ? impairedMillisMin : 0;
    return state.rank < holderRank && nowMillis - state.outrankedAtMillis >= fitterMillisMin;
  }
  const waitedMillis =
    Math.min(overdueMillis, nowMillis - state.addedAtMillis) - state.rank * headStartMillis;
  if (state.silentSinceMillis <= nowMillis) return waitedMillis >= 0;
  return Math.min(waitedMillis, workingMillis) >= lostMillis;
}
