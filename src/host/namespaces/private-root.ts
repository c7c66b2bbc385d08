/**
 * Gives a host a root directory of its own, in which only chosen paths of the machine exist. It is a directory of the
 * host's disk with bind mounts, so it needs no overlayfs.
 *
 * Invariants:
 * - The machine's root is detached before any program of the host starts.
 * - Mount points are created only on the host's disk, and never through a symbolic link that a pod has left there.
 */

import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

import { quote, quoteAll } from '../../base/shell.ts';
import { systemDirectories } from '../../kubelet/runtime/isolation/host-image.ts';
import { findMountOf, isWithin, type HostMount } from '../../kubelet/runtime/isolation/mount-table.ts';

/** A directory or a file of the machine that a host has. Both paths are absolute. */
export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

/** What a private root has of the machine. No source or target leads through a symbolic link. */
export interface MachineFiles {
  readonly mounts: readonly Mount[];
  /** The machine's symbolic links that the host has too. */
  readonly links: readonly string[];
}

export interface PrivateRoot extends MachineFiles {
  /** Files that exist, without their content on the machine. */
  readonly emptyFiles: readonly string[];
  /** The machine's mounts. A user namespace must repeat their flags when it makes one read-only. */
  readonly table: readonly HostMount[];
}

/** Every private root has these read-only, if they exist. */
export const systemPaths = [...systemDirectories, '/snap'];

const lockedFlags = new Set(['nosuid', 'nodev', 'noexec']);
const emptyDirectories = ['/home', '/media', '/mnt', '/opt', '/root', '/srv', '/tmp', '/var/tmp'];
/** The new root is entered with the old one mounted here, in the host's own /run. */
const oldRoot = '/run/machine';

/** Returns the mounts and links with which the existing ones of these paths are the same as on the machine. */
export function mirrorPaths(readOnly: readonly string[], writable: readonly string[]): MachineFiles {
  const wanted = [...systemPaths, ...readOnly, ...writable].filter((path) => existsSync(path));
  const all = wanted.map((path): Mount => {
    const source = realpathSync(path);
    return { source, target: source, isReadOnly: !writable.includes(path) };
  });
  const mounts: Mount[] = [];
  for (const mount of all.toSorted(byDepth))
    if (mounts.findLast(({ target }) => isWithin(mount.target, target))?.isReadOnly !== mount.isReadOnly)
      mounts.push(mount);
  const links = [...wanted.flatMap(linksTo), ...linksTo('/var/run').slice(0, 1)].filter(
    (link) => !mounts.some(({ target }) => isWithin(link, target)),
  );
  return { mounts, links: [...new Set(links)] };
}

/** Returns the symbolic links that the kernel follows to reach `path`. */
function linksTo(path: string): readonly string[] {
  if (path === '/' || !existsSync(path)) return [];
  const above = linksTo(dirname(path));
  const entry = join(realpathSync(dirname(path)), relative(dirname(path), path));
  if (!lstatSync(entry).isSymbolicLink()) return above;
  return [...above, entry, ...linksTo(resolve(dirname(entry), readlinkSync(entry)))];
}

/** Returns where `path` leads on a host that has `links`. */
export function followLinks(path: string, links: readonly string[]): string {
  const link = links.find((each) => isWithin(path, each));
  return link === undefined ? path : followLinks(join(realpathSync(link), relative(link, path)), links);
}

/** Sorts a mount after those that contain it. */
function byDepth(a: Mount, b: Mount): number {
  return a.target.length - b.target.length;
}

