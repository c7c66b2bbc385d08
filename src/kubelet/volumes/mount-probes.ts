import { parentOf } from '../../platform/durable-directory.ts';
import type { Platform } from '../../platform/platform.ts';
import { listMountPoints } from '../runtime/isolation/mount-table.ts';
import { runTool, settlesWithin } from './host-tools.ts';
import { VolumeError } from './volume.ts';

const waitMillisMax = 10_000;

/**
 * Checks from a child process that a driver's mount responds. A system call of the agent on a hung mount would occupy
 * one of its few I/O threads, and a few of those would block all pods.
 */
export class MountProbes {
  readonly #platform: Platform;
  /** At most one for each path, because a process that hangs in the kernel may ignore SIGKILL. */
  readonly #probes = new Map<string, Promise<string | undefined>>();
  /** The resolved path of each volume that has been a mount point. Some drivers only write files. */
  readonly #mountPoints = new Map<string, string>();
  readonly #stopped = new AbortController();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Records whether a driver has mounted anything at `path`, without accessing that mount. */
  async track(path: string): Promise<void> {
    const parent = parentOf(path);
    const resolved = (await this.#platform.files.resolve(parent)) + path.slice(parent.length);
    if (await this.#isMounted(resolved)) this.#mountPoints.set(path, resolved);
  }

  /**
   * Returns false if the mount's FUSE daemon has exited, as it does with its driver's pod, or if the mount is gone.
   * Rejects with a VolumeError while the mount hangs.
   */
  async isIntact(path: string): Promise<boolean> {
    const limits = { millisMax: Infinity, signal: this.#stopped.signal };
    const probe = this.#probes.getOrInsertComputed(path, () =>
      runTool(this.#platform, ['stat', '-f', path], limits),
    );
    if (!(await settlesWithin(this.#platform.clock, probe, waitMillisMax)))
      throw new VolumeError(
        `the file system at ${path} does not respond: check its CSI driver and its storage`,
      );
    this.#probes.delete(path);
    if ((await probe)?.includes('not connected') === true) return false;
    const mountPoint = this.#mountPoints.get(path);
    return mountPoint === undefined || (await this.#isMounted(mountPoint));
  }

  async #isMounted(path: string): Promise<boolean> {
    return (await listMountPoints(this.#platform.disk, path)).includes(path);
  }

  stop(): void {
    this.#stopped.abort();
  }
}
