import type { Platform } from '../../platform/platform.ts';
import { problemOf } from '../failures.ts';
import type { Mount } from '../runtime/runtime.ts';
import { canMount, runTool } from './host-tools.ts';
import { VolumeError } from './volume.ts';

/**
 * Keeps subPaths in place while a container starts (V4 in volume.ts). The runtime receives only a path, and
 * another container could replace it with a link to the node's files (CVE-2017-1002101). So the checked file is
 * bind-mounted at a path that no container can change.
 */
export class SubPathPins {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #mountPoints: { readonly path: string; readonly isDirectory: boolean }[] = [];

  constructor(platform: Platform, podDirectory: string) {
    this.#platform = platform;
    // The name cannot collide with a volume's, because those have no dots.
    this.#directory = `${podDirectory}/volume.subpaths`;
  }

  /**
   * Returns the mount to pass to the runtime. If the agent may not mount, the result has the identity of the
   * file instead, for the runtime to verify. Rejects with a VolumeError or DiskError.
   */
  async pin(mount: Mount): Promise<Mount> {
    const { disk, files, random } = this.#platform;
    const mayMount = await canMount(disk);
    return await files.withPinned(mount.hostPath, async (file) => {
      const subject = `the subPath for ${mount.containerPath}`;
      if (file.type === 'link') throw new VolumeError(`${subject} was replaced with a symbolic link`);
      if (!mayMount) return { ...mount, identity: file.identity };
      await disk.makeDirectory(this.#directory);
      const path = `${await files.resolve(this.#directory)}/${random.bytes(8).toHex()}`;
      const mountPoint = { path, isDirectory: file.type === 'directory' };
      if (mountPoint.isDirectory) await disk.makeDirectory(path);
      else await (await disk.open(path, 'create')).close();
      this.#mountPoints.push(mountPoint);
      const problem = await runTool(this.#platform, [
        'mount',
        '-n',
        '--no-canonicalize',
        '--bind',
        file.path,
        path,
      ]);
      if (problem !== undefined) throw new VolumeError(`cannot mount ${subject}: ${problem}`);
      return { ...mount, hostPath: path };
    });
  }

  /** Removes the bind mounts. A started container keeps its own. */
  async release(): Promise<void> {
    const { disk, files, logger } = this.#platform;
    for (const { path, isDirectory } of this.#mountPoints.splice(0)) {
      // Not lazy, because that would also detach propagated mounts from the volume itself.
      await runTool(this.#platform, ['umount', '-n', '--no-canonicalize', path]);
      try {
        await (isDirectory ? files.removeDirectory(path) : disk.remove(path));
      } catch (error) {
        logger.warn('failed to unmount subPath, leaving it until the pod ends', {
          problem: problemOf(error),
        });
      }
    }
  }
}
