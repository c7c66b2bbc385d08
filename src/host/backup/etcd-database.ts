/** Opens the database files of etcd. Reads are synchronous, because only offline commands use them. */

import { closeSync, openSync, readSync } from 'node:fs';

import { UserError } from '../../base/user-error.ts';
import { EtcdDatabase } from '../../etcd/migration/database-reader.ts';
import { diskError } from '../../platform/os/system-errors.ts';

export interface OpenedDatabase {
  readonly database: EtcdDatabase;
  close(): void;
}

/** Opens the database in the first `size` bytes of a file. @throws DiskError, SnapshotFileError */
export function openDatabase(path: string, size: number): OpenedDatabase {
  const attempt = <T>(action: () => T): T => {
    try {
      return action();
    } catch (error) {
      throw diskError(error, 'read', path);
    }
  };
  const descriptor = attempt(() => openSync(path, 'r'));
  const read = (offset: number, length: number): Uint8Array => {
    const bytes = new Uint8Array(length);
    for (let filled = 0; filled < length;) {
      const count = attempt(() => readSync(descriptor, bytes, filled, length - filled, offset + filled));
      if (count === 0) throw changedError(path);
      filled += count;
    }
    return bytes;
  };
  try {
    return { database: new EtcdDatabase({ size, read }), close: () => closeSync(descriptor) };
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

/** Runs `action` on a database, and closes it. @throws DiskError, SnapshotFileError */
export function withDatabase<T>(path: string, size: number, action: (database: EtcdDatabase) => T): T {
  const opened = openDatabase(path, size);
  try {
    return action(opened.database);
  } finally {
    opened.close();
  }
}

export function changedError(path: string): UserError {
  return new UserError(`${path} changed while it was read: stop the program that writes it, and try again`);
}
