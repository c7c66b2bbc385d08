import {
  chmodSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  renameSync,
  statSync,
} from 'node:fs';
import { dirname } from 'node:path';

import { diskError } from '../../platform/os/system-errors.ts';
import { UserError } from '../../base/user-error.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { withBallastSync, writeStartFile } from '../../platform/os/disk/reserved-space.ts';

/**
 * Replaces a file atomically. The write is durable on return, because keys and the host's
 * identity must survive a power failure.
 *
 * @throws UserError or DiskError naming the path
 */
export function writeFileAtomically(path: string, text: string, mode = 0o600): void {
  makeDirectory(dirname(path));
  const temporary = `${path}.tmp`;
  try {
    writeStartFile(temporary, text);
    chmodSync(temporary, mode);
    syncPath(temporary);
    renameDurably(temporary, path);
  } catch (error) {
    throw diskError(error, 'write', path);
  }
}

/** Renames a file whose contents are already durable, within its directory. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  syncPath(dirname(to));
}

/** Removes a file or a directory tree, if it exists, so that a power failure does not bring it back. @throws DiskError */
export function removeDurably(path: string): void {
  removeTreeSync(path);
  try {
    if (existsSync(dirname(path))) syncPath(dirname(path));
  } catch (error) {
    throw diskError(error, 'remove', path);
  }
}

/** Makes a file or the entries of a directory durable. */
export function syncPath(path: string): void {
  // Windows syncs only what is open for writing, and has no equivalent for directories.
  const isWindows = process.platform === 'win32';
  if (isWindows && statSync(path).isDirectory()) return;
  const descriptor = openSync(path, isWindows ? 'r+' : 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Creates a directory and its parents durably, with mode 0700. @throws UserError naming the directory that failed */
export function makeDirectory(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory() === true) return;
  if (found !== undefined) {
    throw new UserError(`${path} is not a directory: choose another --data-dir`);
  }
  // Create the parents one by one: Node's recursive mkdir never returns on some file systems, such as /proc.
  if (dirname(path) !== path) makeDirectory(dirname(path));
  try {
    createUnlessPresent(path);
    syncPath(dirname(path));
  } catch (error) {
    const { message } = diskError(error, 'create directory', path);
    throw new UserError(`${message}; choose another --data-dir`, { cause: error });
  }
}

/** Another process may create the same directory at the same time. */
function createUnlessPresent(path: string): void {
  try {
    withBallastSync(path, () => mkdirSync(path, { mode: 0o700 }));
  } catch (error) {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) throw error;
  }
}
