import { describe, expect, it } from 'vitest';

import { ClusterConverges } from '../../../sim/checks/checkers/cluster/cluster-converges.ts';
import { componentCheckers } from '../../../sim/checks/checkers/component-checkers.ts';
import { controllerUser } from '../../../sim/cluster/api-request.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { applied, firstViolation, put } from './checker-facts.ts';
import { caughtUp, container, nodeOf, objectOf, podOf, sampled, stored } from './cluster-facts.ts';

const checking =
  (name) =>
  (...facts) =>
    firstViolation(componentCheckers[name](), facts.flat());
const configMap = (data = {}, metadata = {}) => objectOf('v1', 'ConfigMap', 'c', { data }, metadata);
const service = (name, spec) => objectOf('v1', 'Service', name, { spec });
const deleting = { deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 30 };

describe('no-stalls', () => {
  const check = checking('no-stalls');
  const pending = () => [stored(nodeOf('a')), stored(podOf('p')), 1, sampled()];
  const failures = (length) =>
    Array.from({ length }, () => ({
      type: 'request-ended',
      user: controllerUser('a'),
      method: 'PUT',
      path: '/a',
      status: 500,
    }));

  it('grants only the waits that faults and failed requests explain', () => {
    expect(check(pending(), 12_000, sampled())).toBeUndefined();
    expect(check(pending(), failures(2), 15_000, sampled())).toContain('is not scheduled although it fits');
    expect(check(pending(), 15_000, sampled({ informersLagUntilMillis: 9000 }))).toBeUndefined();
    expect(check(pending(), sampled({ hasOutage: true }), 20_000, sampled())).toBeUndefined();
    expect(check(pending(), failures(20), 70_000, sampled())).toBeUndefined();
    expect(check(pending(), failures(20), 75_000, sampled())).toContain('is not scheduled');
  });

  it('shares the backoff of a burst of failures with cluster-converges', () => {
    const converge = (count) =>
      firstViolation(new ClusterConverges(), [
        { type: 'settle-started', model: sampled().model },
        ...pending(),
        ...failures(count),
        60_000,
        sampled(),
      ]);
    expect(converge(0)).toContain('has not converged');
    expect(converge(20)).toBeUndefined();
  });

  it('recomputes derived state', () => {
    const role = objectOf('rbac.authorization.k8s.io/v1', 'ClusterRole', 'r', {
      aggregationRule: { clusterRoleSelectors: [] },
      rules: [{ verbs: ['get'] }],
    });
    expect(check(stored(role), 1, sampled(), 15_000, sampled())).toContain('that it aggregates');
  });
});

