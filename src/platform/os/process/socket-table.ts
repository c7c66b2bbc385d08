import { readFile } from 'node:fs/promises';
import { endianness } from 'node:os';

/** The kernel's states of a listening TCP socket and of a UDP socket without a peer. */
const receivingStates = { TCP: '0A', UDP: '07' };

export interface SocketRow {
  /** The target of the socket's links in /proc/PID/fd. */
  readonly id: string;
  /** The bytes of the local address in network order, as 8 or 32 lower-case hex digits. */
  readonly address: string;
  readonly port: number;
  readonly uid: number;
}

/** Returns the sockets of this network namespace that receive from any peer. */
export async function readSocketTable(protocol: 'TCP' | 'UDP'): Promise<readonly SocketRow[]> {
  const path = `/proc/net/${protocol.toLowerCase()}`;
  // A kernel without IPv6 lacks the second table.
  const tables = await Promise.all([
    readFile(path, 'latin1'),
    readFile(`${path}6`, 'latin1').catch(() => ''),
  ]);
  const state = receivingStates[protocol];
  return tables
    .flatMap((table) => table.split('\n'))
    .filter((line) => line.includes(` ${state} `))
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === state)
    .map((fields) => {
      const [words = '', port = ''] = fields[1]!.split(':');
      // The kernel prints an address as 32-bit words in the host's byte order.
      const bytes = Buffer.from(words, 'hex');
      const address = (endianness() === 'LE' ? bytes.swap32() : bytes).toString('hex');
      return {
        id: `socket:[${fields[9]}]`,
        address,
        port: Number.parseInt(port, 16),
        uid: Number(fields[7]),
      };
    });
}
