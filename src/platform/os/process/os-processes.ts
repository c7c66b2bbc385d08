import { spawn } from 'node:child_process';
import type { ChildProcessByStdio } from 'node:child_process';
import { statSync } from 'node:fs';
import { constants } from 'node:os';
import type { Readable, Writable } from 'node:stream';

import { must } from '../../../base/assert.ts';

import { ProcessError } from '../../errors.ts';
import type {
  ChildProcess,
  ExitStatus,
  DetachedProcess,
  LaunchSpec,
  Processes,
  ProcessPipes,
  ProcessSpec,
  ProcessUsage,
  Signal,
} from '../../processes.ts';
import { exposedSockets } from './exposed-sockets.ts';
import { currentBootId, findLaunched, launch } from './launcher.ts';
import { findListenerOwner } from './listener-owner.ts';
import { isProcessAlive, readGroupUsage, readProcessStat } from './process-stat.ts';
import { signalGroup } from './signal-group.ts';
import { messageOf, trySpawn, systemCode } from '../system-errors.ts';

/** How long to wait for output after a program exits. A grandchild may hold the pipe open forever. */
const outputGraceMillis = 500;

/** Runs child processes on this host, each as the leader of its own process group. */
export class OsProcesses implements Processes {
  readonly bootId = currentBootId();
  readonly findListenerOwner = findListenerOwner;
  readonly exposedSockets = exposedSockets;

  signalProcess(pid: number, signal: string): void {
    try {
      // 0 and negative numbers would select whole groups.
      if (pid > 0) process.kill(pid, /^\d+$/.test(signal) ? Number(signal) : `SIG${signal}`);
    } catch (error) {
      // An image can name any stop signal. Its container is killed after the grace period.
      if (['ESRCH', 'EINVAL', 'ERR_UNKNOWN_SIGNAL'].includes(systemCode(error))) return;
      const message = `cannot send the signal ${signal} to process ${pid}: ${messageOf(error)}`;
      throw new ProcessError('EOTHER', message, { cause: error });
    }
  }

  async spawn(spec: ProcessSpec): Promise<ChildProcess> {
    const [program, ...programArguments] = spec.command;
    requireDirectory(spec.workingDirectory, program);
    const child = trySpawn(program, () =>
      spawn(program, programArguments, {
        cwd: spec.workingDirectory,
        env: spec.environment,
        // Start a new session and process group, so that a signal to -pid also reaches descendants.
        detached: true,
        stdio: [spec.interactive === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
      }),
    ) as ChildProcessByStdio<Writable | null, Readable, Readable>;
    const pipes = spec.interactive && pipesOf(child, spec.interactive.drained);
    child.stdout.on('data', (bytes: Buffer) => spec.output('stdout', new Uint8Array(bytes)));
    child.stderr.on('data', (bytes: Buffer) => spec.output('stderr', new Uint8Array(bytes)));
    const exited = exitOf(child);
    await new Promise<void>((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', (error) => reject(spawnError(error, spec)));
    });
    const pid = must(child.pid);
    const startId = readProcessStat(pid)?.startId ?? '';
    return {
      pid,
      startId,
      exited,
      ...(pipes !== undefined && { pipes }),
      signal: (signal) => {
        if (child.exitCode === null && child.signalCode === null) signalGroup(pid, signal);
      },
    };
  }

  isAlive(pid: number, startId: string): Promise<boolean> {
    return Promise.resolve(isProcessAlive(pid, startId));
  }

  async signal(pid: number, startId: string, signal: Signal): Promise<void> {
    if (await this.isAlive(pid, startId)) signalGroup(pid, signal);
  }

  usage(pids: readonly number[]): Promise<ReadonlyMap<number, ProcessUsage>> {
    return readGroupUsage(pids);
  }

  launch(spec: LaunchSpec): Promise<DetachedProcess> {
    return launch(spec);
  }

  find(directory: string): Promise<DetachedProcess | undefined> {
    return findLaunched(directory);
  }
}

function pipesOf(
  { stdin, stdout, stderr }: ChildProcessByStdio<Writable | null, Readable, Readable>,
  drained: () => void,
): ProcessPipes {
  const input = must(stdin);
  input.on('drain', drained);
  // On EPIPE the program has closed its input, so discard further writes.
  input.on('error', () => drained());
  return {
    write: (bytes) => !input.writable || input.write(bytes),
    end: () => void input.end(),
    pause: () => [stdout, stderr].forEach((output) => output.pause()),
    resume: () => [stdout, stderr].forEach((output) => output.resume()),
  };
}

/**
 * Checks that the working directory exists, because spawn reports ENOENT for both a missing directory and a
 * missing program.
 */
function requireDirectory(directory: string, program: string): void {
  try {
    if (statSync(directory).isDirectory()) return;
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw spawnFailure(error, program);
  }
  throw new ProcessError('ENOENT', `cannot start ${program}: working directory ${directory} does not exist`);
}

function spawnError(error: unknown, spec: ProcessSpec): ProcessError {
  const [program] = spec.command;
  const path = spec.environment['PATH'] ?? '';
  if (systemCode(error) === 'ENOENT') {
    const where = program.includes('/') ? '' : ` on PATH ${JSON.stringify(path)}`;
    return new ProcessError('ENOENT', `cannot start ${program}: no such program${where}`, { cause: error });
  }
  return spawnFailure(error, program);
}

function spawnFailure(error: unknown, program: string): ProcessError {
  if (systemCode(error) === 'EACCES') {
    return new ProcessError('EACCES', `cannot start ${program}: it is not executable`, { cause: error });
  }
  if (systemCode(error) === 'EAGAIN')
    return new ProcessError('EAGAIN', `cannot start ${program}: the host has no free PIDs`, { cause: error });
  return new ProcessError('EOTHER', `cannot start ${program}: ${messageOf(error)}`, { cause: error });
}

function exitOf(child: ChildProcessByStdio<Writable | null, Readable, Readable>): Promise<ExitStatus> {
  return new Promise((resolve) => {
    child.once('exit', () => {
      const outputs = [child.stdout, child.stderr];
      let grace: NodeJS.Timeout | undefined;
      // Suspend the grace period while the reader is paused, because the pipes still hold the program's own
      // output.
      const wait = (): void => {
        clearTimeout(grace);
        const open = outputs.filter((output) => !output.destroyed);
        if (open.length === 0 || open.some((output) => output.isPaused())) return;
        grace = setTimeout(() => open.forEach((output) => output.destroy()), outputGraceMillis);
      };
      for (const output of outputs) output.on('pause', wait).on('resume', wait);
      wait();
      child.once('close', () => clearTimeout(grace));
    });
    child.once('close', (code, signal) => {
      if (signal === null) resolve({ exitCode: code ?? 0 });
      else resolve({ exitCode: 128 + constants.signals[signal], signal });
    });
  });
}
