import * as fc from 'fast-check';
import { afterEach, expect, it, vi } from 'vitest';

import { matchesLabelSelector, requiredLabelsOf } from '../../src/api/meta/selector.ts';
import { keyOf } from '../../src/client/informer.ts';
import { ObjectStore } from '../../src/client/object-store.ts';
import { byNode, bySelector, findCandidates, findSelectors } from '../../src/controllers/indexes.ts';
import { endpoints } from '../../src/controllers/network/endpoints.ts';
import { endpointSlice } from '../../src/controllers/network/endpointslice.ts';
import { nodeLifecycle } from '../../src/controllers/nodes/node-lifecycle.ts';
import { taintEviction } from '../../src/controllers/nodes/taint-eviction.ts';
import { attachDetach } from '../../src/controllers/storage/attach-detach.ts';
import { disruption } from '../../src/controllers/workloads/disruption.ts';
import { resourceQuota } from '../../src/controllers/housekeeping/resource-quota.ts';
import { serviceLb } from '../../src/controllers/network/service-lb.ts';
import { daemonSet } from '../../src/controllers/workloads/daemonset.ts';
import { meta, node, pod, service } from './builders.ts';
import { ControllerHarness, withContext } from './controller-harness.ts';

afterEach(() => vi.restoreAllMocks());

it('indexes find what a scan finds, in the same order, after any changes', async () => {
  const labels = fc.dictionary(fc.constantFrom('a', 'b', 'b/a'), fc.constantFrom('', '1'));
  const metadata = fc.record({
    namespace: fc.constantFrom('n', 'n-2'),
    name: fc.constantFrom('x', 'y', 'z'),
    labels,
  });
  const change = fc.record({ metadata, matchLabels: labels, isDeleted: fc.boolean() });
  const index = bySelector(({ matchLabels }) => matchLabels);
  await fc.assert(
    fc.property(fc.array(change, { minLength: 20 }), (changes) => {
      const store = new ObjectStore();
      for (const object of changes) {
        if (object.isDeleted) store.delete(keyOf(object));
        else store.set(keyOf(object), object);
        const { namespace } = object.metadata;
        const scanned = store.list().filter((each) => each.metadata.namespace === namespace);
        const isSelected = (each) => matchesLabelSelector(object, each.metadata.labels);
        const selects = (each) => matchesLabelSelector(each, object.metadata.labels);
        const candidates = findCandidates(store, namespace, object.matchLabels);
        expect(candidates.filter(isSelected)).toEqual(scanned.filter(isSelected));
        expect(findSelectors(store, index, object, selects)).toEqual(scanned.filter(selects).map(keyOf));
      }
    }),
  );
});

it('an object that cannot be indexed fails only the lookups, until it is deleted', () => {
  const store = new ObjectStore();
  expect(store.indexKeys(byNode, 'n1')).toEqual([]);
  store.set('bad', {});
  store.set('good', pod('good', { node: 'n1' }));
  expect(() => store.indexKeys(byNode, 'n1')).toThrow(TypeError);
  store.delete('bad');
  expect(store.indexKeys(byNode, 'n1')).toEqual(['good']);
});

it('only a term with one allowed value requires a label', () => {
  expect(requiredLabelsOf('a=1,b in (2),c in (3,4),d!=5,e,!f,g>1')).toEqual({ a: '1', b: '2' });
});

/** Returns how many cached objects a controller reads after one pod and its node change. */
async function countReads(controller, otherApplications: number): Promise<number> {
  const h = new ControllerHarness(controller);
  const put = (app: string, nodeName: string, ready: boolean): void => {
    const labels = { app, tier: 'web' };
    h.server.put('/api/v1/pods', pod(app, { node: nodeName, ready, ip: '10.0.0.1', metadata: { labels } }));
  };
  for (const name of ['n1', 'n2']) h.server.put('/api/v1/nodes', node(name));
  for (let i = 0; i <= otherApplications; i++) {
    const [app, metadata] = [`app-${i}`, meta(`app-${i}`)];
    const selector = { app, tier: 'web' };
    put(app, i === 0 ? 'n1' : 'n2', true);
    h.server.put('/api/v1/services', { ...service({ selector }), metadata });
    const spec = { minAvailable: 1, selector: { matchLabels: selector } };
    h.server.put('/apis/policy/v1/poddisruptionbudgets', { kind: 'PodDisruptionBudget', metadata, spec });
  }
  await h.advanceSeconds(1);
  return readsOf(h, () => {
    put('app-0', 'n1', false);
    const spec = { taints: [{ key: 'example', effect: 'NoSchedule' }] };
    const status = { ...node('n1').status, volumesInUse: ['example'] };
    h.server.put('/api/v1/nodes', node('n1', 'True', { spec, status }));
  });
}

