/**
 * Runs the short commands that set up namespaces.
 *
 * Invariant: a command that fails or cannot start is an `Output`, not a rejection. No function here has a
 * deadline.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, resolve as resolvePath } from 'node:path';

import { UserError } from '../../base/user-error.ts';

export interface Output {
  /** Null if a signal ended the command, or if it did not start. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Returns this process's environment. Its PATH also has the directories that Debian omits for ordinary users. */
export function toolEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, PATH: [process.env['PATH'] ?? '', '/usr/sbin', '/sbin'].join(delimiter) };
}

/** `program` is a name or an absolute path. */
export function findProgram(program: string): string | undefined {
  const paths = (toolEnvironment()['PATH'] ?? '').split(delimiter).map((one) => resolvePath(one, program));
  return paths.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

export function isInstalled(program: string): boolean {
  return findProgram(program) !== undefined;
}

/** Sends `input` to a child whose standard streams are pipes, and collects its output. Never rejects. */
export function outputOf(child: ChildProcess, input = ''): Promise<Output> {
  let [stdout, stderr] = ['', ''];
  child.stdout?.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
  child.stderr?.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  // A command may exit without reading its input.
  child.stdin?.on('error', () => {}).end(input);
  return new Promise((resolve) => {
    child.on('error', (error) => resolve({ code: null, stdout, stderr: error.message }));
    child.on('close', (code) => resolve({ code, stdout, stderr }));
  });
}

export function runCommand([program, ...args]: readonly string[], input?: string): Promise<Output> {
  return outputOf(spawn(program!, args, { env: toolEnvironment() }), input);
}

/** Returns the error output of a command that failed on one line, or undefined if it succeeded. */
export function failureOf({ code, stderr }: Output): string | undefined {
  return code === 0 ? undefined : stderr.trim().replaceAll('\n', '; ') || `exit code ${code}`;
}

/** @throws UserError that names `operation`, if the command failed */
export function requireSuccess(operation: string, output: Output): void {
  const failure = failureOf(output);
  if (failure !== undefined) throw new UserError(`failed to ${operation}: ${failure}`);
}

/**
 * Resolves when a long-lived child first prints, which is how it reports that it is ready.
 *
 * @throws UserError that names `operation`, if the child exits first
 */
export function firstOutputOf(operation: string, child: ChildProcess): Promise<void> {
  let stderr = '';
  const collect = (chunk: Buffer): void => void (stderr += chunk.toString());
  child.stderr?.on('data', collect);
  child.stdin?.on('error', () => {});
  return new Promise((resolve, reject) => {
    const fail = (cause: string): void => reject(new UserError(`failed to ${operation}: ${cause}`));
    child.on('error', (error) => fail(error.message));
    child.on('close', (code) => fail(failureOf({ code, stdout: '', stderr }) ?? 'it exited'));
    child.stdout?.once('data', () => {
      child.stderr?.off('data', collect);
      resolve();
    });
  });
}

/** Closes the standard input of a child that runs until then, and resolves when it has exited. */
export async function release(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null || child.pid === undefined) return;
  const exited = new Promise((resolve) => child.once('exit', resolve));
  child.stdin?.end();
  await exited;
}
