import { expect, it } from 'vitest';

import type { Node } from '../../../src/api/types/node.ts';
import type { Container, PodSpec } from '../../../src/api/types/pod.ts';
import type { ResourceClient } from '../../../src/client/api-client.ts';
import type { Lister } from '../../../src/client/informer.ts';
import { allocatableOf } from '../../../src/kubelet/node/allocatable.ts';
import { hostPortCheck } from '../../../src/cluster/reserved-ports.ts';
import { checkHostPorts, checkPodSafety, grantOf, PodAdmission } from '../../../src/kubelet/pod/admission.ts';
import type { PodSandbox } from '../../../src/kubelet/runtime/runtime.ts';
import { withSimulatedKubelet } from '../kubelet-fixture.ts';
import { podOf } from '../objects.ts';

const nodeWith = (zone: string, spec: Node['spec'] = {}): Node =>
  ({
    metadata: { name: 'node-1', labels: { zone } },
    spec,
    status: {
      allocatable: { pods: '2', memory: '1Gi', 'example.com/gpu': '1' },
      nodeInfo: { operatingSystem: 'linux' },
    },
  }) as unknown as Node;

const specWith = (container: Partial<Container>): PodSpec => podOf({ container }).spec;
const requesting = (name: string, amount: string) =>
  specWith({ resources: { requests: { [name]: amount } } });
const listening = (more: object = {}) => specWith({ ports: [{ containerPort: 80, hostPort: 80, ...more }] });

/** Submits all pods concurrently and returns the admission result of each. */
function reasons(specs: readonly Partial<PodSpec>[], node = nodeWith('a'), cached = node) {
  const admission = new PodAdmission(
    'node-1',
    { get: () => cached } as unknown as Lister<Node>,
    { get: async () => node } as unknown as ResourceClient<Node>,
  );
  const candidates = specs.map((spec) => ({ pod: podOf({ spec }), isTerminating: false }));
  return Promise.all(
    candidates.map(async (candidate) => (await admission.admit(candidate))?.reason ?? 'admitted'),
  );
}

it.each<[string, string, Partial<PodSpec>[]]>([
  ['a third pod', 'OutOfpods', [{}, {}, {}]],
  ['a third pod with a system priority', 'admitted', [{}, {}, { priority: 2_000_000_000 }]],
  ['one byte too much memory', 'OutOfmemory', [requesting('memory', '1Gi'), requesting('memory', '1')]],
  ['a second GPU', 'OutOfexample.com/gpu', [requesting('example.com/gpu', '2')]],
  ['a resource that the node does not list', 'admitted', [requesting('example.com/licence', '2')]],
  ['another zone', 'NodeAffinity', [{ nodeSelector: { zone: 'b' } }]],
  ['another operating system', 'PodOSNotSupported', [{ os: { name: 'linux' } }, { os: { name: 'windows' } }]],
  ['a host port that is in use', 'NodePorts', [listening(), listening({ hostIP: '10.0.0.1' })]],
  ['the same host port over UDP', 'admitted', [listening(), listening({ protocol: 'UDP' })]],
  [
    'the same host port on another address',
    'admitted',
    [listening({ hostIP: '10.0.0.2' }), listening({ hostIP: '10.0.0.1' })],
  ],
])('%s: %s', async (_what, reason, specs) => {
  expect(await reasons(specs)).toEqual([...specs.slice(1).map(() => 'admitted'), reason]);
});

it('defers a resize that arrives during a restart, before the first status', () => {
  const admission = new PodAdmission('node-1', { get: () => nodeWith('a') } as never, {} as never);
  const pod = podOf({ spec: requesting('memory', '2Gi') });
  const candidate = { pod, isTerminating: false };
  const config = { uid: pod.metadata.uid, grant: grantOf(requesting('memory', '1Gi')) };
  admission.register(candidate);
  admission.readmitStarted([{ config } as PodSandbox]);
  expect(admission.reallocate(candidate)).toContain('memory');
  expect(admission.allocationOf(candidate)?.containers[0].resources).toEqual({ requests: { memory: '1Gi' } });
});

it('rejects a Windows pod even if it has a system priority', () => {
  const pod = podOf({ spec: { os: { name: 'windows' }, priority: 2_000_000_000 } });
  expect(checkPodSafety(pod)?.reason).toBe('PodOSNotSupported');
});

