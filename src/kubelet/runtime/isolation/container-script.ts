/**
 * The two shell scripts that start a container. They report `ready`, or `failed` and the reason, on
 * descriptor 3.
 *
 * Invariants:
 * - S1: Every value from a pod or an image is quoted. Paths are absolute, so that none is taken for an
 *   option.
 * - S2: The host's root is detached before any path is resolved in the image or a volume. A symbolic link can
 *   therefore only lead to another place in the container.
 * - S3: No tool runs after a volume has covered the tools, because they have the host's privileges.
 */

import { quote, quoteAll, withVariables } from '../../../base/shell.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import { cgroupRoot } from './cgroups.ts';
import { needsNodev } from './container-mounts.ts';
import type { MountTables } from './container-mounts.ts';
import { hasBidirectionalVolume, isFileVolume, stagePath } from './container-spec.ts';
import type { ContainerSpec } from './container-spec.ts';
import { encodeEnvironment, finalSteps, tool, toolsPath } from './privileges.ts';
import { findProgramScript, findUserScript } from './lookup-scripts.ts';

type Line = string | false;

export const scriptHelpers = `set -f
fail() { printf '%s\\n' "failed $*" >&3; exit 125; }
attempt() { output=$("$@" 2>&1) || fail $output; }`;

/**
 * Copies a directory into an existing one. Further arguments are options of the extraction. cp must never copy a
 * symbolic link, because that of the Rust coreutils 0.8.0 changes the mode of the link's target on the host.
 */
export const copyTreeFunction = embedFile(import.meta, 'copy-tree.sh');

/**
 * The only child of this shell is the first process of the new PID namespace. `unshare --fork` is not used,
 * because in util-linux 2.38 it exits with 1 if its child is killed. The trap protects it from `kill 0` in
 * the container.
 */
const supervisor = 'trap : HUP INT QUIT TERM; exec 4>&2 2>/dev/null; (exec 2>&4 4>&-; . "$1"); exit $?';

/** An argument of the supervisor, by which the agent recognizes it. */
export const supervisorName = 'drydock-wait';

/** -i and -n keep mount from running the image's helpers and from writing to its /run. */
const mount = `${tool('mount')} -i -n`;
const umount = `${tool('umount')} -i -n -l`;
const mkdir = `${tool('mkdir')} -p`;
/** Keeps the other flags of the mount, and ignores /etc/fstab. */
const remountReadOnly = '--options-source mtab -o remount,bind,ro';

/**
 * Returns the path of the file that has the container's uid, gid and groups in the first line, and its home
 * directory in the second.
 */
export function identityFile(runDirectory: string): string {
  return `${runDirectory}/rights`;
}

/**
 * Returns the script that runs on the host. It joins the cgroups and the pod's namespaces, then runs
 * `inside.sh` in new namespaces.
 */
export function outsideScript(spec: ContainerSpec): string {
  const { cgroup, shares, networkPath, pod, runDirectory } = spec;
  const joined = [
    ...(networkPath === undefined ? [] : [`--net=${networkPath}`]),
    ...(pod === undefined || shares.ipc ? [] : [`--ipc=${pod.ipcPath}`]),
  ];
  const created = [
    ...(spec.privileges.hasUserNamespace ? ['--user', '--map-root-user'] : []),
    '--mount',
    '--uts',
    ...(pod !== undefined || shares.ipc ? [] : ['--ipc']),
    ...(shares.pid ? [] : ['--pid']),
    // containerd creates a cgroup namespace in the same case.
    ...(cgroup?.isUnified === true && !spec.isPrivileged ? ['--cgroup'] : []),
    `--propagation=${hasBidirectionalVolume(spec) ? 'unchanged' : 'slave'}`,
  ];
  const enter = [...(joined.length === 0 ? [] : ['nsenter', ...joined]), 'unshare', ...created];
  return join(
    scriptHelpers,
    pod !== undefined && pod.setUpScript,
    'umask 022',
    `cd ${quote(runDirectory)} || fail cannot enter the run directory`,
    `attempt mkdir -p ${quoteAll([...(cgroup?.directories ?? []), ...runSubdirectories(spec)])}`,
    ...spec.volumes.map((volume, i) => isFileVolume(volume) && `: >stage/${i}`),
    ...createCgroup(spec),
    ...joinCgroup(spec),
    // The kernel rejects a value below the agent's own without CAP_SYS_RESOURCE.
    spec.oomScoreAdjust !== undefined && `echo ${spec.oomScoreAdjust} 2>/dev/null >/proc/self/oom_score_adj`,
    `exec ${quoteAll([...enter, 'sh', '-c', supervisor, supervisorName, `${runDirectory}/inside.sh`])}`,
  );
}

