import { afterEach, expect, it } from 'vitest';

import type { Endpoints, EndpointSlice } from '../../../src/api/types/service.ts';
import { endpoints } from '../../../src/controllers/network/endpoints.ts';
import { reconcileSlices } from '../../../src/controllers/network/endpointslice-decision.ts';
import { endpointSliceMirroring } from '../../../src/controllers/network/endpointslice-mirroring.ts';
import { endpointSlice } from '../../../src/controllers/network/endpointslice.ts';
import { meta, node, pod, service } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness | undefined;
afterEach(async () => {
  await lab?.stop();
  lab = undefined;
});

it('a dual-stack Service gets slices of both families, with host names, zones and topology hints', () => {
  const ips = { podIPs: [{ ip: '10.0.0.1' }, { ip: 'fd00::1' }] };
  const plain = pod('web-0', { node: 'n1', ready: true });
  const spec = { ...plain.spec, hostname: 'web-0', subdomain: 'web' };
  const both = service({ ipFamilies: ['IPv6', 'IPv4'], trafficDistribution: 'PreferSameNode' });
  const { create } = reconcileSlices(
    both,
    [{ ...plain, spec, status: { ...plain.status, ...ips } }],
    [],
    () => 'z1',
  );
  const hints = { forZones: [{ name: 'z1' }], forNodes: [{ name: 'n1' }] };
  const named = { hostname: 'web-0', zone: 'z1', hints };
  expect(create).toMatchObject([
    { addressType: 'IPv6', endpoints: [{ addresses: ['fd00::1'], ...named }] },
    { addressType: 'IPv4', endpoints: [{ addresses: ['10.0.0.1'], ...named }] },
  ]);
  const zoneless = reconcileSlices(both, [{ ...plain, status: { ...plain.status, ...ips } }], []).create;
  expect(zoneless[0]?.endpoints?.[0]?.hints).toEqual({ forNodes: hints.forNodes });
  expect(reconcileSlices(both, [], []).create.map((slice) => slice.addressType)).toEqual(['IPv6', 'IPv4']);
});

it('Endpoints list ready and unready addresses in one object, and are deleted with their Service', async () => {
  lab = new ControllerHarness(endpoints, endpointSliceMirroring);
  lab.isHealthy = () => false;
  const { server } = lab;
  server.put('/api/v1/nodes', node('n1'));
  server.put('/api/v1/services', service());
  server.put('/api/v1/pods', pod('a', { node: 'n1', ready: true, ip: '10.0.0.1' }));
  server.put('/api/v1/pods', pod('b', { node: 'n1', ip: '10.0.0.2' }));
  const stored = () => server.get<Endpoints>('/api/v1/namespaces/default/endpoints/web');
  await lab.advanceSeconds(2);
  expect(stored()?.subsets).toEqual([
    {
      addresses: [expect.objectContaining({ ip: '10.0.0.1', nodeName: 'n1' })],
      notReadyAddresses: [expect.objectContaining({ ip: '10.0.0.2' })],
      ports: [{ port: 8080, protocol: 'TCP' }],
    },
  ]);
  const writes = server.writes.length;
  server.put('/api/v1/pods', pod('b', { node: 'n1', ip: '10.0.0.2', restarts: 1 }));
  await lab.advanceSeconds(2);
  expect(server.writes.length).toBe(writes);
  server.remove('/api/v1/namespaces/default/endpoints/web');
  await lab.advanceSeconds(2);
  expect(stored()?.subsets).toHaveLength(1);
  // Managed Endpoints are not mirrored, because the pods already have slices.
  expect(server.objects('/apis/discovery.k8s.io/v1/endpointslices')).toEqual([]);
  server.remove('/api/v1/namespaces/default/services/web');
  await lab.advanceSeconds(2);
  expect(stored()).toBeUndefined();
});

