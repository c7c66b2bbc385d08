/** Runs the user's `helm` and `kubectl` on temporary copies of their input, and caches the results. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { simulatedVersion } from '../../../manifests/newer-api.ts';
import { hashOf } from '../../cache-files.ts';
import { TestCache } from '../../test-cache.ts';
import { limitedCommand, toolMemoryMiBMax, toolSecondsMax } from './limits.ts';

const outputBytesMax = 64 * 1024 ** 2;

/** Exit codes of the shell and of Go's runtime. */
const commandNotFound = 127;
const goCrash = 2;

type Program = 'helm' | 'kubectl';

/** The contents of files, by relative path. */
export type Files = Map<string, Buffer | string>;

/** A fault of the machine or the flags, which is not a gap of one part of the input. */
export class SetupError extends Error {}

/** The real deployer would fail too. If `dependsOnInput`, that holds only if drydock had all of its input. */
export class Rejection extends Error {
  readonly dependsOnInput: boolean;

  constructor(message: string, dependsOnInput = false) {
    super(message);
    this.dependsOnInput = dependsOnInput;
  }
}

/** A source names a path that is not here. It may be in another repository, or be a mistake. */
export class AbsentPath extends Error {
  readonly path: string;

  constructor(path: string, message: string) {
    super(message);
    this.path = path;
  }
}

/** No further value or object repairs these. */
const syntaxErrors = { helm: /parse error at \(/, kubectl: /\byaml: |MalformedYAML|already registered id/ };

export function run(
  program: Program,
  words: readonly string[],
  { env = process.env, needsNetwork = false } = {},
): string {
  const [file, ...prefix] = limitedCommand(program, needsNetwork);
  const { error, status, stdout, stderr } = spawnSync(file, [...prefix, ...words], {
    env,
    encoding: 'utf8',
    maxBuffer: outputBytesMax,
    timeout: toolSecondsMax * 1000,
    killSignal: 'SIGKILL',
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  if (error === undefined && status === 0) return stdout;
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  if (code === 'ENOENT' || status === commandNotFound)
    throw new SetupError(`${program} is not on the PATH; install it`);
  if (code === 'ETIMEDOUT') throw new Error(`${program} took more than ${toolSecondsMax} s`);
  // Go's runtime fails in several ways at the limit, and then prints all stacks.
  if (status === goCrash && /^(?:fatal error|runtime\S*|SIG[A-Z]+): /m.test(stderr))
    throw new Error(
      `${program} crashed, probably because it needs more than ${toolMemoryMiBMax} MiB of memory`,
    );
  const cause = error?.message ?? stderr.replace(/^(Use --debug|# Warning).*$/gm, '').trim();
  const hint = cause.includes('requires kubeVersion') ? "; set your cluster's with --kube-version" : '';
  const message = `\`${program} ${words[0]}\` failed: ${cause}${hint}`;
  throw status === 1 && !cause.includes('unknown flag')
    ? new Rejection(message, !syntaxErrors[program].test(cause))
    : new Error(message);
}

export function documentsOf(output: string): readonly string[] {
  return output.split(/^---\r?\n/m).filter((text) => text.trim() !== '');
}

export class Tools {
  readonly #cache: TestCache<unknown> | undefined;
  readonly #versions = new Map<Program, string>();

  /** The version of Kubernetes that charts see. */
  readonly kubeVersion: string;
  readonly isVersionAssumed: boolean;

  constructor(cache: string | undefined, kubeVersion?: string) {
    this.isVersionAssumed = kubeVersion === undefined;
    this.kubeVersion = (kubeVersion ?? simulatedVersion).replace(/^v?/, 'v').replace(/^v1\.\d+$/, '$&.0');
    this.#cache = cache === undefined ? undefined : new TestCache(cache, 'renderings');
  }

  /** Calls `render` with a directory that has `files`, unless its result for them and `options` is cached. */
  render<T>(program: Program, files: Files, options: unknown, render: (directory: string) => T): T {
    if (this.#cache === undefined) return withFiles(files, render);
    if (!this.#versions.has(program))
      this.#versions.set(program, run(program, ['version', program === 'helm' ? '--short' : '--client']));
    const input = [
      this.#versions.get(program),
      options,
      [...files].map(([name, data]) => [name, hashOf(data)]),
    ];
    const stored = this.#cache.get(input);
    if (stored !== undefined) return stored as T;
    const result = withFiles(files, render);
    this.#cache.set(input, result);
    return result;
  }

  /** Removes the results that have been unused for longest. */
  pruneCache(): void {
    this.#cache?.prune();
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
