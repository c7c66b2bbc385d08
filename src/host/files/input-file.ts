import { readFileSync } from 'node:fs';

import { readTextIfExists } from './config-file.ts';
import { decodeText } from './decode-text.ts';
import { UserError } from '../../base/user-error.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { recordInput } from './recorded-inputs.ts';

/**
 * Reads a text file that the user specified. Returns undefined if it does not exist.
 *
 * @throws UserError with exit code 2
 */
export function readInput(path: string): string | undefined {
  recordInput(path);
  try {
    return readTextIfExists(path);
  } catch (error) {
    if (!isEnvironmentError(error)) throw error;
    throw new UserError(`${error.message}; specify a readable file`, { exitCode: 2, cause: error });
  }
}

/** Reads the text file given as the value of `flag`. @throws UserError */
export function readTextFile(flag: string, path: string, encoding?: BufferEncoding): string {
  recordInput(path);
  try {
    return encoding === undefined ? decodeText(readFileSync(path)) : readFileSync(path, encoding);
  } catch (error) {
    throw new UserError(`failed to read --${flag} ${path}: ${(error as Error).message}`, { cause: error });
  }
}
