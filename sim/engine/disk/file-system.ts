import { compareStrings } from '../../../src/base/order.ts';
import { pathNames } from '../../../src/base/paths.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import type { DiskUsage, FileAccess } from '../../../src/platform/files.ts';
import type { RandomStream } from '../core/random-streams.ts';
import { FileInode, defaultFileAccess } from './inode.ts';

export interface DirectoryInode {
  readonly type: 'directory';
  readonly entries: Map<string, Inode>;
  /** Used only in messages, because a rename can make it stale. */
  readonly path: string;
  access: FileAccess;
}

/** A symbolic link. */
interface LinkInode {
  readonly type: 'link';
  readonly target: string;
  access: FileAccess;
}

export type Inode = FileInode | DirectoryInode | LinkInode;

/** Default access of a new directory. */
const directoryAccess: FileAccess = { ...defaultFileAccess, mode: 0o700 };
const linkAccess: FileAccess = { ...defaultFileAccess, mode: 0o777 };
/** Maximum number of symbolic links followed while resolving one path. */
const linksMax = 40;

/** An atomic change of directory entries that is not durable yet. A rename changes two entries. */
interface PendingNames {
  readonly changes: readonly NameChange[];
}

interface NameChange {
  readonly directory: DirectoryInode;
  readonly name: string;
  readonly before: Inode | undefined;
}

/**
 * The directory tree and inodes of one host's disk, with a synchronous interface. A directory entry is
 * pending until its directory is synced. On power loss, a random prefix of the pending changes survives and
 * the rest is undone, as in a journaling file system. With `reordersDirectories`, a random subset survives.
 */
