/** Runs one script of cases/ with one build, at one scale. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';

import { packageDirectory } from '../../../src/host/program.ts';
import { median } from '../../scheduling/statistics/summary.ts';

export interface Usage {
  /** User and system time of all threads and children. */
  readonly cpuSeconds: number;
  readonly wallSeconds: number;
  /** The peak resident memory of the largest process. */
  readonly megabytes: number;
}

export interface CaseRun {
  /** By the name of each timed command. A repeated name has its medians. The usage of one that failed is undefined. */
  readonly usages: ReadonlyMap<string, Usage | undefined>;
  /** Set if a command or the script failed. */
  readonly failure: string | undefined;
}

const directory = join(packageDirectory, 'bench/performance/commands');

export const caseNames = readdirSync(join(directory, 'cases')).map((file) => basename(file, '.sh'));

export function scriptOf(name: string): string {
  return readFileSync(join(directory, 'cases', `${name}.sh`), 'utf8');
}

/**
 * @param program the path of a build's dist/program/cli/drydock.js
 * @param cache the build's cache directory, which outlasts the run as a user's does
 * @param baseline the path of the program that both builds are compared with
 */
export async function runCase(
  script: string,
  scale: number,
  program: string,
  cache: string,
  baseline: string,
): Promise<CaseRun> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'drydock-bench-'));
  const home = scratch.path;
  const [bin, figures] = [join(home, 'node_modules/.bin'), join(home, 'figures')];
  mkdirSync(bin, { recursive: true });
  symlinkSync(program, join(bin, 'drydock'));
  symlinkSync(join(program, '../../../..'), join(home, 'node_modules/drydock'));
  writeFileSync(figures, '');
  const shell = spawn('bash', ['-c', `source "$0"; ${script}`, join(directory, 'prelude.sh')], {
    cwd: home,
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true,
    env: {
      ...process.env,
      PATH: `${bin}:${process.env['PATH']}:${join(packageDirectory, '.cache/tools')}`,
      XDG_CACHE_HOME: cache,
      XDG_DATA_HOME: join(home, 'data'),
      DRYDOCK_RECORD_DIR: join(home, 'records'),
      KUBECONFIG: undefined,
      CHECKOUT: packageDirectory,
      BASELINE: baseline,
      FIGURES: figures,
      SCALE: String(scale),
    },
  });
  // A script that fails, or is interrupted, would leave its servers running.
  const stopGroup = (): void => void spawn('pkill', ['--pgroup', String(shell.pid)]);
  process.once('exit', stopGroup);
  const errors = text(shell.stderr);
  const [code] = (await once(shell, 'exit')) as [number | null];
  process.off('exit', stopGroup);
  stopGroup();
  const stderr = await errors;
  const lines = readFileSync(figures, 'utf8').match(/.+/g) ?? [];
  const runs = Map.groupBy(lines.map(parseFigures), ([name]) => name);
  const usages = new Map(runs.entries().map(([name, all]) => [name, medianOf(all.map(([, one]) => one))]));
  const hasFailed = code !== 0 || usages.values().some((usage) => usage === undefined);
  return { usages, failure: hasFailed ? stderr || `the script exited with ${code}` : undefined };
}

/** Returns undefined if any of the runs failed. */
export function medianOf(usages: readonly (Usage | undefined)[]): Usage | undefined {
  if (!usages.every((usage) => usage !== undefined)) return undefined;
  const of = (key: keyof Usage): number => median(usages.map((usage) => usage[key]));
  return { cpuSeconds: of('cpuSeconds'), wallSeconds: of('wallSeconds'), megabytes: of('megabytes') };
}

function parseFigures(line: string): [string, Usage | undefined] {
  const [name, ...figures] = line.split(' ');
  if (figures.length === 0) return [name!, undefined];
  const [user, system, wallSeconds, kibibytes] = figures.map(Number) as [number, number, number, number];
  return [name!, { cpuSeconds: user + system, wallSeconds, megabytes: (kibibytes * 1024) / 1e6 }];
}
