/**
 * Lets a container that has the UID of a local cluster's user own the directories that this user has mounted.
 *
 * The user is root on the node, and only the machine's root could create an ID-mapped mount. So the container gets a
 * user namespace in which its own IDs and root's are exchanged. The files of its image that belong to its UID then
 * appear as root's, and CAP_DAC_OVERRIDE in that namespace keeps them writable.
 */

import { cleanPath } from '../../../base/paths.ts';
import { withVariables } from '../../../base/shell.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import type { Platform } from '../../../platform/platform.ts';
import { hasBidirectionalVolume, type ContainerSpec } from '../isolation/container-spec.ts';
import type { IdMaps } from '../isolation/id-maps.ts';
import { findMountOf, isWithin, readMountTable, type HostMount } from '../isolation/mount-table.ts';
import { RuntimeError } from '../runtime.ts';
import { bindMount, type buildBundleConfig } from './bundle-config.ts';

export interface MountOwner {
  /** The user's IDs on the machine. */
  readonly uid: number;
  readonly gid: number;
  /** Where the node has the user's directories. */
  readonly targets: readonly string[];
}

/** The file in the bundle that has `enterPodCommand` as JSON, for later processes of the container. */
export const enterPodFile = 'enter-pod.json';

/** Adds the owner's IDs, which a directory service may have chosen beyond those of the node. */
export function withOwnerIds(ids: IdMaps, { uid, gid }: MountOwner): IdMaps {
  return {
    ...ids,
    users: [...ids.users, { first: uid, last: uid }],
    groups: [...ids.groups, { first: gid, last: gid }],
  };
}

/** Reports whether the container has the owner's UID and a volume in one of its mounts. @throws RuntimeError */
export async function runsAsOwner(
  { disk, files }: Platform,
  spec: ContainerSpec,
  sharesProcesses: boolean,
  owner: MountOwner,
): Promise<boolean> {
  if (spec.user.split(':')[0] !== String(owner.uid)) return false;
  const table = await readMountTable(disk);
  const targets = await Promise.all(owner.targets.map((target) => files.resolve(target)));
  // A subPath is a bind mount elsewhere, so only its place in the file system shows what it is a part of.
  const places = targets.map((target) => placeOf(table, target));
  // The agent's directory is a mount in the cluster's, which a mounted home directory contains.
  const cluster = cleanPath(`${placeOf(table, findMountOf(table, spec.runDirectory)?.path ?? '')}/..`);
  const volumes = spec.volumes.filter((volume) => {
    if (!('hostPath' in volume)) return false;
    const place = placeOf(table, volume.hostPath);
    const isMounted =
      targets.some((target) => isWithin(volume.hostPath, target)) ||
      places.some((each) => isWithin(place, each));
    return isMounted && !isWithin(place, cluster);
  });
  const obstacle =
    (spec.pod?.users !== undefined && 'hostUsers: false') ||
    ((sharesProcesses || spec.shares.pid || spec.targetPidPath !== undefined) && 'a shared PID namespace') ||
    (hasBidirectionalVolume(spec) && 'Bidirectional mount propagation');
  if (obstacle === false) return volumes.length > 0;
  const written = volumes.find((volume) => 'readOnly' in volume && !volume.readOnly);
  if (written === undefined) return false;
  throw new RuntimeError(
    'Unsupported',
    `user ${owner.uid} cannot write to ${written.containerPath} in a pod with ${obstacle}: run the container as root, or mount it read-only`,
  );
}

function placeOf(table: readonly HostMount[], path: string): string {
  const { device = '', root = '', path: point = '' } = findMountOf(table, path) ?? {};
  return cleanPath(`/${device}/${root}/${path.slice(point.length)}`);
}

/** Returns the words that start the runtime in the pod's namespaces, which it cannot join from a further user namespace. */
export function enterPodCommand({ networkPath, pod, shares }: ContainerSpec): readonly string[] {
  return [
    'nsenter',
    ...(networkPath === undefined ? [] : [`--net=${networkPath}`]),
    ...(shares.ipc || pod === undefined ? [] : [`--ipc=${pod.ipcPath}`]),
    '--',
  ];
}

/** Adds the user namespace, whose mappings `exchangeIdsScript` fills in. */
export function asOwner({ mounts, linux, process: main, ...rest }: ReturnType<typeof buildBundleConfig>) {
  const kept = ['CAP_DAC_OVERRIDE'];
  const all = [...new Set([...main.capabilities.bounding, ...kept])];
  const own = linux.namespaces.filter(
    (each) => !('type' in each && /^(network|ipc)$/.test(String(each.type))),
  );
  return {
    ...rest,
    // Only the user namespace that owns the pod's namespaces can mount these two.
    mounts: mounts
      .filter(({ type }) => type !== 'mqueue')
      .map((mount) => (mount.type === 'sysfs' ? bindMount('/sys', '/sys', 'rprivate', 'rro') : mount)),
    linux: { ...linux, namespaces: [{ type: 'user' }, ...own], uidMappings: [], gidMappings: [] },
    process: {
      ...main,
      capabilities: { bounding: all, effective: kept, permitted: kept, inheritable: kept, ambient: kept },
    },
  };
}

/**
 * Returns the lines that write the mappings to config.json, once `$uid` and `$gid` are known from the image. The node's
 * IDs are one range from 0. For an ID beyond it, root takes the place of the last one.
 */
export function exchangeIdsScript({ users, groups }: IdMaps): string {
  return withVariables(
    { lastUser: users[0]!.last, lastGroup: groups[0]!.last },
    embedFile(import.meta, 'exchange-ids.sh'),
  );
}
