import type { Pod } from '../../api/types/pod.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { DiskError } from '../../platform/errors.ts';
import type { DiskSpace, DiskUsage } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';
import { readFileIfExists, writeFileAtomically } from '../runtime/files.ts';
import type { FilesystemUsage } from '../runtime/runtime.ts';
import type { VolumeState } from '../volumes/volume.ts';
import { chooseDiskUser, inodesAsBytes, type VolumeUse } from './disk-users.ts';
import { formatBytes, type EvictionThresholds } from './eviction.ts';
import { thresholdAmount } from './signals.ts';
import { deleteWorkloadCommand } from './workload-command.ts';

const recordFile = 'overfull-volumes.json';
/** A volume stays closed to pods until this many times the eviction threshold is free. */
const reopenFactor = 2;
/** Under pressure, the loss of this part of the disk triggers a check before the next regular one. */
const dropShare = 0.01;
/** Two directories count as being on one disk if their sizes are equal, and their free space differs by less than this. */
const sameDiskShare = 0.05;

/** A local volume whose pod was evicted because it exceeded its claim. */
interface OverfullVolume {
  readonly path: string;
  readonly namespace: string;
  readonly claimName: string;
  readonly claimedBytes: number;
  /** The command that deletes the workload which has filled it. */
  readonly command: string;
  usage: DiskUsage;
}

export interface PodDiskUsage {
  readonly pod: Pod;
  readonly hasContainers: boolean;
  readonly volumes: readonly VolumeState[];
  readonly ephemeral: Required<FilesystemUsage>;
}

/**
 * Finds the pod that fills a real host's disk. Evicting a pod does not free its volumes, so this remembers those that
 * exceed their claims, also across restarts: it reports them, keeps pods off them, and blames no other pod for them.
 */
export class DiskGuard {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #thresholds: EvictionThresholds;
  /** By path. It has at most one entry for each volume directory of the node. */
  readonly #overfull = new Map<string, OverfullVolume>();
  /** The first measurement under the current pressure, by resource and by volume path or pod UID. */
  #baselines = new Map<string, number>();
  #checked: DiskSpace | undefined;
  #saved = '[]';

