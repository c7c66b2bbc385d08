import type { ConfigMap, Secret } from '../../api/types/core.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/types/storage.ts';
import type { CsiSource, NfsSource, TokenProjection, Volume } from '../../api/types/volumes.ts';
import type { Platform } from '../../platform/platform.ts';
import type { NewDirectories } from './new-directories.ts';
import type { VolumeHistory } from './volume-history.ts';

/**
 * Volumes are the files and directories that a pod's containers see in addition to their image.
 *
 * This directory prepares them on the host from API objects, and returns their paths. The runtime mounts
 * them. Each volume type is one file and one line in registry.ts.
 *
 * Invariants:
 * - V1: A restarted agent finds its pods' data again, and changes no file, mode or owner whose source is unchanged.
 *   It finishes a setup that was interrupted.
 * - V2: The files of a ConfigMap, Secret or downward API volume change atomically: a reader sees either all
 *   old or all new files.
 * - V3: Data that the pod does not own (hostPath, NFS and persistent volumes) is never removed.
 * - V4: Neither a subPath nor fsGroup reaches outside its volume, even while a container changes the volume.
 * - V5: A type that is not in the registry is rejected by name.
 * - V6: No container starts on a persistent volume whose directory has been used and is missing.
 */
export interface VolumeKind {
  /** The field of `Volume` that selects this type. */
  readonly source: Exclude<keyof Volume, 'name'>;
  /**
   * Prepares the volume. Rejects with a VolumeError, DiskError, ApiError or NetworkError while it is
   * unavailable.
   */
  prepare(volume: Volume, context: VolumeContext): Promise<VolumeContent>;
}

export interface VolumeContext {
  readonly platform: Platform;
  readonly pod: Pod;
  /** The volume's name in the pod. */
  readonly name: string;
  readonly history: VolumeHistory;
  readonly newDirectories: NewDirectories;
  /** Applies the pod's fsGroup, if it has one, to a directory that `prepare` has just created. */
  applyFsGroup(path: string): Promise<void>;
  readonly nfsMounts: {
    mount(source: NfsSource, options: readonly string[], directory: string): Promise<VolumeContent>;
  };
  /** The volume's own directory. `prepare` creates it if needed, and it is removed with the pod. */
  readonly directory: string;
  /** Like `directory`, but on tmpfs. */
  readonly memoryDirectory: string;
  /** Why the host may erase `memoryDirectory` while the pod runs. */
  readonly memoryRisk: string | undefined;
  readonly objects: VolumeObjects;
  readonly usedDirectories: {
    check(volume: VolumeDirectory, isUsed: boolean): Promise<void>;
    checkParent(path: string): Promise<void>;
    record(volume: VolumeDirectory): Promise<void>;
    recordParent(path: string): Promise<void>;
  };
  /** The node's capacity. */
  readonly capacity: ResourceList;
  readonly csi: PodCsi | undefined;
}

export interface VolumeDirectory {
  readonly path: string;
  /** The UID of the PersistentVolume. A record does not apply to a later volume with the same path. */
  readonly owner: string;
}

/** The CSI volumes of one pod. Neither method waits for a driver: the pod is synced again after a change. */
export interface PodCsi {
  publish(request: CsiRequest): Promise<VolumeContent>;
  /** Starts to unpublish all volumes. Returns true once none is left. */
  release(): Promise<boolean>;
}

export interface CsiRequest {
  /** The name of the PersistentVolume, or of the pod's inline volume. */
  readonly name: string;
  readonly source: CsiSource;
  readonly readOnly: boolean;
  /** Absent for an inline volume. */
  readonly bound?: { readonly claim: PersistentVolumeClaim; readonly volume: PersistentVolume };
}

export const csiPlugin = 'kubernetes.io/csi';

export function requireCsi({ csi }: VolumeContext): PodCsi {
  if (csi === undefined) throw new VolumeError('this kubelet runs without CSI drivers');
  return csi;
}

/** The size and usage of a volume, with the field names of `/stats/summary`. */
export type VolumeStats = Readonly<
  Partial<
    Record<'capacityBytes' | 'availableBytes' | 'usedBytes' | 'inodes' | 'inodesFree' | 'inodesUsed', number>
  >
>;

/**
 * Reads the API objects that volumes are built from. Methods return undefined if the object does not exist.
 */
export interface VolumeObjects {
  configMap(name: string): Promise<ConfigMap | undefined>;
  secret(name: string): Promise<Secret | undefined>;
  claim(name: string): Promise<PersistentVolumeClaim | undefined>;
  persistentVolume(name: string): Promise<PersistentVolume | undefined>;
  /** Returns a token of the pod's service account that is not yet due for refresh, if possible the one in `path`. */
  token(request: TokenProjection, path?: string): Promise<string>;
}

export type VolumeContent =
  /** An existing file, directory or device. */
  | {
      readonly path: string;
      readonly readOnly?: boolean;
      /** Whether the pod's fsGroup is applied to it before the pod's first use. */
      readonly appliesFsGroup?: boolean;
      /** Requests a lost mount from its driver again. If set, the kubelet probes the mount before it accesses it. */
      readonly remount?: (() => void) | undefined;
      /** Set for a directory that must still be there whenever a container starts. */
      readonly recorded?: VolumeDirectory;
      readonly driverStats?: VolumeState['driverStats'];
      readonly volumeName?: VolumeState['volumeName'];
      readonly claimedBytes?: VolumeState['claimedBytes'];
    }
  /** A CSI volume that its driver has not published yet. */
  | { readonly isPending: true }
  /** Files to write. Secret files are never written to disk. */
  | { readonly payload: Payload; readonly isSecret: boolean }
  /** An image that the runtime mounts. */
  | { readonly image: ImageSource };

/** A volume that a pod's containers mount, as the metrics report it. */
export interface VolumeState {
  readonly name: string;
  /** The name of the upstream volume plugin for its type. */
  readonly plugin: string;
  /** Undefined until the volume is set up. */
  readonly path: string | undefined;
  /** Whether a system call on `path` blocks while a file server is down. */
  readonly mayHang: boolean;
  readonly claimName: string | undefined;
  /** The name of the claim's PersistentVolume, unless a CSI driver provides it. */
  readonly volumeName?: string | undefined;
  /** The size of a local PersistentVolume, which no file system enforces. */
  readonly claimedBytes?: number | undefined;
  /** Set for a CSI volume: returns the driver's last measurement. The kubelet's own could hang on the mount. */
  readonly driverStats?: (() => VolumeStats | undefined) | undefined;
}

export interface ImageSource {
  readonly reference: string;
  readonly pullPolicy?: string;
}

/** Files by their path in the volume, which contains no links or `..`. */
export type Payload = ReadonlyMap<string, PayloadFile>;

export interface PayloadFile {
  readonly bytes: Uint8Array;
  readonly mode: number;
  /** If the agent may change owners, the file becomes private to this user, regardless of `mode`. */
  readonly owner?: number | undefined;
}

/** The volume is currently unavailable. Setup is retried, because a missing object may appear. */
export class VolumeError extends Error {
  override readonly name = 'VolumeError';
}
