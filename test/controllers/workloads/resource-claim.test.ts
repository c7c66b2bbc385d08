import { afterEach, expect, it } from 'vitest';

import type { Pod } from '../../../src/api/types/pod.ts';
import type { ResourceClaim } from '../../../src/api/types/devices.ts';
import { resourceClaim } from '../../../src/controllers/workloads/resource-claim.ts';
import { meta, pod } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const claims = '/apis/resource.k8s.io/v1/resourceclaims';
const storedClaims = (): ResourceClaim[] => lab.server.objects<ResourceClaim>(claims);

it('a pod gets one claim from its template, which is deallocated when the pod finishes', async () => {
  lab = new ControllerHarness(resourceClaim);
  const { server } = lab;
  const resources = [{ name: 'gpu', resourceClaimTemplateName: 'one-gpu' }];
  const user = pod('train', { node: 'n1', spec: { resourceClaims: resources } });
  const { uid } = server.put<Pod>('/api/v1/pods', user).metadata;
  await lab.advanceSeconds(2);
  expect(storedClaims()).toEqual([]);
  const devices = { requests: [{ name: 'gpu', exactly: { deviceClassName: 'gpu.example.com' } }] };
  server.put('/apis/resource.k8s.io/v1/resourceclaimtemplates', {
    metadata: meta('one-gpu'),
    spec: { metadata: { labels: { team: 'a' } }, spec: { devices } },
  });
  await lab.advanceSeconds(3);
  expect(storedClaims()).toHaveLength(1);
  const [claim] = storedClaims();
  expect(claim).toMatchObject({ spec: { devices }, metadata: { labels: { team: 'a' } } });
  expect(claim!.metadata.ownerReferences).toMatchObject([{ kind: 'Pod', uid, controller: true }]);
  const running = server.get<Pod>('/api/v1/namespaces/default/pods/train')!;
  const { name } = claim!.metadata;
  expect(running.status?.resourceClaimStatuses).toEqual([{ name: 'gpu', resourceClaimName: name }]);

  // Allocate a device, as a scheduler would.
  server.put(claims, {
    ...claim!,
    metadata: { ...claim!.metadata, finalizers: ['resource.kubernetes.io/delete-protection'] },
    status: { allocation: { devices: {} }, reservedFor: [{ resource: 'pods', name: 'train', uid }] },
  });
  await lab.advanceSeconds(2);
  expect(storedClaims()[0]?.status?.reservedFor).toHaveLength(1);
  const writes = server.writes.length;
  server.put('/api/v1/pods', { ...running, status: { ...running.status, phase: 'Succeeded' } });
  await lab.advanceSeconds(3);
  expect(storedClaims()).toEqual([]);
  const requests = server.writes.slice(writes).map((write) => write.replace(/ .*resourceclaims/, ' '));
  expect(requests).toEqual([`PUT /${name}/status`, `PUT /${name}`, `DELETE /${name}`]);
});

it("a pod's claim is created again after its deletion, even if it had lost its owner", async () => {
  lab = new ControllerHarness(resourceClaim);
  const { server } = lab;
  server.put('/apis/resource.k8s.io/v1/resourceclaimtemplates', {
    metadata: meta('one-gpu'),
    spec: { spec: {} },
  });
  const resourceClaims = [{ name: 'gpu', resourceClaimTemplateName: 'one-gpu' }];
  server.put('/api/v1/pods', pod('train', { spec: { resourceClaims } }));
  await lab.advanceSeconds(3);
  const { name } = storedClaims()[0]!.metadata;
  server.put(claims, {
    ...storedClaims()[0]!,
    metadata: { ...storedClaims()[0]!.metadata, ownerReferences: [] },
  });
  await lab.advanceSeconds(15);
  server.remove(`/apis/resource.k8s.io/v1/namespaces/default/resourceclaims/${name}`);
  await lab.advanceSeconds(2);
  expect(storedClaims()).toMatchObject([{ metadata: { name } }]);
});

it('a shared claim drops only the reservations of deleted pods', async () => {
  lab = new ControllerHarness(resourceClaim);
  const { uid } = lab.server.put<Pod>('/api/v1/pods', pod('stays', { node: 'n1' })).metadata;
  const reservedFor = [
    { resource: 'pods', name: 'stays', uid },
    { resource: 'pods', name: 'gone', uid: 'x' },
  ];
  const status = { allocation: { devices: {} }, reservedFor };
  lab.server.put(claims, { metadata: meta('shared'), spec: {}, status });
  await lab.advanceSeconds(2);
  expect(storedClaims()[0]?.status).toEqual({ ...status, reservedFor: reservedFor.slice(0, 1) });
});

it("keeps another allocator's allocation, and the reservations of other API groups", async () => {
  lab = new ControllerHarness(resourceClaim);
  const [allocation, gone] = [{ devices: {} }, { resource: 'pods', name: 'gone', uid: 'x' }];
  for (const [name, user] of Object.entries({ a: gone, b: { ...gone, apiGroup: 'example.com' } }))
    lab.server.put(claims, { metadata: meta(name), spec: {}, status: { allocation, reservedFor: [user] } });
  await lab.advanceSeconds(2);
  expect(storedClaims().map(({ status }) => status?.reservedFor?.length ?? 0)).toEqual([0, 1]);
  expect(storedClaims()[0]?.status?.allocation).toEqual(allocation);
});

it('deletes the claim of a pod that is deleted before it is scheduled', async () => {
  lab = new ControllerHarness(resourceClaim);
  const metadata = meta('p', { deletionTimestamp: '2026-01-01T00:00:00Z' });
  const { uid } = lab.server.put<Pod>('/api/v1/pods', { metadata, spec: { containers: [] } }).metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid, controller: true }];
  lab.server.put(claims, { metadata: meta('c', { ownerReferences }), spec: {} });
  await lab.advanceSeconds(2);
  expect(storedClaims()).toEqual([]);
});
