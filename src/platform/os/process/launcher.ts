import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, existsSync, readFileSync, statSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';

import { ProcessError } from '../../errors.ts';
import type { DetachedProcess, LaunchSpec } from '../../processes.ts';
import { DirectoryWatch, OsDetachedProcess } from './detached-process.ts';
import { underGate } from './listener-gate.ts';
import { isProcessAlive } from './process-stat.ts';
import { shimScript, stageScript, takeOverScript } from './shim.ts';
import { diskError, trySpawn, systemCode } from '../system-errors.ts';

/** The shim's PATH if this process has none. */
const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** How long to wait for a shim to fill in `report` after creating it. */
const claimMillisMax = 1000;
const claimPollMillis = 5;

type Command = LaunchSpec['command'];
/** Runs the script of `spawnScript`. */
const evaluate: Command = ['sh', '-c', 'eval "$DRYDOCK_SHIM"', 'drydock-shim'];

/** The contents of the shim's `report` file. */
interface Report {
  readonly pid: number;
  readonly bootId: string;
  readonly startId: string;
  /** The result of the sandbox setup: `ready`, or `failed` followed by the reason. */
  readonly outcome?: string;
}

/** Starts a program under its own shim (see shim.ts). */
export async function launch(spec: LaunchSpec): Promise<DetachedProcess> {
  const { directory, command, prepares = false } = spec;
  requireProgram(spec);
  const reported = Promise.withResolvers<Report | undefined>();
  const check = async (hasEnded: boolean): Promise<void> => {
    const report = await readReport(directory);
    if (hasEnded || (report !== undefined && (!prepares || report.outcome !== undefined))) {
      reported.resolve(report);
    }
  };
  const watch = new DirectoryWatch(directory, (name) => {
    if (name === undefined || name === 'report') void check(false);
  });
  try {
    const shim = trySpawn(command[0], () => startShim(spec, prepares));
    shim.once('error', (error) => {
      reported.reject(new ProcessError('EOTHER', `cannot start sh: ${error.message}`, { cause: error }));
    });
    shim.once('exit', () => void check(true));
    const report = await reported.promise;
    if (report === undefined || (prepares && report.outcome !== 'ready')) {
      const reason = report?.outcome?.replace(/^failed /, '') ?? (await readShimError(directory));
      // A command that sets up a sandbox is not the program that the caller's user knows.
      throw new ProcessError('EOTHER', prepares ? reason : `cannot start ${command[0]}: ${reason}`);
    }
    return new OsDetachedProcess(directory, report);
  } finally {
    watch.close();
  }
}

/**
 * Returns the program launched in `directory`. If it returns undefined, no program will ever start there (S2
 * in shim.ts).
 */
export async function findLaunched(directory: string): Promise<DetachedProcess | undefined> {
  const path = join(directory, 'report');
  try {
    await (await open(path, 'wx', 0o600)).close();
    return undefined;
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return undefined;
    if (systemCode(error) !== 'EEXIST') throw diskError(error, 'create', path);
  }
  let report = await readReport(directory);
  for (let waited = 0; report === undefined && waited < claimMillisMax; waited += claimPollMillis) {
    await new Promise((done) => setTimeout(done, claimPollMillis));
    report = await readReport(directory);
  }
  if (report === undefined) return undefined;
  if (isRunning(report) && !existsSync(join(directory, 'hold')))
    await once(spawnScript(directory, takeOverScript, evaluate), 'exit');
  return new OsDetachedProcess(
    directory,
    isOfThisBoot(report) ? report : { pid: report.pid, startId: 'of another boot' },
  );
}

/** Reports whether the program launched in `directory` is running. Unlike `findLaunched`, it changes nothing. */
export async function isLaunchedRunning(directory: string): Promise<boolean> {
  const report = await readReport(directory);
  return report !== undefined && isRunning(report);
}

function isRunning(report: Report): boolean {
  return isOfThisBoot(report) && isProcessAlive(report.pid, report.startId);
}

/** PIDs and start times are meaningful only within one boot. */
function isOfThisBoot({ bootId }: Report): boolean {
  return bootId === (currentBootId() ?? '');
}

function startShim(spec: LaunchSpec, prepares: boolean) {
  const { directory, command, environment, workingDirectory, exposedPorts, hasInput = false } = spec;
  const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  const place = [workingDirectory, String(variables.length), String(prepares)];
  const plain: Command = [...evaluate, ...place, ...command];
  const shim = spawnScript(directory, shimScript, exposedPorts ? underGate(plain, exposedPorts) : plain, {
    DRYDOCK_STAGE: stageScript,
    ...(hasInput && { DRYDOCK_INPUT: 'yes' }),
    ...Object.fromEntries(variables.map((variable, i) => [`DRYDOCK_${i}`, variable])),
  });
  // Do not wait for the shim, which may outlive this process.
  shim.unref();
  return shim;
}

function spawnScript(directory: string, script: string, [program, ...args]: Command, variables = {}) {
  return spawn(program, args, {
    cwd: directory,
    env: { PATH: process.env['PATH'] ?? defaultPath, DRYDOCK_SHIM: script, ...variables },
    detached: true,
    stdio: 'ignore',
  });
}

/**
 * Checks that the program can be run, because the shell would only report exit code 127. Like spawning, which
 * looks up the same kind of paths, it is synchronous.
 */
function requireProgram({ command, environment, workingDirectory }: LaunchSpec): void {
  const [program] = command;
  const path = environment['PATH'] ?? '';
  try {
    if (!statSync(workingDirectory).isDirectory()) throw new Error('not a directory');
  } catch (error) {
    const message = `cannot start ${program}: working directory ${workingDirectory} does not exist`;
    throw new ProcessError('ENOENT', message, { cause: error });
  }
  const candidates = program.includes('/')
    ? [resolve(workingDirectory, program)]
    : path.split(delimiter).map((directory) => resolve(workingDirectory, directory, program));
  let exists = false;
  for (const place of candidates) {
    try {
      accessSync(place, constants.X_OK);
      return;
    } catch (error) {
      exists ||= systemCode(error) === 'EACCES';
    }
  }
  if (exists) throw new ProcessError('EACCES', `cannot start ${program}: it is not executable`);
  const where = program.includes('/') ? '' : ` on PATH ${JSON.stringify(path)}`;
  throw new ProcessError('ENOENT', `cannot start ${program}: no such program${where}`);
}

async function readReport(directory: string): Promise<Report | undefined> {
  let text: string;
  try {
    text = await readFile(join(directory, 'report'), 'latin1');
  } catch {
    return undefined;
  }
  const [identity, outcome, rest] = text.split('\n');
  // A line without a newline is still being written.
  if (identity === undefined || outcome === undefined) return undefined;
  const [pid, bootId = ''] = identity.split(' ', 2);
  // Parse the proc(5) fields after the program name, which may contain any character.
  const startId = identity.slice(identity.lastIndexOf(')') + 2).split(' ')[19] ?? '';
  return { pid: Number(pid), bootId, startId, ...(rest !== undefined && { outcome }) };
}

export function currentBootId(): string | undefined {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
  } catch {
    return undefined;
  }
}

async function readShimError(directory: string): Promise<string> {
  const text = await readFile(join(directory, 'shim.log'), 'utf8').catch(() => '');
  return text.trim() === '' ? 'the shim exited' : text.trim();
}
