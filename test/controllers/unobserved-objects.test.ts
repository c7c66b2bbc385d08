/** An object that only a live read found can be deleted without any event. No controller may wait for one. */
import { afterEach, expect, it } from 'vitest';

import { garbageCollector } from '../../src/controllers/housekeeping/garbage-collector.ts';
import { rootCaPublisher } from '../../src/controllers/identity/root-ca-publisher.ts';
import { serviceAccount } from '../../src/controllers/identity/service-account.ts';
import { serviceAccountToken } from '../../src/controllers/identity/service-account-token.ts';
import { endpoints } from '../../src/controllers/network/endpoints.ts';
import { endpointSlice } from '../../src/controllers/network/endpointslice.ts';
import { controllerReference } from '../../src/controllers/ownership.ts';
import { ephemeralVolume } from '../../src/controllers/storage/ephemeral-volume.ts';
import { volumeBinder } from '../../src/controllers/storage/volume-binder.ts';
import { cronJob } from '../../src/controllers/workloads/cronjob.ts';
import { daemonSet } from '../../src/controllers/workloads/daemonset.ts';
import { deployment } from '../../src/controllers/workloads/deployment.ts';
import { job } from '../../src/controllers/workloads/job.ts';
import { resourceClaim } from '../../src/controllers/workloads/resource-claim.ts';
import { meta } from './builders.ts';
import { ControllerHarness, withContext } from './controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

/** Starts a controller whose watches of `resource` deliver nothing. */
async function startWithoutEvents(controller, resource: string): Promise<void> {
  lab = new ControllerHarness(controller);
  lab.server.holdEvents(resource);
  await lab.advanceSeconds(2);
}

const resourceOf = (kind: string): string => kind.toLowerCase().replace(/s?$/, 's');

function collectionOf({ apiVersion, kind }, scope = ''): string {
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${resourceOf(kind)}`;
}

function put(apiVersion: string, kind: string, metadata = {}, fields = {}) {
  const object = { apiVersion, kind, metadata: meta(kind.toLowerCase(), metadata), ...fields };
  return lab.server.put(collectionOf(object), object);
}

const current = (object) => lab.server.objects(collectionOf(object))[0];

/** Returns what `read` gives before and after the object is deleted. It outlives the first recheck. */
async function aroundDeletionOf(object, read: () => unknown): Promise<readonly unknown[]> {
  await lab.advanceSeconds(15);
  const before = read();
  lab.server.remove(`${collectionOf(object, '/namespaces/default')}/${current(object).metadata.name}`);
  await lab.advanceSeconds(12);
  return [before, read()];
}

it('deletes the dependent of an owner', async () => {
  await startWithoutEvents(garbageCollector, 'configmaps');
  const owner = put('v1', 'ConfigMap');
  const dependent = put('v1', 'Service', { ownerReferences: [controllerReference(owner)] });
  expect(await aroundDeletionOf(owner, () => current(dependent))).toEqual([dependent, undefined]);
});

it('deletes the token of a service account', async () => {
  await startWithoutEvents(
    withContext(serviceAccountToken, { tokenKeys: { sign: async () => 'token' } }),
    'serviceaccounts',
  );
  const account = put('v1', 'ServiceAccount');
  const annotations = { 'kubernetes.io/service-account.name': account.metadata.name };
  const secret = put('v1', 'Secret', { annotations }, { type: 'kubernetes.io/service-account-token' });
  expect(await aroundDeletionOf(account, () => current(secret)?.data.token)).toEqual([
    btoa('token'),
    undefined,
  ]);
});

it("removes the finalizer of a Job's pod", async () => {
  await startWithoutEvents(job, 'jobs');
  const owner = put('batch/v1', 'Job');
  const finalizers = ['batch.kubernetes.io/job-tracking'];
  const pod = put('v1', 'Pod', { finalizers, ownerReferences: [controllerReference(owner)] });
  expect(await aroundDeletionOf(owner, () => current(pod).metadata.finalizers ?? [])).toEqual([
    finalizers,
    [],
  ]);
});

it("removes a pod's reservation of a ResourceClaim", async () => {
  await startWithoutEvents(resourceClaim, 'pods');
  const pod = put('v1', 'Pod', {}, { spec: {} });
  const reservedFor = [{ resource: 'pods', name: 'pod', uid: pod.metadata.uid }];
  const claim = put('resource.k8s.io/v1', 'ResourceClaim', {}, { status: { reservedFor } });
  expect(await aroundDeletionOf(pod, () => current(claim).status.reservedFor)).toEqual([reservedFor, []]);
});

it('stops listing a Job as active in its CronJob', async () => {
  await startWithoutEvents(cronJob, 'jobs');
  const lastScheduleTime = new Date(lab.platform.clock.wallMillis() - 3_600_000).toISOString();
  const spec = { schedule: '@every 1h', jobTemplate: { spec: {} } };
  const owner = put('batch/v1', 'CronJob', {}, { spec, status: { lastScheduleTime } });
  const countActive = () => current(owner).status.active?.length ?? 0;
  expect(await aroundDeletionOf({ apiVersion: 'batch/v1', kind: 'Job' }, countActive)).toEqual([1, 0]);
});

const labels = { app: 'web' };
const template = { metadata: { labels }, spec: { containers: [] } };
const putWorkload = (kind: string) =>
  put('apps/v1', kind, {}, { spec: { selector: { matchLabels: labels }, template } });
const putService = () =>
  put('v1', 'Service', {}, { spec: { selector: labels, ipFamilies: ['IPv4'], ports: [{ port: 80 }] } });
const putNamespace = () => put('v1', 'Namespace', { name: 'default', namespace: undefined });
const volumes = [{ name: 'data', ephemeral: { volumeClaimTemplate: { spec: {} } } }];

it.each([
  ['ControllerRevision', 'apps/v1', daemonSet, () => putWorkload('DaemonSet')],
  ['ReplicaSet', 'apps/v1', deployment, () => putWorkload('Deployment')],
  ['EndpointSlice', 'discovery.k8s.io/v1', endpointSlice, putService],
  ['Endpoints', 'v1', endpoints, putService],
  ['ServiceAccount', 'v1', serviceAccount, putNamespace],
  ['ConfigMap', 'v1', withContext(rootCaPublisher, { rootCa: 'CA' }), putNamespace],
  ['PersistentVolumeClaim', 'v1', ephemeralVolume, () => put('v1', 'Pod', {}, { spec: { volumes } })],
])('creates the %s again', async (kind, apiVersion, controller, putOwner) => {
  await startWithoutEvents(controller, resourceOf(kind));
  putOwner();
  const type = { apiVersion, kind };
  expect(await aroundDeletionOf(type, () => lab.server.objects(collectionOf(type)).length)).toEqual([1, 1]);
});

it('releases the volume of a claim', async () => {
  await startWithoutEvents(volumeBinder, 'persistentvolumeclaims');
  const claim = put('v1', 'PersistentVolumeClaim', {}, { spec: {} });
  const { name, namespace, uid } = claim.metadata;
  const fields = { spec: { claimRef: { name, namespace, uid } }, status: { phase: 'Bound' } };
  const volume = put('v1', 'PersistentVolume', { namespace: undefined }, fields);
  expect(await aroundDeletionOf(claim, () => current(volume).status.phase)).toEqual(['Bound', 'Released']);
});