/** Returns the upper and work directories of the root's overlays, relative to the run directory. */
export function upperDirectories({ hostImage }: ContainerSpec): readonly string[] {
  return [
    'up.work',
    // A directory in the upper layer hides a symbolic link of the same name in the image.
    ...['/dev', '/proc', '/sys'].map((path) => `up${path}`),
    ...(hostImage?.directories ?? []).flatMap((_each, i) => [`host/${i}`, `host/${i}.work`]),
  ];
}

function runSubdirectories(spec: ContainerSpec): readonly string[] {
  return [
    ...upperDirectories(spec),
    `up${toolsPath}`,
    'root',
    'stage/host',
    'stage/sys',
    ...spec.volumes.flatMap((volume, i) => (isFileVolume(volume) ? [] : [`stage/${i}`])),
  ];
}

/** Enables the controllers of the container's cgroup directories, and writes all limits but the CPU quota. */
export function createCgroup({ cgroup }: ContainerSpec): readonly Line[] {
  if (cgroup === undefined) return [];
  const { delegation, limits } = cgroup;
  return [
    `put() { echo "$1" 2>/dev/null >"$2" || fail cannot write "$1" to "$2"; }`,
    // A parent may have enabled a controller already and forbid this write. The limits show whether it is
    // enabled.
    ...delegation.map(({ file, value }) => `echo ${quote(value)} 2>/dev/null >${quote(file)}`),
    ...limits.map(
      ({ file, value, isOptional }) =>
        `${isOptional === true ? `! [ -e ${quote(file)} ] || ` : ''}put ${quoteAll([value, file])}`,
    ),
  ];
}

function joinCgroup({ cgroup }: ContainerSpec): readonly Line[] {
  if (cgroup === undefined) return [];
  const { directories, cpuQuota } = cgroup;
  return [
    ...directories.map((directory) => `put $$ ${quote(`${directory}/cgroup.procs`)}`),
    // The quota is written last, so that a small one does not slow down the setup.
    cpuQuota !== undefined &&
      `{ command exec 7>${quote(cpuQuota.file)}; } 2>/dev/null || fail cannot open ${quote(cpuQuota.file)}`,
  ];
}

/** Returns the script that assembles the container's root, pivots into it, and executes the command. */
export function insideScript(spec: ContainerSpec, tables: MountTables): string {
  const { cgroup, workingDirectory, environment, command } = spec;
  // The script fills in the first variable, which is the default of HOME.
  const variables = Object.entries(encodeEnvironment([['HOME', ''], ...Object.entries(environment)]));
  return join(
    scriptHelpers,
    `printf '%s\\n' ${quote(spec.hostname)} 2>/dev/null >/proc/sys/kernel/hostname || hostname -- ${quote(spec.hostname)} 2>/dev/null`,
    ...assembleRoot(spec, tables),
    `exec 6>${quote(identityFile(spec.runDirectory))}`,
    ...enterRoot(spec),
    'userFile=/etc/passwd groupFile=/etc/group',
    findUserScript(spec),
    `printf '%s\\n' "$uid $gid $groups" "$home" >&6`,
    handOverStreams(spec),
    createPathFunctions,
    ...mountVolumes(spec),
    `makeDirectory ${quote(workingDirectory)}`,
    spec.readOnlyRoot && `attempt ${mount} ${remountReadOnly} /`,
    ...detach(spec, stagePath),
    `cd -P ${quote(workingDirectory)} || fail cannot enter ${quote(workingDirectory)}`,
    findProgramScript(command[0], environment['PATH'] ?? ''),
    ...variables.map(([name, value]) => `export ${name}=${quote(value)}`),
    'E0=HOME=$home',
    cgroup?.cpuQuota !== undefined &&
      `echo ${quote(cgroup.cpuQuota.value)} >&7 || fail cannot write ${quote(cgroup.cpuQuota.file)}`,
    'echo ready >&3',
    'exec 3>&- 5>&- 6>&- 7>&- 8>&-',
    `exec ${finalSteps(spec.privileges, variables.length, command[0])} ${quoteAll(command)}`,
  );
}

