import { allContainers } from '../../api/pods/all-containers.ts';
import type { Pod } from '../../api/types/pod.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Platform } from '../../platform/platform.ts';
import { isOnSameDisk } from '../eviction/same-disk.ts';
import { containFailure } from '../failures.ts';
import { parseReference } from '../runtime/images/reference.ts';
import type { Runtime, RuntimeImage } from '../runtime/runtime.ts';

/** Above `highPercent` of disk usage, images that were unused for `ageMillisMin` are removed down to `lowPercent`. */
export interface ImageCollection {
  readonly highPercent: number;
  readonly lowPercent: number;
  readonly ageMillisMin: number;
}

/** The upstream kubelet's defaults. */
export const defaultImageCollection: ImageCollection = {
  highPercent: 85,
  lowPercent: 80,
  ageMillisMin: 120_000,
};
const imageCheckMillis = defineLimit('kubelet.image-check-millis', 300_000, [2000, 20_000]);

/**
 * Removes images that no container or image volume uses when their disk fills up, least recently used first.
 */
export class ImageCollector {
  readonly #platform: Platform;
  readonly #runtime: Runtime;
  readonly #policy: ImageCollection;
  readonly #volumeImages: () => Promise<readonly string[]>;
  /** The monotonic time at which each image was last used or first seen, by image ID. */
  readonly #usedAtMillis = new Map<string, number>();
  /** The directory of the images. It is cached, because the runtime measures all images when it returns it. */
  #path: string | undefined;

  /** `volumeImages` returns the references of the images that pods use as volumes. */
  constructor(
    platform: Platform,
    runtime: Runtime,
    volumeImages = (): Promise<readonly string[]> => Promise.resolve([]),
    policy = defaultImageCollection,
  ) {
    this.#policy = policy;
    this.#volumeImages = volumeImages;
    this.#platform = platform;
    this.#runtime = runtime;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    do {
      try {
        await this.collect();
        this.#platform.lastingErrors?.clear('kubelet', 'image collection');
      } catch (error) {
        const problem = containFailure(this.#platform, 'background-task', error, {
          task: 'image collection',
        });
        this.#platform.lastingErrors?.publish({
          component: 'kubelet',
          object: 'image collection',
          cause: problem,
        });
        logger.warn('image garbage collection failed, retrying', { problem });
      }
    } while (await clock.sleep(imageCheckMillis.value, signal));
  }

  async collect(): Promise<void> {
    const { clock, files, logger } = this.#platform;
    const { highPercent, lowPercent, ageMillisMin } = this.#policy;
    const imageFs = await this.#runtime.imageFsInfo();
    if (imageFs === undefined) return;
    this.#path = imageFs.path;
    const unused = await this.#unused();
    const { totalBytes, freeBytes } = await files.space(imageFs.path);
    if (totalBytes - freeBytes <= totalBytes * (highPercent / 100)) return;
    let excessBytes = totalBytes - freeBytes - totalBytes * (lowPercent / 100);
    for (const image of unused) {
      if (excessBytes <= 0) return;
      if (clock.monotonicMillis() - (this.#usedAtMillis.get(image.id) ?? 0) < ageMillisMin) continue;
      await this.#remove(image);
      excessBytes -= image.sizeBytes;
    }
    if (excessBytes > 0)
      logger.warn('image disk is nearly full and no more images can be removed', { path: imageFs.path });
  }

  /**
   * Removes unused images of any age while `isShort` reports a shortage on the disk of `directory`. It keeps those of
   * `pods`, whose containers may be about to start.
   */
  async reclaim(directory: string, pods: readonly Pod[], isShort: () => Promise<boolean>): Promise<void> {
    const wanted = new Set(
      pods.flatMap(({ spec }) =>
        allContainers(spec).flatMap(({ image }) => [image, parseReference(image)?.name]),
      ),
    );
    const findRemovable = async (): Promise<readonly RuntimeImage[]> =>
      (await this.#unused()).filter(
        ({ id, tags, digests }) => ![id, ...tags, ...digests].some((name) => wanted.has(name)),
      );
    const { files } = this.#platform;
    const mayHelp = async (): Promise<boolean> =>
      this.#path === undefined || (await isOnSameDisk(files, this.#path, directory));
    if ((await findRemovable()).length === 0 || !(await mayHelp())) return;
    // This call also makes the runtime find the images that `drydock image` has pinned since the last one.
    this.#path = (await this.#runtime.imageFsInfo())?.path;
    if (this.#path === undefined || !(await mayHelp())) return;
    for (const image of await findRemovable()) {
      if (!(await isShort())) return;
      await this.#remove(image);
    }
  }

  async #remove({ id, tags, sizeBytes }: RuntimeImage): Promise<void> {
    await this.#runtime.removeImage(id);
    this.#usedAtMillis.delete(id);
    this.#platform.logger.info('removed unused image to free disk space', {
      image: tags[0] ?? id,
      sizeBytes,
    });
  }

  /** Returns the unused images, least recently used first. */
  async #unused(): Promise<readonly RuntimeImage[]> {
    const nowMillis = this.#platform.clock.monotonicMillis();
    const containers = await this.#runtime.listContainers();
    const used = new Set([
      ...containers.flatMap(({ image, imageRef }) => [image, imageRef]),
      ...(await this.#volumeImages()),
    ]);
    const images = await this.#runtime.listImages();
    const unused = images.filter(({ id, tags, digests, pinned }) => {
      const isUsed = pinned || [id, ...tags, ...digests].some((name) => used.has(name));
      if (isUsed || !this.#usedAtMillis.has(id)) this.#usedAtMillis.set(id, nowMillis);
      return !isUsed;
    });
    const ids = new Set(images.map(({ id }) => id));
    for (const id of this.#usedAtMillis.keys()) if (!ids.has(id)) this.#usedAtMillis.delete(id);
    return unused.toSorted(
      (a, b) => (this.#usedAtMillis.get(a.id) ?? 0) - (this.#usedAtMillis.get(b.id) ?? 0),
    );
  }
}
