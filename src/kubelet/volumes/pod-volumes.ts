import { allContainers } from '../../api/pods/all-containers.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { Container, Pod } from '../../api/types/pod.ts';
import type { Volume } from '../../api/types/volumes.ts';
import { must } from '../../base/assert.ts';
import { cleanPath } from '../../base/paths.ts';
import type { Platform } from '../../platform/platform.ts';
import { problemOf } from '../failures.ts';
import { KubeletMetrics } from '../kubelet-metrics.ts';
import type { PodEvents } from '../pod/events.ts';
import { checkRelativePath } from '../pod/paths.ts';
import type { EmptyDir } from '../pod/storage.ts';
import type { Device, Mount, Runtime } from '../runtime/runtime.ts';
import { MountProbes } from './mount-probes.ts';
import { adaptHostPathCheck } from './host-path.ts';
import { NewDirectories } from './new-directories.ts';
import { NfsMounts } from './nfs-mounts.ts';
import { applyFsGroup, isReplaced, type FsGroupOptions } from './ownership.ts';
import { hasAllFiles, isSamePayload, writePayload } from './payload-writer.ts';
import { volumeKinds } from './registry.ts';
import { removePodDirectory } from './removal.ts';
import { expandSubPath, resolveSubPath } from './sub-path.ts';
import { SubPathPins } from './sub-path-pins.ts';
import type { UsedDirectories } from './used-directories.ts';
import { csiPlugin, VolumeError } from './volume.ts';
import type { VolumeState, ImageSource, Payload, PodCsi, VolumeDirectory, VolumeObjects } from './volume.ts';
import type { VolumeHistory } from './volume-history.ts';

export interface PodVolumesOptions {
  /** The pod's own directory, which is created on demand. */
  readonly directory: string;
  /** The pod's own directory on tmpfs, which is created on demand. */
  readonly memoryDirectory: string;
  readonly filesMayVanish?: boolean | undefined;
  readonly memoryRisk?: string | undefined;
  readonly events: PodEvents;
  readonly objects: VolumeObjects;
  readonly usedDirectories: UsedDirectories;
  readonly checkHostPath?: Runtime['checkHostPath'];
  /** The node's capacity. */
  readonly capacity: ResourceList;
  readonly csi?: PodCsi | undefined;
}

/** The result of `setUp` while only CSI volumes are missing. Their workers report their own failures. */
export const waitingForDriver = 'waiting for a CSI driver to publish a volume';

/** The minimum interval between two checks for deleted files, because a starting pod is synced many times. */
const fileCheckMillisMin = 2000;

/** The upstream plugins whose names differ from the field that selects them. */
const pluginNames: Readonly<Record<string, string>> = {
  configMap: 'configmap',
  downwardAPI: 'downward-api',
  emptyDir: 'empty-dir',
  ephemeral: 'local-volume',
  hostPath: 'host-path',
  persistentVolumeClaim: 'local-volume',
};

interface ReadyVolume extends Pick<VolumeState, 'driverStats' | 'volumeName' | 'claimedBytes'> {
  readonly path: string;
  readonly readOnly: boolean;
  readonly remount?: (() => void) | undefined;
  readonly recorded?: VolumeDirectory;
  readonly payload?: Payload;
  /** Set for an image volume, whose `path` is empty. */
  readonly image?: ImageSource;
}

/**
 * The mount path of the service account token, and the name prefix of the volume that the API server adds for
 * it.
 */
const tokenDirectory = '/var/run/secrets/kubernetes.io/serviceaccount';
const tokenVolumePrefix = 'kube-api-access-';
export const tokenVariable = 'DRYDOCK_SERVICE_ACCOUNT';

/** Sets up, updates and tears down the volumes of one pod. */
export class PodVolumes {
  readonly #platform: Platform;
  readonly #options: PodVolumesOptions;
  readonly #ready = new Map<string, ReadyVolume>();
  /** The results of `mountsOf` whose source a container could replace. */
  readonly #replaceable = new WeakSet<Mount>();
  readonly #pins: SubPathPins;
  readonly #newDirectories: NewDirectories;
  #isUnmounting = false;
  readonly #nfsMounts: NfsMounts;
  readonly #probes: MountProbes;
  #fileCheckAtMillis = -Infinity;