describe('the checkers of the API server', () => {
  it('api-authorization follows bindings, and allows for stale caches', () => {
    const check = checking('api-authorization');
    const rbac = (kind, rest) => objectOf('rbac.authorization.k8s.io/v1', kind, kind, rest);
    const role = rbac('Role', { rules: [{ verbs: ['get'], apiGroups: [''], resources: ['secrets'] }] });
    const binding = rbac('RoleBinding', {
      roleRef: { kind: 'Role', name: 'Role' },
      subjects: [{ kind: 'User', name: 'u' }],
    });
    const get = (status, identity = { user: 'u', groups: [] }) => {
      const request = { method: 'GET', path: '/api/v1/namespaces/default/secrets/s', headers: {}, identity };
      return [
        sampled(),
        { type: 'api-received', request },
        {
          type: 'api-responded',
          request,
          status,
          read: () => ({ message: 'cannot get resource "secrets"' }),
        },
      ];
    };
    const granted = [stored(role), stored(binding), 5000];
    expect(check(granted, stored(binding, 'DELETED'), 6000, get(200))).toBeUndefined();
    expect(check(granted, stored(binding, 'DELETED'), 9000, get(200))).toContain('no role binding allows');
    expect(check(granted, get(403), sampled())).toContain('was denied');
    expect(check(granted, get(403), sampled({ hasOutage: true }))).toBeUndefined();
    const kubelet = { user: 'system:node:a', groups: ['system:nodes'] };
    const podOn = (nodeName) => stored(podOf('p', { nodeName, imagePullSecrets: [{ name: 's' }] }));
    expect(check(podOn('a'), get(200, kubelet))).toBeUndefined();
    expect(check(podOn('b'), get(200, kubelet))).toContain('no pod of that node');
  });

  it('api-admission requires what a new pod refers to', () => {
    const create = (spec, metadata = {}) =>
      checking('api-admission')(
        stored(objectOf('v1', 'Namespace', 'default', {}, metadata)),
        stored(podOf('p', spec), 'ADDED', { verb: 'create' }),
      );
    expect(create({})).toBeUndefined();
    expect(create({}, deleting)).toContain('missing or terminating');
    expect(create({ serviceAccountName: 's' })).toContain('without its service account');
    expect(create({ priorityClassName: 'high' })).toContain('not that of its class');
  });

  it('field-ownership models merge patches and apply', () => {
    const owned = (manager, data) =>
      configMap(data, {
        managedFields: [{ manager, operation: 'Apply', fieldsV1: { 'f:data': { 'f:k': {} } } }],
      });
    const patch = (type, query, result) =>
      checking('field-ownership')(
        stored(owned('a', { k: '1', other: '1' })),
        {
          type: 'api-received',
          request: {
            method: 'PATCH',
            path: `/api/v1/namespaces/default/configmaps/c?${query}`,
            headers: { 'content-type': type },
            body: encodeUtf8('{"data":{"k":"2"}}'),
          },
        },
        stored(result, 'MODIFIED', {}),
      );
    const data = { k: '2', other: '1' };
    expect(patch('merge-patch', '', configMap(data))).toBeUndefined();
    expect(patch('merge-patch', '', configMap({ k: '2' }))).toContain('no pending request');
    expect(patch('apply-patch', 'fieldManager=b&force=true', owned('b', data))).toBeUndefined();
    expect(patch('apply-patch', 'fieldManager=b', owned('b', data))).toContain('no pending request');
    expect(patch('apply-patch', 'fieldManager=b&force=true', owned('a', data))).toContain(
      'no pending request',
    );
  });

  it('field-ownership exempts only the objects that a mutating webhook selects', () => {
    const webhooks = [
      { rules: [{ resources: ['configmaps'] }], objectSelector: { matchLabels: { app: 'web' } } },
    ];
    const changed = (app) =>
      checking('field-ownership')(
        stored(
          objectOf('admissionregistration.k8s.io/v1', 'MutatingWebhookConfiguration', 'w', { webhooks }),
        ),
        stored(configMap({}, { labels: { app } })),
        stored(configMap({ k: '1' }), 'MODIFIED', {}),
      );
    expect(changed('web')).toBeUndefined();
    expect(changed('other')).toContain('no pending request');
  });

  it('unique-addresses finds shared and leaked addresses', () => {
    const check = checking('unique-addresses');
    const exposed = (name) => stored(service(name, { ports: [{ nodePort: 30_000 }] }));
    const allocated = applied(2, put('/registry/ranges/servicenodeports/30000', '{}', 2));
    expect(check(allocated, exposed('a'), { type: 'tick' })).toBeUndefined();
    expect(check(allocated, { type: 'tick' })).toContain('no Service has it');
    expect(check(exposed('a'), { type: 'tick' })).toContain('is not allocated');
    expect(check(exposed('a'), exposed('b'))).toContain('both have the node port');
  });
});

describe('container-rules', () => {
  const check = checking('container-rules');
  const act = (...actions) =>
    actions.map((action) => ({
      ...container('started', podOf('p')),
      type: 'container-handled',
      action,
    }));

  it('stops the sidecars of an evicted pod last', () => {
    const spec = {
      initContainers: [{ name: 'main', restartPolicy: 'Always' }],
      containers: [{ name: 'app' }],
    };
    const evicted = podOf('p', spec, {}, { conditions: [{ reason: 'TerminationByKubelet' }] });
    const app = container('started', evicted);
    app.process.container = 'app';
    expect(check(stored(evicted), act('start', 'stop'))).toBeUndefined();
    expect(check(stored(evicted), app, act('start', 'stop'))).toContain('is a sidecar');
  });
});

