import { quote, quoteAll } from '../shell.ts';
import { installing } from '../seccomp/seccomp.ts';
import type { SeccompFilter } from '../seccomp/seccomp.ts';
import type { CgroupWrite } from './cgroups.ts';

/** What the node prepares once for all its containers. */
export interface IsolationBase {
  /** Programs that run inside a container before its own does, with their libraries: images need not have them. */
  readonly toolsFolder: string;
  /** The lowest layer of every root: the folders and files that something is mounted on. */
  readonly bottomLayer: string;
  /** What /dev looks like before the devices are there. */
  readonly devicesLayer: string;
  /** Of image "host": links and empty folders, as in the host's own root. */
  readonly hostLayer: string;
  /** Folders of the host's root that such a container sees; what it writes to them is its own. */
  readonly hostFolders: readonly { readonly name: string; readonly hasMounts: boolean }[];
  /** Parts of /proc that would change the host, and that would tell of it. */
  readonly readOnlyProc: readonly string[];
  readonly hiddenProc: readonly string[];
}

export interface ContainerScript {
  readonly base: IsolationBase;
  readonly hasUserNamespace: boolean;
  readonly runFolder: string;
  /** From the top; undefined: the host's own files. */
  readonly layers: readonly string[] | undefined;
  readonly hostname: string;
  readonly shares: { readonly network: boolean; readonly pid: boolean; readonly ipc: boolean };
  readonly networkPath: string | undefined;
  readonly cgroup: {
    readonly folders: readonly string[];
    readonly delegation: readonly CgroupWrite[];
    readonly limits: readonly CgroupWrite[];
  };
  readonly oomScoreAdjust: number | undefined;
  readonly mounts: readonly ScriptMount[];
  readonly isPrivileged: boolean;
  readonly readOnlyRoot: boolean;
  readonly noNewPrivileges: boolean;
  readonly filter: SeccompFilter | undefined;
  readonly mustNotBeRoot: boolean;
  readonly boundingSet: string;
  /** As in an image's config: `user`, `user:group`, numbers or names. */
  readonly user: string;
  readonly supplementalGroups: readonly number[];
  readonly workingDirectory: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly command: readonly string[];
}

export interface ScriptMount {
  /** Without links: they lead elsewhere once the host's root is gone. */
  readonly hostPath: string;
  readonly isFolder: boolean;
  readonly containerPath: string;
  readonly readOnly: boolean;
}

/** The host's root once it is the container's turn; it goes before the program comes. */
const host = '/dev/.host';
/** Programs of `toolsFolder`, with their own loader and libraries. `mount` and `umount` get -i: their helpers would be the image's. */
export const tools = '/dev/.tools/ld.so --library-path /dev/.tools /dev/.tools';
export const devices = ['null', 'zero', 'full', 'random', 'urandom', 'tty'];

/**
 * Runs as the process that the shim started, still on the host: enters the cgroups and the pod's network, and goes on as the first process
 * of its own namespaces with `insideScript`.
 */
export function outsideScript(script: ContainerScript, insidePath: string): string {
  const { cgroup, shares, networkPath } = script;
  const { folders, delegation, limits } = cgroup;
  const namespaces = [
    ...(script.hasUserNamespace ? ['--user', '--map-root-user'] : []),
    '--mount',
    '--uts',
    ...(shares.ipc ? [] : ['--ipc']),
    ...(shares.pid ? [] : ['--pid']),
  ];
  const enter = networkPath === undefined ? [] : ['nsenter', `--net=${networkPath}`];
  const own = ['root', 'up', 'up.work', 'dev.up', 'dev.work'];
  const uppers =
    script.layers === undefined
      ? script.base.hostFolders.flatMap(({ name }) => [`host/${name}`, `host/${name}.work`])
      : [];
  const ownFolders = [...own, ...uppers].map((name) => `${script.runFolder}/${name}`);
  return lines(
    complain,
    `complaints=${quote(complaintsFile(script.runFolder))}`,
    'umask 022',
    `attempt mkdir -p ${quoteAll([...folders, ...ownFolders])}`,
    // Somebody above may have delegated already, and forbid us to: the limits tell.
    ...delegation.map(([file, value]) => `echo ${quote(value)} 2>/dev/null >${quote(file)}`),
    ...limits.map(([file, value]) => `put ${quote(value)} ${quote(file)}`),
    ...folders.map((folder) => `put $$ ${quote(`${folder}/cgroup.procs`)}`),
    // Less than the agent's own is refused without CAP_SYS_RESOURCE.
    script.oomScoreAdjust !== undefined &&
      `echo ${script.oomScoreAdjust} 2>/dev/null >/proc/self/oom_score_adj`,
    `exec ${quoteAll([...enter, 'unshare', ...namespaces, '--propagation', 'private', 'sh', '-c', waiting, 'drydock-wait', insidePath])}`,
  );
}

