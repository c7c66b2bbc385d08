/** Validates IP addresses and CIDRs with the rules and error messages of Kubernetes. */

import { formatIp, isMapped, maskedIp, parseCidr, parseIp } from '../../base/ip.ts';

export { isSmallerCidr, parseCidr } from '../../base/ip.ts';

export function isIpV4(text: string): boolean {
  return !text.includes(':') && parseIp(text) !== undefined;
}

export function isIpV6(text: string): boolean {
  return text.includes(':') && parseIp(text) !== undefined;
}

export type IpFamily = 'IPv4' | 'IPv6';

/** An IP address as a 32-bit or 128-bit integer. */
export interface IpNumber {
  readonly family: IpFamily;
  readonly value: bigint;
}

export function ipOf(text: string): IpNumber | undefined {
  const ip = parseIp(text);
  if (ip === undefined) return undefined;
  const value = ip.reduce((number, byte) => number * 256n + BigInt(byte), 0n);
  return { family: ip.length === 4 ? 'IPv4' : 'IPv6', value };
}

/** Formats an address in canonical form. */
export function ipText({ family, value }: IpNumber): string {
  const length = family === 'IPv4' ? 4 : 16;
  return formatIp(Array.from({ length }, (_, i) => Number((value >> BigInt(8 * (length - 1 - i))) & 0xffn)));
}

function hasLeadingZeros(text: string): boolean {
  return /(?:^|[.:/])0\d+(?=\.|$)/.test(text) && /\.|\//.test(text);
}

/** Validates an address in a legacy field, which does not require the canonical form. */
export function legacyIpProblems(text: string): readonly string[] {
  const ip = parseIp(text);
  if (ip === undefined) return ['must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'];
  if (hasLeadingZeros(text)) return ['must not have leading 0s'];
  return isMapped(ip) ? ['must not be an IPv4-mapped IPv6 address'] : [];
}

/** Validates an address in a field that requires the canonical form. */
export function ipProblems(text: string): readonly string[] {
  const problems = legacyIpProblems(text);
  if (problems.length > 0) return problems;
  const canonical = formatIp(parseIp(text)!);
  return canonical === text ? [] : [`must be in canonical form (${JSON.stringify(canonical)})`];
}

/** Rejects unspecified, loopback and link-local addresses, which are not routable from other hosts. */
export function specialIpProblems(text: string): readonly string[] {
  const bytes = parseIp(text);
  if (bytes === undefined) return ['must be a valid IP address'];
  const ip = isMapped(bytes) ? bytes.slice(12) : bytes;
  const [first = 0, second = 0, third = 0] = ip;
  const isV4 = ip.length === 4;
  const isAllZero = ip.slice(0, -1).every((byte) => byte === 0);
  const problems: string[] = [];
  if (isAllZero && ip.at(-1) === 0) problems.push(`may not be unspecified (${text})`);
  if (isV4 ? first === 127 : isAllZero && ip.at(-1) === 1) {
    problems.push('may not be in the loopback range (127.0.0.0/8, ::1/128)');
  }
  if (isV4 ? first === 169 && second === 254 : first === 0xfe && (second & 0xc0) === 0x80) {
    problems.push('may not be in the link-local range (169.254.0.0/16, fe80::/10)');
  }
  if (isV4 ? first === 224 && second === 0 && third === 0 : first === 0xff && (second & 0x0f) === 2) {
    problems.push('may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)');
  }
  return problems;
}

/** Validates a CIDR in a legacy field, which does not require the canonical form. */
export function legacyCidrProblems(text: string): readonly string[] {
  const cidr = parseCidr(text);
  if (cidr === undefined) return ['must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)'];
  if (hasLeadingZeros(text)) return ['must not have leading 0s in IP or prefix length'];
  if (isMapped(cidr.ip)) return ['must not have an IPv4-mapped IPv6 address'];
  const masked = maskedIp(cidr);
  const isWhole = cidr.ip.every((byte, index) => byte === masked[index]);
  return isWhole ? [] : ['must not have bits set beyond the prefix length'];
}

/** Validates a CIDR in a field that requires the canonical form. */
export function cidrProblems(text: string): readonly string[] {
  const problems = legacyCidrProblems(text);
  if (problems.length > 0) return problems;
  const cidr = parseCidr(text)!;
  const canonical = `${formatIp(cidr.ip)}/${cidr.bits}`;
  return canonical === text ? [] : [`must be in canonical form (${JSON.stringify(canonical)})`];
}

/** Returns a warning if a valid address is not in canonical form. */
export function ipWarnings(text: string, field: string): readonly string[] {
  const ip = parseIp(text);
  if (ip === undefined || formatIp(ip) === text) return [];
  const canonical = JSON.stringify(formatIp(ip));
  const shown = JSON.stringify(text);
  return [`${field}: IPv6 address ${shown} should be in RFC 5952 canonical format (${canonical})`];
}

/** Returns a warning if a valid CIDR is not in canonical form. */
export function cidrWarnings(text: string, field: string): readonly string[] {
  const cidr = parseCidr(text);
  if (cidr === undefined) return [];
  const canonical = `${formatIp(cidr.ip)}/${cidr.bits}`;
  if (canonical === text) return [];
  const shown = JSON.stringify(text);
  return [
    `${field}: IPv6 CIDR value ${shown} should be in RFC 5952 canonical format (${JSON.stringify(canonical)})`,
  ];
}
