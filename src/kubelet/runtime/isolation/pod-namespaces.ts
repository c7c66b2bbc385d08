import { fnv1a64 } from '../../../base/hash.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { listIfExists } from '../files.ts';
import { idsPerPod, RuntimeError } from '../runtime.ts';
import type { PodSandboxConfig } from '../runtime.ts';
import { quoteAll, withVariables } from '../../../base/shell.ts';
import { runScript } from './host-access.ts';

/**
 * The resources, other than the network, that a pod's containers share. They exist until the pod is stopped.
 */
export interface PodResources {
  /**
   * Creates the resources unless they exist. It is part of a container's start script, because each process that the
   * agent starts costs a fork of the agent. It uses `scriptHelpers`, and changes the umask.
   */
  readonly setUpScript: string;
  /** The file by which nsenter enters the pod's IPC namespace. */
  readonly ipcPath: string;
  readonly shmDirectory: string;
  /** An empty directory on a private mount, so that nothing mounted on it propagates to the host. */
  readonly rootMountPoint: string;
  /** The pod's user namespace, and an empty directory of its root user for the pause container. */
  readonly users?: { readonly path: string; readonly firstHostId: number; readonly pauseRoot: string };
}

/** The mounts are not in the data directory, so that it can still be removed or copied like any directory. */
const parentDirectory = '/run/drydock/pods';
/** The root of a user namespace must reach its pod's directory, so every user can traverse this parent. */
const openParentDirectory = '/run/drydock-user-namespaces';
const ipcSysctl = /^(kernel\.(sem|shm\w+|msg\w+)|fs\.mqueue\.\w+)$/;
const networkSysctl = /^net(\.[\w-]+)+$/;

const mountTmpfs = 'mount -i -n -t tmpfs -o private,nosuid,nodev,noexec,size=65536k,X-mount.mkdir=0700 shm';

/**
 * Creates a user namespace, with the IPC and network namespaces in which its root has privileges. Arguments: the
 * directory, and the first ID on the host.
 */
const userNamespaceScript = withVariables(
  { openParentDirectory, mountTmpfs, idsPerPod },
  embedFile(import.meta, 'user-namespace.sh'),
);

/** Arguments: pairs of a sysctl file and its value. */
const sysctlScript = `while [ $# -gt 0 ]; do
  printf "%s\\n" "$2" 2>/dev/null >"/proc/sys/$1" || { printf "cannot write %s to /proc/sys/%s" "$2" "$1"; exit 1; }
  shift 2
done`;

/**
 * Arguments: the directory, the network namespace (may be empty), and those of `sysctlScript`. It takes a lock, because
 * the containers of a pod may start concurrently. The file `user` or `created` shows that the IPC namespace exists.
 */
const setUpFunction = withVariables({ mountTmpfs, sysctlScript }, embedFile(import.meta, 'set-up-pod.sh'));

const removeScript = 'while umount -n -l "$1" 2>/dev/null; do :; done; rmdir "$1"';

/** Creates the IPC and user namespaces and /dev/shm of each pod, and applies its sysctls. Requires root. */
export class PodNamespaces {
  readonly #platform: Platform;
  readonly #toolPath: string;
  readonly #prefix: string;
  /** Keeps two containers of a pod from both creating its user namespace. */
  readonly #restorations = new Semaphore(1);

  /** `agentDirectory` distinguishes the agents of one host. */
  constructor(platform: Platform, toolPath: string, agentDirectory: string) {
    this.#platform = platform;
    this.#toolPath = toolPath;
    this.#prefix = `${fnv1a64(agentDirectory).toString(16)}-`;
  }

  /** Returns the pod's resources, which exist once their `setUpScript` has run. Rejects with a RuntimeError. */
  async prepare(pod: PodSandboxConfig, networkPath: string | undefined): Promise<PodResources> {
    const { firstHostId } = pod;
    const directory = this.#directoryOf(pod);
    const args = [directory, networkPath ?? '', ...sysctlArguments(pod, networkPath)];
    if (firstHostId !== undefined) {
      // A sandbox on the loopback network outlasts a reboot, but its namespaces do not.
      await this.#restorations.run(async () => {
        if (!(await this.#exists(directory))) await this.createUserNamespace(pod);
      });
    }
    return {
      setUpScript: `${setUpFunction}\nsetUpPod ${quoteAll(args)}`,
      ipcPath: `${directory}/ipc`,
      shmDirectory: `${directory}/shm`,
      rootMountPoint: `${directory}/root`,
      ...(firstHostId !== undefined && {
        users: { path: `${directory}/user`, firstHostId, pauseRoot: `${directory}/pause` },
      }),
    };
  }

  /** Call it before `prepare` for a pod with `firstHostId`. Returns the path of the pod's network namespace. */
  async createUserNamespace(pod: PodSandboxConfig): Promise<string> {
    // An interrupted attempt may have used another range.
    await this.remove(pod);
    const directory = this.#directoryOf(pod);
    const { exitCode, stderr } = await runScript(
      this.#platform.processes,
      this.#toolPath,
      userNamespaceScript,
      directory,
      String(pod.firstHostId),
    );
    if (exitCode !== 0)
      throw new RuntimeError('StartFailed', `cannot set up the pod's namespaces: ${stderr}`);
    return `${directory}/net`;
  }

  async pruneUserNamespaces(kept: readonly PodSandboxConfig[]): Promise<void> {
    const used = new Set(kept.map((pod) => this.#directoryOf(pod)));
    for (const name of await listIfExists(this.#platform.disk, openParentDirectory)) {
      const directory = `${openParentDirectory}/${name}`;
      if (name.startsWith(this.#prefix) && !used.has(directory)) await this.#remove(directory);
    }
  }

  remove(pod: PodSandboxConfig): Promise<void> {
    return this.#remove(this.#directoryOf(pod));
  }

  async #remove(directory: string): Promise<void> {
    const { processes, logger } = this.#platform;
    if (!(await this.#exists(directory))) return;
    const { exitCode, stderr } = await runScript(processes, this.#toolPath, removeScript, directory);
    if (exitCode !== 0)
      logger.warn('failed to remove the shared memory of a pod', { directory, problem: stderr });
  }

  /** An agent without root may be unable to read the parent directory, if one with root has created it. */
  async #exists(path: string): Promise<boolean> {
    try {
      return await this.#platform.disk.exists(path);
    } catch (error) {
      if (error instanceof DiskError && error.code === 'EACCES') return false;
      throw error;
    }
  }

  #directoryOf({ uid, firstHostId }: PodSandboxConfig): string {
    const parent = firstHostId === undefined ? parentDirectory : openParentDirectory;
    return `${parent}/${this.#prefix}${encodeURIComponent(uid)}`;
  }
}

/**
 * Returns pairs of sysctl file and value for `sysctlScript`. Throws for a sysctl that would change the host
 * rather than the pod.
 */
function sysctlArguments(
  { sysctls = {}, host }: PodSandboxConfig,
  networkPath: string | undefined,
): string[] {
  return Object.entries(sysctls).flatMap(([name, value]) => {
    const isOwn = networkSysctl.test(name) ? networkPath !== undefined : ipcSysctl.test(name) && !host?.ipc;
    if (!isOwn) {
      const message = `cannot set sysctl ${name}: it is not in a network or IPC namespace of the pod`;
      throw new RuntimeError('Unsupported', message);
    }
    return [name.replaceAll('.', '/'), value];
  });
}
