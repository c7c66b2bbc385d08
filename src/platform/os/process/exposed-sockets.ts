import { readFile } from 'node:fs/promises';

import type { ExposedSocket, ExposedSockets, ProcessFamily, SocketHolder } from '../../processes.ts';
import { canGate } from './listener-gate.ts';
import { descendsFrom, environmentOf, readLiveProcesses, socketsOf } from './process-family.ts';
import { readSocketTable } from './socket-table.ts';

/** Matches 127.0.0.0/8, its mapped form, and ::1. */
const loopbackPattern = /^(?:(?:0{20}ffff)?7f.{6}|0{31}1)$/;

export const exposedSockets: ExposedSockets = { canConfine: canGate, list, findHolders };

async function list(): Promise<readonly ExposedSocket[]> {
  const [tcp, udp, range] = await Promise.all([
    readSocketTable('TCP'),
    readSocketTable('UDP'),
    readFile('/proc/sys/net/ipv4/ip_local_port_range', 'latin1'),
  ]);
  const [first = 0, last = 0] = range.split(/\s+/).map(Number);
  return [
    ...tcp.map((row) => ({ ...row, protocol: 'TCP' as const })),
    ...udp
      .filter(({ port }) => port < first || port > last)
      .map((row) => ({ ...row, protocol: 'UDP' as const })),
  ].filter(({ address }) => !loopbackPattern.test(address));
}

function findHolders<Family extends ProcessFamily>(
  sockets: readonly ExposedSocket[],
  families: readonly Family[],
): readonly SocketHolder<Family>[] {
  const stats = readLiveProcesses();
  return [...stats.keys()].flatMap((pid) => {
    let environment: readonly string[] | undefined;
    const family =
      families.find(({ leaders }) => descendsFrom(leaders, pid, stats)) ??
      families.find(({ variable }) => (environment ??= environmentOf(pid)).includes(variable));
    if (family === undefined) return [];
    const held = new Set(socketsOf(pid));
    return sockets.filter(({ id }) => held.has(id)).map((socket) => ({ family, pid, socket }));
  });
}
