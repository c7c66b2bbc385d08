/** Reads the files of a saved image from a directory or a tar archive. An archive is never extracted. */
import { pathNames } from '../../../base/paths.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { Platform } from '../../../platform/platform.ts';
import { openIfExists } from '../files.ts';
import { ArchiveFile } from './archive-file.ts';
import { chunksOf } from './blob-download.ts';
import { blockBytes, InvalidLayerError, type Extent } from './tar-format.ts';
import { readTarEntries } from './tar-reader.ts';

export interface ImageFile {
  readonly size: number;
  /** Yields the bytes from the offset `start`. */
  read(start: number): AsyncIterable<Uint8Array>;
}

/** Returns the file at a relative path, if it exists. No path leaves an archive. */
export type ImageFiles = (path: string) => Promise<ImageFile | undefined>;

const archiveEntriesMax = 1_000_000;
/** The number of links that one path may follow. `docker save` links to a layer that it has written before. */
const linksMax = 8;
const chunkBytes = 1024 * 1024;

/** Calls `work` with the files at `path`. Throws an InvalidLayerError if that is neither a directory nor a tar archive. */
export async function withImageFiles<T>(
  { disk, files }: Pick<Platform, 'disk' | 'files'>,
  path: string,
  work: (found: ImageFiles) => Promise<T>,
): Promise<T> {
  if ((await files.describe(path, 'followed'))?.type === 'directory')
    return await work((name) => findInDirectory(disk, [path, ...pathNames(name)].join('/')));
  await using file = await disk.open(path, 'read');
  return await work(await listArchive(new ArchiveFile(file, await file.size())));
}

async function findInDirectory(disk: Disk, path: string): Promise<ImageFile | undefined> {
  const file = await openIfExists(disk, path);
  if (file === undefined) return undefined;
  return {
    size: await file.size().finally(() => file.close()),
    read: (start) => chunksOf(disk, path, start),
  };
}

async function listArchive(archive: ArchiveFile): Promise<ImageFiles> {
  if (archive.sizeBytes < blockBytes) throw new InvalidLayerError('not a tar archive: it is too short');
  /** A string is the path that a link points to. */
  const entries = new Map<string, ImageFile | string>();
  for await (const { type, path, linkTarget = '', extents = [] } of readTarEntries(archive)) {
    const name = pathNames(path).join('/');
    const size = extents.reduce((sum, { length }) => sum + length, 0);
    if (type === 'file') entries.set(name, { size, read: (start) => readExtents(archive, extents, start) });
    else if (type === 'hardlink') entries.set(name, linkTarget);
    else if (type === 'symlink')
      entries.set(name, linkTarget.startsWith('/') ? linkTarget : `${name}/../${linkTarget}`);
    if (entries.size > archiveEntriesMax)
      throw new InvalidLayerError(`it has more than ${archiveEntriesMax} files`);
  }
  return (path) => {
    let found: ImageFile | string | undefined = path;
    for (let links = 0; typeof found === 'string' && links <= linksMax; links++)
      found = entries.get(pathNames(found).join('/'));
    return Promise.resolve(typeof found === 'string' ? undefined : found);
  };
}

async function* readExtents(
  archive: ArchiveFile,
  extents: readonly Extent[],
  start: number,
): AsyncGenerator<Uint8Array> {
  let skipped = start;
  for (const { archiveOffset, length } of extents) {
    for (let offset = skipped; offset < length; offset += chunkBytes) {
      const size = Math.min(chunkBytes, length - offset);
      yield archiveOffset === undefined
        ? new Uint8Array(size)
        : await archive.read(archiveOffset + offset, size);
    }
    skipped = Math.max(0, skipped - length);
  }
}
