/**
 * Copies a Git revision to a temporary directory. The revision is untrusted, so its raw objects are read: unlike
 * `git checkout` and `git archive`, that runs no hook or filter.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';

import { quoteArgument } from '../../../src/host/command-line.ts';
import { belongsTo, isWithin, realPathOf, repositoryOf } from '../../../src/host/files/confined-file.ts';
import { usageError } from '../../../src/host/options.ts';

const revisionBytesMax = 1024 ** 3;
const filesMax = 200_000;
const linkMode = '120000';

export class Revision {
  readonly #name: string;
  readonly #root = repositoryOf(process.cwd()) ?? '/';
  readonly #directory = realPathOf(mkdtempSync(join(tmpdir(), 'drydock-since-')));
  readonly #copy = join(this.#directory, 'tree');
  /** A cache for both versions, so that an unchanged chart is rendered once and keeps its random values. */
  readonly cache = join(this.#directory, 'cache');

  constructor(name: string) {
    this.#name = name;
  }

  /** @throws UserError (exit code 2) */
  extract(paths: readonly string[]): void {
    const outside = paths.find((path) => !isWithin(this.#root, realPathOf(path)));
    if (!existsSync(join(this.#root, '.git')) || outside !== undefined)
      throw this.#invalid(
        'the current directory and all paths must be in one Git work tree; use --from for other input',
      );
    const listing = this.#git(['ls-tree', '-r', '-z', this.#findCommit()]).toString();
    const entries = listing
      .split('\0')
      .map((line) => /^(\d+) blob (\w+)\t(.*)/s.exec(line))
      .filter((one) => one !== null);
    if (entries.length > filesMax) throw this.#invalid(`it has more than ${filesMax} files`);
    const contents = this.#git(['cat-file', '--batch'], entries.map((entry) => `${entry[2]}\n`).join(''));
    const links: (readonly [target: Buffer, path: string])[] = [];
    mkdirSync(join(this.#copy, relative(this.#root, '.')), { recursive: true });
    let offset = 0;
    for (const [, mode, , name = ''] of entries) {
      const start = contents.indexOf('\n', offset) + 1;
      const size = Number(contents.toString('utf8', offset, start).split(' ')[2]);
      if (Number.isNaN(size)) throw this.#invalid(`the clone lacks its file ${name}; clone without --filter`);
      if (name.split(/[/\\]/).some((step) => /^\.(?:\.|git)$/i.test(step)))
        throw this.#invalid(`it has the forbidden path ${name}`);
      const [content, path] = [contents.subarray(start, start + size), join(this.#copy, name)];
      mkdirSync(dirname(path), { recursive: true });
      if (mode === linkMode) links.push([content, path]);
      else writeFileSync(path, content);
      offset = start + size + 1;
    }
    // This marks the root for the readers, and gives them the remotes.
    writeFileSync(
      join(this.#copy, '.git'),
      `gitdir: ${this.#git(['rev-parse', '--absolute-git-dir']).toString()}`,
    );
    // Links come last, so that nothing is written through one.
    for (const [target, path] of links) symlinkSync(target, path);
    const escaping = links.filter(([, path]) => !belongsTo(this.#copy, path));
    for (const [, path] of escaping) unlinkSync(path);
  }

  /** Returns the name that a path has during `read`, or undefined if the revision lacks it. */
  pathOf(path: string): string | undefined {
    if (!isWithin(this.#root, resolve(path))) return resolve(path);
    return existsSync(join(this.#copy, relative(this.#root, path))) ? relative('.', path) || '.' : undefined;
  }

  /** Calls `read` in the copy of the current directory, so that both versions have the same locations and IDs. */
  read<T>(read: () => T): T {
    const directory = process.cwd();
    process.chdir(join(this.#copy, relative(this.#root, directory)));
    try {
      return read();
    } finally {
      process.chdir(directory);
    }
  }

  remove(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #findCommit(): string {
    const name = this.#name;
    const [, id] =
      /^(\w+) commit \d+\n$/.exec(
        this.#git(['cat-file', '--batch-check'], `${name}^{commit}\n`).toString(),
      ) ?? [];
    if (id !== undefined) return id;
    const isShallow = this.#git(['rev-parse', '--is-shallow-repository']).includes('true');
    const branch = name.replace(/^origin\//, '');
    const refspec = /^[\da-f]{40,}$/.test(name)
      ? name
      : `${branch}:refs/${branch === name ? 'heads' : 'remotes'}/${name}`;
    // A server resolves neither a relative name nor an abbreviated ID.
    const words = /[~^]|^[\da-f]{4,39}$/.test(name)
      ? [isShallow && '--unshallow', 'origin']
      : [isShallow && '--depth=1', 'origin', quoteArgument(refspec)];
    throw this.#invalid(
      `the clone has no such commit; correct it, or run \`git fetch ${words.filter(Boolean).join(' ')}\``,
    );
  }

  #git(words: readonly string[], input = ''): Buffer {
    // Without a protocol, a partial clone cannot download missing objects.
    const env = { ...process.env, GIT_ALLOW_PROTOCOL: '', GIT_NO_LAZY_FETCH: '1' };
    const { error, status, stdout, stderr } = spawnSync('git', words, {
      cwd: this.#root,
      env,
      input,
      maxBuffer: revisionBytesMax,
    });
    if (error === undefined && status === 0) return stdout;
    throw this.#invalid(
      `\`git ${words[0]}\` failed: ${error?.message ?? stderr.toString().trim()}; it needs Git, a clone without --filter, and at most 1 GiB of files`,
    );
  }

  #invalid(reason: string): Error {
    return usageError(`invalid --since ${JSON.stringify(this.#name)}: ${reason}`);
  }
}
