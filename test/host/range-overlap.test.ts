import { expect, it } from 'vitest';

import { checkNewRanges, findOverlaps } from '../../src/host/range-overlap.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';

const ranges = { clusterCidr: '10.42.0.0/16', serviceCidr: '10.43.0.0/16' };
const flagsOf = (...args) => findOverlaps(...args).map(({ flag }) => flag);

it.each([
  ['network', '10.42.9.0/24', 'eth1', ['--cluster-cidr']],
  ['network', '10.0.0.0/8', 'eth1', ['--cluster-cidr', '--service-cidr']],
  ['route', '10.43.8.0/22', 'wg0', ['--service-cidr']],
  ['route', '10.0.0.0/8', 'wg0', []],
  ['route', '10.43.0.0/16', 'eth0', []],
  ['network', '10.44.0.0/16', 'eth1', []],
  ['network', 'fd00::/8', 'eth1', []],
  ['network', '10.42.1.0/24', 'drydock0', []],
  ['network', '10.43.0.10/32', 'nodelocaldns', []],
])('finds that the %s %s on %s overlaps %j', (kind, prefix, device, flags) => {
  expect(flagsOf(ranges, '192.168.0.1', [{ kind, prefix, device }])).toEqual(flags);
});

it("ignores the devices of a CNI plugin, but not the network of the host's address", () => {
  const withPlugin = { ...ranges, network: { flannelBackend: 'none' } };
  const networks = [{ kind: 'network', prefix: '10.42.1.0/24', device: 'br0' }];
  expect(flagsOf(withPlugin, '192.168.0.1', networks)).toEqual([]);
  expect(flagsOf(withPlugin, '10.42.1.5', networks)).toEqual(['--cluster-cidr']);
});

it('rejects ranges that overlap each other', async () => {
  const nested = { ...ranges, serviceCidr: '10.42.8.0/24' };
  await expect(checkNewRanges(createOsPlatform({ hostname: 'a' }), nested, '127.0.0.1')).rejects.toThrow(
    'overlaps --service-cidr',
  );
});
