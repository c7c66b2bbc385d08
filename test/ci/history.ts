/** What .ci/run remembers of its earlier runs. It is outside the checkout, because CI runs in fresh clones. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { cacheDirectory } from '../../src/host/files/cache-directory.ts';
import { root } from './projects.ts';
import type { FileResult } from './result-reporter.ts';

export interface History {
  /** The files that failed when they last ran. */
  readonly failed: readonly string[];
  /** The sample of the last run. */
  readonly sample?: number;
  /** The commit at which each file last passed, in the order of those runs. */
  readonly passes: readonly (readonly [file: string, commit: string])[];
}

export interface Change {
  /** The work tree has none. */
  readonly commit?: string;
  readonly paths: readonly string[];
}

const path = join(cacheDirectory(), 'drydock/ci-runs.json');
const secondsPerSample = 8 * 86_400;
const recentCommits = 100;

/** Returns the output, which is empty in an exported tree. */
function git(...args: readonly string[]): string {
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
  return status === 0 ? stdout : '';
}

const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');

export function findHead(): string {
  return git('rev-parse', 'HEAD').trim() || 'exported';
}

/** Returns the changes of the work tree, and then those of the recent commits, the newest first. */
export function listChanges(): Change[] {
  const uncommitted = git('diff', '--name-only', 'HEAD') + git('ls-files', '--others', '--exclude-standard');
  const log = git('log', `--max-count=${recentCommits}`, '--first-parent', '--name-only', '--format=%x00%H');
  const commits = log.split('\0').slice(1).map(linesOf);
  return [
    { paths: linesOf(uncommitted) },
    ...commits.map(([commit, ...paths]) => ({ commit: commit!, paths })),
  ];
}

export function readHistory(): History {
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as History) : { failed: [], passes: [] };
}

export function writeHistory(history: History): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(`${path}.${process.pid}`, JSON.stringify(history));
  renameSync(`${path}.${process.pid}`, path);
}

/** A file can have several results, if an error was attributed to it after its end. */
export function addResults(history: History, results: readonly FileResult[], commit: string): History {
  const ran = new Set(results.map(({ file }) => file));
  const failed = new Set(results.filter(({ state }) => state === 'failed').map(({ file }) => file));
  const passed = ran.difference(failed);
  return {
    failed: [...failed, ...history.failed.filter((file) => !ran.has(file))],
    passes: [
      ...history.passes.filter(([file]) => !passed.has(file)),
      ...[...passed].map((file) => [file, commit] as const),
    ],
  };
}

/** The sample follows the date of the commit. It stays while a file has failed, so that a fix gets the same cases. */
export function findSample({ failed, sample }: History): number {
  if (sample !== undefined && failed.some((file) => existsSync(join(root, file)))) return sample;
  return Math.floor(Number(git('log', '--max-count=1', '--format=%ct')) / secondsPerSample);
}
