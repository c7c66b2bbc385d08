/** Prepares the paths of logs and snapshots without blocking, because their volume may not respond. */

import { access, constants, mkdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { messageOf, systemCode } from '../../platform/os/system-errors.ts';
import { usageError } from '../options.ts';

const checkMillisMax = 2000;

/** Creates a directory and its parents. Node's recursive mkdir never returns on some file systems, such as /proc. */
export async function createDirectories(path: string, mode?: number): Promise<void> {
  if (path === dirname(path) || (await stat(path).catch(() => false))) return;
  await createDirectories(dirname(path), mode);
  await mkdir(path, mode).catch((error: unknown) => {
    if (systemCode(error) !== 'EEXIST') throw error;
  });
}

/**
 * Validates the log file that `--flag` names, if it names one. Returns a warning if its volume is failing, because
 * that must not keep a server from starting.
 *
 * @throws UserError if the path cannot be that of a file
 */
export async function checkLogPath(flag: string, path: unknown): Promise<string | undefined> {
  if (typeof path !== 'string' || path === '-') return undefined;
  const inspect = async (existing: string): Promise<string | undefined> => {
    const found = await stat(existing).catch(() => undefined);
    if (found === undefined && existing !== dirname(existing)) return await inspect(dirname(existing));
    if (found?.isDirectory() === (existing === path)) {
      const reason = existing === path ? 'is a directory: specify a file' : 'is not a directory';
      throw usageError(`invalid --${flag} ${path}: ${existing} ${reason}`);
    }
    return await access(existing, constants.W_OK).then(() => undefined, messageOf);
  };
  const problem = await Promise.race([
    inspect(path),
    sleep(checkMillisMax, 'its volume does not respond', { ref: false }),
  ]);
  return problem && `--${flag} ${path} is not writable (${problem}): its lines are dropped until it is`;
}
