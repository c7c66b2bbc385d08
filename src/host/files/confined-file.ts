/**
 * File access for `sim test`, whose repository is untrusted. A pull request can replace any part of a path with a
 * link, even if the user names that path. A link that is in no repository, such as /dev/stdout, is the user's own.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path';

import { usageError } from '../options.ts';
import { readInput } from './input-file.ts';
import { isDirectory } from './manifest-directory.ts';
import { recordInput } from './recorded-inputs.ts';

const fileBytesMax = 64 * 1024 ** 2;

/** The empty files that stand for others, by real path. `confine` calls the function that fills one in. */
export const deferredFiles = new Map<string, () => void>();

export function isWithin(directory: string, path: string): boolean {
  const rest = relative(directory, path);
  return !/^\.\.(?:[/\\]|$)/.test(rest) && !isAbsolute(rest);
}

/** Unlike Node's default implementation, the native one resolves `..` in a link's target as `open` does. */
export function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync.native(path) : resolve(path);
}

/** Lists an absolute path and its parents without the file system's root, the nearest first. */
function ancestorsOf(path: string): readonly string[] {
  return path === dirname(path) ? [] : [path, ...ancestorsOf(dirname(path))];
}

/** Returns the Git work tree that contains a real path, or else the current directory if that does. */
export function repositoryOf(path: string): string | undefined {
  const all = ancestorsOf(path);
  return all.find((one) => existsSync(join(one, '.git'))) ?? all.find((one) => one === process.cwd());
}

/** Reports whether `path` leads to a file of the repository at the real path `root`. That excludes `.git`. */
export function belongsTo(root: string, path: string): boolean {
  const real = realPathOf(path);
  return isWithin(root, real) && !/(?:^|[/\\])\.git(?:[/\\]|$)/i.test(relative(root, real));
}

/** Git runs only at the root, because any other directory could pose as a bare repository with its own hooks. */
export function gitSucceeds(root: string, words: readonly string[]): boolean {
  return (
    existsSync(join(root, '.git')) && spawnSync('git', words, { cwd: root, stdio: 'ignore' }).status === 0
  );
}

/** Returns a repository's link on `path` that leaves the repository, or for a write any of its links. */
export function forbiddenLink(path: string, access: 'read' | 'write' = 'read'): string | undefined {
  return ancestorsOf(resolve(path)).findLast((one) => {
    if (!isDirectory(dirname(one)) || lstatSync(one, { throwIfNoEntry: false })?.isSymbolicLink() !== true)
      return false;
    const parent = realPathOf(dirname(one));
    const root = repositoryOf(parent);
    if (root === undefined || (access === 'read' && belongsTo(root, one))) return false;
    // A link that Git ignores, such as bazel-bin, is untracked, so it does not come from a commit.
    return !gitSucceeds(root, ['check-ignore', '--quiet', join(parent, basename(one))]);
  });
}

/** Returns the absolute path if it has no forbidden link. @throws UserError (exit code 2) */
export function confine(path: string, access: 'read' | 'write' = 'read'): string {
  const link = forbiddenLink(path, access);
  if (link === undefined && deferredFiles.size > 0) deferredFiles.get(realPathOf(path))?.();
  if (link === undefined) return resolve(path);
  const where = access === 'read' ? 'leads outside the repository or into .git' : 'is in the repository';
  throw usageError(
    `cannot ${access} through the link ${JSON.stringify(relative('.', link))}: it ${where}; remove it, or name its target`,
  );
}

export function readConfined(path: string): Buffer {
  const file = confine(path);
  if (statSync(file).size > fileBytesMax)
    throw usageError(`${relative('.', file)} is larger than ${fileBytesMax / 1024 ** 2} MiB`);
  recordInput(file);
  return readFileSync(file);
}

/** Reads the file or pipe of a flag. Returns undefined if it does not exist. @throws UserError (exit code 2) */
export function readConfinedInput(path: string): string | undefined {
  confine(path);
  return readInput(join(path));
}
