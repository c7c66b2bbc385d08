import { assert, must } from '../../base/assert.ts';
import { memoized } from '../../base/memo.ts';
import type { Downgrade } from './membership.ts';
import type { Request } from '../member/request.ts';

/**
 * The etcd release that this build reports to clients. Kubernetes requires 3.5.13 or later for consistent
 * lists.
 */
export const etcdVersion = '3.6.0';

/** The cluster version from which leaders checkpoint the remaining TTL of long leases. */
export const leaseCheckpointsSince = '3.6.0';

/** Reports whether a value is a release number such as `3.6.0`. */
export function isRelease(value: unknown): value is string {
  return typeof value === 'string' && /^\d+\.\d+\.\d+$/.test(value);
}

/** Reports whether `a` is an older minor release than `b`. Patch releases are compatible with each other. */
export function isOlder(a: string, b: string): boolean {
  return minorOf(a) < minorOf(b);
}

/**
 * Returns why a member running `release` cannot be part of a cluster at `version`, or undefined if it can.
 */
export function releaseIncompatibility(release: string, version: string | undefined): string | undefined {
  return version !== undefined && isOlder(release, version)
    ? `release ${release} is older than the cluster version ${version}: start a newer release, or first downgrade the cluster with \`etcdctl downgrade enable\``
    : undefined;
}

/**
 * Returns the version change that the leader should propose, if any (etcd's version monitor). The cluster
 * version is the newest that every member supports, because its features may appear in the log from then on.
 * Nothing is proposed while any member's release is unknown (undefined).
 */
export function decideVersion(
  { version, downgrade }: { readonly version: string | undefined; readonly downgrade: Downgrade },
  releases: readonly (string | undefined)[],
): Request | undefined {
  assert(releases.length > 0, 'cluster must have at least one member');
  if (!releases.every((release) => release !== undefined)) return undefined;
  const { enabled, targetVersion } = downgrade;
  if (enabled) {
    if (version !== targetVersion) return { type: 'cluster-version', version: targetVersion };
    // The downgrade is complete once no member runs a newer release than the target.
    return releases.some((release) => isOlder(targetVersion, release))
      ? undefined
      : { type: 'downgrade', downgrade: { enabled: false, targetVersion: '' } };
  }
  const oldest = must(releases.toSorted((a, b) => minorOf(a) - minorOf(b))[0]);
  if (version !== undefined && !isOlder(version, oldest)) return undefined;
  return { type: 'cluster-version', version: `${oldest.split('.').slice(0, 2).join('.')}.0` };
}

/** Maps a release to a number that orders minor releases. */
const minorOf = memoized({ textsMax: 64, lengthMax: 64 }, (release): number => {
  const [major, minor] = release.split('.').map(Number);
  return major! * 1000 + minor!;
});