/** Mounts the table `fstab` of the run directory, and ends in its subdirectory `layers`. */
export const mountLayers = [
  // From util-linux 2.39, mount uses fsconfig(2), which limits an option to 256 bytes.
  'export LIBMOUNT_FORCE_MOUNT2=always',
  'cd layers || fail cannot enter the layer directory',
  'attempt mount -i -n -a -T ../fstab',
];

function assembleRoot(spec: ContainerSpec, { devices }: MountTables): readonly Line[] {
  const { base, root, cgroup, isPrivileged, privileges } = spec;
  const dev = quote(`${root}/dev`);
  const nodes = privileges.hasUserNamespace ? undefined : base.deviceNodes;
  const readOnlyVolumes = spec.volumes.flatMap((volume, i) =>
    'readOnly' in volume && volume.readOnly ? [`${stagePath}/${i}`] : [],
  );
  const readOnly = privileges.hasUserNamespace ? [toolsPath, ...readOnlyVolumes] : [];
  // Controllers that share a hierarchy (`cpu,cpuacct`) are also found under their own names.
  const aliases = (cgroup?.views ?? [])
    .filter(({ name }) => name.includes(','))
    .flatMap(({ name }) => name.split(',').map((alias) => [name, `${root}${cgroupRoot}/${alias}`]));
  return [
    ...mountLayers,
    ...spec.volumes.map(
      (volume, i) =>
        'identity' in volume &&
        `[ "$(stat -c %d:%i ${quote(`${root}${stagePath}/${i}`)})" = ${quote(volume.identity)} ] || fail a subPath was replaced while the container started`,
    ),
    copyTreeFunction,
    `attempt copyTree ${quote(base.deviceLinks)} ${dev} --no-same-owner`,
    nodes !== undefined && `attempt cp -RPp ${quote(`${nodes}/.`)} ${dev}`,
    // Devices may vanish while they are copied, so a failure is ignored.
    isPrivileged &&
      nodes !== undefined &&
      `(cd /dev && find . -xdev \\( -type b -o -type c \\) ! -path ./console -exec cp -RPpn --parents -t ${dev} {} +) 2>/dev/null`,
    ...devices.names.map((name) => `: >${dev}/${name}`),
    devices.table !== '' && 'attempt mount -i -n -a -T ../fstab.devices',
    spec.hasTerminal &&
      `: >${dev}/console; attempt mount -i -n --bind --make-private "$(tty)" ${dev}/console`,
    ...forbidDevices(spec),
    ...aliases.map((link) => `attempt ln -s ${quoteAll(link)}`),
    ...readOnly.map((path) => `attempt mount -i -n ${remountReadOnly} ${quote(`${root}${path}`)}`),
  ];
}

