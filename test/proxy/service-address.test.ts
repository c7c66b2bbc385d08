import { expect, it } from 'vitest';

import { mapServiceAddress } from '../../src/proxy/service-address.ts';

it.each([
  ['127.96.0.10', '127.96.0.0/16', '127.97.0.0/16', '127.97.0.10'],
  ['127.96.255.1', '127.96.0.0/16', '127.97.0.0/16', '127.97.255.1'],
  ['10.96.0.10', '10.96.0.0/12', '127.96.0.0/12', '127.96.0.10'],
  ['127.96.0.10', '127.96.0.0/16', '127.96.0.0/16', '127.96.0.10'],
  ['127.98.0.10', '127.96.0.0/16', '127.97.0.0/16', '127.98.0.10'],
])('%s of %s is in %s: %s', (clusterIP, serviceCidr, localCidr, expected) => {
  expect(mapServiceAddress(clusterIP, serviceCidr, localCidr)).toBe(expected);
});

it('rejects a local CIDR that is too small, and an invalid Service CIDR', () => {
  expect(() => mapServiceAddress('127.96.0.1', '127.96.0.0/16', '127.97.0.0/24')).toThrow(
    'at least as large',
  );
  expect(() => mapServiceAddress('127.96.0.1', '127.96.0.0/33', '127.97.0.0/24')).toThrow('serviceCidr');
});
