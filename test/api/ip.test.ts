import { describe, expect, it } from 'vitest';

import { cidrProblems, ipProblems, isIpV4, isIpV6, specialIpProblems } from '../../src/api/formats/ip.ts';

describe('addresses', () => {
  it.each([
    ['10.0.0.1'],
    ['::'],
    ['::1'],
    ['2001:db8::ffff'],
    ['2001:db8:0:1:1:1:1:1'],
    ['10.0.0.01', 'must not have leading 0s'],
    ['::ffff:10.0.0.1', 'must not be an IPv4-mapped IPv6 address'],
    ['2001:DB8:0::1', 'must be in canonical form ("2001:db8::1")'],
    ['1:0:0:2:0:0:0:3', 'must be in canonical form ("1:0:0:2::3")'],
    ['10.0.0.256', 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'],
    ['1::2::3', 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'],
    ['1:2:3:4:5:6:7', 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'],
    ['1:2:3:4:5:6:7::8', 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'],
  ])('%s %s', (text, ...problems) => expect(ipProblems(text)).toEqual(problems.filter(Boolean)));

  it('belong to exactly one IP family', () => {
    expect([isIpV4('1.2.3.4'), isIpV6('1.2.3.4'), isIpV4('::1'), isIpV6('::1')]).toEqual([
      true,
      false,
      false,
      true,
    ]);
  });

  it.each([
    ['0.0.0.0', 'may not be unspecified (0.0.0.0)'],
    ['::1', 'may not be in the loopback range (127.0.0.0/8, ::1/128)'],
    ['fe80::5', 'may not be in the link-local range (169.254.0.0/16, fe80::/10)'],
    ['ff02::1', 'may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)'],
    ['x', 'must be a valid IP address'],
  ])('rejects the special address %s: %s', (text, problem) =>
    expect(specialIpProblems(text)).toEqual([problem]),
  );
});

it.each([
  ['10.0.0.0/8'],
  ['0.0.0.0/0'],
  ['2001:db8::/33'],
  ['10.0.0.1/8', 'must not have bits set beyond the prefix length'],
  ['10.0.0.0/08', 'must not have leading 0s in IP or prefix length'],
  ['2001:DB8::/32', 'must be in canonical form ("2001:db8::/32")'],
  ['10.0.0.0/33', 'must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)'],
])('CIDR %s %s', (text, ...problems) => expect(cidrProblems(text)).toEqual(problems.filter(Boolean)));