  /** `directory` is the kubelet's data directory. */
  static async open(platform: Platform, directory: string, hard: EvictionThresholds): Promise<DiskGuard> {
    const guard = new DiskGuard(platform, directory, hard);
    try {
      const bytes = await readFileIfExists(platform.disk, `${directory}/${recordFile}`);
      if (bytes !== undefined) guard.#saved = decodeUtf8(bytes);
      for (const volume of JSON.parse(guard.#saved) as readonly OverfullVolume[])
        guard.#overfull.set(volume.path, volume);
      // The record has no usage, and pods are set up before the first check.
      await guard.refresh();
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

  /** Reports whether the disk has crossed a threshold since the last `refresh`, or keeps filling beyond it. */
  async needsCheck(): Promise<boolean> {
    const now = await this.#platform.files.space(this.#directory);
    const before = this.#checked;
    if (!this.#isBelow(now, 1)) return false;
    return (
      before === undefined ||
      !this.#isBelow(before, 1) ||
      before.freeBytes - now.freeBytes > now.totalBytes * dropShare ||
      before.freeFiles - now.freeFiles > now.totalFiles * dropShare
    );
  }

  /** Forgets the volumes that are gone, fit their claims or no longer matter, and reports the others. */
  async refresh(): Promise<void> {
    const space = await this.#platform.files.space(this.#directory);
    this.#checked = space;
    if (!this.#isBelow(space, 1)) this.#baselines.clear();
    if (!this.#isBelow(space, reopenFactor)) this.#overfull.clear();
    for (const volume of this.#overfull.values()) {
      volume.usage = await this.#measure(volume.path);
      const inodeBytes = space.totalFiles === 0 ? 0 : inodesAsBytes(volume.usage.files, space);
      if (Math.max(volume.usage.bytes, inodeBytes) <= volume.claimedBytes) this.#overfull.delete(volume.path);
    }
    await this.publish();
  }

  /** Returns why no container may start on these volumes, or undefined. */
  holdFor(volumes: readonly VolumeState[]): string | undefined {
    const volume = volumes.map(({ path = '' }) => this.#overfull.get(path)).find(Boolean);
    return volume && `the claim ${volume.claimName} is closed to pods, because ${describe(volume)}`;
  }

  /**
   * Returns the pods to evict, which are several only if they share a volume, and a sentence about their usage.
   * `threshold` is the one that is crossed. Call `publish` after the eviction.
   */
  async choose(
    resource: 'ephemeral-storage' | 'inodes',
    threshold: string,
    running: readonly PodDiskUsage[],
  ): Promise<{ readonly pods: readonly Pod[]; readonly usage: string; readonly isVolume: boolean }> {
    const space = await this.#platform.files.space(this.#directory);
    const amountOf = ({ bytes, files }: DiskUsage): number =>
      resource === 'inodes' ? inodesAsBytes(files, space) : bytes;
    const previous = this.#baselines;
    const baselines = new Map<string, number>();
    const useOf = (pod: Pod, name: string, usage: DiskUsage) => {
      const [key, used] = [`${resource} ${name}`, amountOf(usage)];
      const baseline = previous.get(key) ?? used;
      baselines.set(key, baseline);
      return { pod, used, grown: used - baseline };
    };
    const volumes: (VolumeUse & Omit<OverfullVolume, 'command' | 'namespace'>)[] = [];
    for (const { pod, hasContainers, volumes: states } of running) {
      for (const { path, claimName, claimedBytes } of states) {
        if (path === undefined || claimName === undefined || claimedBytes === undefined) continue;
        // A pod that waits for a closed volume does not write to it.
        if (!hasContainers && this.#overfull.has(path)) continue;
        const usage = volumes.find((each) => each.path === path)?.usage ?? (await this.#measure(path));
        volumes.push({
          ...useOf(pod, path, usage),
          claimed: claimedBytes,
          path,
          claimName,
          claimedBytes,
          usage,
        });
      }
    }
    const ephemeral = running.map(({ pod, ephemeral: { usedBytes, inodesUsed } }) =>
      useOf(pod, pod.metadata.uid, { bytes: usedBytes, files: inodesUsed }),
    );
    this.#baselines = baselines;
    const excesses = Array.from(this.#overfull.values(), (each) => amountOf(each.usage) - each.claimedBytes);
    const shortage = {
      total: space.totalBytes,
      threshold: amountOf({
        bytes: thresholdAmount(threshold, space.totalBytes),
        files: thresholdAmount(threshold, space.totalFiles),
      }),
      available: amountOf({ bytes: space.freeBytes, files: space.freeFiles }),
      stoppedExcess: excesses.reduce((sum, excess) => sum + Math.max(0, excess), 0),
    };
    const chosen = chooseDiskUser(shortage, volumes, ephemeral);
    if (chosen === undefined) return { pods: [], usage: '', isVolume: false };
    if ('ephemeral' in chosen) {
      const { pod } = chosen.ephemeral;
      const { usedBytes = 0, inodesUsed } = running.find((each) => each.pod === pod)?.ephemeral ?? {};
      const used = resource === 'inodes' ? `${inodesUsed} inodes` : formatBytes(usedBytes);
      return { pods: [pod], usage: `The pod was using ${used}.`, isVolume: false };
    }
    const { pod, path, claimName, claimedBytes, usage } = chosen.volume;
    const { namespace = '' } = pod.metadata;
    const volume = { path, namespace, claimName, claimedBytes, usage, command: deleteWorkloadCommand(pod) };
    this.#overfull.set(path, volume);
    return {
      pods: volumes.filter((each) => each.path === path).map((each) => each.pod),
      usage: `The claim ${claimName} is too small: ${describe(volume)}.`,
      isVolume: true,
    };
  }

  /** Reports and persists the overfull volumes. A failed write is repeated by the next call. */
  async publish(): Promise<void> {
    const { disk, lastingErrors, logger } = this.#platform;
    const volumes = [...this.#overfull.values()];
    lastingErrors?.replace(
      'disk usage',
      volumes.map((volume) => ({
        object: `PersistentVolumeClaim ${volume.namespace}/${volume.claimName}`,
        cause: `its pods are stopped, because ${describe(volume)}`,
        remedy: `to delete the workload and its data, run \`${volume.command} && kubectl delete pvc ${volume.claimName} -n ${volume.namespace}\`; to keep them, remove files from ${volume.path} or enlarge the disk`,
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
      const [own, node] = await Promise.all([files.space(path), files.space(this.#directory)]);
      const isShared =
        own.totalBytes === node.totalBytes &&
        Math.abs(own.freeBytes - node.freeBytes) < node.totalBytes * sameDiskShare;
      if (isShared) return await files.usage(await files.resolve(path));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    return { bytes: 0, files: 0 };
  }
}

function describe({ usage, claimedBytes }: OverfullVolume): string {
  const used = `${formatBytes(Math.ceil(usage.bytes / 2 ** 20) * 2 ** 20)} in ${usage.files} files`;
  return `its volume holds ${used}, which exceeds its size of ${formatBytes(claimedBytes)}, and the node's disk is nearly full`;
}
