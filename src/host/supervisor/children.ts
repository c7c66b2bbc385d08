import { spawn } from 'node:child_process';
import { closeSync, existsSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { signalGroup } from '../../platform/os/process/signal-group.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { scriptPath } from '../program.ts';

/** Time that a process has to exit after SIGTERM before it is killed. */
const stopMillisMax = 8000;

/** The functions that kill the children that are still running. */
const killsAtExit = new Set<() => void>();
process.once('exit', () => killsAtExit.forEach((kill) => kill()));

export interface Child {
  readonly name: string;
  readonly pid: number;
  readonly logFile: string;
  /** Offset in `logFile` at which this process's output starts. Restarts append to the same file. */
  readonly logStart: number;
  /** How the process exited, such as "exit code 1" or "SIGKILL". Undefined while it runs. */
  exitStatus: string | undefined;
  readonly exited: Promise<string>;
}

/** A program other than drydock. */
interface ForeignProgram {
  readonly command: string;
  /** Added to this process's environment. */
  readonly environment: Readonly<Record<string, string>>;
}

/** The child processes of one command, such as `drydock up`. Each writes to its own log file. */
export class Children {
  readonly all: Child[] = [];
  readonly #kills = new Map<Child, (signal: NodeJS.Signals) => void>();
  readonly #logDirectory: string;

  constructor(logDirectory: string) {
    this.#logDirectory = logDirectory;
    makeDirectory(logDirectory);
  }

  /** Spawns `drydock ...args`, or else `program` with these arguments, as a child process. */
  start(name: string, args: readonly string[], program?: ForeignProgram): Child {
    const logFile = join(this.#logDirectory, `${name}.log`);
    const log = openSync(logFile, 'a', 0o600);
    const logStart = fstatSync(log).size;
    const words = program === undefined ? [scriptPath('drydock'), ...args] : args;
    // Use a separate process group, so that Ctrl-C reaches only `up`, which then stops the children in order.
    const childProcess = spawn(program?.command ?? process.execPath, words, {
      stdio: ['ignore', log, log],
      detached: true,
      env: { ...process.env, NO_COLOR: '1', ...program?.environment },
    });
    closeSync(log);
    const exited = new Promise<string>((resolve) => {
      childProcess.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`));
      childProcess.once('error', (error) => resolve(error.message));
    });
    const child: Child = {
      name,
      pid: childProcess.pid ?? 0,
      logFile,
      logStart,
      exitStatus: undefined,
      exited,
    };
    // A foreign program may be a wrapper script, so its whole process group receives the signal.
    const kill = (signal: NodeJS.Signals): void =>
      program === undefined ? void childProcess.kill(signal) : signalGroup(child.pid, signal);
    // Kill the child however this process exits, including after a bug or a second Ctrl-C.
    const killNow = (): void => kill('SIGKILL');
    killsAtExit.add(killNow);
    void exited.then((status) => {
      child.exitStatus = status;
      killsAtExit.delete(killNow);
      if (program !== undefined) killNow();
    });
    this.all.push(child);
    this.#kills.set(child, kill);
    return child;
  }

  /**
   * Sends SIGTERM to the agents and then to the servers, and kills any process that does not exit in time.
   */
  async stopAll(): Promise<void> {
    const stop = async (child: Child): Promise<void> => {
      if (child.exitStatus !== undefined) return;
      const kill = this.#kills.get(child)!;
      kill('SIGTERM');
      const timer = setTimeout(() => kill('SIGKILL'), stopMillisMax);
      await child.exited;
      clearTimeout(timer);
    };
    // Stop the agents first, so that the API servers are still up to record that their pods have stopped.
    await Promise.all(this.all.filter((child) => child.name.startsWith('agent')).map(stop));
    await Promise.all(this.all.filter((child) => !child.name.startsWith('agent')).map(stop));
  }
}

/**
 * Returns the fatal error that a child printed, or undefined if it crashed or was killed. Background tasks
 * may still log after the error, so it need not be the last line.
 */
export function fatalErrorOf(child: Child): string | undefined {
  const prefix = 'drydock: ';
  return logOf(child)
    .findLast((line) => line.startsWith(prefix))
    ?.slice(prefix.length);
}

/** Returns the last lines of a child's log, for an error message. */
export function tailOf(child: Child, lines = 8): string {
  return logOf(child).slice(-lines).join('\n');
}

function logOf({ logFile, logStart }: Child): readonly string[] {
  if (!existsSync(logFile)) return [];
  return readFileSync(logFile).subarray(logStart).toString().trimEnd().split('\n');
}