export class FileSystem {
  readonly #root: DirectoryInode = {
    type: 'directory',
    entries: new Map(),
    path: '/',
    access: directoryAccess,
  };
  readonly #pending = new Set<PendingNames>();
  /** The changes of each directory since its last sync. */
  readonly #unsynced = new WeakMap<DirectoryInode, PendingNames[]>();
  readonly watchers = new Set<{ readonly directory: DirectoryInode; changed(): void }>();

  /** @throws DiskError ENOENT, ENOTDIR */
  find(path: string): Inode {
    return this.#find(path, 'followed');
  }

  exists(path: string): boolean {
    return this.lookUp(path) !== undefined;
  }

  /** @throws DiskError ENOENT, EISDIR */
  file(path: string): FileInode {
    const inode = this.find(path);
    if (inode.type !== 'file') throw new DiskError('EISDIR', path, `is a directory: ${path}`);
    return inode;
  }

  /** @throws DiskError ENOENT, ENOTDIR */
  directory(path: string): DirectoryInode {
    const inode = this.find(path);
    if (inode.type !== 'directory') throw new DiskError('ENOTDIR', path, `not a directory: ${path}`);
    return inode;
  }

  /** @throws DiskError EEXIST, ENOENT */
  create(path: string): FileInode {
    const { directory, name } = this.#parentAndName(path);
    if (directory.entries.has(name)) throw new DiskError('EEXIST', path, `file exists: ${path}`);
    const inode = new FileInode();
    this.#change([{ directory, name, inode }]);
    return inode;
  }

  makeDirectory(path: string): void {
    let directory = this.#root;
    let at = '';
    for (const name of pathNames(path)) {
      at = `${at}/${name}`;
      let next = directory.entries.get(name);
      if (next?.type === 'link') next = this.find(at);
      if (next === undefined) {
        next = {
          type: 'directory',
          entries: new Map(),
          path: join(directory.path, name),
          access: directoryAccess,
        };
        this.#change([{ directory, name, inode: next }]);
      }
      if (next.type !== 'directory')
        throw new DiskError('ENOTDIR', path, `not a directory: ${join(directory.path, name)}`);
      directory = next;
    }
  }

  list(path: string): readonly string[] {
    return [...this.directory(path).entries.keys()].toSorted(compareStrings);
  }

  rename(from: string, to: string): void {
    const inode = this.#find(from, 'shown');
    const source = this.#parentAndName(from);
    const target = this.#parentAndName(to);
    const replaced = target.directory.entries.get(target.name);
    if (replaced === inode) return;
    if (replaced?.type === 'directory' && inode.type !== 'directory') {
      throw new DiskError('EISDIR', to, `is a directory: ${to}`);
    }
    if (replaced !== undefined && replaced.type !== 'directory' && inode.type === 'directory') {
      throw new DiskError('ENOTDIR', to, `not a directory: ${to}`);
    }
    if (replaced?.type === 'directory' && replaced.entries.size > 0) {
      throw new DiskError('EEXIST', to, `directory not empty: ${to}`);
    }
    this.#change([
      { ...source, inode: undefined },
      { ...target, inode },
    ]);
  }

  remove(path: string): void {
    if (this.#find(path, 'shown').type === 'directory')
      throw new DiskError('EISDIR', path, `is a directory: ${path}`);
    this.#change([{ ...this.#parentAndName(path), inode: undefined }]);
  }

  /** @throws DiskError EEXIST, ENOENT */
  makeLink(path: string, target: string): void {
    const { directory, name } = this.#parentAndName(path);
    if (directory.entries.has(name)) throw new DiskError('EEXIST', path, `file exists: ${path}`);
    this.#change([{ directory, name, inode: { type: 'link', target, access: linkAccess } }]);
  }

  /** Returns the path with all symbolic links resolved. @throws DiskError ENOENT */
  resolve(path: string): string {
    const { inode, names } = this.#walk(path, 'followed');
    if (inode === undefined) throw new DiskError('ENOENT', path, `no such file or directory: ${path}`);
    return `/${names.join('/')}`;
  }

  /** Changes a file's owner or mode. The change is durable immediately. @throws DiskError ENOENT */
  setAccess(path: string, access: Partial<FileAccess>): void {
    const inode = this.#find(path, 'shown');
    if (inode.type !== 'link') inode.access = { ...inode.access, ...access };
  }

  /** Returns the bytes and files used by a path and everything under it. */
  usage(path: string): DiskUsage {
    const inode = this.#find(path, 'shown');
    if (inode.type !== 'directory') return { bytes: inode.type === 'file' ? inode.sizeBytes : 0, files: 1 };
    return usageOf(inode);
  }

  /** @throws DiskError ENOENT, ENOTDIR, EEXIST */
  removeDirectory(path: string): void {
    if (this.directory(path).entries.size > 0)
      throw new DiskError('EEXIST', path, `directory not empty: ${path}`);
    this.#change([{ ...this.#parentAndName(path), inode: undefined }]);
  }

  removeTree(path: string): void {
    const inode = this.lookUp(path, 'shown');
    if (inode === undefined) return;
    if (inode.type === 'directory') {
      for (const name of inode.entries.keys()) this.removeTree(join(path, name));
    }
    this.#change([{ ...this.#parentAndName(path), inode: undefined }]);
  }

  /** Makes all pending changes to this directory's entries durable. */
  syncDirectory(path: string): void {
    for (const pending of this.#unsynced.get(this.directory(path))?.splice(0) ?? [])
      this.#pending.delete(pending);
  }

  /** Reports whether a directory entry has no pending change, so that a power loss cannot undo it. */
  isNameDurable(directory: DirectoryInode, name: string): boolean {
    return ![...this.#pending].some(({ changes }) =>
      changes.some((change) => change.directory === directory && change.name === name),
    );
  }

  /** Returns a file's size, or 0 for a directory or a missing path. */
  sizeOf(path: string): number {
    const inode = this.lookUp(path, 'shown');
    return inode?.type === 'file' ? inode.sizeBytes : 0;
  }

  /** Returns the total size of all files. */
  usedBytes(): number {
    let sum = 0;
    for (const { inode } of this.files()) sum += inode.sizeBytes;
    return sum;
  }

  /** Returns all files, depth first, in the order in which their entries were created. */
  files(): Iterable<{ readonly path: string; readonly inode: FileInode }> {
    return filesIn(this.#root, '');
  }

  /** Returns an independent copy of the durable contents and directory entries. */
  copy(): FileSystem {
    const copy = new FileSystem();
    const undone = new Map<DirectoryInode, Map<string, Inode | undefined>>();
    for (const { changes } of [...this.#pending].toReversed()) {
      for (const { directory, name, before } of changes.toReversed()) {
        undone.getOrInsertComputed(directory, () => new Map()).set(name, before);
      }
    }
    copyDirectory(this.#root, copy.#root, undone);
    return copy;
  }

  /**
   * Simulates power loss. `keptProbability` applies to directory entries and sectors; 0 undoes all pending
   * changes.
   */
  losePower(
    random: RandomStream,
    faults: {
      readonly keptProbability: number;
      readonly tornProbability: number;
      readonly reordersDirectories?: boolean;
    },
  ): { readonly lost: number; readonly torn: number; readonly names: number } {
    const files = new Set<FileInode>();
    for (const { inode } of this.files()) files.add(inode);
    const select = faults.reordersDirectories === true ? selectLostSubset : selectLostSuffix;
    const undone = select([...this.#pending], () => random.chance(faults.keptProbability));
    for (const { changes } of undone) {
      for (const { directory, name, before } of changes.toReversed()) {
        if (before === undefined) directory.entries.delete(name);
        else directory.entries.set(name, before);
      }
    }
    this.#pending.clear();
    // A file restored by an undone removal can lose its unsynced contents too.
    for (const { inode } of this.files()) files.add(inode);
    let lost = 0;
    let torn = 0;
    for (const file of files) {
      const sectors = file.losePower(random, faults);
      lost += sectors.lost;
      torn += sectors.torn;
    }
    return { lost, torn, names: undone.length };
  }

  #change(changes: readonly { directory: DirectoryInode; name: string; inode: Inode | undefined }[]): void {
    const undo = changes.map(({ directory, name }) => ({
      directory,
      name,
      before: directory.entries.get(name),
    }));
    const pending = { changes: undo };
    for (const { directory, name, inode } of changes) {
      this.#unsynced.getOrInsert(directory, []).push(pending);
      if (inode === undefined) directory.entries.delete(name);
      else directory.entries.set(name, inode);
      for (const watcher of this.watchers) if (watcher.directory === directory) watcher.changed();
    }
    this.#pending.add(pending);
  }

  /**
   * Returns the inode at `path`, if any. A final symbolic link is followed unless `links` is `shown`.
   *
   * @throws DiskError ENOTDIR
   */
  lookUp(path: string, links: 'followed' | 'shown' = 'followed'): Inode | undefined {
    return this.#walk(path, links).inode;
  }

  #find(path: string, links: 'followed' | 'shown'): Inode {
    const inode = this.lookUp(path, links);
    if (inode === undefined) throw new DiskError('ENOENT', path, `no such file or directory: ${path}`);
    return inode;
  }

  #walk(
    path: string,
    links: 'followed' | 'shown',
  ): { readonly inode: Inode | undefined; readonly names: readonly string[] } {
    let names = pathNames(path);
    let inode: Inode = this.#root;
    let linksLeft = linksMax;
    for (let i = 0; i < names.length; i++) {
      if (inode.type !== 'directory')
        throw new DiskError('ENOTDIR', path, `a component of ${path} is not a directory`);
      const next = inode.entries.get(names[i]!);
      if (next === undefined) return { inode: undefined, names };
      inode = next;
      if (next.type !== 'link' || (links === 'shown' && i === names.length - 1)) continue;
      if (linksLeft-- === 0)
        throw new DiskError('EOTHER', path, `too many levels of symbolic links: ${path}`);
      const parent = next.target.startsWith('/') ? '' : names.slice(0, i).join('/');
      names = pathNames([parent, next.target, ...names.slice(i + 1)].join('/'));
      inode = this.#root;
      i = -1;
    }
    return { inode, names };
  }

  #parentAndName(path: string): { directory: DirectoryInode; name: string } {
    const names = pathNames(path);
    const name = names.pop();
    if (name === undefined)
      throw new DiskError('EISDIR', path, 'the root cannot be created, renamed or removed');
    return { directory: this.directory(names.join('/')), name };
  }
}

/** Returns the changes from the first one that is not kept, newest first. */
function selectLostSuffix(pending: readonly PendingNames[], isKept: () => boolean): readonly PendingNames[] {
  const first = pending.findIndex(() => !isKept());
  return first < 0 ? [] : pending.slice(first).toReversed();
}

/** Returns the changes that are not kept, newest first. Only the changes of one name stay in order. */
function selectLostSubset(pending: readonly PendingNames[], isKept: () => boolean): readonly PendingNames[] {
  const keptNames = new Map<DirectoryInode, Set<string>>();
  return pending.toReversed().filter(({ changes }) => {
    const precedesKept = changes.some(({ directory, name }) => keptNames.get(directory)?.has(name));
    if (!precedesKept && !isKept()) return true;
    for (const { directory, name } of changes)
      keptNames.getOrInsertComputed(directory, () => new Set<string>()).add(name);
    return false;
  });
}

function join(directory: string, name: string): string {
  return directory.endsWith('/') ? directory + name : `${directory}/${name}`;
}

function* filesIn(
  directory: DirectoryInode,
  path: string,
): IterableIterator<{ readonly path: string; readonly inode: FileInode }> {
  for (const [name, inode] of directory.entries) {
    if (inode.type === 'file') yield { path: `${path}/${name}`, inode };
    else if (inode.type === 'directory') yield* filesIn(inode, `${path}/${name}`);
  }
}

function usageOf(directory: DirectoryInode): DiskUsage {
  let bytes = 0;
  let files = 1;
  for (const inode of directory.entries.values()) {
    const below = inode.type === 'directory' ? usageOf(inode) : { bytes: 0, files: 1 };
    bytes += inode.type === 'file' ? inode.sizeBytes : below.bytes;
    files += below.files;
  }
  return { bytes, files };
}

/** Copies a directory tree. `undone` maps each pending entry to its durable inode. */
function copyDirectory(
  from: DirectoryInode,
  to: DirectoryInode,
  undone: ReadonlyMap<DirectoryInode, ReadonlyMap<string, Inode | undefined>>,
): void {
  const entries = new Map<string, Inode | undefined>(from.entries);
  for (const [name, before] of undone.get(from) ?? []) entries.set(name, before);
  for (const [name, inode] of entries) {
    if (inode === undefined) continue;
    if (inode.type === 'file') {
      to.entries.set(name, inode.copy());
      continue;
    }
    if (inode.type === 'link') {
      to.entries.set(name, { ...inode });
      continue;
    }
    const directory: DirectoryInode = { ...inode, entries: new Map() };
    to.entries.set(name, directory);
    copyDirectory(inode, directory, undone);
  }
}
