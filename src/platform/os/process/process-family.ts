/** Reads from /proc which processes belong to a ProcessFamily, and which sockets they hold. */

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

import { readProcessStat, type ProcessStat } from './process-stat.ts';

export function readLiveProcesses(): ReadonlyMap<number, ProcessStat> {
  const stats = new Map<number, ProcessStat>();
  for (const pid of readdirSync('/proc').map(Number)) {
    const stat = Number.isInteger(pid) ? readProcessStat(pid) : undefined;
    if (stat !== undefined && stat.state !== 'Z') stats.set(pid, stat);
  }
  return stats;
}

/** Reports whether the process or an ancestor is one of `leaders`, or is in the group of one. */
export function descendsFrom(
  leaders: readonly number[],
  pid: number,
  stats: ReadonlyMap<number, ProcessStat>,
): boolean {
  // The processes were not read at one instant, so a reused PID can close a cycle.
  for (let at = pid, left = stats.size; left > 0 && stats.has(at); at = stats.get(at)!.parent, left--)
    if (leaders.includes(at) || leaders.includes(stats.get(at)!.group)) return true;
  return false;
}

/** Returns the targets of a process's descriptors, or undefined if this process may not read them. */
export function socketsOf(pid: number): readonly string[] | undefined {
  const targets: string[] = [];
  const isDenied = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'EACCES';
  try {
    for (const name of readdirSync(`/proc/${pid}/fd`)) {
      try {
        targets.push(readlinkSync(`/proc/${pid}/fd/${name}`));
      } catch (error) {
        // Otherwise the descriptor has been closed in the meantime.
        if (isDenied(error)) return undefined;
      }
    }
  } catch (error) {
    // Otherwise the process has exited in the meantime.
    if (isDenied(error)) return undefined;
  }
  return targets;
}

/** Returns the `NAME=VALUE` entries with which a process was started. */
export function environmentOf(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0');
  } catch {
    // The process has exited, or belongs to another user.
    return [];
  }
}
