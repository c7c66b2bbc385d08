/**
 * Copies a Git revision to a temporary directory. The revision is untrusted, so its raw objects are read: unlike
 * `git checkout` and `git archive`, that runs no hook or filter. A file that is large, or absent from a partial clone,
 * stays empty until a reader asks for it.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';

import { quoteArgument } from '../../../src/host/command-line.ts';
import {
  belongsTo,
  deferredFiles,
  isWithin,
  realPathOf,
  repositoryOf,
} from '../../../src/host/files/confined-file.ts';
import { usageError } from '../../../src/host/options.ts';
import { omittedPaths } from '../../runner/rendering/repository/checkout.ts';

const outputBytesMax = 1024 ** 3;
/** Files are copied in advance up to these sizes, of each and of all. */
const eagerBytesMax = { file: 256 * 1024, total: 128 * 1024 ** 2 };
const filesMax = 200_000;
const linkMode = '120000';

export class Revision {
  readonly #name: string;
  readonly #root = repositoryOf(process.cwd()) ?? '/';
  readonly #directory = realPathOf(mkdtempSync(join(tmpdir(), 'drydock-since-')));
  readonly #copy = join(this.#directory, 'tree');
  /** The files that a reader has asked for, but the clone lacks. */
  readonly #absent = new Set<string>();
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
    const commit = this.#findCommit();
    const listing = this.#git(['ls-tree', '-r', '-z', commit]).toString();
    const objects = this.#git(['rev-list', '--objects', '--no-walk', '--missing=print', commit]).toString();
    const missing = new Set(objects.match(/(?<=^\?)\w+/gm));
    // Both versions lack what a sparse checkout leaves out.
    const omitted = new Set(omittedPaths(this.#root).filter((name) => !existsSync(join(this.#root, name))));
    const entries = listing
      .split('\0')
      .map((line) => /^(\d+) blob (\w+)\t(.*)/s.exec(line) ?? [])
      .map(([, mode, id = '', name = '']) => ({ isLink: mode === linkMode, id, name }))
      .filter(({ name }) => name !== '' && !omitted.has(name));
    if (entries.length > filesMax)
      throw this.#invalid(`it has more than ${filesMax} files; use a sparse checkout`);
    const query = (flag: string, all: typeof entries) =>
      this.#git(['cat-file', flag], all.map(({ id }) => `${id}\n`).join(''));
    const lines = query(
      '--batch-check',
      entries.filter(({ id }) => !missing.has(id)),
    ).toString();
    const sizes = new Map(
      [...lines.matchAll(/^(\w+) blob (\d+)/gm)].map(([, id, size]) => [id, Number(size)]),
    );
    let total = 0;
    const fits = (size = Infinity): boolean =>
      size <= eagerBytesMax.file && (total += size) <= eagerBytesMax.total;
    const eager = new Set(entries.filter(({ id }) => fits(sizes.get(id))));
    const contents = query('--batch', [...eager]);
    const links: (readonly [target: Buffer, path: string])[] = [];
    mkdirSync(join(this.#copy, relative(this.#root, '.')), { recursive: true });
    let offset = 0;
    for (const entry of entries) {
      const { isLink, id, name } = entry;
      if (name.split(/[/\\]/).some((step) => /^\.(?:\.|git)$/i.test(step)))
        throw this.#invalid(`it has the forbidden path ${name}`);
      const path = join(this.#copy, name);
      mkdirSync(dirname(path), { recursive: true });
      if (eager.has(entry)) {
        const start = contents.indexOf('\n', offset) + 1;
        offset = start + sizes.get(id)! + 1;
        if (isLink) links.push([contents.subarray(start, offset - 1), path]);
        else writeFileSync(path, contents.subarray(start, offset - 1));
      } else if (isLink && !missing.has(id)) links.push([this.#git(['cat-file', 'blob', id]), path]);
      else {
        writeFileSync(path, '');
        deferredFiles.set(path, () => {
          if (missing.has(id)) this.#absent.add(name);
          else writeFileSync(path, this.#git(['cat-file', 'blob', id]));
          deferredFiles.delete(path);
        });
      }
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

  /** Reports whether a path is in the work tree, so that it may differ in the revision. */
  has(path: string): boolean {
    return isWithin(this.#root, resolve(path));
  }

  /** Returns the name that a path has during `read`, or undefined if the revision lacks it. */
  pathOf(path: string): string | undefined {
    if (!this.has(path)) return resolve(path);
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

  /** @throws UserError (exit code 2) if a reader has asked for a file that the clone lacks */
  requireComplete(): void {
    const [name] = this.#absent;
    if (name !== undefined)
      throw this.#invalid(
        `the partial clone lacks that version of ${name}; download it with \`git diff --stat ${quoteArgument(this.#name)}\``,
      );
  }

  remove(): void {
    deferredFiles.clear();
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
      maxBuffer: outputBytesMax,
    });
    if (error === undefined && status === 0) return stdout;
    throw this.#invalid(
      `\`git ${words[0]}\` failed: ${error?.message ?? stderr.toString().trim()}; it needs Git, and a clone that has the trees of that commit`,
    );
  }

  #invalid(reason: string): Error {
    return usageError(`invalid --since ${JSON.stringify(this.#name)}: ${reason}`);
  }
}