  constructor(platform: Platform, options: PodVolumesOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#pins = new SubPathPins(platform, options.directory);
    this.#newDirectories = new NewDirectories(
      platform,
      options.directory,
      adaptHostPathCheck(options.checkHostPath),
    );
    this.#nfsMounts = new NfsMounts(platform);
    this.#probes = new MountProbes(platform);
  }

  /**
   * Sets up the volumes that the pod's containers mount, and updates files whose source has changed.
   *
   * @returns the error message of the first volume that is not ready, or undefined if all are ready
   */
  async setUp(
    pod: Pod,
    historyOf: (volume: string) => VolumeHistory = () => 'unused',
  ): Promise<string | undefined> {
    const { clock, metrics } = this.#platform;
    let missing: string | undefined;
    let isPending = false;
    const checksFiles =
      this.#options.filesMayVanish === true && clock.monotonicMillis() >= this.#fileCheckAtMillis;
    if (checksFiles) this.#fileCheckAtMillis = clock.monotonicMillis() + fileCheckMillisMin;
    // Continue after a failure, because the token volume comes last and must still be refreshed.
    for (const volume of mountedVolumesOf(pod)) {
      const startMillis = this.#ready.has(volume.name) ? undefined : clock.monotonicMillis();
      try {
        if (checksFiles) await this.#restoreFiles(volume.name, pod);
        await this.#setUp(volume, pod, historyOf);
        const ready = this.#ready.get(volume.name);
        isPending ||= ready === undefined;
        // The workers of CSI volumes measure their own operations.
        if (ready === undefined || ready.driverStats !== undefined) continue;
      } catch (error) {
        const problem = `MountVolume.SetUp failed for volume "${volume.name}" : ${problemOf(error)}`;
        if (!this.#ready.has(volume.name)) missing ??= problem;
        else
          this.#platform.logger.warn('failed to update volume, keeping its old files', {
            pod: pod.metadata.name,
            problem,
          });
      }
      if (startMillis === undefined) continue;
      const millis = clock.monotonicMillis() - startMillis;
      metrics?.group(KubeletMetrics).observeMount(pluginOf(volume), this.#ready.has(volume.name), millis);
    }
    return missing ?? (isPending ? waitingForDriver : undefined);
  }

  /** Returns the image volumes that a container mounts, by volume name. Call it after `setUp`. */
  imagesOf({ volumeMounts = [] }: Container): ReadonlyMap<string, ImageSource> {
    return new Map(
      volumeMounts.flatMap(({ name }) => {
        const image = this.#ready.get(name)?.image;
        return image === undefined ? [] : [[name, image] as const];
      }),
    );
  }

  /**
   * Returns a container's mounts. Call it after `setUp`. `imageRefs` has the pulled image of each image
   * volume, by volume name. Rejects with a VolumeError or DiskError.
   */
  async mountsOf(
    { volumeMounts = [] }: Container,
    environment: Readonly<Record<string, string>>,
    imageRefs: ReadonlyMap<string, string> = new Map(),
    supportsRecursiveReadOnly = false,
  ): Promise<readonly Mount[]> {
    const mounts: Mount[] = [];
    for (const mount of volumeMounts) {
      const volume = this.#require(mount.name);
      if (this.#nfsMounts.has(volume.path)) await this.#nfsMounts.checkServer(volume.path);
      if (volume.remount !== undefined) await this.#requireMount(mount.name, volume.path, volume.remount);
      if (volume.recorded !== undefined) await this.#requireData(mount.name, volume.recorded);
      const subPath = expandSubPath(mount, environment);
      const containerPath = cleanPath(mount.mountPath);
      if (volume.image !== undefined) {
        const imageRef = must(
          imageRefs.get(mount.name),
          'an image volume must be pulled before it is mounted',
        );
        const image = { imageRef, ...(subPath !== '' && { subPath }) };
        mounts.push({ hostPath: '', image, containerPath, readOnly: true });
        continue;
      }
      const { mountPropagation: propagation, recursiveReadOnly = 'Disabled' } = mount;
      const isToken = mount.mountPath === tokenDirectory && mount.name.startsWith(tokenVolumePrefix);
      mounts.push({
        hostPath: subPath === '' ? volume.path : await this.#resolveSubPath(volume.path, subPath),
        containerPath,
        readOnly: volume.readOnly || mount.readOnly === true,
        ...(supportsRecursiveReadOnly && recursiveReadOnly !== 'Disabled' && { recursiveReadOnly: true }),
        ...((propagation === 'HostToContainer' || propagation === 'Bidirectional') && { propagation }),
        ...(isToken && { fallbackVariable: tokenVariable }),
      });
      if (subPath !== '' && volume.payload === undefined) this.#replaceable.add(mounts.at(-1)!);
    }
    for (const [i, { name }] of volumeMounts.entries())
      if (this.#require(name).payload !== undefined) await this.#createMountPoints(mounts[i]!, mounts);
    return mounts;
  }

  #resolveSubPath(volumePath: string, subPath: string): Promise<string> {
    return resolveSubPath(this.#platform, this.#newDirectories, volumePath, subPath);
  }

  /** A volume whose data has gone missing must be set up again, so that the pod waits as it would at its start. */
  async #requireData(name: string, directory: VolumeDirectory): Promise<void> {
    try {
      await this.#options.usedDirectories.check(directory, true);
    } catch (error) {
      this.#ready.delete(name);
      throw error;
    }
  }

  /** A lost mount is set up again, so that no container starts on the empty directory below it. */
  async #requireMount(name: string, path: string, remount: () => void): Promise<void> {
    if (await this.#probes.isIntact(path)) return;
    this.#ready.delete(name);
    remount();
    throw new VolumeError(
      `the mount at ${path} is lost, requesting it from its CSI driver again: if this lasts, delete the pod`,
    );
  }

  /** Creates the directories for the mounts below `outer`. The runtime cannot, because `outer` is read-only. */
  async #createMountPoints(outer: Mount, mounts: readonly Mount[]): Promise<void> {
    const prefix = `${outer.containerPath}/`;
    for (const { containerPath, hostPath, image } of mounts) {
      if (!containerPath.startsWith(prefix)) continue;
      if (image !== undefined || (await this.#platform.files.describe(hostPath))?.type === 'directory')
        await this.#resolveSubPath(outer.hostPath, containerPath.slice(prefix.length));
    }
  }

  /** Returns a container's raw block devices. Call it after `setUp`. Throws a VolumeError. */
  devicesOf({ volumeDevices = [] }: Container): readonly Device[] {
    return volumeDevices.map(({ name, devicePath }) => {
      const { path, readOnly } = this.#require(name);
      return {
        hostPath: path,
        containerPath: cleanPath(devicePath),
        permissions: readOnly ? 'r' : 'rwm',
      };
    });
  }

  /** Protects the subPaths among the results of `mountsOf` against replacement, until `unpin` is called. */
  async pin(mounts: readonly Mount[]): Promise<readonly Mount[]> {
    const pinned: Mount[] = [];
    for (const mount of mounts)
      pinned.push(this.#replaceable.has(mount) ? await this.#pins.pin(mount) : mount);
    return pinned;
  }

  unpin(): Promise<void> {
    return this.#pins.release();
  }

  /** Returns the pod's emptyDir volumes that have been set up. */
  emptyDirsOf(pod: Pod): readonly EmptyDir[] {
    return volumesOf(pod).flatMap(({ name, emptyDir }) => {
      const ready = this.#ready.get(name);
      return emptyDir === undefined || ready === undefined ? [] : [{ ...emptyDir, name, path: ready.path }];
    });
  }

  statesOf(pod: Pod): readonly VolumeState[] {
    return mountedVolumesOf(pod).map((volume) => ({
      name: volume.name,
      plugin: this.#ready.get(volume.name)?.driverStats === undefined ? pluginOf(volume) : csiPlugin,
      driverStats: this.#ready.get(volume.name)?.driverStats,
      path: this.#ready.get(volume.name)?.path,
      volumeName: this.#ready.get(volume.name)?.volumeName,
      claimedBytes: this.#ready.get(volume.name)?.claimedBytes,
      mayHang: this.#nfsMounts.has(`${this.#options.directory}/${volume.name}`),
      claimName:
        volume.ephemeral === undefined
          ? volume.persistentVolumeClaim?.claimName
          : `${pod.metadata.name}-${volume.name}`,
    }));
  }

  /** Abandons the mounts that are in progress. */
  stop(): void {
    this.#nfsMounts.stop();
    this.#probes.stop();
  }

  /** Removes all data that belongs to the pod. Idempotent. */
  async tearDown(): Promise<void> {
    this.stop();
    this.#ready.clear();
    await removePodDirectory(this.#platform, this.#options.directory);
    await removePodDirectory(this.#platform, this.#options.memoryDirectory);
    const { csi } = this.#options;
    if (csi !== undefined) this.#isUnmounting = !(await csi.release());
  }

  /** Whether a driver had not unpublished a volume yet at the last `tearDown`. */
  get isUnmounting(): boolean {
    return this.#isUnmounting;
  }

  #require(name: string): ReadyVolume {
    const volume = this.#ready.get(name);
    if (volume === undefined) throw new VolumeError(`volume "${name}" is not set up yet`);
    return volume;
  }

  /** Writes a volume's files again if one was deleted. This needs neither the API server nor the source object. */
  async #restoreFiles(name: string, pod: Pod): Promise<void> {
    const { path = '', payload } = this.#ready.get(name) ?? {};
    if (payload === undefined || (await hasAllFiles(this.#platform, path, payload))) return;
    this.#platform.logger.warn('files of a volume were deleted, restoring them', {
      pod: pod.metadata.name,
      path,
    });
    await this.#write(pod, name, path, payload);
  }

  #write(pod: Pod, name: string, path: string, payload: Payload, mayAdopt = false): Promise<void> {
    const setOwnership = (written: string) => this.#applyFsGroup(pod, name, written, { readOnly: true });
    return writePayload(this.#platform, path, payload, setOwnership, mayAdopt);
  }

  async #applyFsGroup({ spec }: Pod, name: string, path: string, options: FsGroupOptions): Promise<void> {
    const fsGroup = spec.securityContext?.fsGroup;
    if (fsGroup === undefined) return;
    const { count, cause } = await applyFsGroup(this.#platform, path, fsGroup, options);
    if (cause === undefined) return;
    const message = `fsGroup ${fsGroup} was not applied to ${count} of the files in volume "${name}", which containers may be unable to use: ${cause}`;
    this.#options.events.record('Warning', 'VolumePermissionChangeFailed', message);
  }

  async #setUp(volume: Volume, pod: Pod, historyOf: (volume: string) => VolumeHistory): Promise<void> {
    const kind = volumeKinds.find(({ source }) => volume[source] !== undefined);
    if (kind === undefined) {
      const sources = Object.keys(volume).filter((field) => field !== 'name');
      throw new VolumeError(`this kubelet does not support volumes of type ${sources.join(', ')}`);
    }
    const before = this.#ready.get(volume.name);
    // Only payload volumes can change after setup.
    if (before !== undefined && before.payload === undefined) return;
    const history = historyOf(volume.name);
    const { objects, usedDirectories, capacity, csi } = this.#options;
    const directory = `${this.#options.directory}/${volume.name}`;
    const memoryDirectory = `${this.#options.memoryDirectory}/${volume.name}`;
    const platform = this.#platform;
    const content = await kind.prepare(volume, {
      platform,
      pod,
      name: volume.name,
      history,
      newDirectories: this.#newDirectories,
      applyFsGroup: (path) => this.#applyFsGroup(pod, volume.name, path, { readOnly: false }),
      nfsMounts: this.#nfsMounts,
      directory,
      memoryDirectory,
      memoryRisk: this.#options.memoryRisk,
      objects,
      usedDirectories,
      capacity,
      csi,
    });
    if ('isPending' in content) return;
    if ('image' in content) {
      this.#ready.set(volume.name, { path: '', readOnly: true, image: content.image });
      return;
    }
    const { fsGroup, fsGroupChangePolicy: policy } = pod.spec.securityContext ?? {};
    if ('payload' in content) {
      const { payload } = content;
      if (isSamePayload(payload, before?.payload)) return;
      for (const file of payload.keys()) checkPayloadPath(file);
      const path = content.isSecret ? memoryDirectory : directory;
      await this.#write(pod, volume.name, path, payload, before === undefined && history !== 'unused');
      this.#ready.set(volume.name, { path, readOnly: true, payload });
      return;
    }
    const { path, readOnly = false, appliesFsGroup = false, remount } = content;
    if (remount !== undefined) await this.#probes.track(path);
    if (appliesFsGroup && !readOnly && fsGroup !== undefined && history !== 'mounted') {
      if (remount !== undefined) await this.#requireMount(volume.name, path, remount);
      // A second pass would open the files that containers have made private.
      if (history === 'unused' || (await isReplaced(platform, path, fsGroup)))
        await this.#applyFsGroup(pod, volume.name, path, { readOnly, policy });
    }
    this.#ready.set(volume.name, { ...content, readOnly });
  }
}

function checkPayloadPath(path: string): void {
  // Names that start with two dots belong to the payload writer.
  const problem = path.startsWith('..') ? "must not start with '..'" : checkRelativePath(path);
  if (problem !== undefined) throw new VolumeError(`invalid file path ${JSON.stringify(path)}: ${problem}`);
}

function mountedVolumesOf(pod: Pod): readonly Volume[] {
  const mounted = new Set(
    allContainers(pod.spec).flatMap(({ volumeMounts = [], volumeDevices = [] }) =>
      [...volumeMounts, ...volumeDevices].map(({ name }) => name),
    ),
  );
  return volumesOf(pod).filter(({ name }) => mounted.has(name));
}

function pluginOf(volume: Volume): string {
  const source = volumeKinds.find((kind) => volume[kind.source] !== undefined)?.source;
  return `kubernetes.io/${pluginNames[source ?? ''] ?? source ?? 'unsupported'}`;
}

function volumesOf(pod: Pod): readonly Volume[] {
  return (pod.spec.volumes ?? []) as readonly Volume[];
}
