/** Finds the root of the repository that contains an input, and keeps the paths of Flux and Argo CD inside it. */

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';

import picomatch from 'picomatch';

import { compareStrings } from '../../../../src/base/order.ts';
import {
  belongsTo,
  confine,
  forbiddenLink,
  gitSucceeds,
  isWithin,
  realPathOf,
  repositoryOf,
} from '../../../../src/host/files/confined-file.ts';
import { isDirectory } from '../../../../src/host/files/manifest-directory.ts';
import { patternSecondsMax, withTimeLimit } from './limits.ts';
import { Rejection } from './tools.ts';

/** How far above the input the root may be, if Git does not mark it. */
const levelsMax = 4;
const wildcardsMax = 8;
const entriesMax = 50_000;
const indexBytesMax = 256 * 1024 ** 2;
const toolFile = /^(?:Chart\.yaml|kustomization\.ya?ml|Kustomization)$/;

export { isWithin };

/** Lists files and directories in sorted order. It enters the directories that `enters` accepts, but no forbidden link. */
export function entriesBelow(root: string, enters: (path: string) => boolean): readonly string[] {
  const found: string[] = [];
  const list = (directory: string, parents: readonly string[]): void => {
    const real = realPathOf(directory);
    if (parents.includes(real)) return;
    for (const name of readdirSync(directory).toSorted(compareStrings)) {
      const path = join(directory, name);
      if (name === '.git' || name === 'node_modules' || !existsSync(path)) continue;
      if (found.push(path) > entriesMax) throw new Error(`${root} has more than ${entriesMax} entries`);
      if (isDirectory(path) && enters(path) && forbiddenLink(path) === undefined)
        list(path, [...parents, real]);
    }
  };
  confine(root);
  list(root, []);
  return found;
}

export class Checkout {
  readonly #isConfined: boolean;
  /** The directories that may be read while the boundary is unknown. */
  readonly #readable: Set<string>;
  readonly #input: string;
  readonly #gitRoot: string | undefined;
  /** The directories that may be the root, the likeliest first. */
  #roots: readonly string[];
  #boundary: string | undefined;
  #remotes: readonly string[] | undefined;
  #assumedUrl: string | undefined;
  #omitted: readonly string[] | undefined;

  /** `input` is a real path. A scenario is trusted, so its input is not confined. */
  constructor(input: string, isConfined: boolean) {
    this.#isConfined = isConfined;
    this.#input = input;
    const parents = [isDirectory(input) ? input : dirname(input)];
    for (const one of parents) if (dirname(dirname(one)) !== dirname(one)) parents.push(dirname(one));
    this.#readable = new Set([repositoryOf(input) ?? parents[0]!]);
    const gitRoot = parents.find((one) => existsSync(join(one, '.git')));
    this.#gitRoot = this.#boundary = gitRoot;
    if (gitRoot === undefined) {
      const top = parents.indexOf(process.cwd());
      const shared = [tmpdir(), homedir()].map(realPathOf);
      const own = parents.filter((one) => !shared.some((directory) => isWithin(one, directory)));
      // The copy of a pipe is not in the repository.
      this.#roots = [...own.slice(0, 1 + (top >= 0 ? top : levelsMax)), process.cwd()];
      return;
    }
    const inner = parents.slice(0, parents.indexOf(gitRoot));
    // The version for --from may have been extracted inside the repository.
    const copies = inner.slice(1).filter((one) => existsSync(join(gitRoot, relative(one, input))));
    this.#roots = [...copies.toReversed(), gitRoot, ...inner];
  }

  /** Undefined until Git or the path of a source has shown the root. */
  get boundary(): string | undefined {
    return this.#boundary;
  }

