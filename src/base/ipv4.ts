import { assert } from './assert.ts';
import { parseStrictIp } from './ip.ts';

/** An IPv4 CIDR, such as `10.96.0.0/16`. */
export interface Cidr {
  /** The first address as an unsigned 32-bit number. */
  readonly base: number;
  /** The number of addresses in the CIDR. */
  readonly size: number;
}

/** Returns the address as an unsigned 32-bit number, or undefined if `text` is not a dotted quad. */
export function parseIpv4(text: string): number | undefined {
  const ip = parseStrictIp(text);
  return ip?.length === 4 ? ip.reduce((value, byte) => value * 256 + byte, 0) : undefined;
}

export function formatIpv4(value: number): string {
  assert(
    Number.isInteger(value) && value >= 0 && value < 2 ** 32,
    'an IPv4 address must be an unsigned 32-bit integer',
  );
  return [value >>> 24, (value >>> 16) & 255, (value >>> 8) & 255, value & 255].join('.');
}

/** Returns undefined if `text` is not a valid IPv4 CIDR or has host bits set. */
export function parseCidr(text: string): Cidr | undefined {
  const match = /^([\d.]+)\/(\d{1,2})$/.exec(text);
  if (match === null) return undefined;
  const base = parseIpv4(match[1]!);
  const prefix = Number(match[2]);
  if (base === undefined || prefix > 32) return undefined;
  const size = 2 ** (32 - prefix);
  return base % size === 0 ? { base, size } : undefined;
}
