/**
 * The shell scripts that complete a bundle and hand it to the OCI runtime. They report `ready`, or `failed` and
 * the reason, on descriptor 3. The root file system is mounted in a private mount namespace, so the host has
 * nothing to unmount.
 */

import type { ContainerUser } from '../../../api/types/pod.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import type { Disk } from '../../../platform/disk.ts';
import {
  copyTreeFunction,
  createCgroup,
  join,
  mountLayers,
  scriptHelpers,
  upperDirectories,
} from '../isolation/container-script.ts';
import { hasBidirectionalVolume } from '../isolation/container-spec.ts';
import type { ContainerSpec } from '../isolation/container-spec.ts';
import { readKernelFile } from '../isolation/host-access.ts';
import { findUserScript } from '../isolation/lookup-scripts.ts';
import { quote, quoteAll, withVariables } from '../../../base/shell.ts';
import { containerId, isAddOnRuntime, runtimeCommand } from './oci-program.ts';
import type { OciContainer } from './oci-program.ts';

/** The largest /etc/passwd or /etc/group. They are read outside the container's cgroup. */
const userFileMebibytesMax = 4;
/** The kernel's limit on the symbolic links in one path. */
const linksMax = 40;

/** Returns the file with the container's OCI state, which includes its PID. It exists once it has started. */
export function startedFile({ stateDirectory }: OciContainer): string {
  return `${stateDirectory}/started`;
}

/** Returns config.json up to the value of `process.user`. `bundleScript` appends the rest. */
export function openEndedConfig({ process, ...rest }: { readonly process: object }): string {
  return `${JSON.stringify({ ...rest, process }).slice(0, -'}}'.length)},"user":`;
}

/** Returns the script that lasts as long as the container. `prefix` is that of `supervision`. */
export function startScript(spec: ContainerSpec, container: OciContainer, prefix: readonly string[]): string {
  const { runDirectory, cgroup, pod } = spec;
  const state = quote(container.stateDirectory);
  const propagation = hasBidirectionalVolume(spec) ? 'unchanged' : 'slave';
  return join(
    scriptHelpers,
    pod !== undefined && pod.setUpScript,
    'umask 022',
    `cd ${quote(runDirectory)} || fail cannot enter the run directory`,
    `attempt mkdir -p -m 700 ${state}`,
    `attempt mkdir -p ${quoteAll([...(cgroup?.directories ?? []), ...upperDirectories(spec)])}`,
    ...createCgroup(spec),
    `echo $$ >${state}/launcher && true >${state}/log || fail cannot write to ${state}`,
    quoteAll([...prefix, 'unshare', '--mount', `--propagation=${propagation}`, 'sh', 'bundle.sh']),
    'code=$?',
    `! [ -e ${quote(startedFile(container))} ] || exit $code`,
    `problem="${container.name} exited with code $code"`,
    // Without -r, read removes the backslashes of runc's log format.
    `while read line; do line=\${line#*msg=\\"}; problem=\${line%\\"}; done <${state}/log`,
    'fail "$problem"',
  );
}

/** Returns the script that mounts the root, adds the user to config.json, and executes the runtime. */
export function bundleScript(
  spec: ContainerSpec,
  container: OciContainer,
  flags: readonly string[],
  { mapSources, mapIds }: { readonly mapSources: readonly string[]; readonly mapIds: string | false },
): string {
  const log = `${container.stateDirectory}/log`;
  const runtime = (...args: readonly string[]): string =>
    `${quoteAll(runtimeCommand(container, '--log', log, ...args, containerId))} 3>&-`;
  return join(
    scriptHelpers,
    ...mapSources,
    ...mountLayers,
    'cd ..',
    `root=${quote(spec.root)}`,
    findFunctions,
    'findUserFile /etc/passwd; userFile=$file',
    'findUserFile /etc/group; groupFile=$file',
    `[ -z "$(find "$userFile" "$groupFile" -size +${userFileMebibytesMax}M 2>/dev/null)" ] ||`,
    `  fail /etc/passwd or /etc/group of the image is larger than ${userFileMebibytesMax} MiB`,
    findUserScript(spec),
    mapIds,
    `printf '{"uid":%s,"gid":%s,"additionalGids":[%s]}}}' $uid $gid $groups >>config.json ||`,
    '  fail cannot write config.json',
    copyTreeFunction,
    ...copyDeclaredVolumes(spec),
    // Wrappers such as NVIDIA's change the bundle only for the command `create`.
    isAddOnRuntime(container)
      ? `${runtime('create', '--pid-file', `${container.stateDirectory}/pid`)} && exec ${runtime('start')}`
      : `exec ${runtime('run', ...flags)}`,
  );
}

function copyDeclaredVolumes({ volumes, pod }: ContainerSpec): readonly string[] {
  const owner = pod?.users?.firstHostId ?? 0;
  return volumes.flatMap((volume) =>
    'isDeclared' in volume
      ? [
          `findInImage ${quote(volume.containerPath)}; copy=${quote(volume.hostPath)}`,
          'attempt mkdir -p "${copy%/*}"',
          `if [ -d "$file" ]; then attempt mkdir "$copy"; attempt copyTree "$file" "$copy" --xattrs '--xattrs-include=*'`,
          `elif [ -e "$file" ]; then attempt cp -a "$file" "$copy"`,
          `else attempt mkdir "$copy"; attempt chown +${owner}:+${owner} "$copy"; fi`,
        ]
      : [],
  );
}

/** Returns the user that `bundleScript` has added to config.json, or undefined if it has not. */
export async function readBundleUser(disk: Disk, runDirectory: string): Promise<ContainerUser | undefined> {
  const config = (await readKernelFile(disk, `${runDirectory}/config.json`)) ?? '';
  const [, uid, gid, groups] = /"uid":(\d+),"gid":(\d+),"additionalGids":\[([\d,]+)\]\}+$/.exec(config) ?? [];
  if (groups === undefined) return undefined;
  return { uid: Number(uid), gid: Number(gid), supplementalGroups: groups.split(',').map(Number) };
}

/** Returns the poststart hook. It writes the CPU quota, so that a small one does not slow down the setup. */
export function startedHook({ cgroup }: ContainerSpec, container: OciContainer): string {
  const quota = cgroup?.cpuQuota;
  return join(
    'set -e',
    quota !== undefined && `echo ${quote(quota.value)} >${quote(quota.file)}`,
    `while read -r line || [ -n "$line" ]; do printf %s "$line"; done >${quote(startedFile(container))}`,
    `read -r launcher <${quote(container.stateDirectory)}/launcher`,
    'echo ready >>/proc/$launcher/fd/3',
  );
}

/**
 * Both set `file` to the host's path of a file in the image, following symbolic links as if `$root` were the root.
 * Nothing can change the links meanwhile, because no process of the container exists yet.
 */
const findFunctions = withVariables({ linksMax }, embedFile(import.meta, 'find-in-image.sh'));
