import { readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';

import type { ProcessUsage } from '../../processes.ts';

/** Identifies a running process. `startId` is its start time in clock ticks since boot. */
export interface ProcessStat {
  readonly startId: string;
  /** The state from proc(5), such as `R` (running), `S` (sleeping) or `Z` (zombie). */
  readonly state: string;
  /** The PIDs of its parent and of its group's leader. */
  readonly parent: number;
  readonly group: number;
}

/**
 * Reads /proc/PID/stat. Returns undefined if the process or /proc does not exist. It is synchronous, because
 * /proc never waits for a disk, and the thread pool would need five round trips.
 */
export function readProcessStat(pid: number): ProcessStat | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return undefined;
  }
  // Field 2 is the program name in parentheses, and may itself contain spaces and parentheses.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return {
    state: fields[0] ?? '',
    parent: Number(fields[1]),
    group: Number(fields[2]),
    startId: fields[19] ?? '',
  };
}

/**
 * Reports whether the process with this `startId` is still running. If `startId` is empty, only the PID is
 * compared.
 */
export function isProcessAlive(pid: number, startId: string): boolean {
  const stat = readProcessStat(pid);
  if (stat !== undefined) {
    const ended = stat.state === 'Z' || stat.state === 'X';
    return !ended && (startId === '' || stat.startId === startId);
  }
  if (startId !== '') return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Linux reports CPU time to user space in hundredths of a second (USER_HZ). */
const nanosPerTick = 1e7;

/** Returns the resource usage of process groups, keyed by leader PID. The result is empty without /proc. */
export async function readGroupUsage(pids: readonly number[]): Promise<ReadonlyMap<number, ProcessUsage>> {
  const usage = new Map<number, ProcessUsage>();
  const wanted = new Set(pids);
  let names: readonly string[] = [];
  try {
    names = wanted.size === 0 ? [] : await readdir('/proc');
  } catch {
    return usage;
  }
  const statusOf = (pid: string, file: string): Promise<string> => readFile(`/proc/${pid}/${file}`, 'latin1');
  for (const pid of names) {
    if (!/^\d+$/.test(pid)) continue;
    try {
      const text = await statusOf(pid, 'stat');
      const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
      const group = Number(fields[2]);
      const hasEnded = fields[0] === 'Z' || fields[0] === 'X';
      if (hasEnded || !wanted.has(group)) continue;
      // `status` reports kB, regardless of the page size.
      const residentKilobytes = /^VmRSS:\s+(\d+) kB/m.exec(await statusOf(pid, 'status'))?.[1];
      const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
      const before = usage.get(group);
      usage.set(group, {
        cpuNanos: (before?.cpuNanos ?? 0) + ticks * nanosPerTick,
        residentBytes: (before?.residentBytes ?? 0) + Number(residentKilobytes ?? 0) * 1024,
      });
    } catch {
      // The process has exited in the meantime.
    }
  }
  return usage;
}
