/**
 * The storage of the multi-version data: a table of records ordered by revision, and a small table of named
 * values (applied index, leases, users, members, alarms and so on). The store holds only the key index in
 * memory and reads records through this interface, so that they can stay on disk.
 *
 * Guarantees
 * - B1: A write is visible to reads immediately, whether or not it is committed.
 * - B2: The writes between two `commit` calls become durable atomically and in commit order. After a crash,
 *   the backend is at some commit, never older than the last resolved `flush`.
 * - B3: A view shows exactly the state of the last `commit` before it, regardless of later writes.
 * - B4: Byte arrays that are passed in or returned are never modified afterwards, by either side.
 *
 * A disk failure after opening is fatal: `failed` resolves, nothing more becomes durable, and the member
 * stops.
 */
export interface Backend extends BackendReader {
  /** The size of the keys and contents of all live records and values. The quota applies to it. */
  readonly liveBytes: number;
  /** The size on disk, including free pages. */
  readonly fileBytes: number;
  readonly recordCount: number;
  /**
   * Like `scan` from the given revision to the end, but without a copy or a view per record. `visit` must not use
   * any backend, because a read may overwrite the bytes. Only a backend that gains from this has the method.
   */
  scanInPlace?(fromMain: number, fromSub: number, visit: VisitInPlace): void;
  /** Stores a record. Revisions must be put in ascending order. */
  put(main: number, sub: number, record: Uint8Array): void;
  /** Deletes a record, which must exist. */
  delete(main: number, sub: number): void;
  /**
   * Sets a named value, or removes it if `value` is undefined. Names are short ASCII strings such as
   * `lease/1f`.
   */
  setValue(name: string, value: Uint8Array | undefined): void;
  /**
   * Ends an atomic batch of writes. It is cheap: the batch becomes durable within a bounded time, possibly
   * with others.
   */
  commit(): void;
  /** Resolves when everything committed before the call is durable. */
  flush(): Promise<void>;
  /**
   * Returns a consistent view of the committed state, without copying it or blocking writers. The caller
   * closes it.
   */
  view(): BackendView;
  /**
   * Resolves once the writes waiting for the disk are below the backend's limit, which is usually
   * immediately. Bulk writers, such as a restore or a backlog of entries, wait for it between steps.
   */
  drained(): Promise<void>;
  /**
   * Replaces the backend's files with ones that hold no trace of deleted records. Reads and commits continue
   * meanwhile. Resolves once the views of the old files are closed. Rejects with a DiskError, after which the
   * backend is still usable unless `failed` resolves. Only a backend with free pages has this method.
   */
  rewrite?(): Promise<void>;
  /** If set, is called with the time that it took to make each batch of commits durable. */
  onDurable?: (millis: number) => void;
  /** Resolves with the error if the disk fails. */
  readonly failed: Promise<Error>;
  /** Flushes, then closes. Idempotent. */
  close(): Promise<void>;
}

export interface BackendReader {
  /** Returns a record, which is an encoded KeyValue. */
  get(main: number, sub: number): Uint8Array | undefined;
  /**
   * Visits the records with fromMain <= main < endMain in (main, sub) order until `visit` returns false.
   * `visit` must not modify the backend, and must copy `record` to retain it. Within `fromMain`, the scan
   * starts at `fromSub`, which defaults to 0.
   */
  scan(fromMain: number, endMain: number, visit: VisitRecord, fromSub?: number): void;
  value(name: string): Uint8Array | undefined;
  /**
   * Returns the named values whose names start with `prefix`, in code-unit order of their names. They may be
   * read as the caller iterates, so it must iterate only once, and no value may change until it has finished.
   */
  values(prefix: string): Iterable<NamedValue>;
}

export type NamedValue = readonly [name: string, value: Uint8Array];

export type VisitRecord = (main: number, sub: number, record: Uint8Array) => boolean | void;

/** Receives the record `bytes[start..end)`, which is valid only during the call. Returning false ends the scan. */
export type VisitInPlace = (
  main: number,
  sub: number,
  bytes: Uint8Array,
  start: number,
  end: number,
) => boolean | void;

export interface BackendView extends BackendReader {
  close(): void;
}

/**
 * Opens backends: LMDB in production, and a journal on the simulated disk in simulation. Each backend has its
 * own directory.
 */
export interface Backends {
  /**
   * Opens or creates a backend.
   *
   * @throws DiskError, or an error that names the directory and the remedy if the backend is damaged
   */
  open(directory: string): Promise<Backend>;
}
