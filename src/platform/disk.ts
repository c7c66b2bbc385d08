/**
 * The subset of a host's file system that a log needs. Paths use `/`, and are absolute or relative to the
 * host's root. Every failure rejects with a DiskError.
 *
 * File contents are durable after `DiskFile.sync`. Creating, renaming or removing a file is durable after
 * `syncDirectory` on its parent.
 */
export interface Disk {
  /**
   * Opens a file. `read` and `update` require it to exist, and `create` fails with EEXIST if it does. `mode`
   * sets the permissions of a new file and defaults to 0o600.
   */
  open(path: string, access: 'read' | 'update' | 'create', mode?: number): Promise<DiskFile>;
  /**
   * Returns the names in a directory, in code-unit order. Fails with ENOENT if the directory is missing. A name that is
   * not UTF-8 is escaped, and only `Files.withPinned` can open it.
   */
  list(directory: string): Promise<readonly string[]>;
  exists(path: string): Promise<boolean>;
  /** Creates the directory and its parents with mode 0o700, unless it exists. */
  makeDirectory(directory: string): Promise<void>;
  /** Atomically replaces `to`. */
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Removes a directory recursively. A missing one is not an error. Fails at a mount point, without entering it. */
  removeTree(directory: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /**
   * Locks the directory exclusively until `release` is called or the process exits. Fails with ELOCKED if it
   * is already locked.
   */
  lock(directory: string): Promise<DiskLock>;
}

export interface DiskFile {
  readonly path: string;
  size(): Promise<number>;
  /** Reads `length` bytes at `offset`. Returns fewer only at the end of the file. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Writes all of `bytes` at `offset`. Any gap before it is filled with zeros. */
  write(offset: number, bytes: Uint8Array): Promise<void>;
  truncate(length: number): Promise<void>;
  /**
   * Calls fdatasync. After a failure the caller must stop and never retry, because the kernel may have
   * dropped the dirty pages.
   */
  sync(): Promise<void>;
  close(): Promise<void>;
  /** For files that are only read. If a write and `close` both fail, `using` hides the cause in a SuppressedError. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface DiskLock {
  release(): Promise<void>;
}
