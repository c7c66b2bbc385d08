import type { Platform } from '../../../platform/platform.ts';
import { removeIfExists } from '../files.ts';
import { downloadDraft, type ImageSource } from './blob-download.ts';
import type { Descriptor } from './manifest.ts';

/**
 * The number of layers that are downloaded at once, which is containerd's default. A finished download counts until
 * its layer is unpacked, so that archives do not fill the disk.
 */
const parallelDownloadsMax = 3;

/**
 * Downloads layers of the image `name` in parallel, and yields each with the path of its verified archive, in order.
 * The archive is removed afterwards. After a failure, the archives remain as drafts for the next attempt.
 */
export async function* downloadLayers<Layer extends Descriptor>(
  platform: Platform,
  directory: string,
  source: ImageSource,
  layers: readonly Layer[],
  name: string,
): AsyncGenerator<{ readonly layer: Layer; readonly archive: string }> {
  const sources = Array.from({ length: parallelDownloadsMax }, () => source.fork?.() ?? source);
  /** By digest, because an image can have the same archive several times. */
  const downloads = new Map<string, Promise<string>>();
  const start = (index: number): Promise<string> => {
    const layer = layers[index]!;
    const download =
      downloads.get(layer.digest) ??
      downloadDraft(platform, directory, sources[index % sources.length]!, layer, name);
    downloads.set(layer.digest, download);
    return download;
  };
  try {
    for (const [index, layer] of layers.entries()) {
      const end = Math.min(index + parallelDownloadsMax, layers.length);
      // The error of a later layer is thrown in its turn.
      for (let ahead = index; ahead < end; ahead++) start(ahead).catch(() => {});
      const archive = await start(index);
      yield { layer, archive };
      if (layers.findLastIndex(({ digest }) => digest === layer.digest) === index)
        await removeIfExists(platform.disk, archive);
    }
  } finally {
    for (const each of sources) each.close?.();
    // The next pull must not find a draft that is still being written.
    await Promise.allSettled(downloads.values());
  }
}
