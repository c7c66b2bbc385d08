/**
 * The shell scripts that boot a host in namespaces, and that enter its cgroups.
 *
 * Invariants:
 * - A host's mounts are private, so the machine sees none of them.
 * - A host keeps its machine ID and gets a new boot ID at each boot, as a real one does.
 */

import { join } from 'node:path';

import { quote, quoteAll } from '../../base/shell.ts';
import type { Cgroup } from './cgroups.ts';
import { privateRootScript, type PrivateRoot } from './private-root.ts';

export interface HostLayout {
  readonly name: string;
  /** The directory with what survives a power cut: /var/lib, /var/log and the host's identity. */
  readonly disk: string;
  /** The host's own cgroups. Without any, it has no /sys/fs/cgroup. */
  readonly cgroups: readonly Cgroup[];
  /** Whether the file resolv.conf in `disk` replaces the machine's /etc/resolv.conf. */
  readonly hasOwnResolver?: boolean;
  /** Without it, the host has the machine's root, except for /var/lib, /var/log, /run and /dev/shm. */
  readonly root?: PrivateRoot | undefined;
  /** Absolute paths of the machine that a host without `root` needs, even if they are below those directories. */
  readonly sharedPaths?: readonly string[];
  /** Shell commands that run before the host's directories are mounted. They can use `$name` and `$disk`. */
  readonly earlyScript?: string;
}

/** The leaf of cgroup v2 that has the host's processes, other than those of pods. systemd uses the same name. */
const initLeaf = 'init.scope';

/** Returns the words that make a command run in the host's cgroups. */
export function enterCgroups(cgroups: readonly Cgroup[]): readonly string[] {
  if (cgroups.length === 0) return [];
  const leaves = cgroups.map(({ directory, controllers }) =>
    controllers === undefined ? join(directory, initLeaf) : directory,
  );
  return ['sh', '-ec', `${leaves.map(joinLine).join('\n')}\nexec "$@"`, 'sh'];
}

function joinLine(directory: string): string {
  return `echo $$ >${quote(join(directory, 'cgroup.procs'))}`;
}

/**
 * Returns the command that creates a host's namespaces, and runs `script` in them as PID 1. The host sees its own
 * cgroups as the root, so its cleanup cannot find the pods of other hosts.
 */
export function bootCommand({ cgroups }: HostLayout, script: string): readonly string[] {
  const unshare = ['unshare', '--net', '--mount', '--uts', '--ipc', '--pid', '--fork', '--kill-child'];
  const leaves = cgroups
    .filter(({ controllers }) => controllers === undefined)
    .map(({ directory }) => join(directory, initLeaf));
  const inside = [...leaves.flatMap((leaf) => [`mkdir -p ${quote(leaf)}`, joinLine(leaf)]), 'exec "$@"'];
  const outside = [
    ...cgroups.map(({ directory }) => joinLine(directory)),
    `exec unshare --cgroup sh -ec ${quote(inside.join('\n'))} sh "$@"`,
  ];
  const prefix = cgroups.length === 0 ? [] : ['sh', '-ec', outside.join('\n'), 'sh'];
  return [...prefix, ...unshare, '--mount-proc', '--propagation', 'private', 'sh', '-ec', script];
}

/** Returns the script that gives a host its own name, identity and directories. It defines `$name` and `$disk`. */
export function setupScript(layout: HostLayout): string {
  const { name, disk, cgroups, hasOwnResolver, sharedPaths = [], earlyScript = '' } = layout;
  const replace = (directory: string, source: string): string =>
    replaceDirectory(directory, source, sharedPaths);
  const ownDirectories = [
    replace('/var/log', '--bind "$disk/log"'),
    replace('/var/lib', '--bind "$disk/lib"'),
    replace('/dev/shm', '-t tmpfs -o mode=1777 tmpfs'),
    replace('/run', '-t tmpfs -o mode=755 tmpfs'),
  ];
  return `name=${quote(name)} disk=${quote(disk)}
! command -v hostname >/dev/null || hostname "$name"
mkdir -p "$disk/lib" "$disk/log"
${earlyScript}
${layout.root === undefined ? 'mount -n -t sysfs sysfs /sys' : privateRootScript(disk, layout.root)}
${mountCgroups(cgroups)}
read -r uuid </proc/sys/kernel/random/uuid
echo "$uuid" >"$disk/boot-id"
[ -s "$disk/machine-id" ] || { echo "$uuid" | tr -d - >"$disk/machine-id"; sync "$disk/machine-id"; }
{ cat /etc/hosts 2>/dev/null || :; printf '\\n127.0.0.1 localhost %s\\n' "$name"; } >"$disk/hosts"
own() { [ ! -e "$2" ] || mount -n --bind "$disk/$1" "$2"; }
own boot-id /proc/sys/kernel/random/boot_id
own machine-id /etc/machine-id
own hosts /etc/hosts
resolver=$(readlink -m /etc/resolv.conf)
${layout.root === undefined ? ownDirectories.join('\n') : ''}
cd /
${hasOwnResolver === true ? resolverScript : ''}`;
}

/** As PID 1, the shell reaps orphaned processes while it waits for its child. */
export const idleInitScript = 'echo ready\ncat >/dev/null\nexit 0';

function mountCgroups(cgroups: readonly Cgroup[]): string {
  const mounts = cgroups.map(({ mountPoint, controllers }) => {
    const type = controllers === undefined ? ['-t', 'cgroup2'] : ['-t', 'cgroup', '-o', controllers];
    return `mkdir -p ${quote(mountPoint)}; ${quoteAll(['mount', '-n', ...type, 'cgroup', mountPoint])}`;
  });
  const hasSeveral = cgroups.some(({ mountPoint }) => mountPoint !== '/sys/fs/cgroup');
  return [...(hasSeveral ? ['mount -n -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup'] : []), ...mounts].join(
    '\n',
  );
}

/** The working directory stays the hidden one, so the shared entries can still be bound from there. */
function replaceDirectory(directory: string, source: string, sharedPaths: readonly string[]): string {
  const entries = sharedPaths
    .filter((path) => path.startsWith(`${directory}/`))
    .map((path) => path.slice(directory.length + 1).split('/')[0]!);
  const binds = [...new Set(entries)].map((entry) => {
    const target = quote(join(directory, entry));
    return `mkdir -p ${target}; mount -n --no-canonicalize --rbind ${quote(`./${entry}`)} ${target}`;
  });
  return [`cd ${directory}`, `mount -n ${source} ${directory}`, ...binds].join('\n');
}

/** /etc/resolv.conf is often a link to a file below /run, which the host's own /run has hidden. */
const resolverScript = `[ -e "$resolver" ] || { mkdir -p "\${resolver%/*}" && touch "$resolver"; } 2>/dev/null || :
[ ! -e "$resolver" ] || mount -n --bind "$disk/resolv.conf" "$resolver"`;

/** Returns the command that mounts a host's resolv.conf again. The kernel unmounts it when the machine replaces its own. */
export function remountResolverCommand(disk: string): readonly string[] {
  const start = `disk=$1 resolver=$(readlink -m /etc/resolv.conf); [ ! "$resolver" -ef "$disk/resolv.conf" ] || exit 0`;
  return ['sh', '-ec', `${start}\n${resolverScript}`, 'sh', disk];
}
