import { expect, it } from 'vitest';

import type { Node } from '../../../src/api/types/node.ts';
import { routesTo } from '../../../src/kubelet/network/node-routes.ts';

it('routes each pod CIDR of another node through its address of the same family', () => {
  const metadata = { name: 'b', uid: 'u', resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' };
  const addresses = ['10.77.0.12', 'fd77::12'].map((address) => ({ type: 'InternalIP', address }));
  const podCIDRs = ['10.244.2.0/24', 'fd00:0:0:2::/64'];
  const node: Node = { apiVersion: 'v1', kind: 'Node', metadata, spec: { podCIDRs }, status: { addresses } };
  expect(routesTo(node, 'a')).toEqual([
    { podCidr: '10.244.2.0/24', via: '10.77.0.12' },
    { podCidr: 'fd00:0:0:2::/64', via: 'fd77::12' },
  ]);
  expect(routesTo(node, 'b')).toEqual([]);
  expect(routesTo({ ...node, status: { addresses: addresses.slice(0, 1) } }, 'a')).toHaveLength(1);
});
