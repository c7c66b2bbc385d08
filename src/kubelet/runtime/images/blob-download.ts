/** Copies blobs to disk. An interrupted copy stays as `NAME.draft`, and the next attempt continues it. */
import { sha256, sha512 } from '@noble/hashes/sha2.js';

import type { Disk } from '../../../platform/disk.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { removeIfExists } from '../files.ts';
import type { PullLocks } from '../pull-locks.ts';
import { RuntimeError } from '../runtime.ts';
import type { Descriptor } from './manifest.ts';

/** A source of manifests and blobs: a registry, or saved images on disk. */
export interface ImageSource {
  manifest(version: string): Promise<Uint8Array>;
  /** Yields a blob's bytes from the offset `start`. */
  blob(digest: string, start: number): AsyncIterable<Uint8Array>;
  /** Stops using the endpoint that supplied the last blob. Returns false if there is no other. */
  abandonEndpoint?(): boolean;
  /** Returns a source for a concurrent download. Absent if this one supports several at once. */
  fork?(): ImageSource;
  /** Aborts the download in progress. */
  close?(): void;
}

/** The context in which the blobs of the image `name` are copied from `source` to `directory`. */
export interface Download {
  readonly platform: Platform;
  readonly directory: string;
  /** A blob and its draft are locked and claimed under the blob's path. */
  readonly locks: PullLocks;
  readonly source: ImageSource;
  readonly name: string;
  readonly signal: AbortSignal | undefined;
}

const chunkBytes = 1024 * 1024;
const draftSuffix = '.draft';
/** The number of interrupted downloads that are retained besides those in progress. */
const draftsMax = 8;

export function digestOf(bytes: Uint8Array): string {
  return `sha256:${sha256(bytes).toHex()}`;
}

export async function digestOfChunks(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = sha256.create();
  for await (const chunk of chunks) hash.update(chunk);
  return `sha256:${hash.digest().toHex()}`;
}

/** Throws a RuntimeError unless a document of the image `name` has the digest `expected`. */
export function requireDigest(expected: string, bytes: Uint8Array, name: string): void {
  const found = expected.startsWith('sha512:') ? `sha512:${sha512(bytes).toHex()}` : digestOf(bytes);
  if (found !== expected)
    throw new RuntimeError(
      'ImagePull',
      `image "${name}" is damaged: expected digest ${expected}, got ${found}`,
    );
}

export function blobPath(directory: string, digest: string): string {
  return `${directory}/${digest.replace(':', '-')}`;
}

/** Downloads a blob and verifies it, unless it is already there. */
export async function downloadBlob(download: Download, blob: Descriptor): Promise<void> {
  const { platform, directory, locks, signal } = download;
  const path = blobPath(directory, blob.digest);
  await locks.run(path, signal, async () => {
    const found = await findOrDownload(download, blob);
    if (found === path) return;
    await platform.disk.rename(found, path);
    await platform.disk.syncDirectory(directory);
  });
}

/** Like `downloadBlob`, but leaves a new download as a draft, for a blob that is needed only briefly. Returns its path. */
export function downloadDraft(download: Download, blob: Descriptor): Promise<string> {
  const { directory, locks, signal } = download;
  return locks.run(blobPath(directory, blob.digest), signal, () => findOrDownload(download, blob));
}

async function findOrDownload(download: Download, blob: Descriptor): Promise<string> {
  const { platform, directory, source, name } = download;
  const { disk } = platform;
  const path = blobPath(directory, blob.digest);
  if (await disk.exists(path)) return path;
  const draft = path + draftSuffix;
  for (;;) {
    const isResumed = await disk.exists(draft);
    const damage = await completeDraft(download, draft, blob).catch(async (error: unknown) => {
      // A draft must not keep a disk full.
      if (error instanceof DiskError) await removeIfExists(disk, draft);
      throw error;
    });
    if (damage === undefined) return draft;
    await disk.remove(draft);
    // The damage may be in the earlier part, for example after a power failure.
    if (!isResumed && source.abandonEndpoint?.() !== true)
      throw new RuntimeError('ImagePull', `image "${name}" is damaged: ${damage}`);
  }
}

/** Removes the interrupted downloads in `directory` that no pull has claimed, apart from `retained` of them. */
export async function removeDrafts(
  disk: Disk,
  directory: string,
  locks: PullLocks,
  retained = draftsMax,
): Promise<void> {
  const blobs = (await disk.list(directory))
    .filter((name) => name.endsWith(draftSuffix))
    .map((name) => `${directory}/${name.slice(0, -draftSuffix.length)}`);
  for (const path of blobs.filter((each) => !locks.isClaimed(each)).slice(retained))
    await locks.removeUnlessClaimed(path, () => removeIfExists(disk, path + draftSuffix));
}

/** Appends the missing bytes to a draft. Returns what is wrong with the result, if anything. */
async function completeDraft(
  { platform: { disk, createSha256 }, source, signal }: Download,
  path: string,
  { digest, size }: Descriptor,
): Promise<string | undefined> {
  const file = await disk.open(path, (await disk.exists(path)) ? 'update' : 'create');
  const [algorithm] = digest.split(':');
  const hash = algorithm === 'sha512' ? sha512.create() : (createSha256?.() ?? sha256.create());
  let offset = 0;
  try {
    for await (const chunk of chunksOf(disk, path, 0)) {
      signal?.throwIfAborted();
      hash.update(chunk);
      offset += chunk.length;
    }
    for await (const chunk of offset >= size ? [] : source.blob(digest, offset)) {
      if (offset + chunk.length > size)
        return `${digest} is longer than the ${size} bytes that its manifest states`;
      hash.update(chunk);
      await file.write(offset, chunk);
      offset += chunk.length;
    }
    await file.sync();
  } finally {
    await file.close();
  }
  const found = `${algorithm}:${hash.digest().toHex()}`;
  return found === digest ? undefined : `expected digest ${digest}, got ${found}`;
}

/** Yields a file's bytes from the offset `start`. */
export async function* chunksOf(disk: Disk, path: string, start: number): AsyncGenerator<Uint8Array> {
  await using file = await disk.open(path, 'read');
  for (let offset = start; ; offset += chunkBytes) {
    const chunk = await file.read(offset, chunkBytes);
    if (chunk.length > 0) yield chunk;
    if (chunk.length < chunkBytes) return;
  }
}
