/** Reads the kernel's IPv4 neighbors, routes and connections from /proc, which is much cheaper than starting `ip`. */

import { readFileSync } from 'node:fs';
import { endianness } from 'node:os';

import {
  parseIpAddress,
  parseIpPrefix,
  parseMacAddress,
  parseName,
  type IpAddress,
  type IpPrefix,
  type MacAddress,
  type Name,
} from '../../../linux/command-values.ts';
import type { Address } from '../../../platform/network.ts';

/** ATF_COM and ATF_PERM. */
const [completeFlag, permanentFlag] = [0x2, 0x4];

export interface Neighbor {
  readonly address: string;
  readonly device: string;
  readonly mac: MacAddress;
  readonly isPermanent: boolean;
}

export interface Route {
  readonly device: Name;
  readonly prefix: IpPrefix;
  readonly gateway: IpAddress | undefined;
}

/** Returns the neighbors whose hardware addresses are known. */
export function readNeighbors(): readonly Neighbor[] {
  return readRows('/proc/net/arp').flatMap(([address = '', , flags, text, , device = '']) => {
    const mac = parseMacAddress(text);
    if (mac === undefined || (Number(flags) & completeFlag) === 0) return [];
    return [{ address, device, mac, isPermanent: (Number(flags) & permanentFlag) !== 0 }];
  });
}

/** Returns the default routes and those without a gateway. A link without a carrier keeps its routes. */
export function readRoutes(): readonly Route[] {
  return readRows('/proc/net/route').flatMap(([name, destination = '', via = '', , , , , mask = '']) => {
    const [isDirect, isDefault] = [via, mask].map((hex) => /^0+$/.test(hex));
    if (isDirect === isDefault) return [];
    const bits = Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length;
    const [device, prefix] = [parseName(name), parseIpPrefix(`${addressOf(destination)}/${bits}`)];
    if (device === undefined || prefix === undefined) return [];
    return [{ device, prefix, gateway: isDirect ? undefined : parseIpAddress(addressOf(via)) }];
  });
}

/** Returns the bytes that a TCP connection has yet to deliver, or undefined if there is no such connection. */
export function readUnacknowledgedBytes(localPort: number, remote: Address): number | undefined {
  const portOf = (text = ''): number => Number.parseInt(text.slice(9), 16);
  const row = readRows('/proc/net/tcp').find(
    ([, from, to = '']) =>
      portOf(from) === localPort && portOf(to) === remote.port && addressOf(to.slice(0, 8)) === remote.host,
  );
  return row && Number.parseInt(row[4] ?? '', 16);
}

function addressOf(hex: string): string {
  const bytes = [...Buffer.from(hex, 'hex')];
  return (endianness() === 'LE' ? bytes.toReversed() : bytes).join('.');
}

function readRows(path: string): readonly (readonly string[])[] {
  const [, ...rows] = readFileSync(path, 'latin1').trim().split('\n');
  return rows.map((row) => row.trim().split(/\s+/));
}
