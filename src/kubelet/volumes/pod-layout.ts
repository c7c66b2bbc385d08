import { allContainers } from '../../api/pods/all-containers.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Volume } from '../../api/types/volumes.ts';
import { cleanPath } from '../../base/paths.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { problemOf } from '../failures.ts';
import { checkRelativePath, uidSegmentOf } from '../pod/paths.ts';
import { listIfExists } from '../runtime/files.ts';
import { runTool } from './host-tools.ts';
import { unmountBelow } from './removal.ts';
import type { VolumeState } from './volume.ts';

/** The directories of the volume types that hold data. CSI drivers publish their own volumes. */
const pluginDirectories = new Set([
  'kubernetes.io~empty-dir',
  'kubernetes.io~local-volume',
  'kubernetes.io~nfs',
]);
const mountMillisMax = 10_000;

/**
 * Maintains the upstream kubelet's `pods/UID/volumes/PLUGIN/NAME`, where backup agents look for data. Each volume
 * needs a bind mount, so volumes appear only once a pod on this node mounts the `pods` directory.
 */
export class PodLayout {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #syncAllPods: () => void;
  /** The mount points that this process has handled, by pod UID. */
  readonly #handled = new Map<string, Set<string>>();
  #hasReader = false;

  constructor(platform: Platform, rootDirectory: string, syncAllPods: () => void) {
    this.#platform = platform;
    this.#directory = `${rootDirectory}/pods`;
    this.#syncAllPods = syncAllPods;
  }

  /** Only logs failures, because the pod itself does not need the layout. */
  async sync(pod: Pod, volumes: readonly VolumeState[]): Promise<void> {
    try {
      await this.#sync(pod, volumes);
    } catch (error) {
      this.#platform.logger.warn('failed to update the kubelet directory', { problem: problemOf(error) });
    }
  }

  async #sync(pod: Pod, volumes: readonly VolumeState[]): Promise<void> {
    const uid = uidSegmentOf(pod);
    const handled = this.#handled.get(uid) ?? (await this.#add(pod));
    if (!this.#hasReader) return;
    for (const { name, plugin, path, volumeName = name } of volumes) {
      const pluginDirectory = plugin.replace('/', '~');
      const directory = `${this.#directory}/${uid}/volumes/${pluginDirectory}`;
      const target = `${directory}/${volumeName}`;
      if (path === undefined || handled.has(target) || !pluginDirectories.has(pluginDirectory)) continue;
      if (isDevice(pod, name) || checkRelativePath(volumeName) !== undefined) continue;
      await this.#mount(path, directory, volumeName);
      handled.add(target);
    }
  }

  /** Keeps the mount of an earlier process unless its source was replaced, because a backup may be reading it. */
  async #mount(path: string, directory: string, name: string): Promise<void> {
    const { disk, logger } = this.#platform;
    const target = `${directory}/${name}`;
    const limits = { millisMax: mountMillisMax };
    if ((await listIfExists(disk, directory)).includes(name)) {
      // A child process compares them, because a call on an NFS mount can hang.
      if ((await runTool(this.#platform, ['test', path, '-ef', target], limits)) === undefined) return;
      await unmountBelow(this.#platform, directory, name);
    }
    await disk.makeDirectory(target);
    // The mount leaves the peer group of its source. It is shared because Velero's data mover pods mount it
    // with HostToContainer propagation.
    const propagation = ['--make-private', '--make-shared'];
    const command = ['mount', '-n', '--no-canonicalize', '--bind', ...propagation, path, target] as const;
    const problem = await runTool(this.#platform, command, limits);
    if (problem !== undefined) {
      logger.warn('failed to mount volume in the kubelet directory', { target, problem });
      // A backup of an empty directory would appear to succeed.
      await this.#removeIfEmpty(target);
    }
  }

  /** Never deletes files, because the mounts hold data that outlives the pod (V3 in volume.ts). */
  async remove(uid: string): Promise<void> {
    this.#handled.delete(uid);
    for (const directory of await this.#listPluginDirectories(uid)) {
      await unmountBelow(this.#platform, directory);
      await this.#removeUnmounted(directory);
    }
    await this.#removeIfEmpty(`${this.#directory}/${uid}/volumes`);
    await this.#removeIfEmpty(`${this.#directory}/${uid}`);
  }

  async removeOrphans(isKnown: (uid: string) => boolean): Promise<void> {
    for (const uid of await listIfExists(this.#platform.disk, this.#directory))
      if (!isKnown(uid)) await this.remove(uid);
  }

  async #add(pod: Pod): Promise<Set<string>> {
    const uid = uidSegmentOf(pod);
    // A reboot leaves empty mount points.
    for (const directory of await this.#listPluginDirectories(uid)) await this.#removeUnmounted(directory);
    await this.#platform.disk.makeDirectory(`${this.#directory}/${uid}`);
    if (!this.#hasReader && this.#isReader(pod)) {
      this.#hasReader = true;
      this.#syncAllPods();
    }
    const handled = new Set<string>();
    this.#handled.set(uid, handled);
    return handled;
  }

  /** CSI drivers mount the directory too, but with Bidirectional propagation. */
  #isReader({ spec }: Pod): boolean {
    const mounts = allContainers(spec).flatMap(({ volumeMounts = [] }) => volumeMounts);
    if (mounts.some(({ mountPropagation }) => mountPropagation === 'Bidirectional')) return false;
    return ((spec.volumes ?? []) as readonly Volume[]).some(({ hostPath }) => {
      const path = hostPath && cleanPath(hostPath.path);
      return path === this.#directory || `${path}/pods` === this.#directory;
    });
  }

  async #listPluginDirectories(uid: string): Promise<readonly string[]> {
    const volumes = `${this.#directory}/${uid}/volumes`;
    const plugins = await listIfExists(this.#platform.disk, volumes);
    return plugins.filter((plugin) => pluginDirectories.has(plugin)).map((plugin) => `${volumes}/${plugin}`);
  }

  /** Mounted volumes stay, because the kernel does not remove a mount point. */
  async #removeUnmounted(directory: string): Promise<void> {
    for (const name of await this.#platform.disk.list(directory))
      await this.#removeIfEmpty(`${directory}/${name}`);
    await this.#removeIfEmpty(directory);
  }

  async #removeIfEmpty(directory: string): Promise<void> {
    try {
      await this.#platform.files.removeDirectory(directory);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }
}

function isDevice({ spec }: Pod, volume: string): boolean {
  return allContainers(spec).some(({ volumeDevices = [] }) =>
    volumeDevices.some(({ name }) => name === volume),
  );
}
