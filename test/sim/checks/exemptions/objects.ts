import { onTestFinished, vi } from 'vitest';

import { aggregatedDiscovery } from '../../../../src/api/meta/discovery.ts';
import { forbidden } from '../../../../src/api/meta/errors.ts';
import { configMaps, serviceAccounts } from '../../../../src/client/resources.ts';
import { OwnedObjects } from '../../../../src/controllers/housekeeping/owned-objects.ts';
import type { CasesOfExemptions } from './cases.ts';
import { create, idle, runComponent } from './tampered-component.ts';

const remove = (at: string, resource: string, object: string, options = {}) => ({
  at,
  delete: { resource, object, ...options },
});
const patch = (at: string, resource: string, object: string, fields: object) => ({
  at,
  patch: { resource, object, patch: fields },
});

/** Orphans a Widget at 40 s. Discovery omits the resource `hidden` until `untilMillis`. */
function orphanWidget(hidden: string, untilMillis: number) {
  const timeline = [
    create('configmaps', 'a'),
    create('widgets', 'b'),
    { at: '1s', own: { owner: 0, dependent: 1, blocks: true } },
    remove('40s', 'configmaps', 'default/a', { propagationPolicy: 'Orphan' }),
  ];
  return runComponent('garbage-collector', { timeline, duration: '50s' }, ({ api, world }) => {
    const resources = api.discovered.map((ref) => api.historyOf(ref).resource);
    const isListed = ({ resource }) => resource !== hidden || world.now >= untilMillis;
    api.handlers.set('/apis', () => aggregatedDiscovery(resources.filter(isListed), 'apis'));
  });
}

function forgetDependents(): void {
  const spy = vi.spyOn(OwnedObjects.prototype, 'of').mockReturnValue([]);
  onTestFinished(() => spy.mockRestore());
}

/** Deletes a namespace while discovery lists `resources`, and reports an aggregated API as stale. */
function deleteNamespace(available: string, resources = [configMaps, serviceAccounts]) {
  const timeline = [create('namespaces', 'a'), remove('2s', 'namespaces', 'a')];
  return runComponent('namespace', { timeline }, ({ api }) => {
    api.put(api.refOf('apiservices'), {
      metadata: { name: 'v1.example.com' },
      spec: { group: 'example.com', version: 'v1', service: { namespace: 'default', name: 'api' } },
      status: { conditions: [{ type: 'Available', status: available }] },
    });
    api.discovered = resources;
    api.handlers.set('/apis', () =>
      aggregatedDiscovery([], 'apis', 'v2', [{ group: 'example.com', version: 'v1' }]),
    );
  });
}

const token = create('secrets', 'kube-system/bootstrap-token-aaaaaa', {
  type: 'bootstrap.kubernetes.io/token',
  stringData: { 'token-id': 'aaaaaa', 'token-secret': '0'.repeat(16), 'usage-bootstrap-signing': 'true' },
});
const info = (key: string, immutable: boolean, at?: string) =>
  create('configmaps', key, { immutable, data: { kubeconfig: 'config' } }, at);
const infoKey = 'kube-public/cluster-info';

const subsetsOf = (...names: string[]) => ({
  subsets: [{ addresses: [{ ip: '10.0.0.1' }], ports: names.map((name, i) => ({ name, port: 80 + i })) }],
});
/** Creates a Service without a selector, and its Endpoints. */
const manualService = (name: string, ...portNames: string[]) => [
  create('services', name, { spec: { ports: [{ name: 'http', port: 80 }] } }),
  create('endpoints', name, subsetsOf(...portNames)),
];

const labels = { app: 'web' };
const podSpec = { containers: [{ name: 'main', image: 'app' }] };

/** Creates a Deployment with 4 replicas, and an autoscaler that wants 2 for an average of 1. */
function autoscaled(key: string, averageValue = '1') {
  const template = { metadata: { labels }, spec: podSpec };
  const external = { metric: { name: 'load' }, target: { type: 'AverageValue', averageValue } };
  const spec = {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: key.split('/').at(-1) },
    maxReplicas: 8,
    metrics: [{ type: 'External', external }],
    behavior: { scaleDown: { stabilizationWindowSeconds: 0 } },
  };
  return [
    create('deployments', key, { spec: { replicas: 4, selector: { matchLabels: labels }, template } }),
    create('horizontalpodautoscalers', key, { spec }, '1s'),
  ];
}

/** Makes the autoscaler appear to scale the Deployment `default/web` to 0, whatever it has computed. */
function overshoot({ calls }): void {
  const send = calls.send.bind(calls);
  calls.send = (instance, request, ...rest) => {
    const { verb, subresource, key, body } = request;
    const isScaling = verb === 'update' && subresource === 'scale' && key === 'default/web';
    return send(
      instance,
      isScaling ? { ...request, body: { ...body, spec: { replicas: 0 } } } : request,
      ...rest,
    );
  };
}