/** Adds `nodev` to the mounts that cannot get it from the mount table (M4 in container-mounts.ts). */
function forbidDevices(spec: ContainerSpec): readonly Line[] {
  if (spec.isPrivileged) return [];
  const remount = (path: string): string =>
    `attempt mount -i -n --options-source mtab -o remount,bind,nodev ${quote(`${spec.root}${path}`)}`;
  return [
    spec.canCreateDevices && remount('/dev'),
    ...spec.volumes.flatMap((volume, i) => {
      if ('layers' in volume) return [];
      const staged = `${stagePath}/${i}`;
      return [
        spec.privileges.hasUserNamespace && needsNodev(spec, volume) && remount(staged),
        // A submount may be covered, or may have been unmounted since the agent listed it.
        ...volume.deviceSubmounts.map(
          (path) =>
            `! mountpoint -q ${quote(`${spec.root}${staged}${path}`)} || ${remount(`${staged}${path}`)}`,
        ),
      ];
    }),
  ];
}

function enterRoot(spec: ContainerSpec): readonly Line[] {
  const host = `${stagePath}/host`;
  return [
    `cd ${quote(spec.root)} || fail cannot enter the new root`,
    `attempt pivot_root . .${host}`,
    'cd /',
    ...detach(spec, host),
  ];
}

/** Unmounts a tree. Shared mounts become slaves first, because the unmount would propagate to the host. */
function detach(spec: ContainerSpec, path: string): readonly Line[] {
  return [
    hasBidirectionalVolume(spec) && `attempt ${mount} --make-rslave ${path}`,
    `attempt ${umount} ${path}`,
  ];
}

/**
 * Gives the container's user its standard streams, because a user can reopen /dev/stdout only if it owns the
 * pipe or terminal. The host's /dev/null is not passed on.
 */
function handOverStreams({ privileges }: ContainerSpec): string {
  return join(
    'streams="/proc/self/fd/1 /proc/self/fd/2"',
    'if [ -p /proc/self/fd/0 ] || [ -t 0 ]; then streams="/proc/self/fd/0 $streams"; else exec </dev/null; fi',
    !privileges.hasUserNamespace &&
      `[ "$uid" = 0 ] || ${tool('chown')} "+$uid" $streams || fail cannot change the owner of the output`,
  );
}

/**
 * Shell functions that create mount points. Like runc, they create the target of a dangling symbolic link,
 * such as /var/run in an image without /run.
 */
const createPathFunctions = withVariables(
  { realpathTool: tool('realpath'), mkdirTool: mkdir },
  embedFile(import.meta, 'create-paths.sh'),
);

/**
 * Enforces invariant S3 (above) with shell builtins. Exactly four mounts may match: the root, /proc, the
 * tools and the stage.
 */
const checkMountsFunction = `checkMounts() {
  count=0
  while read -r _ target _; do
    case $target in ${stagePath}/*) ;; / | /proc | ${toolsPath} | ${toolsPath}/*) count=$((count + 1)) ;; esac
  done
  [ $count = 4 ] || fail a symbolic link leads a volume to /, /proc or ${toolsPath}
}`;

function mountVolumes({ volumes }: ContainerSpec): readonly Line[] {
  const files = volumes.filter(isFileVolume).map(({ containerPath }) => quote(containerPath));
  const directories = volumes
    .filter((each) => !isFileVolume(each))
    .map(({ containerPath }) => quote(containerPath));
  const mountAll = (table: string, descriptor: number): string =>
    `attempt ${mount} -a -T ${stagePath}/${table}\ncheckMounts <&${descriptor}`;
  return [
    checkMountsFunction,
    // Opened now, because a volume could cover /proc. Each read shows the mounts at the time of the read.
    'exec 5</proc/self/mounts 8</proc/self/mounts',
    ...directories.map((path) => `! resolveDangling ${path} || attempt ${mkdir} "$resolved"`),
    directories.length > 0 && mountAll('directories', 5),
    ...files.map((path) => `makeFile ${path}`),
    files.length > 0 && mountAll('files', 8),
  ];
}

export function join(...lines: readonly Line[]): string {
  return `${lines.filter((line) => line !== false).join('\n')}\n`;
}
