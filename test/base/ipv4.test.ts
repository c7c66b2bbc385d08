import { expect, it } from 'vitest';

import { parseIp, parseStrictIp } from '../../src/base/ip.ts';
import { parseIpv4 } from '../../src/base/ipv4.ts';

it.each([
  ['0.0.0.0', 0],
  ['10.96.0.1', 0x0a60_0001],
  ['255.255.255.255', 0xffff_ffff],
])('parses %s as an unsigned number', (text, value) => {
  expect(parseIpv4(text)).toBe(value);
});

it.each(['', '1.2.3', '1.2.3.4.5', '1.2.3.256', '1.2.3.-4', '1.2.3.04', '::1', '::ffff:1.2.3.4'])(
  'rejects %j as an IPv4 address',
  (text) => {
    expect(parseIpv4(text)).toBeUndefined();
  },
);

it.each(['010.0.0.1', '64:ff9b::010.0.0.1'])('accepts the leading zero of %s only when lenient', (text) => {
  expect(parseIp(text)?.slice(-4)).toEqual([10, 0, 0, 1]);
  expect(parseStrictIp(text)).toBeUndefined();
});

it('allows leading zeros in IPv6 groups when strict', () => {
  expect(parseStrictIp('0064:ff9b::10.0.0.1')).toEqual([
    0, 0x64, 0xff, 0x9b, 0, 0, 0, 0, 0, 0, 0, 0, 10, 0, 0, 1,
  ]);
  expect(parseStrictIp('::01')?.at(-1)).toBe(1);
});
