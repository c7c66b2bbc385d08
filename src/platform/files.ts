/**
 * File metadata and links: modes, owners, symbolic links and disk space. It uses the same paths and files as
 * `Disk`. Every failure rejects with a DiskError.
 */
export interface Files {
  /**
   * Returns the metadata of a path, or undefined if it does not exist. Follows a final symbolic link unless
   * `links` is `shown`.
   */
  describe(path: string, links?: 'followed' | 'shown'): Promise<FileInfo | undefined>;
  /**
   * Creates a symbolic link. `target` is absolute or relative to the link's directory, and need not exist.
   * Fails with EEXIST if `path` exists.
   */
  makeLink(path: string, target: string): Promise<void>;
  /** Returns the absolute path with all symbolic links resolved. Fails with ENOENT if it does not exist. */
  resolve(path: string): Promise<string>;
  /**
   * Sets the given parts of the mode and ownership. Symbolic links are left unchanged. Only root may change
   * the owner (EACCES).
   */
  setAccess(path: string, access: Partial<FileAccess>): Promise<void>;
  /**
   * Calls `work` with the file at `path`, which must be resolved. Fails with ENOENT if a parent is a symbolic
   * link, and does not follow a final one. Use it in directories that an untrusted process can change: on Linux,
   * the file stays the same even if its path is replaced.
   */
  withPinned<T>(path: string, work: (file: PinnedFile) => Promise<T>): Promise<T>;
  /** Removes an empty directory. */
  removeDirectory(path: string): Promise<void>;
  /**
   * Returns the disk usage of a directory tree, without following links. Files that disappear during the walk
   * are skipped.
   */
  usage(directory: string): Promise<DiskUsage>;
  /** Returns the capacity and free space of the file system that contains the directory. */
  space(directory: string): Promise<DiskSpace>;
  /**
   * Calls `changed` after an entry of the directory is created, renamed or removed, and possibly at other times.
   * Returns the function that stops this, or undefined if the directory is missing or the host has no watches left.
   */
  watch(directory: string, changed: () => void): (() => void) | undefined;
}

export interface FileAccess {
  /** Permission bits, with setuid, setgid and sticky: at most 0o7777. */
  readonly mode: number;
  readonly user: number;
  readonly group: number;
}

export interface FileInfo extends FileAccess {
  readonly type: FileType;
}

export interface PinnedFile extends FileInfo {
  /** A path to this file for this process and its children, valid while the file is pinned. */
  readonly path: string;
  /** `DEVICE:INODE` on a real host. */
  readonly identity: string;
  /** Like `Files.setAccess`. */
  setAccess(access: Partial<FileAccess>): Promise<void>;
}

export type FileType =
  | 'file'
  | 'directory'
  | 'link'
  | 'socket'
  | 'pipe'
  | 'character-device'
  | 'block-device';

export interface DiskUsage {
  readonly bytes: number;
  /** The number of files, including directories. */
  readonly files: number;
}

export interface DiskSpace {
  readonly totalBytes: number;
  /** The space available to non-root users. */
  readonly freeBytes: number;
  /** The number of inodes, or 0 if the file system has no limit. */
  readonly totalFiles: number;
  readonly freeFiles: number;
}
