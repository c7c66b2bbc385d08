import { closeSync, fsyncSync, mkdirSync, openSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

import { diskError } from '../../platform/os/system-errors.ts';
import { UserError } from '../../base/user-error.ts';

/** Durable when it returns: keys and who a host is have to outlast a power cut. @throws UserError or DiskError naming the path */
export function writeFileAtomically(path: string, text: string): void {
  makeFolder(dirname(path));
  const temporary = `${path}.tmp`;
  try {
    writeFileSync(temporary, text, { mode: 0o600 });
    sync(temporary);
    renameSync(temporary, path);
    sync(dirname(path));
  } catch (error) {
    throw diskError(error, 'write', path);
  }
}

function sync(path: string): void {
  const descriptor = openSync(path, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Makes a folder and its parents, for this user alone. @throws UserError that names the one that cannot be made */
export function makeFolder(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory() === true) return;
  if (found !== undefined) {
    throw new UserError(`${path} is a file, not a folder: choose another --data-dir`);
  }
  // One by one: on some file systems (/proc) Node's recursive mkdir never returns.
  makeFolder(dirname(path));
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    const { message } = diskError(error, 'make the folder', path);
    throw new UserError(`${message}; choose another --data-dir`, { cause: error });
  }
}
