import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import type { Readable } from 'node:stream';

import { signalGroup } from '../platform/os/process/signal-group.ts';
import { readTextIfExists } from './files/config-file.ts';

const lineLengthMax = 16 * 1024;

interface ProcessOptions extends Pick<SpawnOptions, 'stdio' | 'env' | 'detached'> {
  /** Signals reach the process's children too, and they are killed when it exits, as in a container. */
  readonly ownsGroup?: boolean;
  /** The program runs as the only child of the command, as with `nsenter --pid`, which passes on no signals. */
  readonly forks?: boolean;
  /** Receives both outputs, which are pipes by default. A line above `lineLengthMax` may arrive in parts. */
  readonly onLine?: (line: string) => void;
}

/** One run of a long-lived child process. */
export class ManagedProcess {
  readonly child: ChildProcess;
  /** Resolves with `exitStatus`, and never rejects. */
  readonly exited: Promise<string>;
  /** "exit code 1", "SIGKILL" or why the program did not start. Undefined while it runs. */
  exitStatus: string | undefined;
  /** Whether `kill` was called, so that the exit is expected. */
  isKilled = false;
  readonly #ownsGroup: boolean;
  readonly #forks: boolean;
  #forkedPid: number | undefined;

  constructor([program, ...args]: readonly string[], options: ProcessOptions) {
    const { ownsGroup = false, forks = false, onLine, ...rest } = options;
    const child = spawn(program!, args, { stdio: ['ignore', 'pipe', 'pipe'], detached: ownsGroup, ...rest });
    this.child = child;
    this.#forks = forks;
    this.#ownsGroup = ownsGroup;
    for (const output of [child.stdout, child.stderr]) if (output && onLine) readLines(output, onLine);
    this.exited = new Promise<string>((resolve) => {
      child.on('exit', (code, signal) => resolve(signal ?? `exit code ${code}`));
      child.on('error', (error) => resolve(error.message));
    }).then((status) => {
      if (ownsGroup) this.signal('SIGKILL');
      return (this.exitStatus = status);
    });
  }

  /** 0 if the program did not start. */
  get pid(): number {
    const { pid = 0 } = this.child;
    if (this.#forks && this.exitStatus === undefined) this.#forkedPid ??= lastChildOf(pid);
    return this.#forkedPid ?? pid;
  }

  /** Does nothing after the exit, because another process may have the PID by then. */
  signal(signal: NodeJS.Signals): void {
    if (this.pid === 0 || this.exitStatus !== undefined) return;
    if (this.#ownsGroup) signalGroup(this.pid, signal);
    else if (this.pid === this.child.pid) this.child.kill(signal);
    else signalIfRunning(this.pid, signal);
  }

  kill(): void {
    this.isKilled = true;
    this.signal('SIGKILL');
  }

  /** Sends SIGTERM, and SIGKILL after `graceMillis`. Resolves when the process has exited. */
  async stop(graceMillis: number): Promise<void> {
    this.signal('SIGTERM');
    const timer = setTimeout(() => this.kill(), graceMillis);
    await this.exited;
    clearTimeout(timer);
  }
}

/** Returns the newest child of a process, or undefined if it has none or has exited. */
export function lastChildOf(pid: number): number | undefined {
  const children = readTextIfExists(`/proc/${pid}/task/${pid}/children`) ?? '';
  return Number(children.trim().split(' ').at(-1)) || undefined;
}

export function signalIfRunning(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function readLines(output: Readable, onLine: (line: string) => void): void {
  let rest = '';
  const flush = (): void => {
    if (rest !== '') onLine(rest);
    rest = '';
  };
  output.setEncoding('utf8').on('end', flush);
  output.on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop()!;
    for (const line of lines) onLine(line);
    if (rest.length > lineLengthMax) flush();
  });
}
