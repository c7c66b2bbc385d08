/** The container that is PID 1 for a pod with `shareProcessNamespace`. It only reaps orphaned processes. */

import { withVariables } from '../../../base/shell.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import type { Processes } from '../../../platform/processes.ts';
import { restricted } from '../isolation/container-mounts.ts';
import type { ContainerSpec } from '../isolation/container-spec.ts';
import { runScript } from '../isolation/host-access.ts';
import { hasId } from '../isolation/id-maps.ts';
import { kernelPaths } from '../isolation/kernel-paths.ts';
import { tool, toolsPath } from '../isolation/privileges.ts';
import { RuntimeError } from '../runtime.ts';
import type { SeccompProfile } from '../seccomp/profile.ts';
import { bindMount, filesystemMount, ociVersion } from './bundle-config.ts';
import { withUserNamespace } from './id-mapping.ts';
import { containerId, runtimeCommand } from './oci-program.ts';
import type { OciContainer } from './oci-program.ts';

/** The user and the OOM score adjustment of Kubernetes' pause container. */
const pauseUser = 65_535;
const pauseOomScoreAdjust = -998;
/** How often a new container is checked until it sleeps or exits. After that, it counts as started. */
const startChecksMax = 500;

/** The file in the state directory that has the `OciContainer`, for its removal. */
export const pauseRecordName = 'record.json';

/**
 * Prints the PID of the container, and starts it first unless it is running. Arguments: the state directory,
 * config.json, the record, and the runtime's command. The lock serializes the starts of a pod's containers.
 *
 * The output goes to a pipe, because the pod can reopen it through /proc, and could fill the host's /run with a file.
 */
const script = withVariables(
  { containerId, pauseRecordName, startChecksMax },
  embedFile(import.meta, 'pause-container.sh'),
);

/** Returns the path of the pod's PID namespace. */
export async function ensurePauseContainer(
  processes: Processes,
  toolPath: string,
  pause: OciContainer,
  config: ReturnType<typeof pauseConfig>,
): Promise<string> {
  const files = [config, pause].map((content) => JSON.stringify(content));
  const args = [pause.stateDirectory, ...files, ...runtimeCommand(pause)];
  const { exitCode, stdout, stderr } = await runScript(processes, toolPath, script, ...args);
  if (exitCode !== 0)
    throw new RuntimeError('StartFailed', `cannot create the pod's PID namespace: ${stderr}`);
  return `/proc/${Number(stdout)}/ns/pid`;
}

/**
 * Returns config.json, given the spec of any container of the pod. The pod can trace this process, so it has no
 * privileges, a seccomp filter, and none of the host's files except the tools.
 */
export function pauseConfig(
  spec: ContainerSpec,
  seccomp: SeccompProfile | undefined,
  apparmorProfile: string | undefined,
) {
  const { base, cgroup, networkPath, pod } = spec;
  const id = hasId(base.ids.users, pauseUser) && hasId(base.ids.groups, pauseUser) ? pauseUser : 0;
  // The kernel reaps the children of a process that ignores SIGCHLD.
  const command = `${tool('env')} --ignore-signal=CHLD ${tool('sleep')} infinity`;
  return {
    ociVersion,
    root: { path: pod?.users?.pauseRoot ?? 'root', readonly: true },
    mounts: [
      filesystemMount('/proc', 'proc', ...restricted),
      filesystemMount('/dev', 'tmpfs', 'nosuid', 'mode=755', 'size=64k'),
      bindMount(toolsPath, base.toolsDirectory, 'rprivate', 'ro'),
    ],
    linux: {
      ...withUserNamespace(spec, [
        ...['mount', 'pid', 'ipc', 'uts'].map((type) => ({ type })),
        { type: 'network', path: networkPath },
      ]),
      cgroupsPath: cgroup?.path.replace(/[^/]+$/, 'pause'),
      resources: { devices: [{ allow: false, access: 'rwm' }] },
      seccomp,
      ...kernelPaths,
    },
    process: {
      args: command.split(' '),
      cwd: '/',
      user: { uid: id, gid: id },
      capabilities: { bounding: [], effective: [], permitted: [] },
      noNewPrivileges: true,
      apparmorProfile,
      oomScoreAdj: Math.max(pauseOomScoreAdjust, base.oomScoreAdjustMin),
    },
  };
}
