/** Parses and formats IPv4 and IPv6 addresses and CIDRs. */

/** The 4 or 16 bytes of an address. An IPv4-mapped IPv6 address has 16. */
type Ip = readonly number[];

const mapped: Ip = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];

/**
 * Returns undefined for an invalid address. Accepts leading zeros as decimal, because old clients send them.
 */
export function parseIp(text: string): Ip | undefined {
  return text.includes(':') ? parseIpV6(text) : parseIpV4(text);
}

/** Like `parseIp`, but rejects leading zeros in a dotted quad, as Go's `netip.ParseAddr` does. */
export function parseStrictIp(text: string): Ip | undefined {
  const ip = parseIp(text);
  if (ip === undefined || !text.includes('.')) return ip;
  return text.slice(text.lastIndexOf(':') + 1) === ip.slice(-4).join('.') ? ip : undefined;
}

function parseIpV4(text: string): Ip | undefined {
  const match = /^(\d+)\.(\d+)\.(\d+)\.(\d+)$/.exec(text);
  if (match === null) return undefined;
  const bytes = [Number(match[1]), Number(match[2]), Number(match[3]), Number(match[4])];
  return bytes.every((byte) => byte <= 255) ? bytes : undefined;
}

function parseIpV6(text: string): Ip | undefined {
  const halves = text.split('::');
  if (halves.length > 2) return undefined;
  const [head, tail = []] = halves.map((half) => (half === '' ? [] : half.split(':')));
  const last = halves.length === 2 ? tail : head!;
  const embedded = last.at(-1)?.includes('.') === true ? parseIpV4(last.pop()!) : [];
  if (embedded === undefined) return undefined;
  const groups = [...head!, ...tail];
  if (!groups.every((group) => /^[0-9a-fA-F]{1,4}$/.test(group))) return undefined;
  const bytesOf = (list: readonly string[]): number[] =>
    list.flatMap((group) => [Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 0xff]);
  const begin = bytesOf(head!);
  const end = [...bytesOf(tail), ...embedded];
  const missing = 16 - begin.length - end.length;
  if (halves.length === 2 ? missing < 1 : missing !== 0) return undefined;
  return [...begin, ...Array.from({ length: missing }, () => 0), ...end];
}

/** Returns the canonical form (RFC 5952). An IPv4-mapped address is formatted as IPv4. */
export function formatIp(ip: Ip): string {
  if (ip.length === 4) return ip.join('.');
  if (isMapped(ip)) return ip.slice(12).join('.');
  const groups = Array.from({ length: 8 }, (_, index) =>
    ((ip[2 * index]! << 8) | ip[2 * index + 1]!).toString(16),
  );
  let best = { from: -1, length: 1 };
  for (let from = 0; from < 8; from++) {
    let length = 0;
    while (groups[from + length] === '0') length++;
    if (length > best.length) best = { from, length };
  }
  if (best.from < 0) return groups.join(':');
  return `${groups.slice(0, best.from).join(':')}::${groups.slice(best.from + best.length).join(':')}`;
}

export function isMapped(ip: Ip): boolean {
  return ip.length === 16 && mapped.every((byte, index) => ip[index] === byte);
}

export interface Cidr {
  readonly ip: Ip;
  readonly bits: number;
}

export function parseCidr(text: string): Cidr | undefined {
  const [, address = '', length = ''] = /^([^/]*)\/(\d+)$/.exec(text) ?? [];
  const ip = parseIp(address);
  const bits = Number(length);
  return ip === undefined || length === '' || bits > ip.length * 8 ? undefined : { ip, bits };
}

/** The first address of a CIDR. */
export function maskedIp({ ip, bits }: Cidr): Ip {
  return ip.map((byte, index) => byte & (0xff00 >> Math.min(Math.max(bits - 8 * index, 0), 8)) & 0xff);
}

/** Whether `inner` is a proper subset of `outer`. */
export function isSmallerCidr(inner: Cidr, outer: Cidr): boolean {
  const start = maskedIp({ ip: inner.ip, bits: Math.min(outer.bits, inner.ip.length * 8) });
  const sameStart =
    start.length === outer.ip.length && maskedIp(outer).every((byte, at) => byte === start[at]);
  return sameStart && outer.bits < inner.bits;
}

/** Returns whether `host`, which has no port or brackets, is localhost, ::1 or an address in 127.0.0.0/8. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host);
}
