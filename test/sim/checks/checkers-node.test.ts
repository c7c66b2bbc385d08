import { describe, expect, it } from 'vitest';

import { PodLifecycle } from '../../../sim/checks/checkers/cluster/pod-lifecycle.ts';
import { ProxyRules } from '../../../sim/checks/checkers/cluster/proxy-rules.ts';
import { firstViolation, type Fact } from './checker-facts.ts';
import { caughtUp, container, objectOf, podOf, readyStatus, sampled, stored } from './cluster-facts.ts';

describe('pod-lifecycle', () => {
  const pod = podOf('p', { nodeName: 'a' });
  const run = (change, name = 'main', pid = 1): Fact => {
    const fact = container(change, pod);
    return { ...fact, process: { ...fact.process, container: name, pid } };
  };
  const reported = (status): Fact => stored({ ...pod, status }, 'MODIFIED', { user: 'system:node:a' });
  const check = (spec, ...facts) =>
    firstViolation(new PodLifecycle(), [stored(podOf('p', { nodeName: 'a', ...spec })), 1, ...facts]);

  it('requires init containers to finish first', () => {
    const spec = { initContainers: [{ name: 'init' }] };
    expect(check(spec, run('started', 'init', 2), run('ended', 'init', 2), run('started'))).toBeUndefined();
    expect(check(spec, run('started', 'init', 2), run('started'))).toContain('while the init container');
    expect(check(spec, run('started'))).toContain('before the init container');
  });

  it('never lets a container run twice', () => {
    expect(check({}, run('started'), run('ended'), run('started'))).toBeUndefined();
    expect(check({}, run('started'), run('started', 'main', 2))).toContain('already running');
  });

  it('checks the status that a kubelet writes', () => {
    expect(check({}, run('started'), reported(readyStatus))).toBeUndefined();
    expect(check({}, reported(readyStatus))).toContain('has never started');
    expect(check({}, reported({ ...readyStatus, phase: 'Succeeded' }))).toContain('exited with code 0');
  });
});

describe('proxy-rules', () => {
  const changed = (change): Fact => ({
    type: 'proxy-changed',
    node: 'a',
    change,
    isAlive: () => true,
    pausedUntilMillis: () => 0,
  });
  const rule = (ips: string[], port = 80) => ({
    key: `10.96.0.9:${port}/TCP`,
    endpoints: ips.map((ip) => ({ ip, port: 8080 })),
  });
  const endpoints = [
    { addresses: ['10.0.0.1'], nodeName: 'b' },
    {
      addresses: ['10.0.0.2'],
      nodeName: 'a',
      conditions: { ready: false, serving: true, terminating: true },
    },
  ];
  const slice = objectOf(
    'discovery.k8s.io/v1',
    'EndpointSlice',
    'slice',
    { addressType: 'IPv4', ports: [{ port: 8080 }], endpoints },
    { labels: { 'kubernetes.io/service-name': 's' } },
  );
  const check = (set, spec = {}, published = slice) =>
    firstViolation(new ProxyRules(), [
      changed('started'),
      stored(
        objectOf('v1', 'Service', 's', {
          spec: { clusterIPs: ['10.96.0.9'], ports: [{ port: 80 }], ...spec },
        }),
      ),
      stored(published),
      caughtUp('a kube-proxy services'),
      caughtUp('a kube-proxy endpointslices'),
      stored(slice, 'DELETED'),
      changed({ set, removed: [] }),
      ...Array.from({ length: 5 }, () => sampled()),
    ]);

  it('compares the rules with the objects that the proxy has received', () => {
    expect(check([rule(['10.0.0.1'])])).toBeUndefined();
    expect(check([rule(['10.0.0.2'])], { internalTrafficPolicy: 'Local' })).toBeUndefined();
    expect(check([rule(['10.0.0.2'])])).toContain('routes to [10.0.0.2:8080] instead of [10.0.0.1:8080]');
    expect(check([])).toContain('has no rule');
    expect(check([rule(['10.0.0.1']), rule([], 81)])).toContain('still has rules for 10.96.0.9:81/TCP');
  });

  it('follows hints, node ports and the affinity timeout', () => {
    const hinted = {
      ...slice,
      endpoints: ['a', 'b'].map((name, i) => ({
        addresses: [`10.0.0.${i}`],
        hints: { forNodes: [{ name }] },
      })),
    };
    expect(check([rule(['10.0.0.0'])], {}, hinted)).toBeUndefined();
    expect(check([rule(['10.0.0.1'])], {}, hinted)).toContain('instead of [10.0.0.0:8080]');
    expect(check([rule([])], { ports: [{ port: 80, nodePort: 30_000 }] })).toContain('wrong node port');
    expect(check([{ ...rule([]), affinitySeconds: 5 }], { sessionAffinity: 'ClientIP' })).toContain(
      'session affinity',
    );
  });

  it('reports a sync before the informers have listed', () => {
    expect(
      firstViolation(new ProxyRules(), [changed('started'), changed({ set: [], removed: [] })]),
    ).toContain('before it had listed');
  });
});
