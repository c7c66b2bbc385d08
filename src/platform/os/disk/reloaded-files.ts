/**
 * Reloads credential files. It polls their contents, because file system events and modification times miss
 * some replacements, such as the swap of a symbolic link to a parent directory.
 */
import { readFileSync, statSync } from 'node:fs';

import { createReloadable, latestOf, type Reloadable } from '../../../base/reloadable.ts';
import { UserError } from '../../../base/user-error.ts';
import { DiskError } from '../../errors.ts';
import { causeOf } from '../../lasting-errors.ts';
import type { Platform } from '../../platform.ts';

const pollMillis = 2000;

/** It is set later than the files are first read, because a Platform is created from its credentials. */
let reporter: Pick<Platform, 'logger' | 'containment' | 'lastingErrors'> | undefined;

/** Sets where this thread reports its reloads. */
export function reportReloadsTo(platform: NonNullable<typeof reporter>): void {
  reporter = platform;
}

/**
 * Calls `read` now, and again whenever one of the files has changed, for as long as the process runs. If a later
 * call throws, the error is logged once and the previous value stays in use. Empty paths are ignored.
 *
 * @throws what the first call of `read` throws
 */
export function loadReloadable<T extends object>(
  paths: readonly string[],
  read: (previous?: T) => T,
): Reloadable<T> {
  const files = paths.filter((path) => path !== '');
  let loaded = files.map(contentsOf);
  const first = read();
  if (files.length === 0 || files.some(isPipe)) return first;
  const fields = { files: files.filter((_, i) => loaded[i] !== undefined).join(' ') };
  let reported: string | undefined;

  const reload = (): void => {
    const found = files.map(contentsOf);
    if (found.every((text, i) => text === loaded[i])) return;
    const incomplete = files.find((_, i) => found[i] !== loaded[i] && isIncomplete(found[i]));
    if (incomplete !== undefined) throw new UserError(`${incomplete} is empty or incomplete`);
    const next = read(latestOf<T>(value));
    if (files.some((path, i) => contentsOf(path) !== found[i]))
      throw new UserError('the files changed while they were read');
    publish(next);
    loaded = found;
    reporter?.logger.info('reloaded credential files', fields);
  };
  const check = (): Error | undefined => {
    try {
      reload();
      reported = undefined;
      reporter?.lastingErrors?.clear('credential files', fields.files);
      return undefined;
    } catch (error) {
      const { message } = error as Error;
      if (message !== reported) reportFailure(error, fields);
      reporter?.lastingErrors?.publish({
        component: 'credential files',
        object: fields.files,
        cause: causeOf(error),
        remedy: 'correct the files; until then, their previous contents stay in use',
      });
      reported = message;
      return error as Error;
    }
  };
  const { value, publish } = createReloadable(first, check);
  setInterval(check, pollMillis).unref();
  return value;
}

function reportFailure(error: unknown, fields: { readonly files: string }): void {
  if (error instanceof UserError || error instanceof DiskError) {
    reporter?.logger.warn('failed to reload credential files, keeping the previous ones', {
      ...fields,
      problem: error.message,
    });
  } else {
    reporter?.containment.contain('background-task', error, { task: 'reload-credentials', ...fields });
  }
}

/** Returns undefined unless `path` is a readable regular file. */
function contentsOf(path: string): string | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() === true
      ? readFileSync(path, 'latin1')
      : undefined;
  } catch {
    // The caller's `read` reports the cause.
    return undefined;
  }
}

/** A pipe, such as a shell's process substitution, can be read only once. */
function isPipe(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFIFO() === true;
}

/** Detects a file that is being written. OpenSSL would accept the first certificates of such a bundle. */
function isIncomplete(text: string | undefined): boolean {
  if (text === undefined) return false;
  return (
    text.trim() === '' || text.match(/-----BEGIN /g)?.length !== text.match(/-----END .+?-----/g)?.length
  );
}
