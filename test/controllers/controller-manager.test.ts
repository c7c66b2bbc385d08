import { describe, expect, it } from 'vitest';

import type { Lease } from '../../src/api/types/coordination.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { EndpointSlice } from '../../src/api/types/service.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { ControllerManager } from '../../src/controllers/controller-manager.ts';
import { fastControllerTiming } from '../../src/controllers/timing.ts';
import type { ControllerTiming } from '../../src/controllers/timing.ts';
import { failure, FakeApiServer } from '../client/fake-api-server.ts';
import { createFakePlatform, FakeClock, FakeHttp } from '../client/fake-platform.ts';
import { node, ownedByWeb, pod, replicationController, service } from './builders.ts';

const leaseTiming = { leaseDurationMillis: 4_000, renewDeadlineMillis: 3_000, retryPeriodMillis: 500 };

/** Starts controller managers in a cluster without kubelets or a scheduler. The test simulates those. */
function setup(managers = 1, timing: ControllerTiming = fastControllerTiming, more = {}) {
  const clock = new FakeClock();
  const http = new FakeHttp();
  const server = new FakeApiServer();
  const stops = Array.from({ length: managers }, (_, port) => {
    http.handlers.set(port, server.handle);
    const platform = createFakePlatform({ clock, http, seed: port + 1 });
    const client = createApiClient(platform, {
      servers: [{ host: 's', port }],
      tls: 'none',
      userAgent: 'test',
      requestTimeoutMillis: 1_000,
    });
    const options = { client, identity: `manager-${port}`, timing, leaderElection: leaseTiming, ...more };
    const stop = new AbortController();
    const running = new ControllerManager(platform, options).run(stop.signal);
    return { stop, running };
  });
  const alive = new Set<string>();
  let heartbeatCount = 0;
  const heartbeats = (): void => {
    heartbeatCount++;
    for (const name of alive) {
      server.put('/apis/coordination.k8s.io/v1/leases', {
        kind: 'Lease',
        metadata: { namespace: 'kube-node-lease', name },
        spec: {
          holderIdentity: name,
          renewTime: new Date(Date.UTC(2027, 0, 1, 0, 0, heartbeatCount)).toISOString(),
        },
      });
    }
  };
  const addNode = (name: string): void => {
    server.put('/api/v1/nodes', node(name));
    alive.add(name);
  };
  /**
   * Advances time in seconds. Kubelets renew leases and finish terminating pods, and pods are bound to
   * `alive` in turn.
   */
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      heartbeats();
      for (const each of server.objects<Pod>('/api/v1/pods')) {
        const { nodeName } = each.spec;
        const path = `/api/v1/namespaces/default/pods/${each.metadata.name}`;
        const target = [...alive].find(
          (name) => (server.get<Node>(`/api/v1/nodes/${name}`)?.spec.taints ?? []).length === 0,
        );
        if (nodeName === undefined && target !== undefined) {
          const running = pod(each.metadata.name, { node: target, ready: true, ip: '10.0.0.1' });
          server.put('/api/v1/pods', { ...running, metadata: each.metadata });
        } else if (each.metadata.deletionTimestamp !== undefined && alive.has(nodeName ?? '')) {
          server.remove(path);
        }
      }
      await clock.advance(1_000);
    }
  };
  const pods = (): Pod[] => server.objects<Pod>('/api/v1/pods');
  const nodeOf = (name: string): Node => server.get<Node>(`/api/v1/nodes/${name}`)!;
  const end = async (): Promise<void> => {
    for (const { stop } of stops) stop.abort();
    await clock.advance(2_000);
    await Promise.all(stops.map(({ running }) => running));
  };
  return { clock, http, server, stops, alive, addNode, pass, pods, nodeOf, end };
}

const taintsOf = ({ spec }: Node): string[] =>
  (spec.taints ?? []).map(({ key, effect }) => `${key}:${effect}`);

