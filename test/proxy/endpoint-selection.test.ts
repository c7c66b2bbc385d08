import { describe, expect, it } from 'vitest';

import type { Endpoint, EndpointSlice } from '../../src/api/types/service.ts';
import { selectEndpoints } from '../../src/proxy/endpoint-selection.ts';
import { healthChecksOf } from '../../src/proxy/health-checks.ts';
import { buildProxyTable } from '../../src/proxy/proxy-table.ts';
import { serviceOf, sliceOf } from './objects.ts';

const topology = { nodeName: 'node-1', zone: 'a' };

function sliceWith(...endpoints: readonly Endpoint[]): EndpointSlice {
  return { ...sliceOf([]), endpoints };
}

/** Returns the selected addresses for the policies Cluster and Local. */
function chosen(...endpoints: readonly Endpoint[]): readonly string[] {
  const { cluster, local } = selectEndpoints('', 'TCP', [sliceWith(...endpoints)], topology);
  return [cluster, local].map((each) => each.map(({ ip }) => ip).join(' '));
}

const hinted = (ip: string, zone: string, nodeName = 'node-2'): Endpoint => ({
  addresses: [ip],
  nodeName,
  hints: { forZones: [{ name: zone }] },
});

describe('endpoints of a Service', () => {
  it('are limited to the node’s zone when every endpoint has a hint', () => {
    expect(chosen(hinted('10.0.0.1', 'a'), hinted('10.0.0.2', 'b', 'node-1'))).toEqual([
      '10.0.0.1',
      '10.0.0.2',
    ]);
    expect(chosen(hinted('10.0.0.1', 'a'), { addresses: ['10.0.0.2'] })).toEqual(['10.0.0.1 10.0.0.2', '']);
    expect(chosen(hinted('10.0.0.1', 'b'), hinted('10.0.0.2', 'b'))).toEqual(['10.0.0.1 10.0.0.2', '']);
  });

  it('prefer node hints over zone hints', () => {
    const near = { ...hinted('10.0.0.1', 'a'), hints: { forNodes: [{ name: 'node-1' }] } };
    const far = { ...hinted('10.0.0.2', 'a'), hints: { forNodes: [{ name: 'node-2' }] } };
    expect(chosen(near, far)).toEqual(['10.0.0.1', '']);
  });

  it('on this node may be terminating while others are ready elsewhere', () => {
    const conditions = { ready: false, serving: true, terminating: true };
    expect(
      chosen({ addresses: ['10.0.0.1'], nodeName: 'node-1', conditions }, { addresses: ['10.0.0.2'] }),
    ).toEqual(['10.0.0.2', '10.0.0.1']);
  });

  it('on other nodes cause a drop instead of a reject under the policy Local', () => {
    const service = serviceOf({ internalTrafficPolicy: 'Local' });
    const [rule] = buildProxyTable(
      [service],
      [sliceWith({ addresses: ['10.0.0.2'], nodeName: 'x' })],
      topology,
    );
    expect(rule).toMatchObject({ endpoints: [], hasOnlyRemoteEndpoints: true });
  });
});

it('a dual-stack Service has a rule of each family', () => {
  const service = serviceOf({ clusterIPs: ['127.96.0.10', 'fd01::10'] });
  const six: EndpointSlice = { ...sliceOf(['fd00::2']), addressType: 'IPv6' };
  const table = buildProxyTable([service], [sliceOf(['127.20.0.2']), six]);
  expect(table.map(({ key, endpoints }) => [key, endpoints[0]?.ip])).toEqual([
    ['127.96.0.10:80/TCP', '127.20.0.2'],
    ['fd01::10:80/TCP', 'fd00::2'],
  ]);
});

it('health checks count the endpoints on the node', () => {
  const service = serviceOf({ healthCheckNodePort: 31_000 });
  const here: Endpoint = { addresses: ['10.0.0.1'], nodeName: 'node-1' };
  const slices = [sliceWith(here, here, { addresses: ['10.0.0.2'], nodeName: 'node-2' })];
  expect([...healthChecksOf([service, serviceOf()], slices, 'node-1')]).toEqual([
    [31_000, { namespace: 'default', name: 'web', localEndpoints: 1 }],
  ]);
});
