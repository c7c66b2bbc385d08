import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync, statSync, type Stats } from 'node:fs';
import { dirname, relative } from 'node:path';

import { UserError } from '../../../../src/base/user-error.ts';
import { recordInput } from '../../../../src/host/files/recorded-inputs.ts';

export const chunkBytes = 65_536;

export function unreadable(path: string, cause: string): UserError {
  return new UserError(`cannot read the trace ${path}: ${cause}`);
}

/** A file on disk. A path such as `data.zip/Venus/log.csv` names a member of an archive. */
export interface Location {
  readonly file: string;
  readonly sizeBytes: number;
  readonly member?: string;
}

/**
 * Finds the file that holds `path`, which may also be stored as `path.gz`. Returns undefined if there is none.
 * @throws UserError if `path` is not a regular file
 */
export function locate(path: string): Location | undefined {
  for (const file of [path, `${path}.gz`]) {
    const stats = statOf(file);
    if (stats === undefined) continue;
    if (stats.isFile()) return { file, sizeBytes: stats.size };
    throw unreadable(
      path,
      stats.isDirectory()
        ? 'it is a directory; specify a file in it'
        : 'it is a pipe or a device, and a trace is read more than once; save it to a file',
    );
  }
  for (let file = dirname(path); file !== dirname(file); file = dirname(file)) {
    const stats = statOf(file);
    if (stats === undefined) continue;
    return stats.isFile() ? { file, sizeBytes: stats.size, member: relative(file, path) } : undefined;
  }
  return undefined;
}

/** @throws UserError if there is no such file */
export function mustLocate(path: string): Location {
  const location = locate(path);
  if (location === undefined) throw unreadable(path, 'no such file');
  return location;
}

export function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR' || code === 'ENAMETOOLONG') return undefined;
    throw unreadable(path, message);
  }
}

/** Yields the stored bytes of a file from `start` up to `end`. @throws UserError */
export function* readRange(file: string, start = 0, end = Infinity): Generator<Buffer> {
  recordInput(file);
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, 'r');
    for (let at = start; at < end;) {
      const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, end - at));
      const length = readSync(descriptor, chunk, 0, chunk.length, at);
      if (length === 0) return;
      at += length;
      yield chunk.subarray(0, length);
    }
  } catch (error) {
    throw unreadable(file, (error as Error).message);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Returns the SHA-256 hash of the stored bytes of the files, one after another. */
export function hashFiles(files: readonly string[]): string {
  const hash = createHash('sha256');
  for (const file of files) for (const chunk of readRange(file)) hash.update(chunk);
  return hash.digest('hex');
}
