/** Runs the commands of .ci/run, and collects their times and the results of the test files. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { projectOf, root, type Project } from './projects.ts';
import { failureOf, type FileResult } from './result-reporter.ts';

const excerptCharsMax = 8000;

/** The release check runs slow files beside system files, which have deadlines. */
const launchers: Readonly<Record<Project, readonly string[]>> = {
  unit: [],
  slow: ['env', 'DRYDOCK_TEST_PORT_RANGE=0', 'nice', '-n', '7'],
  system: [],
};

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** Called as each test file ends, and again if an error is later attributed to it. */
  readonly onResult?: (result: FileResult) => void;
}

export class Steps {
  readonly results: FileResult[] = [];
  readonly #times: string[] = [];
  readonly #excerpts: string[] = [];

  /** Runs a command, and reports whether it succeeded. */
  async run(
    name: string,
    [program, ...args]: readonly string[] = name.split(' '),
    options: RunOptions = {},
  ): Promise<boolean> {
    const started = performance.now();
    const directory = mkdtempSync(join(tmpdir(), 'drydock-ci-'));
    const results = join(directory, 'results');
    const descriptor = openSync(results, 'w+');
    const env = { ...process.env, ...options.env, DRYDOCK_TEST_RESULTS: results };
    const child = spawn(program!, args, { cwd: root, env, stdio: ['ignore', 'pipe', 'pipe'] });
    let excerpt = '';
    let partialLine = '';
    const collect = (): void => {
      // With a descriptor, the read continues where the previous one ended.
      const lines = (partialLine + readFileSync(descriptor, 'utf8')).split('\n');
      partialLine = lines.pop()!;
      for (const line of lines) this.#add(JSON.parse(line), options);
    };
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        process.stdout.write(text);
        excerpt = (excerpt + text).slice(-excerptCharsMax);
        collect();
      });
    }
    const [code] = await once(child, 'close');
    collect();
    closeSync(descriptor);
    rmSync(directory, { recursive: true });
    this.#times.push(`${((performance.now() - started) / 1000).toFixed(0).padStart(6)} s  ${name}`);
    if (code !== 0) this.#excerpts.push(`The step "${name}" failed. Its output ended with:\n${excerpt}`);
    return code === 0;
  }

  /** Runs those of `selected` that belong to a project, and reports whether all of them ran and passed. */
  async test(project: Project, selected: readonly string[], options: RunOptions = {}): Promise<boolean> {
    const files = selected.filter((file) => projectOf(file) === project);
    if (files.length === 0) return true;
    const vitest = ['node_modules/.bin/vitest', 'run', '--project', project, ...files];
    const hasSucceeded = await this.run(`${project} tests`, [...launchers[project], ...vitest], options);
    // A file has no result if its worker crashed.
    const missing = files.filter((file) => !this.results.some((result) => result.file === file));
    const hasFailure = this.results.some(({ file, state }) => files.includes(file) && state === 'failed');
    // If no file explains the exit code, any of them can be the cause.
    for (const file of hasSucceeded || hasFailure || missing.length > 0 ? missing : files)
      this.#add(failureOf(file), options);
    return hasSucceeded && missing.length === 0;
  }

  #add(result: FileResult, { onResult }: RunOptions): void {
    this.results.push(result);
    onResult?.(result);
  }

  /** The output is long, so it ends with what failed. */
  printSummary(): void {
    console.log(
      [...this.#excerpts, `The steps took ${process.uptime().toFixed(0)} s:`, ...this.#times].join('\n'),
    );
  }
}
