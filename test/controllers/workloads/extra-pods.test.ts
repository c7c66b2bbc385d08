import { describe, expect, it, onTestFinished } from 'vitest';

import { extraPodAnnotation, originalUidOf } from '../../../src/api/pods/extra-pods.ts';
import { replicasForPods, replicasForValue } from '../../../src/controllers/autoscaling/replicas-decision.ts';
import { volumeProtection } from '../../../src/controllers/storage/protection.ts';
import { deployment } from '../../../src/controllers/workloads/deployment.ts';
import { disruptionStatus } from '../../../src/controllers/workloads/disruption-decision.ts';
import { replicaSet } from '../../../src/controllers/workloads/replicaset.ts';
import { PodViews } from '../../../src/scheduler/state/pod-view.ts';
import { meta, node, pod } from '../builders.ts';
import { ControllerHarness, withContext } from '../controller-harness.ts';

const deploymentPath = '/apis/apps/v1/namespaces/default/deployments/web';
const rolling = (maxSurge) => ({ type: 'RollingUpdate', rollingUpdate: { maxSurge, maxUnavailable: 1 } });
const claiming = (claimName) => ({ volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] });

/** One pod runs on each of the nodes `placement`, and later ones on n1. */
async function setup({
  strategy = rolling(1),
  spec = {},
  isNew = true,
  annotations: own = {},
  source = { nfs: {} },
  isKubernetes = false,
  placement = ['n1', 'n2', 'n3'],
} = {}) {
  const findMovablePods = isKubernetes ? undefined : async () => new Set();
  const harness = new ControllerHarness(
    deployment,
    withContext(replicaSet, { findMovablePods }),
    volumeProtection,
  );
  onTestFinished(() => harness.stop());
  const { server } = harness;
  const setSuspect = (name, isSuspect) => {
    const conditions = [
      ...node(name).status.conditions,
      ...(isSuspect ? [{ type: 'drydock.dev/Suspect', status: 'True' }] : []),
    ];
    server.put('/api/v1/nodes', { ...node(name), status: { conditions } });
  };
  for (const name of ['n1', 'n2', 'n3']) setSuspect(name, false);
  const configure = (metadata, data) =>
    server.put('/api/v1/configmaps', { kind: 'ConfigMap', metadata, data });
  const annotations = isNew ? { 'drydock.dev/extra-pods-default': 'on' } : {};
  configure(meta('cluster-info', { namespace: 'kube-public', annotations }));
  for (const mode of ['ReadWriteOnce', 'ReadWriteMany', 'ReadOnlyMany'])
    server.put('/api/v1/persistentvolumeclaims', {
      kind: 'PersistentVolumeClaim',
      metadata: meta(mode),
      spec: { accessModes: [mode], volumeName: 'share' },
    });
  server.put('/api/v1/persistentvolumes', {
    kind: 'PersistentVolume',
    metadata: { name: 'share' },
    spec: source,
  });
  const labels = { app: 'web' };
  const templateOf = (image) => ({
    metadata: { labels },
    spec: { containers: [{ name: 'main', image }], ...spec },
  });
  server.put('/apis/apps/v1/deployments', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: meta('web', { annotations: own }),
    spec: {
      replicas: placement.length,
      selector: { matchLabels: labels },
      template: templateOf('v1'),
      strategy,
    },
  });
  await harness.advanceSeconds(3);
  for (const [i, each] of harness.pods().entries())
    server.put('/api/v1/pods', { ...each, spec: { ...each.spec, nodeName: placement[i] } });
  await harness.step();
  const names = () => harness.pods().map(({ metadata }) => metadata.name);
  const edit = (change) => {
    const current = server.get(deploymentPath);
    server.put('/apis/apps/v1/deployments', { ...current, spec: { ...current.spec, ...change } });
  };
  return {
    harness,
    setSuspect,
    names,
    edit,
    templateOf,
    originals: names(),
    status: () => server.get(deploymentPath).status,
    set: (data) => configure(meta('drydock-failover', { namespace: 'kube-system' }), data),
    async countAfter(seconds) {
      await harness.advanceSeconds(seconds);
      return harness.pods().length;
    },
  };
}

