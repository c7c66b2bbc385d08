import { must } from '../base/assert.ts';
import { cmd, joinLines } from './command-text.ts';
import type { CommandText } from './command-text.ts';
import { isIpv6, parseIpPrefix } from './command-values.ts';
import type { IpAddress, IpPrefix } from './command-values.ts';

/** The nftables keywords of one address family. */
export interface NftFamily {
  /** `ip` or `ip6`. */
  readonly table: CommandText;
  /** The data type of an address. */
  readonly address: CommandText;
  readonly loopback: IpPrefix;
}

export const nftFamilies: readonly NftFamily[] = [
  { table: cmd`ip`, address: cmd`ipv4_addr`, loopback: must(parseIpPrefix('127.0.0.0/8')) },
  { table: cmd`ip6`, address: cmd`ipv6_addr`, loopback: must(parseIpPrefix('::1/128')) },
];

export function familyOf(address: IpAddress | IpPrefix): NftFamily {
  return nftFamilies[isIpv6(address) ? 1 : 0]!;
}

/** Deletes a table in both families. It is added first, because deleting a missing table is an error. */
export function deleteTableScript(name: CommandText): CommandText {
  return joinLines(
    nftFamilies.flatMap(({ table }) => [cmd`add table ${table} ${name}`, cmd`delete table ${table} ${name}`]),
  );
}