it('Endpoints drop a pod that came and went while their cache lagged', async () => {
  lab = new ControllerHarness(endpoints);
  const { server } = lab;
  const subsets = () => server.get<Endpoints>('/api/v1/namespaces/default/endpoints/web').subsets ?? [];
  server.put('/api/v1/services', service());
  // The recheck of the creation must be over, because it would repair the object too.
  await lab.advanceSeconds(15);
  const release = server.holdEvents('endpoints');
  server.put('/api/v1/pods', pod('a', { node: 'n1', ready: true, ip: '10.0.0.1' }));
  await lab.advanceSeconds(2);
  server.remove('/api/v1/namespaces/default/pods/a');
  await lab.advanceSeconds(2);
  expect(subsets()).toHaveLength(1);
  release();
  await lab.advanceSeconds(2);
  expect(subsets()).toEqual([]);
});

it('user-managed Endpoints of a Service without a selector are mirrored to slices', async () => {
  lab = new ControllerHarness(endpoints, endpointSliceMirroring);
  const { server } = lab;
  const { selector: _, ...spec } = service().spec;
  server.put('/api/v1/services', { ...service(), spec });
  const write = (...ips: readonly string[]): void => {
    const subsets = [{ addresses: ips.map((ip) => ({ ip })), ports: [{ port: 5432 }] }];
    server.put('/api/v1/endpoints', { apiVersion: 'v1', kind: 'Endpoints', metadata: meta('web'), subsets });
  };
  const mirrored = () =>
    server
      .objects<EndpointSlice>('/apis/discovery.k8s.io/v1/endpointslices')
      .map((slice) => [slice.addressType, (slice.endpoints ?? []).flatMap(({ addresses }) => addresses)]);
  write('192.0.2.1', '2001:db8::1');
  await lab.advanceSeconds(2);
  expect(mirrored()).toEqual([
    ['IPv4', ['192.0.2.1']],
    ['IPv6', ['2001:db8::1']],
  ]);
  write('192.0.2.1', '192.0.2.2');
  await lab.advanceSeconds(2);
  expect(mirrored()).toEqual([['IPv4', ['192.0.2.1', '192.0.2.2']]]);
  server.remove('/api/v1/namespaces/default/endpoints/web');
  await lab.advanceSeconds(2);
  expect(mirrored()).toEqual([]);
});

it('slices follow the zone of a node, their own labels, and the pods of a terminating Service', async () => {
  lab = new ControllerHarness(endpointSlice);
  const { server } = lab;
  const path = '/apis/discovery.k8s.io/v1/endpointslices';
  const deletionTimestamp = '2026-01-01T00:00:00Z';
  const live = () =>
    server
      .objects<EndpointSlice>(path)
      .filter(({ metadata }) => metadata.labels && !metadata.deletionTimestamp);
  const change = async (collection: string, object, metadata = {}) => {
    server.put(collection, { ...object, metadata: { ...object.metadata, ...metadata } });
    await lab!.advanceSeconds(7);
    return live().flatMap((slice) => slice.endpoints);
  };
  server.put('/api/v1/pods', pod('a', { node: 'n1', ready: true, ip: '10.0.0.1' }));
  await change('/api/v1/services', service());
  const labels = { 'topology.kubernetes.io/zone': 'z' };
  expect(await change('/api/v1/nodes', node('n1'), { labels })).toMatchObject([{ zone: 'z' }]);
  expect(await change(path, live()[0], { labels: undefined })).toHaveLength(1);
  expect(await change(path, live()[0], { deletionTimestamp })).toHaveLength(1);
  await change('/api/v1/services', service(), { deletionTimestamp });
  expect(await change('/api/v1/pods', pod('b', { node: 'n1', ip: '10.0.0.2' }))).toHaveLength(2);
  expect(await change(path, live()[0], { deletionTimestamp })).toEqual([]);
});

it('Endpoints are restored after a client has replaced their labels and addresses', async () => {
  lab = new ControllerHarness(endpoints);
  const { server } = lab;
  server.put('/api/v1/services', service());
  server.put('/api/v1/pods', pod('a', { node: 'n1', ready: true, ip: '10.0.0.1' }));
  await lab.advanceSeconds(15);
  server.put('/api/v1/endpoints', { apiVersion: 'v1', kind: 'Endpoints', metadata: meta('web') });
  await lab.advanceSeconds(2);
  expect(server.get<Endpoints>('/api/v1/namespaces/default/endpoints/web').subsets).toHaveLength(1);
});
