/** Finds out from /proc which processes hold the TCP socket that accepts connections to an address. */

import { isIPv4 } from 'node:net';

import type { Address } from '../../network.ts';
import type { ListenerOwner, ProcessFamily } from '../../processes.ts';
import { descendsFrom, environmentOf, readLiveProcesses, socketsOf } from './process-family.ts';
import { readSocketTable } from './socket-table.ts';

export async function findListenerOwner(address: Address, family: ProcessFamily): Promise<ListenerOwner> {
  const sockets = await findListeningSockets(address);
  if (sockets.length === 0) return 'none';
  const stats = readLiveProcesses();
  const isRelated = (pid: number): boolean => descendsFrom(family.leaders, pid, stats);
  const pids = [...stats.keys()];
  const held = pids.filter(isRelated).map(socketsOf);
  const holdsAll = (): boolean => sockets.every((socket) => held.some((own) => own?.includes(socket)));
  if (holdsAll()) return 'family';
  const others = pids.filter((pid) => !isRelated(pid));
  held.push(
    ...others
      .filter((pid) => environmentOf(pid).includes(family.variable))
      .map((pid) => socketsOf(pid) ?? []),
  );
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
  const rows = (await readSocketTable('TCP')).filter((row) => row.port === port);
  const bytes = isIPv4(host) ? host.split('.').map(Number) : [];
  const mapped = [...Array.from({ length: 10 }, () => 0), 255, 255, ...bytes];
  const preferred = [
    ...(bytes.length === 0 ? [] : [bytes, mapped].map((each) => Buffer.from(each).toString('hex'))),
    '0'.repeat(8),
    '0'.repeat(32),
  ];
  const chosen = preferred
    .map((hex) => rows.filter(({ address }) => address === hex))
    .find((found) => found.length > 0);
  return (chosen ?? []).filter((row) => uid === undefined || row.uid === uid).map(({ id }) => id);
}
