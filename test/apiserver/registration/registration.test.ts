import { expect, it } from 'vitest';

import { leasesPrefix } from '../../../src/apiserver/registration/endpoint-addresses.ts';
import { apiServersIn } from '../../../src/cluster/api-servers.ts';
import { Harness } from '../harness.ts';
import { StoreClient } from '../store-client.ts';
import { settle, testPlatform } from '../test-platform.ts';

it('creates the `kubernetes` service on the first cluster IP, and an identity lease', async () => {
  const etcd = new StoreClient();
  const [h] = await Promise.all(
    [1, 2].map((seed) => Harness.start({ etcd, platform: testPlatform(seed), announces: true })),
  );
  await h!.platform.clock.advance(11_000);
  await settle();
  const service = await h!.get('/api/v1/namespaces/default/services/kubernetes');
  expect(service.json['spec']).toMatchObject({
    clusterIP: '10.96.0.1',
    ports: [{ port: 443, targetPort: 6443 }],
  });
  const leases = await h!.get('/apis/coordination.k8s.io/v1/namespaces/kube-system/leases');
  const [lease] = leases.json['items'];
  expect(lease.metadata.name).toMatch(/^apiserver-[a-z2-7]{26}$/);
  expect(lease.metadata.labels['apiserver.kubernetes.io/identity']).toBe('kube-apiserver');
});

const endpointsOf = async (h: Harness): Promise<readonly string[] | undefined> => {
  const { status, json } = await h.get('/api/v1/namespaces/default/endpoints/kubernetes');
  return status === 404 ? undefined : json['subsets'][0].addresses.map(({ ip }: { ip: string }) => ip);
};

it.each([
  ['leased' as const, ['10.0.0.1', '10.0.0.2', '10.0.0.3']],
  // A new server replaces the next address in sort order, wrapping around.
  [2, ['10.0.0.2', '10.0.0.3']],
  ['none' as const, undefined],
])('reconciles endpoints in the configured mode: %s', async (serviceEndpoints, expected) => {
  const etcd = new StoreClient();
  let last: Harness | undefined;
  for (const i of [1, 2, 3]) {
    const advertise = { host: `10.0.0.${i}`, port: 6443 };
    const more = { advertise, serviceEndpoints };
    last = await Harness.start({ etcd, platform: testPlatform(i), announces: true, more });
    await settle();
  }
  expect(await endpointsOf(last!)).toEqual(expected);
});

it('publishes a slice for each live server of one machine, which only pods use', async () => {
  const etcd = new StoreClient();
  let h: Harness;
  for (const port of [16_440, 16_441, 16_442]) {
    const more = { advertise: { host: '127.0.0.1', port }, isOnOneMachine: true };
    h = await Harness.start({ etcd, platform: testPlatform(port), announces: true, more });
    await settle();
  }
  const listSlices = async () => (await h.get('/apis/discovery.k8s.io/v1/endpointslices')).json['items'];
  const listAddresses = async () =>
    (await listSlices()).map(({ endpoints, ports }) => `${endpoints[0].addresses}:${ports[0].port}`);
  expect(await listAddresses()).toEqual(['127.0.0.1:16440', '127.0.0.1:16441', '127.0.0.1:16442']);
  expect(apiServersIn(await listSlices())).toBeUndefined();
  await etcd.deleteRange({ key: `${leasesPrefix}127.0.0.1:16440` });
  await h.platform.clock.advance(11_000);
  await settle();
  expect(await listAddresses()).toEqual(['127.0.0.1:16441', '127.0.0.1:16442']);
});
