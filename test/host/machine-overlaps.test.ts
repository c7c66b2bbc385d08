import { expect, it } from 'vitest';

import { describeOverlaps } from '../../src/host/supervisor/machine-overlaps.ts';

it.each([
  ['10.77.255.0/24', {}, ['host-cidr']],
  ['10.77.255.0/24', { hostCidr: '10.78.0.0/16' }, []],
  ['10.96.0.7/32', {}, ['server.service-cidr']],
  ['172.17.0.0/16', { clusterCidr: '172.17.0.0/16' }, ['server.cluster-cidr']],
  ['10.0.0.0/8', {}, ['host-cidr', 'server.service-cidr', 'server.cluster-cidr']],
  ['0.0.0.0/1', {}, []],
  ['fd00::/8', {}, []],
])('names the keys that overlap the route %s with %j', (prefix, definition, keys) => {
  const warnings = describeOverlaps(definition, [{ kind: 'route', prefix, device: 'wg0' }]);
  expect(warnings.map((warning) => /another (\S+)/.exec(warning)[1])).toEqual(keys);
});
