/**
 * Records the processes and cgroups of a running local cluster, so that a later command can remove them if
 * the supervisor was killed. Only the holder of the cluster's lock uses this.
 *
 * Invariants:
 * - A recorded process is killed only if its PID, its start and the boot all match.
 * - The file is replaced atomically and removed last, so an interrupted `remove` can be repeated.
 */

import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { isProcessAlive, readProcessStat } from '../../platform/os/process/process-stat.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { signalIfRunning } from '../managed-process.ts';
import { removeCgroups } from '../namespaces/cgroups.ts';

export const leftoversFile = 'running';

/** The kernel needs time to remove the namespaces and mounts of a killed host. */
const exitMillisMax = 30_000;
/** Node reports only the exits of its own children, so others are polled. */
const pollMillis = 20;

export interface ProcessIdentity {
  readonly pid: number;
  /** Distinguishes the process from a later one with its PID. */
  readonly startId: string;
}

interface Recorded {
  /** Keyed by the name of a host. */
  readonly processes: Record<string, ProcessIdentity>;
  cgroups: readonly string[];
}

export class Leftovers {
  readonly #path: string;
  readonly #recorded: Recorded = { processes: {}, cgroups: [] };

  constructor(dataDirectory: string) {
    this.#path = join(dataDirectory, leftoversFile);
  }

  recordProcess(host: string, pid: number): void {
    const identity = identify(pid);
    if (identity !== undefined) this.#recorded.processes[host] = identity;
    this.#save();
  }

  recordCgroups(directories: readonly string[]): void {
    this.#recorded.cgroups = directories;
    this.#save();
  }

  /** Kills the recorded processes, and removes the recorded cgroups. Reports whether there was a record. */
  async remove(): Promise<boolean> {
    const text = readTextIfExists(this.#path);
    if (text === undefined) return false;
    // A reboot has removed everything, and may have left the file incomplete because it is not synced.
    if (text.startsWith(bootLine())) {
      const { processes, cgroups } = JSON.parse(text.slice(bootLine().length)) as Recorded;
      await Promise.all(
        Object.values(processes).map((each) => signalAndWait(each, 'SIGKILL', exitMillisMax)),
      );
      await removeCgroups(cgroups);
    }
    rmSync(this.#path);
    return true;
  }

  #save(): void {
    writeFileSync(`${this.#path}.tmp`, `${bootLine()}${JSON.stringify(this.#recorded)}\n`, { mode: 0o600 });
    renameSync(`${this.#path}.tmp`, this.#path);
  }
}

function bootLine(): string {
  return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
}

/** Returns undefined if the process has exited. */
export function identify(pid: number): ProcessIdentity | undefined {
  const startId = readProcessStat(pid)?.startId;
  return startId === undefined ? undefined : { pid, startId };
}

/** Signals a process that is not a child of this one, and reports whether it exited in time. */
export async function signalAndWait(
  { pid, startId }: ProcessIdentity,
  signal: NodeJS.Signals,
  millisMax: number,
): Promise<boolean> {
  if (isProcessAlive(pid, startId)) signalIfRunning(pid, signal);
  const until = performance.now() + millisMax;
  while (isProcessAlive(pid, startId)) {
    if (performance.now() > until) return false;
    await sleep(pollMillis);
  }
  return true;
}
