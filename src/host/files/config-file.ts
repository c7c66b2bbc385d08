import { readFileSync } from 'node:fs';

import { diskError, systemCode } from '../../platform/os/system-errors.ts';
import { writeFileAtomically } from './atomic-file.ts';

/** Reads a text file of drydock or the system. `readInput` reads those of users. @throws DiskError */
export function readTextIfExists(path: string): string | undefined {
  return readBytesIfExists(path)?.toString();
}

/** Returns undefined if the file does not exist. @throws DiskError */
export function readBytesIfExists(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(systemCode(error))) return undefined;
    throw diskError(error, 'read', path);
  }
}

/**
 * Writes `value` as JSON with mode 0600. The write is atomic, so a crash leaves either the old or the new
 * file.
 */
export function writeConfig(path: string, value: unknown): void {
  writeFileAtomically(path, `${JSON.stringify(value, null, 2)}\n`);
}
