import { execFile } from 'node:child_process';
import { accessSync, constants, statSync } from 'node:fs';
import { extname, join, resolve } from 'node:path';
import { promisify } from 'node:util';

import { isFile } from '../../../src/host/files/is-file.ts';
import { usageError } from '../../../src/host/options.ts';
import { nodeCommand } from '../../../src/platform/os/process/signals.ts';
import type { Launch } from './supervised-process.ts';

const nodeScripts = new Set(['.js', '.mjs', '.cjs', '.ts', '.mts', '.cts']);

/**
 * Returns the command that runs a program natively. A directory is a Go package, which is built into `directory`.
 *
 * @throws UserError (exit code 2)
 */
export async function prepareProgram(program: string, directory: string): Promise<Launch['command']> {
  const path = resolve(program);
  const invalid = (problem: string) =>
    usageError(`invalid --controller ${JSON.stringify(program)}: ${problem}`);
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw invalid('it does not exist');
  if (found.isDirectory()) return [await buildGoPackage(path, join(directory, 'controller'))];
  if (extname(path) === '.wasm') throw invalid('WebAssembly runs only in the simulator; remove --native');
  if (nodeScripts.has(extname(path))) return [...nodeCommand, path];
  try {
    accessSync(path, constants.X_OK);
  } catch {
    throw invalid('it is not executable; run `chmod +x` on it, and start a script with a `#!` line');
  }
  return [path];
}

async function buildGoPackage(path: string, output: string): Promise<string> {
  try {
    await promisify(execFile)('go', ['build', '-trimpath', '-o', output, '.'], { cwd: path });
    accessSync(output, constants.X_OK);
    return output;
  } catch (error) {
    const { code, stderr = '' } = error as { readonly code?: unknown; readonly stderr?: string };
    const cause =
      code === 'ENOENT'
        ? '`go` is not on the PATH; install Go, or name an executable'
        : code === 'EACCES'
          ? 'it is not a main package'
          : `\n${stderr.trimEnd()}`;
    throw usageError(`failed to build the Go package ${path}: ${cause}`);
  }
}

/** Reports whether a program can only run natively: it is a file, but neither WebAssembly nor a Node.js script. */
export function isNativeProgram(program: string): boolean {
  const extension = extname(program);
  return isFile(program) && extension !== '.wasm' && !nodeScripts.has(extension);
}
