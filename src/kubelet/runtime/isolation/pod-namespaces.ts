import { fnv1a64 } from '../../../base/hash.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { RuntimeError } from '../runtime.ts';
import type { PodSandboxConfig } from '../runtime.ts';
import { runScript } from './host-access.ts';

/**
 * The resources, other than the network, that a pod's containers share. They exist until the pod is stopped.
 */
export interface PodResources {
  /** The file by which nsenter enters the pod's IPC namespace. */
  readonly ipcPath: string;
  readonly shmDirectory: string;
  /** An empty directory on a private mount, so that nothing mounted on it propagates to the host. */
  readonly rootMountPoint: string;
}

/** The mounts are not in the data directory, so that it can still be removed or copied like any directory. */
const parentDirectory = '/run/drydock/pods';
const ipcSysctl = /^(kernel\.(sem|shm\w+|msg\w+)|fs\.mqueue\.\w+)$/;
const networkSysctl = /^net(\.[\w-]+)+$/;

/**
 * Arguments: the directory, the network namespace (may be empty), and pairs of a sysctl file and its value.
 */
const createScript = `
set -e
umask 077
directory=$1 network=$2
shift 2
[ -e "$directory/ready" ] && exit
if ! [ -e "$directory/ipc" ]; then
  mount -n -t tmpfs -o private,nosuid,nodev,noexec,size=65536k,X-mount.mkdir=0700 shm "$directory"
  mkdir -m 1777 "$directory/shm" "$directory/root"
  : >"$directory/ipc"
fi
[ $# -gt 0 ] || network=
unshare --ipc="$directory/ipc" \${network:+nsenter --net="$network"} sh -c '
  while [ $# -gt 0 ]; do
    printf "%s\\n" "$2" 2>/dev/null >"/proc/sys/$1" || { printf "cannot write %s to /proc/sys/%s" "$2" "$1" >&2; exit 1; }
    shift 2
  done' sh "$@" || { umount -n "$directory/ipc"; exit 1; }
: >"$directory/ready"
`;

const removeScript = 'while umount -n -l "$1" 2>/dev/null; do :; done; rmdir "$1"';

/** Creates the IPC namespace and /dev/shm of each pod, and applies its sysctls. Requires root. */
export class PodNamespaces {
  readonly #platform: Platform;
  readonly #toolPath: string;
  readonly #prefix: string;
  /** Creations in progress, by pod UID. The containers of a pod may start concurrently. */
  readonly #creations = new Map<string, Promise<PodResources>>();

  /** `agentDirectory` distinguishes the agents of one host. */
  constructor(platform: Platform, toolPath: string, agentDirectory: string) {
    this.#platform = platform;
    this.#toolPath = toolPath;
    this.#prefix = `${parentDirectory}/${fnv1a64(agentDirectory).toString(16)}-`;
  }

  /**
   * Creates the pod's resources unless they exist, even from before an agent restart. Rejects with a
   * RuntimeError.
   */
  ensure(pod: PodSandboxConfig, networkPath: string | undefined): Promise<PodResources> {
    let creation = this.#creations.get(pod.uid);
    if (creation === undefined) {
      creation = this.#create(pod, networkPath).finally(() => this.#creations.delete(pod.uid));
      this.#creations.set(pod.uid, creation);
    }
    return creation;
  }

  async remove({ uid }: PodSandboxConfig): Promise<void> {
    const { processes, logger } = this.#platform;
    const directory = this.#directoryOf(uid);
    if (!(await this.#exists(directory))) return;
    const { exitCode, stderr } = await runScript(processes, this.#toolPath, removeScript, directory);
    if (exitCode !== 0) logger.warn('failed to remove the shared memory of a pod', { uid, problem: stderr });
  }

  async #create(pod: PodSandboxConfig, networkPath: string | undefined): Promise<PodResources> {
    const { processes } = this.#platform;
    const directory = this.#directoryOf(pod.uid);
    if (!(await this.#exists(`${directory}/ready`))) {
      const args = [directory, networkPath ?? '', ...sysctlArguments(pod, networkPath)];
      const { exitCode, stderr } = await runScript(processes, this.#toolPath, createScript, ...args);
      if (exitCode !== 0)
        throw new RuntimeError('StartFailed', `cannot set up the pod's namespaces: ${stderr}`);
    }
    return {
      ipcPath: `${directory}/ipc`,
      shmDirectory: `${directory}/shm`,
      rootMountPoint: `${directory}/root`,
    };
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

  #directoryOf(uid: string): string {
    return `${this.#prefix}${encodeURIComponent(uid)}`;
  }
}

/**
 * Returns pairs of sysctl file and value for `createScript`. Throws for a sysctl that would change the host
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
