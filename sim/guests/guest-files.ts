import { compareStrings } from '../../src/base/order.ts';
import type { GuestEnvironment } from './guest.ts';

/** Returns the sorted names in a directory of a guest's files, or none if it is not a directory. */
export function listDirectory(files: GuestEnvironment['files'], directory: string): readonly string[] {
  const prefix = directory.replace(/\/?$/, '/');
  const below = [...files.keys()].filter((path) => path.startsWith(prefix));
  return [...new Set(below.map((path) => path.slice(prefix.length).split('/')[0]!))].toSorted(compareStrings);
}
