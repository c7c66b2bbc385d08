import { statSync } from 'node:fs';

/** Reports whether `path` leads to a regular file. A path that cannot be followed does not. */
export function isFile(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  } catch {
    return false;
  }
}
