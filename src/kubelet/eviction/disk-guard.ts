import type { Pod } from '../../api/types/pod.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { DiskError } from '../../platform/errors.ts';
import type { DiskSpace, DiskUsage } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';
import { readFileIfExists, writeFileAtomically } from '../runtime/files.ts';
import type { VolumeState } from '../volumes/volume.ts';
import { formatBytes, type EvictionThresholds } from './eviction.ts';
import { isOnSameDisk } from './same-disk.ts';
import { formatUsage, thresholdAmount } from './signals.ts';

const recordFile = 'overfull-volumes.json';
/** A volume stays closed to pods until this many times the eviction threshold is free. */
const reopenFactor = 2;
/** Under pressure, the loss of this part of the disk triggers a check before the next regular one. */
const dropShare = 0.01;
/** Without pressure, the loss of this part of the disk does so, to separate the growth of successive writers. */
const roomyDropShare = 0.1;

interface LocalVolume {
  readonly path: string;
  readonly namespace: string;
  readonly claimName: string;
  readonly claimedBytes: number;
  usage: DiskUsage;
}

export interface MeasuredVolume extends LocalVolume {
  readonly pods: readonly Pod[];
  /** The usage when a pod of this kubelet process first set the volume up. */
  readonly initialUsage: DiskUsage;
}

export interface PodVolumeStates {
  readonly pod: Pod;
  readonly hasContainers: boolean;
  readonly volumes: readonly VolumeState[];
}

/**
 * Measures the local volumes on a real host's disk. Evicting a pod does not free its volumes, so this remembers those
 * that were filling the disk, also across restarts: it reports them and keeps pods off them.
 */
export class DiskGuard {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #thresholds: EvictionThresholds;
  /** By path. It has at most one entry for each volume directory of the node. */
  readonly #overfull = new Map<string, LocalVolume>();
  /** The first measurement of each volume that a pod uses, by path. */
  readonly #initial = new Map<string, Promise<DiskUsage>>();
  #checked: DiskSpace | undefined;
  #saved = '[]';

  /** `directory` is the kubelet's data directory. */
  static async open(platform: Platform, directory: string, hard: EvictionThresholds): Promise<DiskGuard> {
    const guard = new DiskGuard(platform, directory, hard);
    try {
      const bytes = await readFileIfExists(platform.disk, `${directory}/${recordFile}`);
      if (bytes !== undefined) guard.#saved = decodeUtf8(bytes);
      for (const volume of JSON.parse(guard.#saved) as readonly LocalVolume[])
        guard.#overfull.set(volume.path, volume);
      // The record has no usage, and pods are set up before the first check.
      await guard.refresh([]);
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof SyntaxError)) throw error;
      platform.logger.warn('ignoring the unreadable record of overfull volumes', { file: recordFile });
    }
    return guard;
  }

  private constructor(platform: Platform, directory: string, thresholds: EvictionThresholds) {
    this.#platform = platform;
    this.#directory = directory;
    this.#thresholds = thresholds;
  }

  /** Whether the disk was below a threshold at the last `refresh`. */
  get isShort(): boolean {
    return this.#checked !== undefined && this.#isBelow(this.#checked, 1);
  }