describe('an extra pod', () => {
  it('starts after 5 s of suspicion, does not count as a replica, and goes 15 s after the return', async () => {
    const { setSuspect, countAfter, names, originals, status } = await setup();
    setSuspect('n3', true);
    expect([await countAfter(4), await countAfter(2), await countAfter(20)]).toEqual([3, 4, 4]);
    expect(status()).toMatchObject({ replicas: 3, updatedReplicas: 3, availableReplicas: 3 });
    setSuspect('n3', false);
    expect([await countAfter(14), await countAfter(3)]).toEqual([4, 3]);
    expect(names()).toEqual(originals);
  });

  it.each([
    ['with a shared volume', { spec: claiming('ReadWriteMany') }, undefined, 4],
    ['with an exclusive volume', { spec: claiming('ReadWriteOnce') }, undefined, 3],
    ['with an inline disk', { spec: { volumes: [{ name: 'data', iscsi: {} }] } }, undefined, 3],
    ['without a surge', { strategy: rolling(0) }, undefined, 3],
    ['with Recreate', { strategy: { type: 'Recreate' } }, undefined, 3],
    ['for two pods with a surge of 1', { placement: ['n1', 'n3', 'n3'] }, undefined, 4],
    ['for two pods with a surge of 3', { placement: ['n1', 'n3', 'n3'], strategy: rolling(3) }, undefined, 5],
    ['in an upgraded cluster', { isNew: false }, undefined, 3],
    ['in an upgraded cluster that turns it on', { isNew: false }, 'on', 4],
    ['in a new cluster that turns it off', {}, 'off', 3],
    ['in a simulation of Kubernetes', { isKubernetes: true }, 'on', 3],
  ])('%s', async (_name, options, setting, expected) => {
    const { setSuspect, countAfter, set } = await setup(options);
    if (setting !== undefined) set({ 'extra-pods': setting });
    setSuspect('n3', true);
    expect(await countAfter(12)).toBe(expected);
  });

  const inline = (source) => ({ volumes: [{ name: 'data', ...source }] });
  const mounted = (...readOnly) => ({
    ...claiming('ReadWriteMany'),
    containers: readOnly.map((each, i) => ({
      name: `c${i}`,
      volumeMounts: [{ name: 'data', readOnly: each }],
    })),
  });
  // The last column has the number of extra pods for one replica, for two, and for one with the annotation.
  it.each([
    ['a shared claim', { spec: claiming('ReadWriteMany') }, [0, 1, 1]],
    ['a ReadOnlyMany claim that is mounted writable', { spec: claiming('ReadOnlyMany') }, [0, 1, 1]],
    ['a read-only share', { spec: claiming('ReadOnlyMany'), source: { csi: { readOnly: true } } }, [1, 1, 1]],
    ['read-only mounts', { spec: mounted(true, true) }, [1, 1, 1]],
    ['one writable mount', { spec: mounted(true, false) }, [0, 1, 1]],
    ['inline NFS', { spec: inline({ nfs: {} }) }, [0, 1, 1]],
    ['an inline CSI volume', { spec: inline({ csi: {} }) }, [0, 1, 1]],
    ['a read-only inline CSI volume', { spec: inline({ csi: { readOnly: true } }) }, [1, 1, 1]],
    ['an emptyDir', { spec: inline({ emptyDir: {} }) }, [1, 1, 1]],
    ['a read-only hostPath', { spec: { ...mounted(true), ...inline({ hostPath: {} }) } }, [0, 0, 1]],
    ['a claim on a hostPath', { spec: mounted(true), source: { hostPath: {} } }, [0, 0, 1]],
    ['a claim on a local volume', { spec: mounted(true), source: { local: {} } }, [0, 0, 1]],
    ['an exclusive claim', { spec: claiming('ReadWriteOnce') }, [0, 0, 0]],
  ])("adds no writer and serves no other node's directory: %s", async (_name, options, expected) => {
    const counts = [];
    for (const variant of [
      { placement: ['n3'] },
      { placement: ['n1', 'n3'] },
      { placement: ['n3'], annotations: { 'drydock.dev/allow-extra-pods': 'true' } },
    ]) {
      const { setSuspect, countAfter } = await setup({ ...options, ...variant });
      setSuspect('n3', true);
      counts.push((await countAfter(7)) - variant.placement.length);
    }
    expect(counts).toEqual(expected);
  });

  it('waits while most nodes are suspect', async () => {
    const { setSuspect, countAfter } = await setup();
    setSuspect('n2', true);
    setSuspect('n3', true);
    expect(await countAfter(12)).toBe(3);
    setSuspect('n2', false);
    expect(await countAfter(1)).toBe(4);
  });

  it('is kept while its node flaps', async () => {
    const { harness, setSuspect, names } = await setup();
    const seen = new Set();
    harness.invariant = () => names().forEach((name) => seen.add(name));
    for (let i = 0; i < 4; i++) {
      setSuspect('n3', true);
      await harness.advanceSeconds(7);
      setSuspect('n3', false);
      await harness.advanceSeconds(18);
    }
    expect(seen.size).toBe(5);
  });

  it('becomes an ordinary pod when its original is evicted', async () => {
    const { harness, setSuspect, countAfter, names, originals } = await setup();
    setSuspect('n3', true);
    await countAfter(7);
    const remaining = names().filter((name) => name !== originals[2]);
    harness.server.remove(`/api/v1/namespaces/default/pods/${originals[2]}`);
    await countAfter(2);
    expect(names()).toEqual(remaining);
    expect(harness.pods().filter(originalUidOf)).toEqual([]);
  });

  it('sets no ReplicaFailure if a quota rejects it, and is tried again', async () => {
    const { harness, setSuspect, countAfter, status } = await setup();
    harness.refusePods();
    setSuspect('n3', true);
    expect(await countAfter(7)).toBe(3);
    expect(status().conditions.map(({ type }) => type)).not.toContain('ReplicaFailure');
    harness.server.intercept = () => undefined;
    expect(await countAfter(5)).toBe(4);
  });

  it('lets a rollout complete', async () => {
    const { harness, setSuspect, countAfter, edit, templateOf } = await setup();
    setSuspect('n3', true);
    await countAfter(7);
    edit({ template: templateOf('v2') });
    await countAfter(12);
    expect(harness.pods().map(({ spec }) => spec.containers[0].image)).toEqual(['v2', 'v2', 'v2']);
  });

  it('does not start while a rollout uses the surge', async () => {
    const { harness, setSuspect, countAfter, edit, templateOf } = await setup();
    harness.isHealthy = () => false;
    edit({ template: templateOf('v2') });
    expect(await countAfter(4)).toBe(4);
    setSuspect(harness.pods().find(({ spec }) => ['n2', 'n3'].includes(spec.nodeName)).spec.nodeName, true);
    expect(await countAfter(12)).toBe(4);
  });
});

describe('a pod and its extra pod', () => {
  const extra = pod('extra', {
    ready: true,
    metadata: { annotations: { [extraPodAnnotation]: 'uid-of-lost' } },
  });
  const pods = [pod('a', { ready: true }), pod('lost', { ready: true }), extra];

  it('are one healthy pod of a budget', () => {
    const budget = { metadata: meta('web'), spec: { minAvailable: 2 } };
    expect(disruptionStatus(budget, pods, 2, 0)).toMatchObject({ currentHealthy: 2, disruptionsAllowed: 0 });
  });

  it('are one pod for an autoscaler', () => {
    const state = { currentReplicas: 2, pods, tolerances: { up: 0.1, down: 0.1 }, nowMillis: 0 };
    const samples = new Map(pods.map(({ metadata }) => [metadata.name, { value: 200 }]));
    expect(replicasForPods({ samples, isCpu: false, target: { averageValue: 100 } }, state).replicas).toBe(4);
    expect(replicasForValue(200, 100, state)).toBe(4);
  });

  it('differ in that the extra pod does not preempt', () =>
    expect(pods.map((each) => new PodViews().of(each).shape.preempts)).toEqual([true, true, false]));
});
