/**
 * The types of the values that may reach `ip`, `nft` and `conntrack`, and their parsers.
 *
 * These programs read commands from text, and the values come from API objects that other hosts and users
 * write. Each parser returns undefined for an invalid value. Addresses are rebuilt from their bytes, so no
 * character of the input reaches a command.
 */

import type { Brand } from '../base/brand.ts';
import { formatIp, isMapped, isSmallerCidr, maskedIp, parseCidr, parseIp } from '../base/ip.ts';

/** An IPv4 or IPv6 address in canonical form. */
export type IpAddress = Brand<string, 'IpAddress'>;
/** A CIDR in canonical form, without host bits. */
export type IpPrefix = Brand<string, 'IpPrefix'>;
/** A port from 1 to 65535. */
export type Port = Brand<number, 'Port'>;
/** One word of letters, digits, `_`, `.` and `-`: the name of an interface, a namespace or an API object. */
export type Name = Brand<string, 'Name'>;
/** An absolute path whose segments are names. */
export type AbsolutePath = Brand<string, 'AbsolutePath'>;
export type MacAddress = Brand<string, 'MacAddress'>;
export type Protocol = 'TCP' | 'UDP' | 'SCTP';

export function parseIpAddress(text: unknown): IpAddress | undefined {
  const ip = typeof text === 'string' ? parseIp(text) : undefined;
  return ip === undefined ? undefined : (formatIp(ip) as IpAddress);
}

/** Clears host bits, as nftables does. Rejects IPv4-mapped prefixes, whose family is ambiguous. */
export function parseIpPrefix(text: unknown): IpPrefix | undefined {
  const cidr = typeof text === 'string' ? parseCidr(text) : undefined;
  if (cidr === undefined || isMapped(cidr.ip)) return undefined;
  return `${formatIp(maskedIp(cidr))}/${cidr.bits}` as IpPrefix;
}

export function parsePort(value: unknown): Port | undefined {
  const isPort = typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= 65_535;
  return isPort ? (value as Port) : undefined;
}

export function parseProtocol(text: unknown): Protocol | undefined {
  return text === 'TCP' || text === 'UDP' || text === 'SCTP' ? text : undefined;
}

/** The first character is neither `-` nor `.`, so a name cannot be read as an option or as `..`. */
export function parseName(text: unknown): Name | undefined {
  return typeof text === 'string' && /^\w[\w.-]{0,252}$/.test(text) ? (text as Name) : undefined;
}

export function parseAbsolutePath(text: unknown): AbsolutePath | undefined {
  return typeof text === 'string' && /^(\/[\w.-]+)+$/.test(text) ? (text as AbsolutePath) : undefined;
}

export function parseMacAddress(text: unknown): MacAddress | undefined {
  return typeof text === 'string' && /^[\da-f]{2}(:[\da-f]{2}){5}$/.test(text)
    ? (text as MacAddress)
    : undefined;
}

export function isIpv6(address: IpAddress | IpPrefix): boolean {
  return address.includes(':');
}

/** The prefix that holds only `address`. */
export function hostPrefixOf(address: IpAddress): IpPrefix {
  return `${address}/${isIpv6(address) ? 128 : 32}` as IpPrefix;
}

/** Reports whether every address of `inner` is in `outer`. */
export function prefixContains(outer: IpPrefix, inner: IpPrefix): boolean {
  return outer === inner || isSmallerCidr(parseCidr(inner)!, parseCidr(outer)!);
}

/**
 * Drops duplicates and prefixes inside another, because nftables rejects a set with overlapping intervals.
 */
export function outermostPrefixes(prefixes: readonly IpPrefix[]): readonly IpPrefix[] {
  const parsed = [...new Set(prefixes)].map((prefix) => ({ prefix, cidr: parseCidr(prefix)! }));
  return parsed
    .filter(({ cidr }) => !parsed.some((other) => isSmallerCidr(cidr, other.cidr)))
    .map(({ prefix }) => prefix);
}
