import { DiskError } from '../../../src/platform/errors.ts';
import type {
  DiskSpace,
  DiskUsage,
  FileAccess,
  FileInfo,
  Files,
  PinnedFile,
} from '../../../src/platform/files.ts';
import type { Incarnation } from '../core/incarnation.ts';
import type { FileSystem } from './file-system.ts';
import type { HostDisk } from './host-disk.ts';

/** The reported size of a disk that a fault has filled. It is that of a default node, because eviction is by percentage. */
const filledDiskBytes = 100 * 1024 ** 3;
/** A kubelet evicts pods below this share of free space, so the fault has an effect although no write fails. */
const lowFreeShare = 0.1;
/** The reported inode capacity, which is more than any scenario uses. */
const filesMax = 1_000_000;

/** One incarnation's view of the symbolic links, ownership and free space on its host's disk. */
export class SimulatedFiles implements Files {
  readonly #incarnation: Incarnation;
  readonly #host: HostDisk;

  constructor(incarnation: Incarnation, host: HostDisk) {
    this.#incarnation = incarnation;
    this.#host = host;
  }

  describe(path: string, links: 'followed' | 'shown' = 'followed'): Promise<FileInfo | undefined> {
    return this.#later('describe', (fs) => {
      const inode = fs.lookUp(path, links);
      return inode && { type: inode.type, ...inode.access };
    });
  }

  makeLink(path: string, target: string): Promise<void> {
    return this.#later('link', (fs) => fs.makeLink(path, target));
  }

  resolve(path: string): Promise<string> {
    return this.#later('resolve', (fs) => fs.resolve(path));
  }

  setAccess(path: string, access: Partial<FileAccess>): Promise<void> {
    return this.#later('access', (fs) => fs.setAccess(path, access));
  }

  /** The path stands for the file, because simulated containers do not rename files. */
  async withPinned<T>(path: string, work: (file: PinnedFile) => Promise<T>): Promise<T> {
    const info = await this.#later<FileInfo>('describe', (fs) => {
      const parent = path.slice(0, path.lastIndexOf('/'));
      const inode = fs.lookUp(path, 'shown');
      if (inode === undefined || (parent !== '' && fs.resolve(parent) !== parent))
        throw new DiskError('ENOENT', path, `no such resolved path: ${path}`);
      return { type: inode.type, ...inode.access };
    });
    return await work({ ...info, path, identity: path, setAccess: (access) => this.setAccess(path, access) });
  }

  removeDirectory(path: string): Promise<void> {
    return this.#later('rmdir', (fs) => fs.removeDirectory(path));
  }

  usage(directory: string): Promise<DiskUsage> {
    return this.#later('usage', (fs) => fs.usage(directory));
  }

  space(directory: string): Promise<DiskSpace> {
    return this.#later('room', (fs) => {
      fs.directory(directory);
      const { faults, options, containerSpace, hits } = this.#host;
      const modelled = faults.capacityBytes === undefined ? containerSpace : undefined;
      const capacityBytes = modelled?.size ?? faults.capacityBytes ?? options.capacityBytes;
      const usedBytes = modelled?.used ?? this.#host.usedBytes;
      const freeBytes = Math.max(0, capacityBytes - usedBytes);
      const totalBytes = Math.max(capacityBytes, faults.capacityBytes === undefined ? 0 : filledDiskBytes);
      if (freeBytes < lowFreeShare * totalBytes) hits.hit('disk-full');
      return { totalBytes, freeBytes, totalFiles: filesMax, freeFiles: filesMax - fs.usage('/').files };
    });
  }

  watch(path: string, changed: () => void): (() => void) | undefined {
    const { fileSystem } = this.#host;
    const directory = fileSystem.lookUp(path);
    if (directory?.type !== 'directory') return undefined;
    const notify = () => fileSystem.watchers.has(watcher) && changed();
    const watcher = {
      directory,
      changed: (): void => void this.#incarnation.after(0, 'files changed', notify),
      incarnationEnded: (): void => void fileSystem.watchers.delete(watcher),
    };
    fileSystem.watchers.add(watcher);
    this.#incarnation.attach(watcher);
    return () => {
      fileSystem.watchers.delete(watcher);
      this.#incarnation.detach(watcher);
    };
  }

  #later<T>(operation: string, act: (fileSystem: FileSystem) => T): Promise<T> {
    const delayMillis = this.#incarnation.alive ? this.#host.millis('metadata') : 0;
    return this.#incarnation.later(delayMillis, `files ${operation}`, () => act(this.#host.fileSystem));
  }
}