/** Makes the container's root, moves into it, gives the rights away, and becomes the program. */
export function insideScript(script: ContainerScript, fstabPath: string): string {
  const { runFolder, mounts, workingDirectory, environment, command } = script;
  const root = `${runFolder}/root`;
  return lines(
    complain,
    `complaints=${quote(complaintsFile(runFolder))}`,
    `echo ${quote(script.hostname)} >/proc/sys/kernel/hostname`,
    `attempt mount -a -T ${quote(fstabPath)}`,
    findUser(script.user, script.supplementalGroups, root),
    // A user can reopen /dev/stdout only if it owns the pipe or terminal.
    'for fd in 0 1 2; do if [ "$uid" != 0 ] && { [ -p /proc/self/fd/$fd ] || [ -t $fd ]; }; then chown "$uid" /proc/self/fd/$fd; fi; done',
    // For those who come in later; the container cannot reach it.
    `echo "$uid $gid $groups" >${quote(rightsFile(runFolder))}`,
    `cd ${quote(root)} && attempt pivot_root . dev/.host && cd / || exit`,
    `tools=${quote(tools)} complaints=${quote(`${host}${complaintsFile(runFolder)}`)}`,
    ...(mounts.length === 0 ? [] : mountOwn(script)),
    `[ -d ${quote(workingDirectory)} ] || attempt $tools/mkdir -p ${quote(workingDirectory)}`,
    script.readOnlyRoot && 'attempt $tools/mount -i -o remount,bind,ro /',
    `attempt $tools/umount -i -l ${host}`,
    `cd ${quote(workingDirectory)} || fail cannot enter ${quote(workingDirectory)}`,
    script.mustNotBeRoot && '[ "$uid" != 0 ] || fail container has runAsNonRoot and image will run as root',
    findProgram(command[0]!, environment['PATH'] ?? ''),
    `echo ready >&3`,
    `exec 3>&-`,
    `exec ${becoming(script)}`,
  );
}

/**
 * Mounts what the container has of its own, where its own links lead: one process for everything, as each costs a pod some milliseconds.
 * It leaves out what is mounted already, so it can be asked again where a file's place is in a folder that had to come first.
 */
function mountOwn({ mounts, runFolder, hasUserNamespace }: ContainerScript): readonly string[] {
  const mount = `$tools/mount -i -a -T ${quote(`${host}${ownFstabFile(runFolder)}`)}`;
  const files = mounts.filter(({ isFolder }) => !isFolder);
  const places = files.map(({ containerPath }) => {
    const [place, folder] = [quote(containerPath), quote(containerPath.replace(/\/[^/]*$/, '/'))];
    return `[ -e ${place} ] || { [ -d ${folder} ] || attempt $tools/mkdir -p ${folder}; true 2>/dev/null >${place}; }`;
  });
  return [
    ['makePlaces() {', ...places, 'true', '}', 'makePlaces'].join('\n'),
    `${mount} 2>/dev/null || { makePlaces; attempt ${mount}; }`,
    // In a user namespace a mount cannot be made read-only without the other options it has: mount looks them up.
    ...(hasUserNamespace ? mounts.filter(({ readOnly }) => readOnly) : []).map(
      ({ containerPath }) => `attempt $tools/mount -i -o remount,bind,ro ${quote(containerPath)}`,
    ),
  ];
}

