/** The files of a cache that several processes may use at once. The name of each starts with a hash. */

import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export function hashOf(data: string | Uint8Array): string {
  return createHash('sha256').update(data).digest('hex');
}

/** Replaces an entry atomically. Only the user can read it, because it may contain Secrets. */
export function writeEntry(path: string, data: string | Uint8Array): void {
  ignoreFileErrors(() => {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    const partial = `${path}.${randomUUID()}`;
    writeFileSync(partial, data, { mode: 0o600 });
    renameSync(partial, path);
  });
}

/** Removes all but the most recently modified entries. */
export function pruneEntries(directory: string, entriesMax: number): void {
  ignoreFileErrors(() => {
    const entries = readdirSync(directory)
      .filter((name) => /^[\da-f]{64}/.test(name))
      .map((name) => join(directory, name))
      .map((path) => ({ path, millis: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 }));
    for (const { path } of entries.toSorted((a, b) => b.millis - a.millis).slice(entriesMax))
      rmSync(path, { force: true });
  });
}

/** Without a writable cache, the next command only takes longer. */
function ignoreFileErrors(work: () => void): void {
  try {
    work();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
  }
}
