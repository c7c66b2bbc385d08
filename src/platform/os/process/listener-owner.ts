/** Finds out from /proc which processes hold the TCP socket that accepts connections to an address. */

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { endianness } from 'node:os';

import type { Address } from '../../network.ts';
import type { ListenerOwner, ProcessFamily } from '../../processes.ts';
import { readProcessStat, type ProcessStat } from './process-stat.ts';

const listenState = '0A';

export async function findListenerOwner(address: Address, family: ProcessFamily): Promise<ListenerOwner> {
  const sockets = await findListeningSockets(address);
  if (sockets.length === 0) return 'none';
  const stats = new Map<number, ProcessStat>();
  for (const pid of readdirSync('/proc').map(Number)) {
    const stat = Number.isInteger(pid) ? readProcessStat(pid) : undefined;
    if (stat !== undefined && stat.state !== 'Z') stats.set(pid, stat);
  }
  const isRelated = (pid: number): boolean => {
    // The processes were not read at one instant, so a reused PID can close a cycle.
    for (let at = pid, left = stats.size; left > 0 && stats.has(at); at = stats.get(at)!.parent, left--)
      if (family.leaders.includes(at) || family.leaders.includes(stats.get(at)!.group)) return true;
    return false;
  };
  const pids = [...stats.keys()];
  const held = pids.filter(isRelated).map(socketsOf);
  const holdsAll = (): boolean => sockets.every((socket) => held.some((own) => own?.includes(socket)));
  if (holdsAll()) return 'family';
  const others = pids.filter((pid) => !isRelated(pid));
  held.push(...others.filter((pid) => hasVariable(pid, family.variable)).map((pid) => socketsOf(pid) ?? []));
  if (holdsAll()) return 'family';
  // The descriptors of a process that is not dumpable are hidden even from its own user.
  const mayBeHidden =
    held.includes(undefined) &&
    (await findListeningSockets(address, process.geteuid?.())).length === sockets.length &&
    !others.some((pid) => socketsOf(pid)?.some((socket) => sockets.includes(socket)));
  if (mayBeHidden) return 'family';
  // The socket's process may have exited during the search.
  return (await findListeningSockets(address)).length === 0 ? 'none' : 'other';
}

/**
 * Returns the sockets between which the kernel chooses, as the targets of their links in /proc/PID/fd. It prefers the
 * exact address to a wildcard, and IPv4 to IPv6. With `uid`, it returns only the sockets of that user.
 */
async function findListeningSockets({ host, port }: Address, uid?: number): Promise<readonly string[]> {
  // A kernel without IPv6 lacks the second table.
  const tables = await Promise.all([
    readFile('/proc/net/tcp', 'latin1'),
    readFile('/proc/net/tcp6', 'latin1').catch(() => ''),
  ]);
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const rows = tables
    .flatMap((table) => table.split('\n'))
    .filter((line) => line.includes(`${suffix} `))
    .map((line) => line.trim().split(/\s+/))
    .filter(([, , , state]) => state === listenState);
  const bytes = isIPv4(host) ? host.split('.').map(Number) : [];
  const mapped = [...Array.from({ length: 10 }, () => 0), 255, 255, ...bytes];
  const preferred = [
    ...(bytes.length === 0 ? [] : [bytes, mapped].map(toKernelHex)),
    '0'.repeat(8),
    '0'.repeat(32),
  ];
  const chosen = preferred
    .map((hex) => rows.filter(([, local]) => local === hex + suffix))
    .find((found) => found.length > 0);
  return (chosen ?? [])
    .filter((row) => uid === undefined || Number(row[7]) === uid)
    .map((row) => `socket:[${row[9]}]`);
}

/** The kernel prints an address as 32-bit words in the host's byte order. */
function toKernelHex(bytes: readonly number[]): string {
  const buffer = Buffer.from(bytes);
  return (endianness() === 'LE' ? buffer.swap32() : buffer).toString('hex').toUpperCase();
}

/** Returns the targets of a process's descriptors, or undefined if this process may not read them. */
function socketsOf(pid: number): readonly string[] | undefined {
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

function hasVariable(pid: number, variable: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0').includes(variable);
  } catch {
    // The process has exited, or belongs to another user.
    return false;
  }
}
