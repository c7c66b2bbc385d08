import { assert } from '../../../src/base/assert.ts';
import { pathNames } from '../../../src/base/paths.ts';
import type { Disk, DiskFile, DiskLock } from '../../../src/platform/disk.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import type { Incarnation } from '../core/incarnation.ts';
import type { FileSystem } from './file-system.ts';
import type { HostDisk } from './host-disk.ts';
import type { FileInode } from './inode.ts';

/** One incarnation's view of its host's disk. */
export class SimulatedDisk implements Disk {
  readonly #incarnation: Incarnation;
  readonly #host: HostDisk;

  constructor(incarnation: Incarnation, host: HostDisk) {
    this.#incarnation = incarnation;
    this.#host = host;
  }

  open(path: string, access: 'read' | 'update' | 'create', mode?: number): Promise<DiskFile> {
    return this.#metadataOperation('open', (fs) => {
      const inode = access === 'create' ? fs.create(path) : fs.file(path);
      if (access === 'create' && mode !== undefined) inode.access = { ...inode.access, mode };
      return new SimulatedFile(path, inode, access !== 'read', this.#incarnation, this.#host);
    });
  }

  list(directory: string): Promise<readonly string[]> {
    return this.#metadataOperation('list', (fs) => fs.list(directory));
  }

  exists(path: string): Promise<boolean> {
    return this.#metadataOperation('exists', (fs) => fs.exists(path));
  }

  makeDirectory(directory: string): Promise<void> {
    return this.#metadataOperation('mkdir', (fs) => fs.makeDirectory(directory));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#metadataOperation('rename', (fs) => {
      const replacedBytes = fs.sizeOf(to);
      fs.rename(from, to);
      // Renaming a file onto itself replaces nothing.
      if (!fs.exists(from)) this.#host.usedBytes -= replacedBytes;
    });
  }

  remove(path: string): Promise<void> {
    return this.#metadataOperation('remove', (fs) => {
      const removedBytes = fs.sizeOf(path);
      fs.remove(path);
      this.#host.usedBytes -= removedBytes;
    });
  }

  removeTree(directory: string): Promise<void> {
    return this.#metadataOperation('remove tree', (fs) => {
      fs.removeTree(directory);
      this.#host.usedBytes = fs.usedBytes();
    });
  }

  syncDirectory(directory: string): Promise<void> {
    return later(this.#incarnation, this.#host, 'sync', 'disk syncDirectory', () => {
      this.#host.maybeFail('sync', directory);
      this.#host.syncDirectory(directory);
    });
  }

  lock(directory: string): Promise<DiskLock> {
    return this.#metadataOperation('lock', (fs) => {
      fs.directory(directory);
      const name = pathNames(directory).join('/');
      const holder = this.#host.locks.get(name);
      if (holder?.alive === true)
        throw new DiskError('ELOCKED', directory, `${directory} is locked by ${holder.name}`);
      this.#host.locks.set(name, this.#incarnation);
      let released = false;
      return {
        release: () =>
          this.#metadataOperation('unlock', () => {
            if (!released && this.#host.locks.get(name) === this.#incarnation) this.#host.locks.delete(name);
            released = true;
          }),
      };
    });
  }

  #metadataOperation<T>(operation: string, act: (fileSystem: FileSystem) => T): Promise<T> {
    return later(this.#incarnation, this.#host, 'metadata', `disk ${operation}`, () =>
      act(this.#host.fileSystem),
    );
  }
}

class SimulatedFile implements DiskFile {
  readonly path: string;
  readonly #inode: FileInode;
  readonly #writable: boolean;
  readonly #incarnation: Incarnation;
  readonly #host: HostDisk;
  #closed = false;

  constructor(path: string, inode: FileInode, writable: boolean, incarnation: Incarnation, host: HostDisk) {
    this.path = path;
    this.#inode = inode;
    this.#writable = writable;
    this.#incarnation = incarnation;
    this.#host = host;
  }

  size(): Promise<number> {
    return this.#do('metadata', 'disk size', () => this.#inode.sizeBytes);
  }

  read(offset: number, length: number): Promise<Uint8Array> {
    return this.#do('read', 'disk read', () => {
      this.#host.maybeFail('read', this.path);
      return this.#host.read(this.path, this.#inode, offset, length);
    });
  }

  write(offset: number, bytes: Uint8Array): Promise<void> {
    return this.#do('write', 'disk write', () => {
      this.#checkWritable();
      this.#host.maybeFail('write', this.path);
      this.#host.allocate(Math.max(0, offset + bytes.length - this.#inode.sizeBytes), this.path);
      this.#inode.write(offset, bytes);
    });
  }

  truncate(length: number): Promise<void> {
    return this.#do('metadata', 'disk truncate', () => {
      this.#checkWritable();
      this.#host.allocate(length - this.#inode.sizeBytes, this.path);
      this.#inode.truncate(length);
    });
  }

  sync(): Promise<void> {
    return this.#do('sync', 'disk sync', () => {
      try {
        this.#host.maybeFail('sync', this.path);
      } catch (error) {
        this.#inode.dropDirty();
        throw error;
      }
      this.#host.sync(this.#inode);
    });
  }

  close(): Promise<void> {
    return this.#incarnation.later(0, 'disk close', () => {
      this.#closed = true;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #do<T>(kind: OperationKind, operation: string, act: () => T): Promise<T> {
    assert(!this.#closed, () => `${operation} of ${this.path} after close`);
    return later(this.#incarnation, this.#host, kind, operation, act, this.path);
  }

  #checkWritable(): void {
    if (this.#writable) return;
    throw new DiskError('EACCES', this.path, `${this.path} is open read-only`);
  }
}

type OperationKind = Parameters<HostDisk['millis']>[0];

/** Runs `act` after the disk's latency. Requests of an ended incarnation do not affect the disk. */
function later<T>(
  incarnation: Incarnation,
  host: HostDisk,
  kind: OperationKind,
  operation: string,
  act: () => T,
  path?: string,
): Promise<T> {
  return incarnation.later(incarnation.alive ? host.millis(kind, path) : 0, operation, act);
}