  /** Reports whether the disk has crossed a threshold since the last `refresh`, or is filling up quickly. */
  async needsCheck(): Promise<boolean> {
    const now = await this.#platform.files.space(this.#directory);
    const [before, isShort] = [this.#checked ?? now, this.#isBelow(now, 1)];
    const share = isShort ? dropShare : roomyDropShare;
    return (
      (isShort && !this.isShort) ||
      before.freeBytes - now.freeBytes > now.totalBytes * share ||
      before.freeFiles - now.freeFiles > now.totalFiles * share
    );
  }

  /**
   * Reopens all volumes if the disk has room, and one that fits its claim once the shortage is over. `inUse` has the
   * volumes of all pods.
   */
  async refresh(inUse: readonly VolumeState[]): Promise<void> {
    const paths = new Set(inUse.map(({ path }) => path));
    for (const path of this.#initial.keys()) if (!paths.has(path)) this.#initial.delete(path);
    const space = await this.#platform.files.space(this.#directory);
    this.#checked = space;
    if (!this.#isBelow(space, reopenFactor)) this.#overfull.clear();
    for (const volume of this.#overfull.values()) {
      volume.usage = await this.#measure(volume.path);
      const inodeBytes =
        space.totalFiles === 0 ? 0 : (volume.usage.files / space.totalFiles) * space.totalBytes;
      const fits = Math.max(volume.usage.bytes, inodeBytes) <= volume.claimedBytes;
      if (fits && !this.isShort) this.#overfull.delete(volume.path);
    }
    await this.#publish();
  }

  /** Call this before a pod's containers start. Returns why none may start on these volumes, or undefined. */
  admit(volumes: readonly VolumeState[]): string | undefined {
    for (const { path, claimedBytes } of volumes)
      if (path !== undefined && claimedBytes !== undefined && !this.#initial.has(path))
        this.#initial.set(path, this.#measure(path));
    const volume = volumes.map(({ path = '' }) => this.#overfull.get(path)).find(Boolean);
    return volume && `the claim ${volume.claimName} is closed to pods, because ${describe(volume)}`;
  }

  async measureVolumes(users: readonly PodVolumeStates[]): Promise<readonly MeasuredVolume[]> {
    const measured = new Map<string, MeasuredVolume>();
    for (const { pod, hasContainers, volumes } of users) {
      for (const { path, claimName, claimedBytes } of volumes) {
        if (path === undefined || claimName === undefined || claimedBytes === undefined) continue;
        // A pod that waits for a closed volume does not write to it.
        if (!hasContainers && this.#overfull.has(path)) continue;
        const { pods = [], usage = await this.#measure(path) } = measured.get(path) ?? {};
        const initialUsage = (await this.#initial.get(path)) ?? usage;
        const { namespace = '' } = pod.metadata;
        measured.set(path, {
          path,
          namespace,
          claimName,
          claimedBytes,
          usage,
          initialUsage,
          pods: [...pods, pod],
        });
      }
    }
    return [...measured.values()];
  }

  /** Closes a volume to pods, and calls `evict` with the reason before it writes the record. */
  async close(measured: MeasuredVolume, evict: (reason: string) => void): Promise<void> {
    const { pods: _pods, initialUsage: _initialUsage, ...volume } = measured;
    this.#overfull.set(volume.path, volume);
    evict(`The claim ${volume.claimName} is closed, because ${describe(volume)}.`);
    await this.#publish();
  }

  /** Reports and persists the overfull volumes. A failed write is repeated by the next call. */
  async #publish(): Promise<void> {
    const { disk, lastingErrors, logger } = this.#platform;
    const volumes = [...this.#overfull.values()];
    lastingErrors?.replace(
      'disk usage',
      volumes.map((volume) => ({
        object: `PersistentVolumeClaim ${volume.namespace}/${volume.claimName}`,
        cause: `its pods are stopped, because ${describe(volume)}`,
        remedy: `enlarge the disk, or move data from ${volume.path} or other directories to another disk; the pods start again once there is room`,
        isImmediate: true,
      })),
    );
    // The usage is measured again after a restart, and must not cause a write at each check.
    const text = JSON.stringify(volumes.map((volume) => ({ ...volume, usage: undefined })));
    if (text === this.#saved) return;
    try {
      await writeFileAtomically(disk, this.#directory, recordFile, encodeUtf8(text));
      this.#saved = text;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      logger.warn('failed to record the overfull volumes, retrying', { problem: error.message });
    }
  }

  #isBelow({ totalBytes, freeBytes, totalFiles, freeFiles }: DiskSpace, factor: number): boolean {
    const { 'nodefs.available': bytes = '0', 'nodefs.inodesFree': inodes = '0' } = this.#thresholds;
    return (
      freeBytes < factor * thresholdAmount(bytes, totalBytes) ||
      (totalFiles > 0 && freeFiles < factor * thresholdAmount(inodes, totalFiles))
    );
  }

  /** A volume that is missing, or on another disk, counts as empty. */
  async #measure(path: string): Promise<DiskUsage> {
    const { files } = this.#platform;
    try {
      if (await isOnSameDisk(files, path, this.#directory))
        return await files.usage(await files.resolve(path));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    return { bytes: 0, files: 0 };
  }
}

function describe({ usage, claimedBytes }: LocalVolume): string {
  const used = `${formatUsage('ephemeral-storage', usage.bytes)} in ${usage.files} files`;
  return `its volume of ${formatBytes(claimedBytes)} has grown to ${used}, and the node's disk is nearly full`;
}
