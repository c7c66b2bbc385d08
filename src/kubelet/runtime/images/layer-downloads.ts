import { eitherSignal } from '../../../base/either-signal.ts';
import { removeIfExists } from '../files.ts';
import { blobPath, downloadDraft, type Download } from './blob-download.ts';
import type { Descriptor } from './manifest.ts';

/**
 * The number of layers of one image that are downloaded at once, which is containerd's default. A finished download
 * counts until its layer is unpacked, so that archives do not fill the disk.
 */
const parallelDownloadsMax = 3;

/**
 * Downloads layers in parallel, and calls `unpack` for each with the path of its verified archive, in order. The last
 * pull that needs an archive removes it. After a failure, the archives remain as drafts for the next attempt.
 */
export async function downloadLayers<Layer extends Descriptor>(
  download: Download,
  layers: readonly Layer[],
  unpack: (layer: Layer, archive: string) => Promise<void>,
): Promise<void> {
  const { platform, directory, source, locks } = download;
  const sources = Array.from({ length: parallelDownloadsMax }, () => source.fork?.() ?? source);
  const ended = new AbortController();
  const signal = download.signal === undefined ? ended.signal : eitherSignal(download.signal, ended.signal);
  signal.addEventListener('abort', () => {
    for (const each of sources) each.close?.();
  });
  /** By digest, because an image can have the same archive several times. */
  const archives = new Map<string, Promise<string>>();
  const start = (index: number): Promise<string> => {
    const layer = layers[index]!;
    return archives.getOrInsertComputed(layer.digest, () =>
      downloadDraft({ ...download, source: sources[index % sources.length]!, signal }, layer),
    );
  };
  const needed = new Set(layers.map(({ digest }) => blobPath(directory, digest)));
  await locks.claim(needed, async () => {
    try {
      for (const [index, layer] of layers.entries()) {
        const end = Math.min(index + parallelDownloadsMax, layers.length);
        // The error of a later layer is thrown in its turn.
        for (let ahead = index; ahead < end; ahead++) start(ahead).catch(() => {});
        const archive = await start(index);
        await unpack(layer, archive);
        if (layers.findLastIndex(({ digest }) => digest === layer.digest) > index) continue;
        const path = blobPath(directory, layer.digest);
        needed.delete(path);
        await locks.removeUnlessClaimed(path, () => removeIfExists(platform.disk, archive));
      }
    } finally {
      ended.abort();
      await Promise.allSettled(archives.values());
    }
  });
}