describe('the checkers of clients, controllers, the scheduler and DNS', () => {
  it('informer-rules compares the cache, the notifications and the queue with their models', () => {
    const added = stored(configMap());
    const map = configMap({}, { resourceVersion: String(added.revision) });
    const check = (...steps) =>
      checking('informer-rules')(
        added,
        steps.map((step, clockMillis) => ({
          type: 'controller-stepped',
          clockMillis,
          step: { key: 'c', delayMillis: 0, ...(typeof step === 'string' ? { type: step } : step) },
        })),
      );
    const cached = (...objects) => ({
      type: 'cached',
      namespace: 'default',
      revision: added.revision,
      objects,
    });
    const notified = { type: 'notified', after: map };
    expect(check(notified, cached(map), 'queued', 'started', 'finished', 'polled', 'polled')).toBeUndefined();
    expect(check(notified, cached())).toContain('cache has []');
    expect(check(cached(map))).toContain('handler has received []');
    expect(check(notified, notified)).toContain('does not follow');
    expect(check('started', 'started')).toContain('two workers');
    expect(check('started', 'queued', 'finished', 'polled', 'polled')).toContain('has not delivered c');
  });

  it('caches-match compares informers with the store', () => {
    const listerOf = (...objects) => ({ list: () => objects, get: () => objects[0] });
    const [node, pod] = [nodeOf('a'), podOf('p')];
    const facts = [stored(node), stored(pod)];
    const check = (cache) =>
      checking('caches-match')(
        facts,
        { type: 'cache-created', cache, isAlive: () => true },
        { type: 'tick' },
      );
    const informer = { type: 'informer', ref: { group: '', kind: 'Pod' }, selection: {}, lister: listerOf() };
    expect(check({ ...informer, revision: () => facts[0].revision })).toBeUndefined();
    expect(check({ ...informer, revision: () => facts[1].revision })).toContain('version none of default/p');
  });

  it('intended-objects requires preconditions', () => {
    const write = (request) =>
      checking('intended-objects')(
        1,
        stored(podOf('p')),
        stored(podOf('p'), 'MODIFIED', { user: 'system:node:a', name: 'p', ...request }),
      );
    expect(write({ verb: 'delete', deletion: { preconditions: { uid: 'p' } } })).toBeUndefined();
    expect(write({ verb: 'delete', deletion: {} })).toContain('without a precondition');
    expect(write({ sentAtMillis: 0 })).toContain('before that object was created');
  });

  it('leader-leases requires a Lease to expire', () => {
    const lease = (holderIdentity, leaseTransitions) =>
      objectOf('coordination.k8s.io/v1', 'Lease', 'kube-scheduler', {
        spec: { holderIdentity, leaseTransitions, leaseDurationSeconds: 5 },
      });
    const write = (next, sentAtMillis, clockDriftMillis = 0) =>
      checking('leader-leases')(
        stored(lease('a_1', 0)),
        stored(next, 'MODIFIED', {
          user: 'system:kube-scheduler',
          host: 'b',
          sentAtMillis,
          sentAtWallMillis: 0,
          clockDriftMillis,
          clockErrorMillis: 60_000,
        }),
      );
    expect(write(lease('b_1', 1), 5000)).toBeUndefined();
    expect(write(lease('b_1', 1), 4000)).toContain('took the Lease of a_1');
    expect(write(lease('b_1', 1), 4000, 1000)).toBeUndefined();
    expect(write(lease('b_1', 1), 4000, 500)).toContain('took the Lease of a_1');
    expect(write(lease('', 0), 5000)).toContain('released the Lease of a_1');
  });

  it('autoscaler-rules applies bounds, policies and the stabilization window', () => {
    const spec = {
      scaleTargetRef: { name: 'web' },
      maxReplicas: 8,
      behavior: { scaleDown: { stabilizationWindowSeconds: 60 } },
    };
    const request = {
      user: controllerUser('horizontal-pod-autoscaler'),
      subresource: 'scale',
      decidedAfterMillis: 1,
      sentAtWallMillis: 0,
      clockDriftMillis: 0,
      clockErrorMillis: 0,
      outcome: { status: 200, atMillis: 1 },
    };
    const scale = (...counts) =>
      checking('autoscaler-rules')(
        stored(objectOf('autoscaling/v2', 'HorizontalPodAutoscaler', 'h', { spec })),
        caughtUp('operator kube-controller-manager horizontalpodautoscalers'),
        counts.map((count) => {
          const [replicas, uid = 'web'] = [count].flat();
          return stored(
            objectOf('apps/v1', 'Deployment', 'web', { spec: { replicas } }, { uid }),
            'MODIFIED',
            request,
          );
        }),
      );
    expect(scale(3, 1, 5)).toBeUndefined();
    expect(scale(6, 9)).toContain('bounds are 1 and 8');
    expect(scale(1, 6)).toContain('a step of 4');
    expect(scale(3, 1, [1, 'recreated'], [6, 'recreated'])).toBeUndefined();
    expect(scale(3, [1, 'recreated'], [6, 'recreated'])).toContain('a step of 4');
    expect(scale(1, 3, 2)).toContain('stabilization window');
  });

  it('queue-order requires higher priorities to be tried first', () => {
    const bind = (...facts) =>
      checking('queue-order')(stored(podOf('high', { priority: 1 })), stored(podOf('low')), facts, {
        type: 'binding-sent',
        podUid: 'low',
      });
    expect(bind({ type: 'pod-rejected', podUid: 'high' })).toBeUndefined();
    expect(bind()).toContain('before it had tried Pod default/high');
  });

  it('dns-records compares responses with the received Services', () => {
    const query = { node: 'a', service: 's.default' };
    const known = [
      stored(service('s', { clusterIPs: ['10.96.0.9'] })),
      caughtUp('a kube-proxy services'),
      caughtUp('a kube-proxy endpointslices'),
    ];
    const answer = (facts, addresses) =>
      checking('dns-records')(
        facts,
        1,
        { type: 'dns-queried', query },
        { type: 'dns-answered', query, addresses },
      );
    expect(answer(known, ['127.96.0.9'])).toBeUndefined();
    expect(answer(known, [])).toContain('to [] instead of [127.96.0.9]');
    expect(answer([], [])).toContain('before it had listed');
  });
});
