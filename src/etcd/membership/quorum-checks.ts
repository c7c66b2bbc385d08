import type { MemberId } from '../../raft/types.ts';
import { notEnoughStartedMembersError, unhealthyError, type EtcdError } from '../errors.ts';
import type { ClusterMember } from './membership.ts';

/** This member's view of the cluster's health. */
export interface ClusterHealth {
  readonly voters: readonly ClusterMember[];
  readonly nowMillis: number;
  /** Returns since when the member has been linked to this one, or undefined if it is not, or is stalled. */
  readonly workingSinceMillis: (member: MemberId) => number | undefined;
  /** How long a member must have been connected to count as healthy. */
  readonly healthyLinkMillis: number;
}

/**
 * Returns the error if adding a member would be unsafe. The checks in this file implement
 * --strict-reconfig-check (etcd's mayAddMember, mayPromoteMember and mayRemoveMember): the members that are
 * up now must form a quorum after the change.
 */
export function checkAddition(health: ClusterHealth, addsVoter: boolean): EtcdError | undefined {
  const { voters } = health;
  if (addsVoter) {
    const started = voters.filter(isStarted).length;
    // A single-member cluster may add a second voter, because it has no other way to grow.
    const second = voters.length === 1 && started === 1;
    if (!second && started < majorityOf(voters.length + 1)) return notEnoughStartedMembersError();
  }
  // As in etcd, the new member counts as a voter that is down, even if it is a learner.
  return voters.length > 1 && workingCount(health) < majorityOf(voters.length + 1)
    ? unhealthyError()
    : undefined;
}

/**
 * Returns the error if a promotion would be unsafe. Connectivity is ignored, because a learner that has
 * caught up is running and may replace a voter that is down.
 */
export function checkPromotion({ voters }: ClusterHealth): EtcdError | undefined {
  const started = voters.filter(isStarted).length + 1;
  return started < majorityOf(voters.length + 1) ? notEnoughStartedMembersError() : undefined;
}

/**
 * Returns the error if removing a voter would be unsafe. As in etcd, an unknown ID gets this check before it
 * is reported as not found.
 */
export function checkRemoval(health: ClusterHealth, removed: MemberId): EtcdError | undefined {
  const { voters } = health;
  const left = voters.filter(({ id }) => id !== removed);
  if (left.filter(isStarted).length < majorityOf(left.length)) return notEnoughStartedMembersError();
  // Removing a member that is down or stalled cannot lose the quorum.
  if (health.workingSinceMillis(removed) === undefined) return undefined;
  const active = workingCount(health);
  return active - 1 < majorityOf(left.length) ? unhealthyError() : undefined;
}

function isStarted({ name }: ClusterMember): boolean {
  return name !== '';
}

function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

function workingCount(health: ClusterHealth): number {
  const { voters, nowMillis, workingSinceMillis, healthyLinkMillis } = health;
  return voters.filter(({ id }) => {
    const since = workingSinceMillis(id);
    return since !== undefined && nowMillis - since >= healthyLinkMillis;
  }).length;
}
