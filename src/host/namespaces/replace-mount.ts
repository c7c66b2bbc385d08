/**
 * Replaces a mount of a running host whose source the machine has replaced, and the bind mounts that the host's
 * containers have of it.
 *
 * Invariant: a container gets its new mount from the host's, so a symbolic link cannot lead it to other files of the
 * machine.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { embedFile } from '../../embed/embed-file.ts';
import {
  findMountOf,
  isWithin,
  parseMountTable,
  type HostMount,
} from '../../kubelet/runtime/isolation/mount-table.ts';
import { systemCode } from '../../platform/os/system-errors.ts';
import { requireSuccess, runCommand } from './commands.ts';
import type { HostSwitch } from './host-switch.ts';
import type { NamespaceHost } from './namespace-host.ts';
import type { Mount } from './private-root.ts';

/** The numbers of setns and umount2, which differ between architectures, unlike those of the newer system calls. */
const calls = process.arch === 'arm64' ? ['268', '39'] : ['308', '166'];

/** The kernel appends this to the root of a mount whose source was deleted. */
const deleted = '//deleted';

/**
 * mount(8) cannot mount across namespaces, so this uses open_tree (428), mount_setattr (442) and move_mount (429).
 * Arguments: `calls`, the PID of a process in the namespace, the source, the target, `ro` or `rw`, and the relative
 * paths of the mounts in the target, which stay.
 */
const replaceProgram = embedFile(import.meta, 'replace-mount.pl');

/**
 * The mount's source must be free of symbolic links. Returns the causes for which containers keep the old source.
 *
 * @throws UserError if the host keeps it
 */
export async function replaceMount(
  hostSwitch: HostSwitch,
  host: NamespaceHost,
  { source, target, isReadOnly }: Mount,
): Promise<readonly string[]> {
  const init = String(host.initPid);
  const own = mountsOf(`/proc/${init}`);
  const old = findMountOf(own, target);
  if (old?.path !== target) throw new UserError(`the mount point ${target} was deleted`);
  await replace(hostSwitch.prefix, { pid: init, table: own, old }, source, isReadOnly);
  const processes = `/proc/${init}/root/proc`;
  const causes: string[] = [];
  const failedIds = new Set<string>();
  for (const pid of readdirSync(processes).filter((name) => /^\d+$/.test(name))) {
    const directory = join(processes, pid);
    const paths = mountsOf(directory)
      .filter((each) => isBindOf(each, old))
      .map(({ path }) => path);
    for (const path of paths) {
      // A replacement gives new IDs to the mounts in it, so the table is read again.
      const table = mountsOf(directory);
      const bind = findMountOf(table, path);
      if (bind === undefined || !isBindOf(bind, old) || failedIds.has(bind.id)) continue;
      const part = join(target, relative(rootOf(old), rootOf(bind)));
      try {
        await replace(host.prefix, { pid, table, old: bind }, part, bind.flags.includes('ro'));
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        // Another process may share the mounts of one that has exited.
        if (mountsOf(directory).length === 0) break;
        failedIds.add(bind.id);
        causes.push(error.message);
      }
    }
  }
  return causes;
}

async function replace(
  prefix: readonly string[],
  {
    pid,
    table,
    old,
  }: { readonly pid: string; readonly table: readonly HostMount[]; readonly old: HostMount },
  source: string,
  isReadOnly: boolean,
): Promise<void> {
  const inner = table
    .filter((each) => each.parentId === old.id && findMountOf(table, each.path) === each)
    .map(({ path }) => relative(old.path, path));
  const args = [...calls, pid, source, old.path, isReadOnly ? 'ro' : 'rw', ...inner];
  requireSuccess(
    `mount ${old.path} again`,
    await runCommand([...prefix, 'perl', '-e', replaceProgram, ...args]),
  );
}

function isBindOf(mount: HostMount, old: HostMount): boolean {
  // The successor of a deleted source has the same path.
  if (old.root.endsWith(deleted) && !mount.root.endsWith(deleted)) return false;
  return mount.device === old.device && isWithin(rootOf(mount), rootOf(old));
}

function rootOf({ root }: HostMount): string {
  return root.endsWith(deleted) ? root.slice(0, -deleted.length) : root;
}

/** Returns no mounts for a process that has exited. */
function mountsOf(processDirectory: string): readonly HostMount[] {
  try {
    return parseMountTable(readFileSync(join(processDirectory, 'mountinfo'), 'utf8'));
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EINVAL'].includes(systemCode(error))) return [];
    throw error;
  }
}
