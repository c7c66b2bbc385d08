/** Reads a packaged Helm chart with the tar reader of images, which follows Go's archive/tar as Helm does. */

import { gunzipSync } from 'node:zlib';

import { readTarBytes } from '../../kubelet/runtime/images/tar-reader.ts';

/** Helm's limit. */
const archiveBytesMax = 100 * 1024 ** 2;

/** `onUnknown` is called for damage, and for a header that Helm may read differently. */
export function* unpack(
  archive: Buffer,
  onUnknown?: () => void,
): Iterable<readonly [file: string, content: Buffer]> {
  try {
    const bytes = gunzipSync(archive, { maxOutputLength: archiveBytesMax });
    for (const { entry, isAmbiguous } of readTarBytes(bytes)) {
      if (isAmbiguous) onUnknown?.();
      // The holes of a sparse file are omitted, because no limit applies to their size.
      const parts = (entry.extents ?? []).flatMap(({ archiveOffset, length }) =>
        archiveOffset === undefined ? [] : [bytes.subarray(archiveOffset, archiveOffset + length)],
      );
      yield [Buffer.from(entry.path, 'latin1').toString(), Buffer.concat(parts)];
    }
  } catch {
    // Helm reports a damaged archive if it needs it.
    onUnknown?.();
  }
}
