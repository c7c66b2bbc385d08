/** Runs the user's `helm` and `kubectl` on temporary copies of their input, and caches the results. */

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

const outputBytesMax = 64 * 1024 ** 2;
const toolMillisMax = 120_000;
const cachedResultsMax = 2000;
/** Raise it when the same input gives another result. */
const cacheVersion = 1;

type Program = 'helm' | 'kubectl';

/** The contents of files, by relative path. */
export type Files = Map<string, Buffer | string>;

/** A fault of the machine or the flags, which is not a gap of one part of the input. */
export class SetupError extends Error {}

export function run(program: Program, words: readonly string[], env = process.env): string {
  const { error, status, stdout, stderr } = spawnSync(program, words, {
    env,
    encoding: 'utf8',
    maxBuffer: outputBytesMax,
    timeout: toolMillisMax,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  if (error === undefined && status === 0) return stdout;
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT')
    throw new SetupError(`${program} is not on the PATH; install it`);
  const cause = error?.message ?? stderr.replace(/^(Use --debug|# Warning).*$/gm, '').trim();
  throw new Error(`\`${program} ${words[0]}\` failed: ${cause}`);
}

export function documentsOf(output: string): readonly string[] {
  return output.split(/^---\r?\n/m).filter((text) => text.trim() !== '');
}

export class Tools {
  readonly #cache: string | undefined;
  readonly #versions = new Map<Program, string>();

  constructor(cache: string | undefined) {
    this.#cache = cache === undefined ? undefined : join(cache, 'renderings');
  }

  /** Calls `render` with a directory that has `files`, unless its result for them and `options` is cached. */
  render<T>(program: Program, files: Files, options: unknown, render: (directory: string) => T): T {
    if (this.#cache === undefined) return withFiles(files, render);
    if (!this.#versions.has(program))
      this.#versions.set(program, run(program, ['version', program === 'helm' ? '--short' : '--client']));
    const hash = createHash('sha256').update(
      JSON.stringify([cacheVersion, this.#versions.get(program), options]),
    );
    for (const [name, content] of files) hash.update(`${name}\0${content.length}\0`).update(content);
    const file = join(this.#cache, `${hash.digest('hex')}.json`);
    try {
      utimesSync(file, new Date(), new Date());
      return JSON.parse(readFileSync(file, 'utf8')) as T;
    } catch {
      // A missing or incomplete result is rendered again.
    }
    const result = withFiles(files, render);
    try {
      mkdirSync(this.#cache, { recursive: true });
      // Rendered objects may be Secrets.
      writeFileSync(file, JSON.stringify(result), { mode: 0o600 });
    } catch (error) {
      throw new SetupError(`${(error as Error).message}; pass a writable directory to --cache`);
    }
    return result;
  }

  /** Removes the results that have been unused for longest. */
  pruneCache(): void {
    const cache = this.#cache;
    if (cache === undefined || !existsSync(cache)) return;
    const results = readdirSync(cache)
      .filter((name) => /^[\da-f]{64}\.json$/.test(name))
      .map((name) => join(cache, name))
      .map((file) => ({ file, millis: statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0 }));
    for (const { file } of results.toSorted((a, b) => b.millis - a.millis).slice(cachedResultsMax))
      rmSync(file, { force: true });
  }
}

function withFiles<T>(files: Files, use: (directory: string) => T): T {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'drydock-render-')));
  try {
    for (const [name, content] of files) {
      const file = join(directory, join('/', name));
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, content);
    }
    return use(directory);
  } catch (error) {
    (error as Error).message = (error as Error).message.replaceAll(`${directory}/`, '');
    throw error;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
