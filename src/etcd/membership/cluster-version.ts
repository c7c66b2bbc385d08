import { assert, must } from '../../base/assert.ts';
import { memoized } from '../../base/memo.ts';
import type { Downgrade } from './membership.ts';
import type { Request } from '../member/request.ts';

/** The release of etcd that this build stands for, as clients are told; Kubernetes wants >= 3.5.13 for its consistent lists. */
export const etcdVersion = '3.6.0';

/** From this cluster version on leaders tell everybody what remains of long leases (etcd 3.6). */
export const leaseCheckpointsSince = '3.6.0';

/** Whether somebody has said a release, such as `3.6.0`. */
export function isRelease(said: unknown): said is string {
  return typeof said === 'string' && /^\d+\.\d+\.\d+$/.test(said);
}

/** Whether `a` is of an older minor release than `b`. Patches of one minor release understand each other. */
export function isOlder(a: string, b: string): boolean {
  return minorOf(a) < minorOf(b);
}

/** Why a member of `release` cannot be part of a cluster of `version`; undefined when it can. */
export function releaseProblem(release: string, version: string | undefined): string | undefined {
  return version !== undefined && isOlder(release, version)
    ? `this is release ${release}, and the cluster has gone on to version ${version}: start a newer release, or have the cluster downgraded before with \`etcdctl downgrade enable\``
    : undefined;
}

/**
 * What a leader should say about the cluster's version, if anything (etcd's version monitor). It is the newest that every member
 * understands: what it allows may be in the log from then on. So nothing is said while a member's release is not known (undefined).
 */
export function decideVersion(
  { version, downgrade }: { readonly version: string | undefined; readonly downgrade: Downgrade },
  releases: readonly (string | undefined)[],
): Request | undefined {
  assert(releases.length > 0, 'a leader has a member: itself');
  if (!releases.every((release) => release !== undefined)) return undefined;
  const { enabled, targetVersion } = downgrade;
  if (enabled) {
    if (version !== targetVersion) return { type: 'cluster-version', version: targetVersion };
    // Everybody has gone back: it is over.
    return releases.some((release) => isOlder(targetVersion, release))
      ? undefined
      : { type: 'downgrade', downgrade: { enabled: false, targetVersion: '' } };
  }
  const oldest = must(releases.toSorted((a, b) => minorOf(a) - minorOf(b))[0]);
  if (version !== undefined && !isOlder(version, oldest)) return undefined;
  return { type: 'cluster-version', version: `${oldest.split('.').slice(0, 2).join('.')}.0` };
}

/** A number that grows with the minor release. */
const minorOf = memoized({ textsMax: 64, lengthMax: 64 }, (release): number => {
  const [major, minor] = release.split('.').map(Number);
  return major! * 1000 + minor!;
});