/** What `mountOwn` mounts. */
export function ownFstab({ mounts, hasUserNamespace }: ContainerScript): string {
  return lines(
    ...mounts.map(({ hostPath, isFolder, containerPath, readOnly }) =>
      entry(`${host}${hostPath}`, containerPath, 'none', [
        'bind',
        ...(isFolder ? ['X-mount.mkdir'] : []),
        ...(readOnly && !hasUserNamespace ? ['ro'] : []),
      ]),
    ),
  );
}

export function ownFstabFile(runFolder: string): string {
  return `${runFolder}/fstab.own`;
}

/**
 * The last steps: rights, system calls, variables, program. Only root may install a filter and still let its program gain privileges (by
 * a set-uid file); so the filter comes last where that is forbidden anyway, and else first. Then the profile must allow what setpriv
 * does, as with runc.
 */
function becoming(script: ContainerScript): string {
  const { environment, filter, noNewPrivileges } = script;
  const rights = [
    '$tools/setpriv',
    ...(script.hasUserNamespace ? [] : ['--reuid "$uid" --regid "$gid" --groups "$groups"']),
    ...(noNewPrivileges ? ['--no-new-privs'] : []),
    '--inh-caps=-all',
    quote(`--bounding-set=${script.boundingSet}`),
  ];
  const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  const clean = ['$tools/env -i --'];
  const steps =
    filter !== undefined && noNewPrivileges
      ? [
          ...rights,
          ...clean,
          // The home is known only to the script; what the pod says of it comes later, and counts.
          'HOME="$home"',
          '$tools/perl',
          quoteAll(installing(filter, { isPrivileged: false, late: variables })),
        ]
      : [
          ...(filter === undefined
            ? []
            : ['$tools/perl', quoteAll(installing(filter, { isPrivileged: true }))]),
          ...rights,
          ...clean,
          'HOME="$home"',
          quoteAll(variables),
        ];
  return [...steps, quoteAll(script.command)].join(' ');
}

/** What is mounted before the container's root is the root. */
export function fstab(script: ContainerScript): string {
  const { base, runFolder, layers, hasUserNamespace, shares, isPrivileged } = script;
  const root = `${runFolder}/root`;
  const overlay = (place: string, lower: readonly string[], upper: string, work: string): string =>
    entry('overlay', place, 'overlay', [
      `lowerdir=${lower.join(':')}`,
      `upperdir=${upper}`,
      `workdir=${work}`,
      ...(hasUserNamespace ? ['userxattr'] : []),
    ]);
  const bind = (from: string, to: string, ...options: string[]): string =>
    entry(from, to, 'none', ['bind', ...options]);
  const hostFolders = layers === undefined ? base.hostFolders : [];
  const isHardened = !hasUserNamespace && !isPrivileged;
  return lines(
    overlay(
      root,
      [...(layers ?? [base.hostLayer]), base.bottomLayer],
      `${runFolder}/up`,
      `${runFolder}/up.work`,
    ),
    ...hostFolders.map(({ name, hasMounts }) =>
      hasUserNamespace && hasMounts
        ? // What is mounted in it cannot be left out there: it keeps the agent's own rights.
          entry(`/${name}`, `${root}/${name}`, 'none', ['rbind'])
        : overlay(
            `${root}/${name}`,
            [`/${name}`],
            `${runFolder}/host/${name}`,
            `${runFolder}/host/${name}.work`,
          ),
    ),
    overlay(`${root}/dev`, [base.devicesLayer], `${runFolder}/dev.up`, `${runFolder}/dev.work`),
    ...devices.map((name) => bind(`/dev/${name}`, `${root}/dev/${name}`)),
    bind(base.toolsFolder, `${root}/dev/.tools`, 'ro'),
    entry('devpts', `${root}/dev/pts`, 'devpts', ['newinstance', 'ptmxmode=0666', 'mode=0620']),
    entry('shm', `${root}/dev/shm`, 'tmpfs', ['nosuid', 'nodev', 'noexec', 'mode=1777', 'size=64m']),
    shares.pid
      ? entry('/proc', `${root}/proc`, 'none', ['rbind'])
      : entry('proc', `${root}/proc`, 'proc', ['nosuid', 'nodev', 'noexec']),
    // A part of a mount cannot be had in a user namespace; there it gives no rights either.
    entry('/sys', `${root}/sys`, 'none', hasUserNamespace ? ['rbind'] : ['bind', 'ro']),
    ...(isHardened ? base.readOnlyProc : []).map((name) =>
      bind(`${root}/proc/${name}`, `${root}/proc/${name}`, 'ro'),
    ),
    ...(isHardened ? base.hiddenProc : []).map((name) => bind('/dev/null', `${root}/proc/${name}`)),
  );
}

