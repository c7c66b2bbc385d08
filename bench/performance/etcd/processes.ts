import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';

import { ManagedProcess } from '../../../src/host/managed-process.ts';

/**
 * The unit of CPU times in /proc/PID/stat. USER_HZ is 100 on every Linux platform that Node supports
 * (proc(5)).
 */
const millisPerTick = 10;
const logTailBytes = 4_000;
const stopMillisMax = 10_000;

/** Returns the CPU time that a process and all its threads have used, in milliseconds. */
export function cpuMillis(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  // The command name in parentheses may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * millisPerTick;
}

/** Returns the resident memory of a process in bytes. `total` includes mapped files. */
export function residentBytes(pid: number): {
  readonly total: number;
  readonly anonymous: number;
  readonly peak: number;
} {
  const text = readFileSync(`/proc/${pid}/status`, 'latin1');
  const field = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(text)?.[1] ?? 0) * 1024;
  return { total: field('VmRSS'), anonymous: field('RssAnon'), peak: field('VmHWM') };
}

export interface RunningProcess extends ManagedProcess {
  /** Returns the tail of the process's standard error. */
  readonly log: () => string;
}

/** Owns the processes and directories of one run, and removes them however the run ends. */
export class Workspace {
  readonly #base: string;
  readonly #children = new Set<ChildProcess>();

  /** Creates the run's directory under `parent`, which selects the disk. */
  constructor(parent: string) {
    mkdirSync(parent, { recursive: true });
    this.#base = mkdtempSync(join(parent, 'etcd-run-'));
    process.once('exit', () => {
      for (const child of this.#children) child.kill('SIGKILL');
      this.removeDirectory(this.#base);
    });
  }

  createDirectory(name: string): string {
    return mkdtempSync(join(this.#base, `${name}-`));
  }

  file(name: string): string {
    return join(this.#base, name);
  }

  removeDirectory(path: string): void {
    // Retry, because a process that was just killed may still complete a write.
    rmSync(path, { recursive: true, force: true, maxRetries: 20, retryDelay: 50 });
  }

  /** Starts a process. `onLog` receives its standard error. */
  start(program: string, args: readonly string[], onLog: (text: string) => void = () => {}): RunningProcess {
    const running = new ManagedProcess([program, ...args], { stdio: ['ignore', 'ignore', 'pipe'] });
    const { child, exited } = running;
    this.#children.add(child);
    let log = '';
    child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      log = (log + text).slice(-logTailBytes);
      onLog(text);
    });
    void exited.then(() => this.#children.delete(child));
    return Object.assign(running, { log: () => log });
  }

  /** Runs a program to completion and returns its standard output. */
  async run(program: string, args: readonly string[]): Promise<string> {
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#children.add(child);
    let output = '';
    let errors = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    const exitStatus = await new Promise<string>((resolve) => {
      child.once('error', (error) => resolve(error.message));
      child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
    this.#children.delete(child);
    if (exitStatus !== 'exit code 0')
      throw new Error(`${program} failed (${exitStatus}): ${errors || output}`);
    return output;
  }

  async stop(running: RunningProcess): Promise<void> {
    await running.stop(stopMillisMax);
  }
}

/** Returns a port that is currently free. */
export function freePort(): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(0, '127.0.0.1', () => {
      const address = server.address();
      const port = address !== null && typeof address === 'object' ? address.port : 0;
      server.close(() => resolve(port));
    });
  });
}
