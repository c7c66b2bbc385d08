/** Keeps the progress of a controller search that ran out of time, for `--continue`. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../../src/base/user-error.ts';
import { cacheDirectory } from '../../../src/host/files/cache-directory.ts';
import type { SearchProgress } from '../search.ts';
import { hashOf, pruneEntries, writeEntry } from '../../runner/cache-files.ts';
import { recordInput } from '../../../src/host/files/recorded-inputs.ts';

const searchesMax = 100;

/** Returns the file's path, unless it cannot be written. `identity` is everything that the search depends on. */
export function saveProgress(identity: unknown, progress: SearchProgress): string | undefined {
  const directory = join(cacheDirectory(), 'drydock', 'searches');
  const hash = hashOf(JSON.stringify([identity, progress]));
  const path = join(directory, `${hash}.json`);
  writeEntry(path, JSON.stringify({ hash, progress }));
  pruneEntries(directory, searchesMax);
  return existsSync(path) ? path : undefined;
}

/** @throws UserError */
export function loadProgress(identity: unknown, path: string): SearchProgress {
  let cause = 'the controller, its input or the flags have changed since';
  try {
    recordInput(path);
    const { hash, progress } = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;
    if (hash === hashOf(JSON.stringify([identity, progress]))) return progress as SearchProgress;
  } catch {
    cause = 'the file is missing or damaged';
  }
  throw new UserError(`cannot continue the search of ${path}: ${cause}; start again without --continue`, {
    exitCode: 2,
  });
}
