import { readFileSync } from 'node:fs';

import { decodeText, InvalidTextError } from '../../base/decode-text.ts';
import { UserError } from '../../base/user-error.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { readBytesIfExists } from './config-file.ts';
import { recordInput } from './recorded-inputs.ts';

/**
 * Reads a file that the user specified. Returns undefined if it does not exist.
 *
 * @throws UserError with exit code 2
 */
export function readInputBytes(path: string): Buffer | undefined {
  recordInput(path);
  try {
    return readBytesIfExists(path);
  } catch (error) {
    if (!isEnvironmentError(error)) throw error;
    throw new UserError(`${error.message}; specify a readable file`, { exitCode: 2, cause: error });
  }
}

/** Like `readInputBytes`, for a text file. */
export function readInput(path: string): string | undefined {
  const bytes = readInputBytes(path);
  return bytes && decodeText(path, bytes);
}

/**
 * Reads a text file that the user specified, with LF for each line end.
 *
 * @throws InvalidTextError, or what `fail` returns for an error of the file system
 */
export function readUserText(path: string, fail: (error: Error) => Error = (error) => error): string {
  recordInput(path);
  try {
    return decodeText(path, readFileSync(path)).replaceAll(/\r\n?/g, '\n');
  } catch (error) {
    throw error instanceof InvalidTextError ? error : fail(error as Error);
  }
}

/** Reads the text file given as the value of `flag`. @throws UserError */
export function readTextFile(flag: string, path: string): string {
  return readUserText(path, (error) => flagFileError(flag, path, error));
}

/** Reads the binary file given as the value of `flag`. @throws UserError */
export function readBinaryFile(flag: string, path: string): Buffer {
  recordInput(path);
  try {
    return readFileSync(path);
  } catch (error) {
    throw flagFileError(flag, path, error as Error);
  }
}

function flagFileError(flag: string, path: string, cause: Error): UserError {
  return new UserError(`failed to read --${flag} ${path}: ${cause.message}`, { cause });
}
