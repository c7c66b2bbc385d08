import { accessSync, constants } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Returns a prefix for temporary directories, if possible on the file system that will hold drydock's data. */
export function temporaryPrefix(): string {
  return join(canWrite('/var/lib') ? '/var/lib' : tmpdir(), 'drydock-check-');
}

export function canWrite(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
