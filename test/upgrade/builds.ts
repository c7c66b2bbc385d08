/**
 * test/upgrade checks that the current build is compatible with the released one: it opens the data and runs the
 * files of that release, and a cluster can be upgraded while it serves. .ci/build-release builds the release.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { drydock, runCommand } from '../e2e/live-cluster.ts';
import { oneOf } from '../thorough.ts';
import { releaseCommits, releaseDirectories, toolCache } from '../tools.ts';

/** The source tree and the program of each release, oldest first. */
export const releases = releaseDirectories.map((directory, index) => ({
  commit: releaseCommits[index].slice(0, 8),
  root: join(toolCache, directory),
  program: join(toolCache, directory, 'dist/program/cli/drydock.js'),
}));

/** Reports whether `release` is older than the release with this commit. */
export function isBefore(release: (typeof releases)[number], commit: string): boolean {
  return releases.indexOf(release) < releases.findIndex((each) => each.commit === commit);
}

/** Returns the options with which the current build generates the release's synthetic traces. */
export function releasedTraceOptions(release: (typeof releases)[number]): string {
  return release.commit === '5df562cb' || isBefore(release, '5df562cb') ? ',unfit=keep' : '';
}

/** The releases for expensive tests: an earlier one and the last, or all in thorough mode. */
export const sampledReleases = [...oneOf(releases.slice(0, -1)), releases.at(-1)!];

/** Tests of a migration use the oldest release, because its data goes through every step. */
export const programs = { released: releases[0].program, current: drydock };
export type Build = keyof typeof programs;

const outputCharsMax = 4000;

/** A temporary directory in which either build runs commands and daemons. */
export class Workspace {
  readonly directory = mkdtempSync(join(tmpdir(), 'drydock-upgrade-'));
  readonly #daemons = new Map<string, { child: ChildProcess; output: string }>();
  readonly #programs: typeof programs;

  constructor(release = releases[0]) {
    this.#programs = { ...programs, released: release.program };
  }

  /** Runs a command and returns its standard output. Throws if it fails. */
  async run(build: Build, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await runCommand(
      process.execPath,
      [this.#programs[build], ...args],
      this.directory,
    );
    if (code !== 0)
      throw new Error(`${build} drydock ${args.join(' ')} exited with ${code}:\n${stderr}${stdout}`);
    return stdout;
  }

  /** Starts a long-running command under `name`. */
  start(name: string, build: Build, ...args: string[]): void {
    const child = spawn(process.execPath, [this.#programs[build], ...args], { cwd: this.directory });
    const daemon = { child, output: '' };
    for (const stream of [child.stdout, child.stderr]) {
      stream.on(
        'data',
        (chunk: Buffer) => (daemon.output = (daemon.output + chunk.toString()).slice(-outputCharsMax)),
      );
    }
    this.#daemons.set(name, daemon);
  }

  /** Stops a daemon and returns its exit code. Throws if it has already exited. */
  async stop(name: string): Promise<number | null> {
    const { child, output } = this.#daemons.get(name)!;
    if (!isRunning(child)) throw new Error(`${name} exited unexpectedly:\n${output}`);
    child.kill('SIGTERM');
    const [code] = await once(child, 'exit');
    return code;
  }

  /** Prints the end of each daemon's output, to explain a failure. */
  printLogs(): void {
    for (const [name, { output }] of this.#daemons) console.error(`--- ${name}\n${output}`);
  }

  async close(): Promise<void> {
    const running = [...this.#daemons.values()].map(({ child }) => child).filter(isRunning);
    await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function isRunning(child: ChildProcess): boolean {
  return child.exitCode === null && child.signalCode === null;
}
