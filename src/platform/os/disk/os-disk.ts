import { fdatasync, write } from 'node:fs';
import { mkdir, open, readdir, rename, stat, unlink } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';

import { deferred } from '../../../base/deferred.ts';
import type { Deferred } from '../../../base/deferred.ts';
import { compareStrings } from '../../../base/order.ts';

import { DiskError } from '../../errors.ts';
import type { Disk, DiskFile, DiskLock } from '../../disk.ts';
import { decodeName } from './file-names.ts';
import { lockDirectory } from './directory-lock.ts';
import { diskError, onDisk, systemCode } from '../system-errors.ts';
import { removeTree } from './remove-tree.ts';

// FileHandle's `write` and `datasync` take 6 µs longer in total, which adds to the latency of a single put.
const writeAt = promisify(write);
const datasync = promisify(fdatasync);

const openFlags = { read: 'r', update: 'r+', create: 'wx+' } as const;

/** This host's file system. */
export class OsDisk implements Disk {
  open(path: string, access: 'read' | 'update' | 'create', mode = 0o600): Promise<DiskFile> {
    const action = access === 'create' ? 'create' : 'open';
    return onDisk(action, path, async () => new OsDiskFile(path, await open(path, openFlags[access], mode)));
  }

  list(directory: string): Promise<readonly string[]> {
    return onDisk('list', directory, async () =>
      (await readdir(directory, 'buffer')).map(decodeName).sort(compareStrings),
    );
  }

  exists(path: string): Promise<boolean> {
    return onDisk('stat', path, async () => {
      try {
        await stat(path);
        return true;
      } catch (error) {
        if (systemCode(error) === 'ENOENT') return false;
        throw error;
      }
    });
  }

  async makeDirectory(directory: string): Promise<void> {
    try {
      await createDirectories(directory, 0o700);
    } catch (error) {
      if (systemCode(error) !== 'EEXIST') throw diskError(error, 'create directory', directory);
      const message = `cannot create directory ${directory}: a file with that name exists; move or remove it`;
      throw new DiskError('EEXIST', directory, message, { cause: error });
    }
  }

  rename(from: string, to: string): Promise<void> {
    return onDisk(`rename to ${to}`, from, () => rename(from, to));
  }

  remove(path: string): Promise<void> {
    return onDisk('remove', path, () => unlink(path));
  }

  removeTree(directory: string): Promise<void> {
    return removeTree(directory);
  }

  syncDirectory(directory: string): Promise<void> {
    return onDisk('sync directory', directory, () => syncEntries(directory));
  }

  lock(directory: string): Promise<DiskLock> {
    return lockDirectory(directory);
  }
}

/** Creates a directory and its parents. Node's recursive mkdir never returns on some file systems, such as /proc. */
export async function createDirectories(path: string, mode?: number): Promise<void> {
  const create = (): Promise<void> =>
    mkdir(path, mode).catch(async (error: unknown) => {
      if (systemCode(error) === 'ENOENT') throw error;
      if ((await stat(path).catch(() => undefined))?.isDirectory() !== true) throw error;
    });
  try {
    await create();
  } catch (error) {
    if (systemCode(error) !== 'ENOENT' || path === dirname(path)) throw error;
    await createDirectories(dirname(path), mode);
    await create();
  }
}

/** Makes the entries of a directory durable. Rejects with the system's error. */
export async function syncEntries(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  try {
    // Windows rejects this with EPERM.
    if (process.platform !== 'win32') await handle.sync();
  } finally {
    await handle.close();
  }
}

class OsDiskFile implements DiskFile {
  readonly path: string;
  readonly #handle: FileHandle;
  /** The number of operations in progress on the raw file descriptor. */
  #operations = 0;
  /** Resolves when no operation is in progress. `close` waits for it. */
  #idle: Deferred<void> | undefined;

  constructor(path: string, handle: FileHandle) {
    this.path = path;
    this.#handle = handle;
  }

  size(): Promise<number> {
    return onDisk('measure', this.path, async () => (await this.#handle.stat()).size);
  }

  read(offset: number, length: number): Promise<Uint8Array> {
    return onDisk('read', this.path, async () => {
      const bytes = new Uint8Array(length);
      let filled = 0;
      while (filled < length) {
        const { bytesRead } = await this.#handle.read(bytes, filled, length - filled, offset + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return filled === length ? bytes : bytes.subarray(0, filled);
    });
  }

  write(offset: number, bytes: Uint8Array): Promise<void> {
    return this.#attemptOnFd('write', async (fd) => {
      let written = 0;
      while (written < bytes.length) {
        const length = bytes.length - written;
        written += (await writeAt(fd, bytes, written, length, offset + written)).bytesWritten;
      }
    });
  }

  truncate(length: number): Promise<void> {
    return onDisk('truncate', this.path, () => this.#handle.truncate(length));
  }

  sync(): Promise<void> {
    return this.#attemptOnFd('sync', datasync);
  }

  close(): Promise<void> {
    return onDisk('close', this.path, async () => {
      // A closed descriptor can be reused immediately, so the rest of a partial write could go to another
      // file.
      if (this.#operations > 0) {
        this.#idle ??= deferred<void>();
        await this.#idle.promise;
      }
      await this.#handle.close();
    });
  }

  /** Runs an operation on the raw descriptor and tracks it, because the FileHandle cannot. */
  async #attemptOnFd(action: string, work: (fd: number) => Promise<void>): Promise<void> {
    this.#operations++;
    try {
      await work(this.#handle.fd);
    } catch (error) {
      throw diskError(error, action, this.path);
    } finally {
      this.#operations--;
      if (this.#operations === 0) this.#idle?.resolve();
    }
  }
}

/** Wraps `disk` so that syncs do nothing. Recent writes may be lost on power failure. */
export function withoutSync(disk: Disk): Disk {
  const unsynced = (file: DiskFile): DiskFile => ({
    path: file.path,
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    write: (offset, bytes) => file.write(offset, bytes),
    truncate: (length) => file.truncate(length),
    sync: () => Promise.resolve(),
    close: () => file.close(),
  });
  return {
    open: async (path, access, mode) => unsynced(await disk.open(path, access, mode)),
    list: (directory) => disk.list(directory),
    exists: (path) => disk.exists(path),
    makeDirectory: (directory) => disk.makeDirectory(directory),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    removeTree: (directory) => disk.removeTree(directory),
    syncDirectory: () => Promise.resolve(),
    lock: (directory) => disk.lock(directory),
  };
}