describe('a new leader', () => {
  /** Returns a cluster whose grace period is 30 s, and in which n1 has been silent for 20 s. */
  async function withSilentNode(inheritsHeartbeats = true) {
    const cluster = setup(
      2,
      { ...fastControllerTiming, nodeMonitorGraceMillis: 30_000 },
      { inheritsHeartbeats },
    );
    const { server, alive, addNode, pass, nodeOf } = cluster;
    for (const name of ['n1', 'n2']) addNode(name);
    await pass(3);
    alive.delete('n1');
    await pass(20);
    const lease = server.get(
      '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager',
    );
    const leader = Number(/manager-(\d)/.exec(lease.spec.holderIdentity)[1]);
    const expectUnreachableAfter = async (seconds) => {
      await pass(seconds - 2);
      expect(taintsOf(nodeOf('n1'))).toEqual([]);
      await pass(6);
      expect(taintsOf(nodeOf('n1'))).toHaveLength(2);
      expect(taintsOf(nodeOf('n2'))).toEqual([]);
      await cluster.end();
    };
    return { ...cluster, stopLeader: () => cluster.stops[leader].stop.abort(), expectUnreachableAfter };
  }

  it.each([
    ['continues the grace periods', true, 10],
    ['starts them again if it is to behave like Kubernetes', false, 30],
  ])('%s', async (_name, inherits, seconds) => {
    const { stopLeader, expectUnreachableAfter } = await withSilentNode(inherits);
    stopLeader();
    await expectUnreachableAfter(seconds);
  });

  it('grants the full grace period after a time without any renewal', async () => {
    const { server, alive, pass, stopLeader, expectUnreachableAfter } = await withSilentNode();
    alive.clear();
    server.intercept = () => failure(503, 'ServiceUnavailable', 'no leader');
    stopLeader();
    await pass(15);
    server.intercept = () => undefined;
    alive.add('n2');
    await expectUnreachableAfter(30);
  });

  it('counts a status that is newer than the Lease as a heartbeat', async () => {
    const { server, nodeOf, stopLeader, expectUnreachableAfter } = await withSilentNode();
    const conditions = [{ type: 'Ready', status: 'True', lastHeartbeatTime: '2027-01-01T00:00:23Z' }];
    server.put('/api/v1/nodes', { ...nodeOf('n1'), status: { conditions } });
    stopLeader();
    await expectUnreachableAfter(30);
  });
});