/** Returns how many cached objects the controllers read after `change`, and stops them. */
async function readsOf(h, change): Promise<number> {
  const spies = ['get', 'list', 'inNamespace', 'byIndex'].map((name) =>
    vi.spyOn(ObjectStore.prototype, name),
  );
  change();
  await h.advanceSeconds(3);
  const reads = spies.flatMap(({ mock }) => mock.results.flatMap(({ value }) => value)).length;
  vi.restoreAllMocks();
  await h.stop();
  return reads;
}

it.each([endpoints, endpointSlice, disruption, taintEviction, nodeLifecycle, attachDetach])(
  '$name reads no more objects in a cluster with ten times the pods',
  async (controller) => {
    const reads = await countReads(controller, 2);
    expect(reads).toBeGreaterThan(2);
    expect(await countReads(controller, 20)).toBe(reads);
  },
);

const namesOf = (count) => Array.from({ length: count }, (_, i) => `x${i}`);

async function replaceDaemonPod(count) {
  const h = new ControllerHarness(daemonSet);
  for (const name of namesOf(count)) h.server.put('/api/v1/nodes', node(name));
  const labels = { app: 'logs' };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [] } },
  };
  const path = '/apis/apps/v1/daemonsets';
  h.server.put(path, { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: meta('logs'), spec });
  await h.advanceSeconds(30);
  const reads = await readsOf(h, () =>
    h.server.remove(`/api/v1/namespaces/default/pods/${h.pods()[0].metadata.name}`),
  );
  expect(h.pods()).toHaveLength(count);
  expect(h.server.objects(path)[0].status).toMatchObject({
    desiredNumberScheduled: count,
    numberAvailable: count,
  });
  return reads;
}

async function addLoadBalancer(count) {
  const h = new ControllerHarness(
    withContext(serviceLb, { serviceLb: { reservedPorts: async () => new Map() } }),
  );
  const status = { ...node('n1').status, addresses: [{ type: 'InternalIP', address: '10.0.0.1' }] };
  h.server.put('/api/v1/nodes', node('n1', 'True', { status }));
  for (const name of namesOf(count)) {
    h.server.put('/api/v1/pods', pod(name, { node: 'n1', ready: true }));
    h.server.put('/api/v1/services', { ...service({}), metadata: meta(name) });
    h.server.put('/apis/discovery.k8s.io/v1/endpointslices', { metadata: meta(name) });
  }
  await h.advanceSeconds(2);
  const added = { ...service({ type: 'LoadBalancer' }), metadata: meta('lb') };
  const reads = await readsOf(h, () => h.server.put('/api/v1/services', added));
  expect(h.server.get('/api/v1/namespaces/default/services/lb').status.loadBalancer.ingress).toHaveLength(1);
  return reads;
}

async function attachVolume(count) {
  const h = new ControllerHarness(attachDetach);
  const use = (name) => {
    const csi = { driver: 'disks', volumeHandle: name };
    h.server.put('/api/v1/nodes', node(name));
    h.server.put('/api/v1/persistentvolumes', {
      metadata: { name },
      spec: { csi, claimRef: { namespace: 'default', name }, accessModes: ['ReadWriteOnce'] },
    });
    h.server.put('/api/v1/persistentvolumeclaims', { metadata: meta(name), spec: { volumeName: name } });
    const user = pod(name, { node: name, ready: true });
    const volumes = [{ name, persistentVolumeClaim: { claimName: name } }];
    h.server.put('/api/v1/pods', { ...user, spec: { ...user.spec, volumes } });
  };
  for (const name of namesOf(count)) {
    use(name);
    await h.advanceSeconds(2);
  }
  await h.advanceSeconds(15);
  const reads = await readsOf(h, () => use('last'));
  expect(h.server.objects('/apis/storage.k8s.io/v1/volumeattachments')).toHaveLength(count + 1);
  return reads;
}

async function releaseQuota(count) {
  const h = new ControllerHarness(resourceQuota);
  const path = '/api/v1/resourcequotas';
  for (const name of namesOf(count)) {
    h.server.put('/api/v1/pods', pod(name, { node: 'n1', ready: true }));
    h.server.put('/api/v1/configmaps', { apiVersion: 'v1', kind: 'ConfigMap', metadata: meta(name) });
  }
  const spec = { hard: { pods: '99', configmaps: '99' } };
  h.server.put(path, { apiVersion: 'v1', kind: 'ResourceQuota', metadata: meta('q'), spec });
  await h.advanceSeconds(30);
  h.server.remove('/api/v1/namespaces/default/pods/x0');
  await h.advanceSeconds(1);
  const reads = await readsOf(h, () => h.server.remove('/api/v1/namespaces/default/pods/x1'));
  expect(h.server.objects(path)[0].status.used).toEqual({ pods: `${count - 2}`, configmaps: `${count}` });
  return reads;
}

it.each([replaceDaemonPod, addLoadBalancer, attachVolume, releaseQuota].map((run) => [run.name, run]))(
  '%s reads no more objects in a cluster of ten times the size',
  async (_, run) => expect(await run(20)).toBe(await run(2)),
);
