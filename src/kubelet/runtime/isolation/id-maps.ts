/**
 * The user and group IDs that exist in the agent's user namespace. See user_namespaces(7).
 *
 * Invariant: the ranges are sorted, and adjacent ones are merged.
 */

import type { Disk } from '../../../platform/disk.ts';
import { readKernelFile } from './host-access.ts';

export interface IdRange {
  readonly first: number;
  readonly last: number;
}

export interface IdMaps {
  /**
   * Whether this is the machine's own user namespace. The root of any other cannot create devices, set trusted
   * extended attributes or load AppArmor profiles, and has cgroups only if they were delegated.
   */
  readonly isInitial: boolean;
  /** Whether a process cannot change its user and groups, so that `users` and `groups` contain only root. */
  readonly hasOneUser: boolean;
  readonly users: readonly IdRange[];
  readonly groups: readonly IdRange[];
}

/** The largest valid ID. The next one is -1, with which setresuid(2) leaves a process as root. */
export const idMax = 2 ** 32 - 2;

const onlyRoot = [{ first: 0, last: 0 }];
export const oneUser: IdMaps = { isInitial: false, hasOneUser: true, users: onlyRoot, groups: onlyRoot };

export async function readIdMaps(disk: Disk): Promise<IdMaps> {
  const [users, groups, setgroups] = await Promise.all([
    readRanges(disk, 'uid_map'),
    readRanges(disk, 'gid_map'),
    readKernelFile(disk, '/proc/self/setgroups'),
  ]);
  if (setgroups?.trim() === 'deny' || users.every(({ last }) => last === 0)) return oneUser;
  const isInitial = users.some(({ first, last }) => first === 0 && last === idMax);
  return { isInitial, hasOneUser: false, users, groups };
}

/** A kernel without user namespaces has no such file, and all IDs. */
async function readRanges(disk: Disk, name: string): Promise<readonly IdRange[]> {
  const text = (await readKernelFile(disk, `/proc/self/${name}`)) ?? `0 0 ${idMax + 1}`;
  const ranges: IdRange[] = [...text.matchAll(/(\d+) +\d+ +(\d+)/g)]
    .map(([, first, count]) => ({ first: Number(first), last: Number(first) + Number(count) - 1 }))
    .toSorted((a, b) => a.first - b.first);
  const merged: IdRange[] = [];
  for (const { first, last } of ranges) {
    const previous = merged.at(-1)?.last === first - 1 ? merged.pop() : undefined;
    merged.push({ first: previous?.first ?? first, last });
  }
  return merged;
}

export function hasId(ranges: readonly IdRange[], id: number): boolean {
  return ranges.some(({ first, last }) => first <= id && id <= last);
}

/** Returns the cause and the remedy for an ID that the maps lack. */
export function explainMissingId({ hasOneUser, users, groups }: IdMaps): string {
  if (hasOneUser) {
    return (
      "the node's user namespace has only the user and group 0: install newuidmap (package uidmap), give the " +
      "node's user subordinate IDs in /etc/subuid and /etc/subgid, and restart the cluster"
    );
  }
  const format = (ranges: readonly IdRange[]): string =>
    ranges.map(({ first, last }) => `${first}-${last}`).join(', ');
  return (
    `the node's user namespace has only the users ${format(users)} and the groups ${format(groups)}: ` +
    "use one of these, or give the node's user more subordinate IDs in /etc/subuid and /etc/subgid"
  );
}
