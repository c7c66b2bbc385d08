import { isOlder, leaseCheckpointsSince } from '../../../src/etcd/membership/cluster-version.ts';
import type { Request } from '../../../src/etcd/member/request.ts';
import type { ConfState, Index, MemberId } from '../../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/**
 * Checks the rules for clusters with mixed releases:
 * - The cluster version is never newer than any member's release.
 * - It decreases only if a downgrade was requested.
 * - The log contains no request that the cluster version does not support yet.
 */
export class VersionRules implements Checker {
  readonly name = 'version-rules';
  readonly factTypes: readonly FactType[] = ['log-opened', 'entry-applied', 'request-applied'];
  exercised = false;
  readonly #releases = new Map<MemberId, string>();
  /**
   * The members as of the change at `#changedAt`. Before the first change, every member that has started
   * counts.
   */
  #members: readonly MemberId[] | undefined;
  #changedAt = 0;
  #version: string | undefined;
  #downgrading = false;

  observe(observation: Observation): Violation | undefined {
    switch (observation.type) {
      case 'log-opened':
        if (observation.release !== undefined) this.#releases.set(observation.member, observation.release);
        return undefined;
      case 'entry-applied':
        if (observation.entry.type === 'conf-change')
          this.#membersChanged(observation.entry.index, observation.confState);
        return undefined;
      case 'request-applied': {
        const message = this.#check(observation.request);
        return message === undefined
          ? undefined
          : {
              checker: this.name,
              atMillis: observation.atMillis,
              message: `entry ${observation.index} ${message}`,
            };
      }
      default:
        return undefined;
    }
  }

  /** Records a membership change when the first member applies it. */
  #membersChanged(index: Index, confState: ConfState | undefined): void {
    if (index <= this.#changedAt || confState === undefined) return;
    this.#changedAt = index;
    this.#members = [...confState.voters, ...confState.learners];
  }

  #check(request: Request): string | undefined {
    switch (request.type) {
      case 'downgrade':
        this.#downgrading = request.downgrade.enabled;
        return undefined;
      case 'cluster-version': {
        this.exercised = true;
        const before = this.#version;
        const { version } = request;
        this.#version = version;
        if (before !== undefined && isOlder(version, before) && !this.#downgrading)
          return `lowers the cluster version from ${before} to ${version} without a downgrade request`;
        for (const [member, release] of this.#releases) {
          const isMember = this.#members?.includes(member) ?? true;
          if (isMember && isOlder(release, version))
            return `sets the cluster version to ${version}, which ${member} of release ${release} does not support`;
        }
        return undefined;
      }
      case 'lease-checkpoint': {
        const hasTtl = request.checkpoints.some(({ remainingTtlSeconds }) => remainingTtlSeconds > 0);
        return hasTtl && (this.#version === undefined || isOlder(this.#version, leaseCheckpointsSince))
          ? `checkpoints remaining lease TTLs, which cluster version ${this.#version ?? 'none'} does not support`
          : undefined;
      }
      default:
        return undefined;
    }
  }
}