const missingOwner = {
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  name: 'gone',
  uid: 'gone',
  controller: true,
};
/** Creates a ready pod, and a budget for it whose status counts no pod. */
const budgeted = (app: string, ownerReferences: object[]) => [
  create('pods', app, {
    metadata: { labels: { app }, ownerReferences },
    spec: podSpec,
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  }),
  create('poddisruptionbudgets', app, {
    spec: { selector: { matchLabels: { app } }, maxUnavailable: 1 },
    status: { observedGeneration: 1 },
  }),
];

/** Creates a namespace with a quota on ConfigMaps. */
const limited = (name: string) => [
  create('namespaces', name),
  create('serviceaccounts', `${name}/default`),
  create('resourcequotas', `${name}/quota`, { spec: { hard: { configmaps: '0' } } }),
];

/** Replaces the controllers with a client that tries once to create a ConfigMap, which admission rejects. */
const rejectedOnceIn = (namespace: string) => (run) => {
  rejectConfigMaps(run);
  return {
    async start(instance, signal) {
      const attempt = () =>
        instance.client.resource(configMaps).create({ metadata: { name: 'a' } }, namespace);
      if (run.phase === 'faults') await attempt().catch(() => {});
      await idle().start(instance, signal);
    },
  };
};

function rejectConfigMaps({ api }): void {
  api.admit = (object) => {
    if (object.kind === 'ConfigMap') throw forbidden(configMaps, object.metadata.name, 'exceeded quota');
    return object;
  };
}

export const objectsCases: CasesOfExemptions = {
  'exempt-undiscovered-dependent': {
    violation: /removed the finalizer orphan of ConfigMap default\/a, but Widget default\/b still depends/,
    needs: () => orphanWidget('widgets', 45_000),
    otherObject() {
      forgetDependents();
      return orphanWidget('clusterroles', 45_000);
    },
    otherTime() {
      forgetDependents();
      return orphanWidget('widgets', 5000);
    },
  },
  'exempt-unavailable-api': {
    violation: /Namespace a (is empty but still terminating|is terminating but has not deleted ConfigMap)/,
    needs: () => deleteNamespace('False'),
    otherObject: () => deleteNamespace('False', [serviceAccounts]),
    otherTime: () => deleteNamespace('True'),
  },
  'exempt-immutable-info': {
    violation: /kube-public\/cluster-info differs in its signatures/,
    needs: () => runComponent('expiry', { timeline: [token, info(infoKey, true)] }),
    otherObject: () =>
      runComponent(
        'expiry',
        { timeline: [token, info('default/cluster-info', true), info(infoKey, false)] },
        idle,
      ),
    otherTime() {
      const replacement = [remove('5s', 'configmaps', infoKey), info(infoKey, false, '6s')];
      return runComponent('expiry', { timeline: [token, info(infoKey, true), ...replacement] }, idle);
    },
  },
  'exempt-repeated-port-name': {
    violation: /Endpoints default\/web differs from its mirror/,
    needs: () => runComponent('endpoints', { timeline: manualService('web', 'http', 'http') }),
    otherObject() {
      const timeline = [...manualService('other', 'http', 'http'), ...manualService('web', 'http')];
      return runComponent('endpoints', { timeline }, idle);
    },
    otherTime() {
      const correction = patch('5s', 'endpoints', 'default/web', subsetsOf('http'));
      return runComponent(
        'endpoints',
        { timeline: [...manualService('web', 'http', 'http'), correction] },
        idle,
      );
    },
  },
  'exempt-several-autoscalers': {
    violation: /scaled default\/\w+, but/,
    needs: () =>
      runComponent('autoscaler', { timeline: [...autoscaled('web'), ...autoscaled('other', '250m')] }),
    otherObject() {
      const timeline = ['web', 'other/a', 'other/b'].flatMap((key) => autoscaled(key));
      return runComponent('autoscaler', { timeline }, overshoot);
    },
    otherTime() {
      const timeline = [
        ...autoscaled('web', '500m'),
        ...autoscaled('other'),
        remove('5s', 'horizontalpodautoscalers', 'default/other'),
        { at: '140s', load: { metric: 0, value: 1 } },
      ];
      return runComponent('autoscaler', { timeline, duration: '160s' }, overshoot);
    },
  },
  'exempt-unknown-scale': {
    violation: /PodDisruptionBudget default\/web has status.currentHealthy 0 instead of 1/,
    needs: () => runComponent('disruption', { timeline: budgeted('web', [missingOwner]) }),
    otherObject: () =>
      runComponent(
        'disruption',
        { timeline: [...budgeted('other', [missingOwner]), ...budgeted('web', [])] },
        idle,
      ),
    otherTime() {
      const release = patch('5s', 'pods', 'default/web', { metadata: { ownerReferences: null } });
      return runComponent('disruption', { timeline: [...budgeted('web', [missingOwner]), release] }, idle);
    },
  },
  'exempt-rejected-write': {
    violation: /Namespace a has no ConfigMap kube-root-ca.crt/,
    needs: () => runComponent('namespace', { timeline: limited('a') }, rejectConfigMaps),
    otherObject: () =>
      runComponent('namespace', { timeline: [...limited('a'), ...limited('b')] }, rejectedOnceIn('b')),
    otherTime: () =>
      runComponent('namespace', { timeline: limited('a'), duration: '1000s' }, rejectedOnceIn('a')),
  },
};
