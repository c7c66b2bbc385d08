import { fdatasync, write } from 'node:fs';
import { mkdir, open, readdir, rename, stat, unlink } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';

import { compareStrings } from '../../../base/order.ts';

import { DiskError } from '../../errors.ts';
import type { Disk, DiskFile, DiskLock } from '../../disk.ts';
import { decodeName } from './file-names.ts';
import { lockDirectory } from './directory-lock.ts';
import { diskError, onDisk, systemCode } from '../system-errors.ts';
import { closeWithOwner } from './owned-handles.ts';
import { removeTree } from './remove-tree.ts';
import { withBallast, writeSpareFile } from './reserved-space.ts';

// FileHandle's `write` and `datasync` take 6 µs longer in total, which adds to the latency of a single put.
const writeAt = promisify(write);
const datasync = promisify(fdatasync);

const openFlags = { read: 'r', update: 'r+', create: 'wx+' } as const;

/** This host's file system. */
export class OsDisk implements Disk {
  open(path: string, access: 'read' | 'update' | 'create', mode = 0o600): Promise<DiskFile> {
    const action = access === 'create' ? 'create' : 'open';
    const openFile = (): Promise<FileHandle> => open(path, openFlags[access], mode);
    return onDisk(
      action,
      path,
      async () => new OsDiskFile(path, await withBallast(path, openFile), access === 'create'),
    );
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
      await withBallast(directory, () => createDirectories(directory, 0o700));
    } catch (error) {
      if (systemCode(error) !== 'EEXIST') throw diskError(error, 'create directory', directory);
      const message = `cannot create directory ${directory}: a file with that name exists; move or remove it`;
      throw new DiskError('EEXIST', directory, message, { cause: error });
    }
  }

  rename(from: string, to: string): Promise<void> {
    return onDisk(`rename to ${to}`, from, () => withBallast(to, () => rename(from, to)));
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
  await using handle = await open(directory, 'r');
  // Windows rejects this with EPERM.
  if (process.platform !== 'win32') await handle.sync();
}

class OsDiskFile implements DiskFile {
  readonly path: string;
  #handle: FileHandle;
  /** Whether this object has created the file, and has not written to it yet. */
  #isNew: boolean;
  /** The number of operations in progress on the raw file descriptor. */
  #operations = 0;
  #hasSynced = false;
  /** Resolves when no operation is in progress. `close` waits for it. */
  #idle: PromiseWithResolvers<void> | undefined;

  constructor(path: string, handle: FileHandle, isNew: boolean) {
    this.path = path;
    this.#isNew = isNew;
    this.#handle = closeWithOwner(this, handle);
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
    const writeAll = async (fd: number): Promise<void> => {
      let written = 0;
      while (written < bytes.length) {
        const length = bytes.length - written;
        written += (await writeAt(fd, bytes, written, length, offset + written)).bytesWritten;
      }
    };
    const isWholeFile = this.#isNew && offset === 0;
    this.#isNew = false;
    return this.#attemptOnFd('write', async (fd) => {
      // Ballast is for files that are kept durable, because container logs and images would use it up.
      if (this.#hasSynced) return await withBallast(this.path, () => writeAll(fd));
      try {
        await writeAll(fd);
      } catch (error) {
        if (!isWholeFile || !(await this.#moveToSpareFile(error, bytes))) throw error;
      }
    });
  }

  /** Repeats the first write of a new file in reserved space, if it has failed for lack of space. */
  async #moveToSpareFile(error: unknown, bytes: Uint8Array): Promise<boolean> {
    if (systemCode(error) !== 'ENOSPC') return false;
    const old = this.#handle;
    const [own, named] = [await old.stat(), await stat(this.path)];
    // The file must still have its name, and no other operation may be using its descriptor.
    if (own.ino !== named.ino || this.#operations > 1) return false;
    if (!writeSpareFile(error, this.path, bytes, { mode: own.mode & 0o7777, isForStart: false }))
      return false;
    this.#handle = closeWithOwner(this, await open(this.path, 'r+'));
    await old.close();
    return true;
  }

  truncate(length: number): Promise<void> {
    return onDisk('truncate', this.path, () => this.#handle.truncate(length));
  }

  sync(): Promise<void> {
    this.#hasSynced = true;
    return this.#attemptOnFd('sync', datasync);
  }

  close(): Promise<void> {
    return onDisk('close', this.path, async () => {
      // A closed descriptor can be reused immediately, so the rest of a partial write could go to another
      // file.
      if (this.#operations > 0) {
        this.#idle ??= Promise.withResolvers<void>();
        await this.#idle.promise;
      }
      await this.#handle.close();
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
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
    [Symbol.asyncDispose]: () => file.close(),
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
