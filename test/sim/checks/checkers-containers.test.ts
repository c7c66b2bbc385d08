import { describe, expect, it } from 'vitest';

import { AtMostOneRunning } from '../../../sim/checks/checkers/at-most-one-running.ts';
import { EndpointsMatch } from '../../../sim/checks/checkers/cluster/endpoints-match.ts';
import { NoOrphanContainers } from '../../../sim/checks/checkers/cluster/no-orphan-containers.ts';
import { NoHotLoop } from '../../../sim/checks/checkers/no-hot-loop.ts';
import { controllerUser } from '../../../sim/cluster/api-request.ts';
import { firstViolation, type Fact } from './checker-facts.ts';
import {
  caughtUp,
  container,
  objectOf,
  nodeOf,
  podOf,
  readyStatus,
  sampled,
  stored,
} from './cluster-facts.ts';

const pod = podOf('db-0', { nodeName: 'a' }, {}, readyStatus);

describe('at-most-one-running', () => {
  const check = (...facts: (Fact | number)[]) =>
    firstViolation(new AtMostOneRunning(), [5, container('started', pod), 70, ...facts]);
  const successor = podOf('db-0', { nodeName: 'b' }, { uid: 'new' });

  it('reports namesakes that run at once in one namespace', () => {
    expect(check(container('started', successor))).toBe(
      'default/db-0 started on b at 70 ms while still running on a (since 5 ms)',
    );
    expect(check(container('ended', pod), container('started', successor))).toBeUndefined();
    expect(
      check(container('started', podOf('db-0', { nodeName: 'b' }, { uid: 'new', namespace: 'other' }))),
    ).toBeUndefined();
  });

  it('accepts a force deletion by a user, but not by a controller', () => {
    const forced = (user: string) =>
      check(
        stored(pod, 'DELETED', { user, deletion: { gracePeriodSeconds: 0 } }),
        container('started', successor),
      );
    expect(forced('kubernetes-admin')).toBeUndefined();
    expect(forced(controllerUser('node-controller'))).toContain('while still running');
  });
});

describe('no-orphan-containers', () => {
  const check = (...facts: (Fact | number)[]) => firstViolation(new NoOrphanContainers(), facts);
  const received = (): Fact => caughtUp('a kubelet pods (spec.nodeName=a)');

  it('reports a deletion that the kubelet confirms too early', () => {
    const confirmed = (): Fact => stored(pod, 'DELETED', { user: 'system:node:a', verb: 'delete' });
    expect(check(container('started', pod), confirmed())).toContain(
      'while its container main was still running',
    );
    expect(check(container('started', pod), container('ended', pod), confirmed())).toBeUndefined();
  });

  it('starts the grace period when a healthy kubelet has received the deletion', () => {
    const deleted = (): Fact[] => [container('started', pod), stored(pod, 'DELETED')];
    expect(check(...deleted(), received(), 46_000, sampled())).toContain('still runs 46 s after');
    expect(check(...deleted(), received(), 44_000, sampled())).toBeUndefined();
    expect(check(...deleted(), 46_000, sampled())).toBeUndefined();
    expect(check(...deleted(), received(), 46_000, sampled({ disturbedAtMillis: 9000 }))).toBeUndefined();
  });
});

describe('endpoints-match', () => {
  const service = objectOf('v1', 'Service', 'web', {
    spec: { selector: { app: 'web' }, ports: [{ port: 80 }] },
  });
  const labels = {
    'kubernetes.io/service-name': 'web',
    'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io',
  };
  const slice = (address: string): Fact => {
    const endpoints = [
      {
        addresses: [address],
        conditions: { ready: true, serving: true },
        targetRef: { name: 'db-0', uid: 'db-0' },
      },
    ];
    const object = objectOf(
      'discovery.k8s.io/v1',
      'EndpointSlice',
      'web-x',
      { endpoints, ports: [{ port: 80 }] },
      { labels },
    );
    return stored(object, 'MODIFIED', {
      user: controllerUser('endpointslice-controller'),
      decidedAfterMillis: 1,
    });
  };
  const check = (...facts: (Fact | number)[]) => firstViolation(new EndpointsMatch(), facts);

  it('reports an address that the pod never had', () => {
    const cluster = [stored(nodeOf('a')), stored(service), stored(pod)];
    expect(
      check(...cluster, caughtUp('operator kube-controller-manager nodes'), slice('10.0.0.2')),
    ).toContain('should be "10.0.0.1 [80] ready, serving"');
  });

  it('accepts a stale entry unless the cache was newer when the reconcile began', () => {
    const deleted = (): Fact[] => [stored(service), stored(pod), stored(pod, 'DELETED')];
    const seen = () => [caughtUp('operator kube-controller-manager pods'), 2];
    expect(check(...deleted(), 2, slice('10.0.0.1'))).toBeUndefined();
    expect(check(...deleted(), ...seen(), slice('10.0.0.1'))).toContain('should not be listed');
  });
});

describe('no-hot-loop', () => {
  it('accepts a loop only while an informer lags', () => {
    const loop = Array.from({ length: 100 }, () => stored(pod, 'MODIFIED'));
    const lagging = () => sampled({ informersLagUntilMillis: 300 });
    const excused = [100, ...loop, 250, lagging(), 500, lagging()];
    expect(firstViolation(new NoHotLoop(), excused)).toBeUndefined();
    expect(firstViolation(new NoHotLoop(), [...excused, ...loop, 750, lagging()])).toMatch(
      /^66 changes in 5000 ms/,
    );
  });

  it('accepts rejections for node pressure only until the taint is written or overdue', () => {
    const rejected = podOf('p', { nodeName: 'a' }, {}, { reason: 'Evicted' });
    const loop = [...Array.from({ length: 100 }, () => stored(rejected, 'MODIFIED')), sampled()];
    const minute = Array.from({ length: 61 }, (_, i) => [1000 * i, stored(rejected, 'MODIFIED')]).flat();
    expect(firstViolation(new NoHotLoop(), [...minute, ...loop])).toMatch(/^66 changes/);
    expect(
      firstViolation(new NoHotLoop(), [...minute, sampled({ disturbedAtMillis: 9000 }), ...loop]),
    ).toBeUndefined();
    const taints = [{ key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' as const }];
    expect(firstViolation(new NoHotLoop(), [stored(nodeOf('a')), ...loop])).toBeUndefined();
    expect(firstViolation(new NoHotLoop(), [stored(nodeOf('a', { taints })), ...loop])).toMatch(
      /^66 changes/,
    );
  });

  it('accepts the deletion of many pods at once', () => {
    const ownerReferences = [{ apiVersion: 'v1', kind: 'ReplicationController', name: 'rc', uid: 'rc' }];
    const all = Array.from({ length: 40 }, (_, i) => podOf(`p${i}`, {}, { ownerReferences }));
    const changes = (['MODIFIED', 'MODIFIED', 'MODIFIED', 'DELETED'] as const).flatMap((change) =>
      all.map((one) => stored(one, change)),
    );
    expect(
      firstViolation(new NoHotLoop(), [...all.map((one) => stored(one)), 9000, ...changes]),
    ).toBeUndefined();
  });
});
