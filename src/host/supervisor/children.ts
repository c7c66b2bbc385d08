import { closeSync, existsSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { nodeCommand } from '../../platform/os/process/signals.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { ManagedProcess } from '../managed-process.ts';
import { scriptPath } from '../program.ts';
import { heldVariable } from '../data-directory.ts';

/**
 * Time that a process has to exit after SIGTERM before it is killed. The agents and then the servers get it,
 * within the minute that the supervisor has for its own shutdown.
 */
export const stopMillisMax = 8000;

/** These are killed however this process exits, including after a bug or a second Ctrl-C. */
const running = new Set<Child>();
process.once('exit', () => running.forEach((child) => child.kill()));

export interface Child extends ManagedProcess, Log {
  readonly name: string;
}

interface Log {
  readonly logFile: string;
  /** Offset in `logFile` at which this process's output starts. Restarts append to the same file. */
  readonly logStart: number;
}

interface StartOptions {
  /** A program other than drydock. */
  readonly command?: string;
  /** Added to this process's environment. An undefined value removes the variable. */
  readonly environment?: NodeJS.ProcessEnv;
  /** Gives it a standard input, at whose end an agent first calls the servers. */
  readonly isHeld?: boolean;
  /** The words that make the program run on a host in namespaces. */
  readonly prefix?: readonly string[];
  /** Whether the program gets Node's IPC channel to this process. */
  readonly hasChannel?: boolean;
}

/** The child processes of one command, such as `drydock up`. Each writes to its own log file. */
export class Children {
  readonly all: Child[] = [];
  readonly #logDirectory: string;

  constructor(logDirectory: string) {
    this.#logDirectory = logDirectory;
    makeDirectory(logDirectory);
  }

  /** Returns the process that was last started with this name. */
  find(name: string): Child | undefined {
    return this.all.find((child) => child.name === name);
  }

  /** Spawns `drydock ...args`, or else `command` with these arguments. It replaces an exited child of that name. */
  start(name: string, args: readonly string[], options: StartOptions = {}): Child {
    const { command, environment, prefix, isHeld = false, hasChannel = false } = options;
    const logFile = join(this.#logDirectory, `${name}.log`);
    const log = openSync(logFile, 'a', 0o600);
    const logStart = fstatSync(log).size;
    const words = command === undefined ? [...nodeCommand, scriptPath('drydock')] : [command];
    // Use a separate process group, so that Ctrl-C reaches only `up`, which then stops the children in order.
    const childProcess = new ManagedProcess([...(prefix ?? []), ...words, ...args], {
      stdio: [isHeld ? 'pipe' : 'ignore', log, log, ...(hasChannel ? ['ipc' as const] : [])],
      detached: true,
      // A foreign program may be a wrapper script.
      ownsGroup: command !== undefined,
      forks: prefix !== undefined,
      env: { ...process.env, NO_COLOR: '1', ...environment, ...(isHeld && { [heldVariable]: '1' }) },
    });
    closeSync(log);
    const child = Object.assign(childProcess, { name, logFile, logStart });
    running.add(child);
    void child.exited.then(() => running.delete(child));
    const previous = this.all.findIndex((each) => each.name === name && each.exitStatus !== undefined);
    if (previous < 0) this.all.push(child);
    else this.all[previous] = child;
    return child;
  }

  /**
   * Sends SIGTERM to the agents and then to the servers, and kills any process that does not exit in time.
   */
  async stopAll(): Promise<void> {
    const stop = (child: Child): Promise<void> => child.stop(stopMillisMax);
    // Stop the agents first, so that the API servers are still up to record that their pods have stopped.
    await Promise.all(this.all.filter((child) => child.name.startsWith('agent')).map(stop));
    await Promise.all(this.all.filter((child) => !child.name.startsWith('agent')).map(stop));
  }
}

/**
 * Returns the fatal error that a child printed, or undefined if it crashed or was killed. Background tasks
 * may still log after the error, so it need not be the last line.
 */
export function fatalErrorOf(child: Log): string | undefined {
  const prefix = 'drydock: ';
  return logOf(child)
    .findLast((line) => line.startsWith(prefix))
    ?.slice(prefix.length);
}

/** Returns the last lines of a child's log, for an error message. */
export function tailOf(child: Log, lines = 8): string {
  return logOf(child).slice(-lines).join('\n');
}

function logOf({ logFile, logStart }: Log): readonly string[] {
  if (!existsSync(logFile)) return [];
  return readFileSync(logFile).subarray(logStart).toString().trimEnd().split('\n');
}
