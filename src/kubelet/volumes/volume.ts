import type { ConfigMap, Secret } from '../../api/types/core.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/types/storage.ts';
import type { TokenProjection, Volume } from '../../api/types/volumes.ts';
import type { Platform } from '../../platform/platform.ts';

/**
 * volumes/: the files and folders that a pod's containers see besides their image.
 *
 * Boundary: makes them with the platform's disk and files, out of objects that it is handed, and says where on the host they are.
 * Mounting is the runtime's. One kind of volume = one file and one line in registry.ts.
 *
 * Invariants
 *   V1  Setting up is idempotent: an agent that was restarted finds its pods' data again.
 *   V2  The files of a ConfigMap, a Secret or the pod itself change together: a reader sees all old or all new ones.
 *   V3  What is not the pod's own (hostPath, persistent volumes) is never removed.
 *   V4  A subPath leads nowhere outside its volume.
 *   V5  A kind that is not in the registry is refused by name.
 */
export interface VolumeKind {
  /** The field that a volume of this kind has. */
  readonly source: Exclude<keyof Volume, 'name'>;
  /** Rejects with a VolumeError, DiskError, ApiError or NetworkError while it cannot be had. */
  prepare(volume: Volume, setting: VolumeSetting): Promise<VolumeContent>;
}

export interface VolumeSetting {
  readonly platform: Platform;
  readonly pod: Pod;
  /** Of this volume alone; the kind makes it if it wants it. It is removed with the pod. */
  readonly directory: string;
  /** The same where files live in memory. */
  readonly memoryDirectory: string;
  readonly objects: VolumeObjects;
  /** What the node has. */
  readonly capacity: ResourceList;
}

/** What volumes are made of; undefined = there is none. */
export interface VolumeObjects {
  configMap(name: string): Promise<ConfigMap | undefined>;
  secret(name: string): Promise<Secret | undefined>;
  claim(name: string): Promise<PersistentVolumeClaim | undefined>;
  persistentVolume(name: string): Promise<PersistentVolume | undefined>;
  /** A token of the pod's service account, with most of its life before it. */
  token(request: TokenProjection): Promise<string>;
}

export type VolumeContent =
  /** A file or folder that is there. */
  | {
      readonly path: string;
      readonly readOnly?: boolean;
      /** It gets the pod's fsGroup. */
      readonly takesGroup?: boolean;
    }
  /** Files to be written; secret ones never to a disk. */
  | { readonly payload: Payload; readonly isSecret: boolean }
  /** An image that the runtime mounts. */
  | { readonly image: ImageSource };

export interface ImageSource {
  readonly reference: string;
  readonly pullPolicy?: string;
}

/** By path within the volume, without links or `..`. */
export type Payload = ReadonlyMap<string, PayloadFile>;

export interface PayloadFile {
  readonly bytes: Uint8Array;
  readonly mode: number;
}

/** Why a volume cannot be had now: what is missing may come. */
export class VolumeError extends Error {
  override readonly name = 'VolumeError';
}
