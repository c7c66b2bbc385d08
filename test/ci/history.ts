/** What .ci/run remembers of its earlier runs. It is outside the checkout, because CI runs in fresh clones. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { cacheDirectory } from '../../src/host/files/cache-directory.ts';
import { turnCount } from './costs.ts';
import { root } from './projects.ts';

export interface History {
  readonly rotation: number;
  /** The commit at which that rotation passed, if it has. */
  readonly passedAt?: string | undefined;
  /** The files that failed when they last ran. */
  readonly failed: readonly string[];
}

const path = join(cacheDirectory(), 'drydock/ci-history.json');
const secondsPerDay = 86_400;
const recentCommits = 30;

/** Returns the output's lines, or none in an exported tree. */
function git(...args: readonly string[]): string[] {
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.split('\n').filter((line) => line !== '') : [];
}

export function findHead(): string {
  return git('rev-parse', 'HEAD')[0] ?? 'exported';
}

/** Returns the paths that recent commits or the work tree have changed. */
export function listRecentChanges(): string[] {
  return [
    ...git('diff', '--name-only', 'HEAD'),
    ...git('ls-files', '--others', '--exclude-standard'),
    ...git('log', `--max-count=${recentCommits}`, '--name-only', '--format='),
  ];
}

/** A machine without a history starts at the day of the commit, so that disposable machines rotate too. */
export function readHistory(): History {
  if (existsSync(path)) return JSON.parse(readFileSync(path, 'utf8')) as History;
  const [seconds = 0] = git('log', '--max-count=1', '--format=%ct');
  return { rotation: Math.floor(Number(seconds) / secondsPerDay), failed: [] };
}

export function writeHistory(history: History): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(`${path}.${process.pid}`, JSON.stringify(history));
  renameSync(`${path}.${process.pid}`, path);
}

/** The rotation advances with the first commit after it has passed, so that a fix gets the tests that failed. */
export function rotationAt(head: string, { rotation, passedAt }: History): number {
  return passedAt === undefined || passedAt === head ? rotation : rotation + 1;
}

/** The sample advances once every file has had its turn. Otherwise a file could always get the same cases. */
export function sampleOf(rotation: number): number {
  return Math.floor(rotation / turnCount);
}
