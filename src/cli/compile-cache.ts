/** Node's cache of compiled code. */

import { mkdirSync, statSync } from 'node:fs';
import module from 'node:module';
import { dirname, join } from 'node:path';

import { cacheDirectory } from '../host/files/cache-directory.ts';

/** Caches the modules that are loaded from now on. Node's default directory is shared by all users, so it is not used. */
export function enableCompileCache(): void {
  try {
    const directory = join(cacheDirectory(), 'drydock', 'compiled');
    if (!isPrivate(directory)) return;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    module.enableCompileCache(directory);
  } catch (error) {
    // Without a writable home directory, the program only starts more slowly.
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
  }
}

/** A process that is killed saves nothing, and a server loads most of its code during its start. */
const laterFlushesMillis = [500, 1500, 5000];

/** Saves the cache, now and a few times later. Call it before setting V8 flags, because V8 rejects code that was saved under other flags. */
export function flushCompileCache(): void {
  module.flushCompileCache();
  for (const millis of laterFlushesMillis) setTimeout(() => module.flushCompileCache(), millis).unref();
}

/** Reports whether no other user owns a part of the path. Under `sudo -E`, root has another user's home directory. */
function isPrivate(path: string): boolean {
  const owner = statSync(path, { throwIfNoEntry: false })?.uid ?? 0;
  if (owner !== 0 && owner !== process.getuid?.()) return false;
  return dirname(path) === path || isPrivate(dirname(path));
}
