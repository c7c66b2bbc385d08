import type { Platform } from '../../../platform/platform.ts';
import type { PullLocks } from '../pull-locks.ts';
import type { ImageContent, Origin, StoredImage } from './image-list.ts';
import type { LayerUnpacker } from './layer-unpacker.ts';

/** What an image store shares with its storage. */
export interface StorageContext {
  readonly platform: Platform;
  readonly unpacker: LayerUnpacker;
  readonly locks: PullLocks;
}

/** A layer directory, and the repository that a pull requests it from. An import has no repository. */
export interface LayerRequest {
  readonly path: string;
  readonly repository: string | undefined;
  readonly signal: AbortSignal | undefined;
}

/** Retains a node's images and their names, and decides when their files can be removed. */
export interface ImageStorage {
  /** The directory with `layers/`, and with the configs in `blobs/`. */
  readonly directory: string;
  /** The directory for blobs that are being downloaded. */
  readonly downloads: string;
  /** The start of each chain of layer names. Layers that are unpacked differently must have different seeds. */
  readonly layerSeed: string;
  /** The node's images as of the last `load` or change. */
  readonly images: readonly StoredImage[];
  load(): Promise<void>;
  usedBytes(): Promise<number>;
  /** Runs `work`, which adds an image. Layers that it has found or added stay until it ends. */
  installing<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T>;
  /** Reports whether the layer can be used without its archive. */
  hasLayer(layer: LayerRequest): Promise<boolean>;
  /** Calls `unpack` unless the layer exists. The caller has verified the layer's archive. */
  addLayer(layer: LayerRequest, unpack: () => Promise<void>): Promise<void>;
  /** Gives `name` to an image. Returns false instead if a part of the image has been removed. */
  record(content: ImageContent, name: string, origin: Origin): Promise<boolean>;
  /** Removes an image by ID, tag or digest. `isByUser` is false for the node's garbage collection. */
  remove(image: string, isByUser: boolean): Promise<void>;
  /** Frees the retired layers of all images except `usedIds`, which must include every mounted image. */
  removeRetiredLayers(usedIds: ReadonlySet<string>): Promise<void>;
  /** Protects the files of exactly these images from other processes. Absent if the node is the only user. */
  readonly hold?: (usedIds: ReadonlySet<string>) => Promise<void>;
}