/** Returns the script that assembles the root in `disk`, and enters it. Each `mount` reads a table, to save processes. */
export function privateRootScript(disk: string, { mounts, links, emptyFiles, table }: PrivateRoot): string {
  const root = join(disk, 'root');
  const at = (path: string): string => join(root, path);
  const own = [
    [root, '/', 'none', 'bind'],
    [join(disk, 'lib'), '/var/lib', 'none', 'bind'],
    [join(disk, 'log'), '/var/log', 'none', 'bind'],
    ['tmpfs', '/run', 'tmpfs', 'mode=755'],
    ['proc', '/proc', 'proc', 'nosuid,nodev,noexec'],
    ['sysfs', '/sys', 'sysfs', 'rw'],
    ['/dev', '/dev', 'none', 'rbind'],
    ['devpts', '/dev/pts', 'devpts', 'newinstance,ptmxmode=666,mode=620'],
    ['tmpfs', '/dev/shm', 'tmpfs', 'mode=1777'],
  ] as const;
  const ordered = mounts.toSorted(byDepth);
  const readOnlyFlags = (source: string): string =>
    ['ro', ...(findMountOf(table, source)?.flags.filter((flag) => lockedFlags.has(flag)) ?? [])].join();
  const shared = [
    ...ordered.map(({ source, target, isReadOnly }) => {
      return [source, target, 'none', isReadOnly ? `rbind,${readOnlyFlags(source)}` : 'rbind'] as const;
    }),
    // A container in a further user namespace can mount a procfs only if one exists that has no file covered.
    ['proc', '/run/proc', 'proc', 'nosuid,nodev,noexec'] as const,
  ];
  // The flag `ro` does not apply to the mounts below a source.
  const remounts = ordered.flatMap((mount) =>
    writableMountsBelow(mount, table).flatMap((source) => {
      const target = join(mount.target, relative(mount.source, source));
      if (ordered.findLast((each) => isWithin(target, each.target)) !== mount) return [];
      return quoteAll(['mount', '-n', '-o', `remount,bind,${readOnlyFlags(source)}`, at(target)]);
    }),
  );
  const fileMounts = mounts.filter(({ source }) => !statSync(source).isDirectory());
  const files = [...fileMounts.map(({ target }) => target), ...emptyFiles];
  const directories = [
    oldRoot,
    ...shared.map(([, target]) => target).filter((target) => !files.includes(target)),
    ...[...files, ...links].map((path) => dirname(path)),
  ];
  const makeDirectories = (paths: readonly string[]): string =>
    `makeDirectories ${quoteAll([...new Set(paths.flatMap(withParents))].map(at))}`;
  const mountAll = (entries: readonly (readonly [string, string, string, string])[]): string => {
    const lines = entries.map(([source, target, ...rest]) =>
      [escapeField(source), escapeField(resolve(at(target))), ...rest].join(' '),
    );
    return `printf '%s\\n' ${quoteAll(lines)} >"$disk/fstab"; mount -n --all --fstab "$disk/fstab"`;
  };
  return `umask 022
makeDirectories() {
  for path; do [ ! -L "$path" ] && { [ -d "$path" ] || [ ! -e "$path" ]; } || rm "$path"; done
  for path; do [ -d "$path" ] || { mkdir -p "$@"; break; }; done
}
${makeDirectories(['/var/lib', '/var/log', '/run', '/proc', '/sys', '/dev', ...emptyDirectories])}
[ -k ${quote(at('/tmp'))} ] || chmod 1777 ${quoteAll(['/tmp', '/var/tmp'].map(at))}
${mountAll(own)}
${makeDirectories(directories)}
for path in ${quoteAll(files.map(at))}; do
  if [ -L "$path" ]; then rm "$path"; elif [ -d "$path" ]; then rmdir "$path"; fi
  : >>"$path"
done
${links.length === 0 ? '' : `cp -P --parents --remove-destination ${quoteAll([...links, root])}`}
${mountAll(shared)}
${remounts.join('\n')}
cd ${quote(root)}
pivot_root . .${oldRoot}
cd /
hash -r
umount -n -l ${oldRoot}`;
}

function writableMountsBelow({ source, isReadOnly }: Mount, table: readonly HostMount[]): readonly string[] {
  if (!isReadOnly) return [];
  return table
    .filter(({ path, flags }) => path !== source && isWithin(path, source) && !flags.includes('ro'))
    .filter((mount) => findMountOf(table, mount.path) === mount && existsSync(mount.path))
    .map(({ path }) => path);
}

function withParents(path: string): readonly string[] {
  return path === '/' ? [] : [...withParents(dirname(path)), path];
}

/** See fstab(5). */
function escapeField(text: string): string {
  return text.replaceAll(/[ \t\n\\]/g, (each) => `\\${each.codePointAt(0)!.toString(8).padStart(3, '0')}`);
}