describe('the controllers together', () => {
  it('move pods from an unresponsive node to a healthy one', async () => {
    const { server, alive, addNode, pass, pods, nodeOf, end } = setup();
    addNode('n1');
    addNode('n2');
    server.put('/api/v1/replicationcontrollers', replicationController(2));
    await pass(3);
    expect(pods().map(({ spec }) => spec.nodeName)).toEqual(['n1', 'n1']);
    alive.delete('n1');
    await pass(6);
    expect(nodeOf('n1').status?.conditions?.find(({ type }) => type === 'Ready')?.status).toBe('Unknown');
    expect(taintsOf(nodeOf('n1'))).toEqual([
      'node.kubernetes.io/unreachable:NoSchedule',
      'node.kubernetes.io/unreachable:NoExecute',
    ]);
    expect(pods().every(({ status }) => status?.conditions?.[0]?.status === 'False')).toBe(true);
    await pass(4);
    const active = pods().filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    expect(active.map(({ spec }) => spec.nodeName)).toEqual(['n2', 'n2']);
    // By default, pods behind a partition are not force-deleted.
    expect(pods()).toHaveLength(4);
    alive.add('n1');
    server.put('/api/v1/nodes', { ...nodeOf('n1'), status: node('n1').status });
    await pass(3);
    expect(taintsOf(nodeOf('n1'))).toEqual([]);
    expect(pods()).toHaveLength(2);
    await end();
  });

  it('force-delete stranded pods if the timing profile enables it', async () => {
    const { server, alive, addNode, pass, pods, end } = setup(1, {
      ...fastControllerTiming,
      forceDeleteUnreachableAfterMillis: 3_000,
    });
    addNode('n1');
    addNode('n2');
    server.put('/api/v1/replicationcontrollers', replicationController(2));
    await pass(3);
    alive.delete('n1');
    await pass(20);
    expect(pods().map(({ spec }) => spec.nodeName)).toEqual(['n2', 'n2']);
    await end();
  });

  it('evict nothing while all nodes are unresponsive, and grant a full grace period afterwards', async () => {
    const { server, alive, addNode, pass, pods, nodeOf, end } = setup();
    addNode('n1');
    addNode('n2');
    server.put('/api/v1/replicationcontrollers', replicationController(2));
    await pass(3);
    alive.clear();
    await pass(20);
    expect(taintsOf(nodeOf('n1'))).toEqual(['node.kubernetes.io/unreachable:NoSchedule']);
    alive.add('n2');
    server.put('/api/v1/nodes', { ...nodeOf('n2'), status: node('n2').status });
    await pass(3);
    alive.add('n1');
    server.put('/api/v1/nodes', { ...nodeOf('n1'), status: node('n1').status });
    await pass(10);
    expect(pods().every(({ metadata }) => metadata.deletionTimestamp === undefined)).toBe(true);
    expect(pods()).toHaveLength(2);
    await end();
  });

  it('delete the pods of a node that was removed', async () => {
    const { server, alive, addNode, pass, pods, end } = setup();
    addNode('n1');
    addNode('n2');
    server.put('/api/v1/replicationcontrollers', replicationController(1));
    await pass(3);
    alive.delete('n1');
    server.remove('/api/v1/nodes/n1');
    await pass(15);
    expect(pods().map(({ spec }) => spec.nodeName)).toEqual(['n2']);
    await end();
  });

  it.each([
    ['is removed', 'DeletionByPodGC'],
    ['is marked out of service', 'DeletionByTaintManager'],
  ])('mark a pod as Failed with a reason when its node %s', async (fate, reason) => {
    const { server, alive, addNode, pass, pods, nodeOf, end } = setup();
    addNode('n1');
    addNode('n2');
    server.put('/api/v1/pods', pod('held', { node: 'n1', metadata: { finalizers: ['example.com/hold'] } }));
    await pass(3);
    alive.delete('n1');
    const taints = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
    if (fate === 'is removed') server.remove('/api/v1/nodes/n1');
    else server.put('/api/v1/nodes', { ...nodeOf('n1'), spec: { taints } });
    await pass(15);
    expect(pods()[0]?.status).toMatchObject({
      phase: 'Failed',
      conditions: expect.arrayContaining([expect.objectContaining({ type: 'DisruptionTarget', reason })]),
    });
    await end();
  });

  it("maintain a Service's endpoints and delete them with it", async () => {
    const { server, addNode, pass, end } = setup();
    const slices = () => server.objects<EndpointSlice>('/apis/discovery.k8s.io/v1/endpointslices');
    addNode('n1');
    server.put('/api/v1/services', service());
    await pass(2);
    expect(slices().map(({ endpoints }) => endpoints)).toEqual([[]]);
    server.put('/api/v1/replicationcontrollers', replicationController(2));
    await pass(4);
    expect(slices().flatMap(({ endpoints }) => endpoints)).toHaveLength(2);
    server.remove('/api/v1/namespaces/default/services/web');
    await pass(2);
    expect(slices()).toEqual([]);
    await end();
  });

  it('delete the pods of a deleted controller, unless it orphaned them', async () => {
    const { server, addNode, pass, pods, end } = setup();
    addNode('n1');
    const web = replicationController(2);
    server.put('/api/v1/replicationcontrollers', web);
    await pass(3);
    server.remove('/api/v1/namespaces/default/replicationcontrollers/web');
    await pass(3);
    expect(pods()).toEqual([]);
    const metadata = { ...web.metadata, finalizers: ['orphan'], deletionTimestamp: '2026-11-23T00:00:00Z' };
    server.put('/api/v1/pods', pod('kept', { node: 'n1', metadata: ownedByWeb }));
    server.put('/api/v1/replicationcontrollers', { ...web, metadata });
    await pass(3);
    expect(server.objects('/api/v1/replicationcontrollers')).toEqual([]);
    expect(pods().map(({ metadata: { name, ownerReferences } }) => [name, ownerReferences])).toEqual([
      ['kept', []],
    ]);
    await end();
  });

  it('empty a terminating namespace and then finalize it', async () => {
    const { server, pass, end } = setup();
    const terminating = { name: 'default', deletionTimestamp: '2026-11-23T00:00:00Z' };
    server.put('/api/v1/configmaps', { kind: 'ConfigMap', metadata: { namespace: 'default', name: 'a' } });
    server.put('/api/v1/pods', pod('p', { node: 'n1' }));
    server.put('/api/v1/namespaces', {
      kind: 'Namespace',
      metadata: terminating,
      spec: { finalizers: ['kubernetes'] },
    });
    await pass(3);
    // The pod is still terminating, so the other resources wait for it.
    expect(server.objects('/api/v1/configmaps')).toHaveLength(1);
    expect(server.objects('/api/v1/namespaces')).toHaveLength(1);
    server.remove('/api/v1/namespaces/default/pods/p');
    await pass(3);
    expect(server.objects('/api/v1/configmaps')).toEqual([]);
    expect(server.objects('/api/v1/namespaces')).toEqual([]);
    await end();
  });

  it('run in one manager, and fail over when it stops or is partitioned', async () => {
    const { http, server, stops, addNode, pass, pods, end } = setup(3);
    const holder = () =>
      server.get<Lease>('/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager')
        ?.spec.holderIdentity;
    addNode('n1');
    await pass(3);
    expect(holder()).toMatch(/^manager-0_[0-9a-f]{8}$/);
    stops[0]!.stop.abort();
    await pass(3);
    const second = Number(/manager-(\d)/.exec(holder() ?? '')?.[1]);
    expect(second).not.toBe(0);
    http.silent.add(second);
    await pass(12);
    server.put('/api/v1/replicationcontrollers', replicationController(2));
    await pass(3);
    expect(holder()).toMatch(new RegExp(`^manager-${3 - second}_`));
    expect(pods()).toHaveLength(2);
    await end();
  });
});