  /** Returns the real path of an existing file or directory of the repository. */
  resolve(directory: string, name: string): string {
    const path = resolve(directory, name);
    const real = existsSync(path) ? realPathOf(path) : undefined;
    // Without Git, the root may be above the current directory, so a base or a chart may be anywhere.
    if (real === path && isDirectory(path) && readdirSync(path).some((file) => toolFile.test(file)))
      this.#readable.add(path);
    const roots = this.#boundary === undefined ? [...this.#readable] : [this.#boundary];
    if (this.#isConfined && !roots.some((root) => belongsTo(root, path)))
      throw new (real === undefined ? Rejection : Error)(`${name} is outside the repository or in .git`);
    if (real === undefined) throw this.missing(path, `${name} does not exist`);
    if (!isDirectory(real) && !statSync(real).isFile()) throw new Error(`${name} is not a regular file`);
    return real;
  }

  /** Returns the error for a path that does not exist. The deployer may have one that only this checkout lacks. */
  missing(path: string, message: string): Error {
    const root = this.#gitRoot;
    if (root === undefined) return new Rejection(message);
    this.#omitted ??= omittedPaths(root).map((name) => join(root, name));
    if (this.#omitted.some((one) => isWithin(path, one) || isWithin(one, path)))
      return new Error(
        `${message} in this checkout; add it with \`git sparse-checkout add\` or \`git submodule update --init\``,
      );
    return gitSucceeds(root, ['check-ignore', '--quiet', path])
      ? new Error(`${message}, and Git ignores it; create it before the test`)
      : new Rejection(message);
  }

  /** Returns the root to which the path of a source is relative. The first path that exists decides it. */
  rootFor(path: string): string {
    const roots = this.#rootsWith(path);
    const isLikely = (one: string) => one === this.#gitRoot || !isWithin(this.#input, join(one, path));
    const root = roots.find(isLikely) ?? roots[0];
    const message = `the repository has no path ${path}`;
    if (root === undefined)
      throw this.#gitRoot === undefined
        ? new Error(message)
        : this.missing(join(this.#gitRoot, path), message);
    this.#roots = [root];
    return (this.#boundary = root);
  }

  /** A fork or a mirror has another URL, so one URL may be assumed: it needs a remote's name and an existing path. */
  identify(url: string, path: string): 'own' | 'assumed' | 'other' {
    const key = urlKey(url);
    const remotes = (this.#remotes ??= this.#readRemotes());
    if (remotes.includes(key) || key === this.#assumedUrl) return 'own';
    const hasName = remotes.some((remote) => basename(remote) === basename(key));
    const isPlausible = hasName || (remotes.length === 0 && join('/', path) !== '/');
    if (this.#assumedUrl !== undefined || !isPlausible || !this.has(path)) return 'other';
    this.#assumedUrl = key;
    return 'assumed';
  }

  has(path: string): boolean {
    return this.#rootsWith(path).length > 0;
  }

  #rootsWith(path: string): readonly string[] {
    return this.#roots.filter((one) => isWithin(one, join(one, path)) && existsSync(join(one, path)));
  }

  #readRemotes(): readonly string[] {
    if (this.#gitRoot === undefined) return [];
    const words = ['-C', this.#gitRoot, 'config', '--get-regexp', String.raw`^remote\..*\.url$`];
    const { stdout } = spawnSync('git', words, { encoding: 'utf8' });
    return [...String(stdout).matchAll(/ (?!file:)(\S+:\S+)/g)].map(([, url]) => urlKey(url!));
  }
}

/** Lists the submodules of a work tree, and the files that its sparse checkout leaves out. */
export function omittedPaths(root: string): readonly string[] {
  const env = { ...process.env, GIT_ALLOW_PROTOCOL: '' };
  const { stdout } = spawnSync('git', ['ls-files', '-tsz'], { cwd: root, env, maxBuffer: indexBytesMax });
  return String(stdout)
    .split('\0')
    .flatMap((line) => /^(?:S|. 160000) [^\t]*\t(.*)/s.exec(line)?.[1] ?? []);
}

/** Returns the host and path of a URL, which are the same for SSH and HTTPS. */
export function urlKey(url: string): string {
  return url
    .toLowerCase()
    .replace(/^(?:\w+:\/\/)?(?:[^@/]+@)?/, '')
    .replace(/:(?:\d+\/)?/, '/')
    .replace(/(?:\.git)?\/?$/, '');
}

/** A wildcard also matches slashes. */
export function matchesGlob(name: string, glob: string): boolean {
  if (glob.split(/\*+/).length > wildcardsMax + 1)
    throw new Error(`the pattern ${glob} has more than ${wildcardsMax} wildcards`);
  // Unlike a shell, Argo CD also expands braces that have a single choice.
  const pattern = glob.replaceAll(/\{([^{},]*)\}/g, '$1');
  return (
    pattern !== '' &&
    withTimeLimit(`matching the pattern ${glob}`, patternSecondsMax, () =>
      picomatch.isMatch(name, pattern, { bash: true, dot: true, nonegate: true, noextglob: true }),
    )
  );
}