/**
 * Its only child is the first process of the new pid namespace. Not `unshare --fork`: that of util-linux 2.38 says 1 when its child was
 * killed. What this shell has to say of it is not for the container's log.
 */
const waiting = 'exec 4>&2 2>/dev/null; (exec 2>&4 4>&-; . "$1"); exit $?';

/** What a command complains of becomes the reason why the container did not start. In a file: `$(…)` would cost a process each time. */
const complain = `fail() { echo "failed $*" >&3; exit 125; }
attempt() {
  "$@" >"$complaints" 2>&1 || fail $(while read -r line; do echo "$line"; done <"$complaints")
}
put() { echo "$1" 2>/dev/null >"$2" || fail cannot write "$1" to "$2"; }`;

/** Where it is written down as whom a container runs: uid, gid and groups. */
export function rightsFile(runFolder: string): string {
  return `${runFolder}/rights`;
}

function complaintsFile(runFolder: string): string {
  return `${runFolder}/complaints`;
}

/** Sets uid, gid, groups and home, as the image's own files say. */
function findUser(user: string, supplemental: readonly number[], root: string): string {
  const [name = '', group = ''] = user.split(':', 2);
  return `user=${quote(name === '' ? '0' : name)} group=${quote(group)} uid= gid= home=/ groups=
while IFS=: read -r name _ id main _ folder _; do
  if [ "$name" = "$user" ] || [ "$id" = "$user" ]; then user=$name uid=$id gid=$main home=$folder; break; fi
done 2>/dev/null <${quote(`${root}/etc/passwd`)}
case $uid$user in *[!0-9]*) [ -n "$uid" ] || fail "the image has no user $user" ;; *) uid=$user ;; esac
while IFS=: read -r name _ id members; do
  if [ -n "$group" ] && { [ "$name" = "$group" ] || [ "$id" = "$group" ]; }; then gid=$id; fi
  case ,$members, in *,"$user",*) groups=$groups,$id ;; esac
done 2>/dev/null <${quote(`${root}/etc/group`)}
case $group in *[!0-9]*) ;; ?*) gid=$group ;; esac
gid=\${gid:-0} groups=\${gid:-0}$groups${supplemental.map((id) => `,${id}`).join('')}`;
}

function findProgram(program: string, path: string): string {
  const isPath = program.includes('/');
  const complaint = `cannot start ${program}: no such program${isPath ? '' : ` on PATH ${JSON.stringify(path)}`}`;
  return `program=${quote(program)} path=${quote(path)} found= IFS=:
for folder in ${isPath ? '""' : '$path'}; do
  [ -f "\${folder:+$folder/}$program" ] && [ -x "\${folder:+$folder/}$program" ] && found=yes
done
unset IFS
[ -n "$found" ] || fail ${quote(complaint)}`;
}

/** A line of fstab(5). */
function entry(source: string, place: string, type: string, options: readonly string[]): string {
  const escape = (text: string): string =>
    text
      .replaceAll('\\', '\\134')
      .replaceAll(' ', '\\040')
      .replaceAll('\t', '\\011')
      .replaceAll('\n', '\\012');
  return `${[source, place, type, options.join()].map(escape).join(' ')} 0 0`;
}

function lines(...parts: readonly (string | false)[]): string {
  return `${parts.filter((part) => part !== false).join('\n')}\n`;
}