it('considers NoExecute taints and ignores others', async () => {
  const node = nodeWith('a', {
    taints: [
      { key: 'go', effect: 'NoExecute' },
      { key: 'full', effect: 'NoSchedule' },
    ],
  });
  const tolerant = { tolerations: [{ key: 'go', operator: 'Exists' as const }] };
  expect(await reasons([{}, tolerant], node)).toEqual(['TaintToleration', 'admitted']);
});

it('never rejects from a stale cache, and does not overcommit while it rereads the node', async () => {
  const spec = { nodeSelector: { zone: 'b' } };
  expect(await reasons([spec, spec, spec], nodeWith('b'), nodeWith('a'))).toEqual([
    'admitted',
    'admitted',
    'OutOfpods',
  ]);
});

it('subtracts reservations and eviction thresholds from allocatable', () => {
  expect(
    allocatableOf({
      capacity: { cpu: '2', memory: '1Gi', pods: '10', 'ephemeral-storage': '10Gi' },
      reserved: { memory: '2Gi' },
      eviction: { hard: { 'nodefs.available': '10%' } },
    }),
  ).toEqual({ cpu: '2', memory: '0', pods: '10', 'ephemeral-storage': '9Gi' });
});

it('keeps an extended resource allocatable while it is in the capacity of the node', () =>
  withSimulatedKubelet(async ({ api, until }) => {
    const stored = () => api.get('nodes', 'node-1');
    const { capacity, allocatable } = (await until('registered', stored)).status;
    for (const extra of [{ 'example.com/a': '4' }, { 'example.com/a': '2' }, {}]) {
      api.put('nodes', { ...stored(), status: { ...stored().status, capacity: { ...capacity, ...extra } } });
      await until('updated', () => stored().status.allocatable['example.com/a'] === extra['example.com/a']);
      expect(stored().status.allocatable).toEqual({ ...allocatable, ...extra });
    }
  }));

it('grants deferred resizes by priority, then QoS class, then waiting time', () => {
  const node = { ...nodeWith('a'), status: { allocatable: { memory: '1Gi' } } };
  const admission = new PodAdmission('node-1', { get: () => node });
  const waiting = [['holder'], ['early'], ['late'], ['guaranteed', 0, 'Guaranteed'], ['urgent', 1000]].map(
    ([name, priority, qosClass]) => {
      const podWith = (memory) => ({
        spec: { ...requesting('memory', memory), priority },
        status: { qosClass },
      });
      const candidate = { name, pod: podWith('1Mi'), isTerminating: false };
      admission.readmit(candidate);
      candidate.pod = podWith('600Mi');
      admission.reallocate(candidate);
      return candidate;
    },
  );
  const order = waiting.map(() => {
    const retries = [2, 1, 3, 4, 0]
      .map((index) => waiting[index])
      .filter((each) => admission.allocationOf(each));
    const granted = retries.find((each) => admission.reallocate(each) === undefined);
    admission.release(granted);
    return granted.name;
  });
  expect(order).toEqual(['holder', 'urgent', 'guaranteed', 'early', 'late']);
});

it.for([
  ['a server', 7443, 'TCP', 'the API server'],
  ['a server', 7380, 'TCP', 'the store'],
  ['a server', 7443, 'UDP', undefined],
  ["a server's host", 6443, 'TCP', 'the API server'],
  ["a server's host", 2380, 'TCP', 'the store'],
  ['another host', 6443, 'TCP', undefined],
  ['another host', 10_250, 'TCP', 'the kubelet'],
  ['another host', 8472, 'UDP', 'VXLAN'],
  ['another host', 80, 'TCP', undefined],
])('the agent of %s finds that port %i/%s belongs to %s', ([place, hostPort, protocol, user]) => {
  const kubelet = { host: place === "a server's host" ? '10.0.0.1' : '10.0.0.2', port: 10_250 };
  const own = place === 'a server' ? { api: 7443, peer: 7380 } : undefined;
  const check = hostPortCheck(() => [{ host: '10.0.0.1', port: 6443 }], kubelet, own);
  const withPort = (hostIP) => [
    { name: 'c', ports: [{ containerPort: hostPort, hostPort, protocol, hostIP }] },
  ];
  for (const spec of [
    { containers: withPort() },
    { containers: withPort('127.0.0.1') },
    { containers: withPort(), hostNetwork: true },
    { containers: [], initContainers: withPort('10.0.0.100') },
  ])
    expect(/rejected: (.*) uses/.exec(checkHostPorts({ spec }, check)?.message)?.[1]).toBe(user);
});
