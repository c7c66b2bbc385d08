/** The rules for a guest's files that all runtimes share. */

import { compareStrings } from '../../../src/base/order.ts';
import type { OutputStream } from '../../../src/platform/processes.ts';
import type { GuestEnvironment } from './guest.ts';

/** Returns the sorted names in a directory of a guest's files, or none if it is not a directory. */
export function listDirectory(files: GuestEnvironment['files'], directory: string): readonly string[] {
  const prefix = directory.replace(/\/?$/, '/');
  const below = [...files.keys()].filter((path) => path.startsWith(prefix));
  return [...new Set(below.map((path) => path.slice(prefix.length).split('/')[0]!))].toSorted(compareStrings);
}

/** Where a write goes, for the paths that a guest may write. */
export const outputFiles: ReadonlyMap<string, OutputStream | 'discarded'> = new Map([
  ['/dev/stdout', 'stdout'],
  ['/dev/stderr', 'stderr'],
  ['/dev/termination-log', 'stderr'],
  ['/dev/null', 'discarded'],
] as const);

/**
 * Reports whether reading a missing path only fails, and is not an escape. Programs look for optional settings
 * in these places, and a mounted volume may lack an optional key.
 */
export function isOptionalPath(
  { files, env }: Pick<GuestEnvironment, 'files' | 'env'>,
  path: string,
): boolean {
  const parentOf = (name: string): string => name.slice(0, name.lastIndexOf('/'));
  const parent = parentOf(path);
  return (
    /^\/(proc\/self|sys\/fs\/cgroup|var\/run\/secrets)\/|^\/\.env[^/]*$/.test(path) ||
    path.startsWith(`${env['HOME']}/.kube/`) ||
    (!['', '/etc'].includes(parent) && [...files.keys()].some((name) => parentOf(name) === parent))
  );
}
