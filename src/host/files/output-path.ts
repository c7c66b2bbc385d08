/**
 * Checks and writes the outputs of commands. A command calls `checkOutputs` before its work, and `writeOutput` after
 * it. So no output replaces an input, and an earlier result stays until there is a new one. All functions throw a
 * UserError with exit code 2.
 */

import { accessSync, existsSync, mkdirSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { access, constants, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { messageOf } from '../../platform/os/system-errors.ts';
import { usageError } from '../options.ts';
import { fileIdentityOf, followWorkerInputs, inputIdentities } from './recorded-inputs.ts';

const checkMillisMax = 2000;

export interface Output {
  /** How errors name the output, such as `--out`. */
  readonly flag: string;
  /** Undefined if the flag is not set. */
  readonly path: string | undefined;
  /** Creates missing parent directories, instead of rejecting the path. */
  readonly createsDirectory?: boolean;
  /** Set if the file is an earlier result of the same flag, which the command may have read with its directory. */
  readonly isEarlierResult?: boolean;
}

/** Checks that each file could be written, and is neither an input so far nor another output. Changes nothing. */
export function checkOutputs(...outputs: readonly Output[]): void {
  followWorkerInputs();
  const flags = new Map<string, string>();
  for (const output of outputs) {
    const { flag, path } = output;
    if (path === undefined) continue;
    const problem = problemOf(path, output);
    if (problem !== undefined) throw usageError(`invalid ${flag} ${JSON.stringify(path)}: ${problem}`);
    if (output.isEarlierResult !== true) rejectInputs(flag, [path]);
    const place = fileIdentityOf(path) ?? placeOf(path);
    if (flags.has(place) && !path.startsWith('/dev/'))
      throw usageError(
        `invalid ${flag}: it would overwrite ${path}, the file of ${flags.get(place)}; choose another path`,
      );
    flags.set(place, flag);
  }
}

/** Checks the output again, because the work may have read more inputs, and replaces or extends its content. */
export function writeOutput(
  output: Output & { readonly path: string },
  text: string,
  mode: 'w' | 'a' = 'w',
): void {
  const { flag, path } = output;
  if (mode === 'w') checkOutputs(output);
  try {
    if (output.createsDirectory === true) mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { flag: mode });
  } catch (error) {
    throw usageError(`failed to write ${flag} ${path}: ${messageOf(error)}`);
  }
}

/** Checks that none of `paths` leads to a file that this process has read. */
export function rejectInputs(flag: string, paths: readonly string[]): void {
  const existing = paths.filter((path) => fileIdentityOf(path) !== undefined);
  if (existing.length === 0) return;
  const inputs = inputIdentities();
  const input = existing.find((path) => inputs.has(fileIdentityOf(path)));
  if (input !== undefined)
    throw usageError(`invalid ${flag}: it would overwrite ${input}, which is an input; choose another path`);
}

function problemOf(path: string, { createsDirectory = false }: Output): string | undefined {
  if (path === '') return 'expected the path of a file';
  let existing = path;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  const isDirectory = statSync(existing).isDirectory();
  if ((existing === path && isDirectory) || path.endsWith('/')) return 'it is a directory; specify a file';
  if (existing !== path && !isDirectory) return `${existing} is not a directory`;
  if (existing !== path && existing !== dirname(path) && !createsDirectory)
    return `the directory ${dirname(path)} does not exist; create it, or choose another path`;
  try {
    accessSync(existing, constants.W_OK);
    return undefined;
  } catch {
    return `${existing} is not writable; choose another path`;
  }
}

/** Returns a path that may not exist, with the links in its parents resolved. */
function placeOf(path: string): string {
  if (path === dirname(path)) return realpathSync.native(path);
  const parent = dirname(path);
  return join(existsSync(parent) ? realpathSync.native(parent) : placeOf(parent), basename(path));
}

/**
 * Validates the log file that `--flag` names, if it names one. Returns a warning if its volume is failing, because
 * that must not keep a server from starting. It does not block, because that volume may not respond.
 *
 * @throws UserError if the path cannot be that of a file, or is an input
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
    if (found?.isFile() === true) rejectInputs(`--${flag}`, [path]);
    return await access(existing, constants.W_OK).then(() => undefined, messageOf);
  };
  const problem = await Promise.race([
    inspect(path),
    sleep(checkMillisMax, 'its volume does not respond', { ref: false }),
  ]);
  return problem && `--${flag} ${path} is not writable (${problem}): its lines are dropped until it is`;
}
