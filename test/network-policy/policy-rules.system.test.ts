import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import type { Namespace } from '../../src/api/types/core.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { NetworkPolicy } from '../../src/api/types/networking.ts';
import { BridgeNetwork } from '../../src/kubelet/network/bridge-network.ts';
import type { PodAddress } from '../../src/kubelet/runtime/pod-network.ts';
import { noObjects, ScriptLines } from '../../src/linux/nft-objects.ts';
import { PolicyTable } from '../../src/network-policy/policy-table.ts';
import { policyObjects } from '../../src/network-policy/policy-rules.ts';
import { TestHosts } from '../linux/test-hosts.ts';
import { fetchFrom } from '../linux/traffic.ts';
import { requires } from '../requirements.ts';

const meta = { uid: 'u', resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' };

function podOf(name: string, ip: string, labels: Record<string, string>, namespace = 'default'): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...meta, name, namespace, labels },
    spec: {
      nodeName: 'node-1',
      containers: [{ name: 'c', image: 'i', ports: [{ name: 'web', containerPort: 8080 }] }],
    },
    status: { phase: 'Running', podIP: ip },
  };
}

function namespaceOf(name: string): Namespace {
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { ...meta, name, labels: { name } } };
}

function policyOf(spec: NetworkPolicy['spec'], name = 'p'): NetworkPolicy {
  const metadata = { ...meta, name, namespace: 'default' };
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec: spec! };
}

describe('NetworkPolicies as nftables', () => {
  const pods = [
    podOf('web', '10.0.0.1', { app: 'web' }),
    podOf('client', '10.0.0.2', { app: 'client' }),
    podOf('monitor', '10.0.0.3', {}, 'ops'),
    { ...podOf('host', '10.77.0.1', { app: 'client' }), spec: { hostNetwork: true, containers: [] } },
  ];
  const namespaces = ['default', 'ops'].map(namespaceOf);
  /** Returns the generated chains, keyed without the table's name. */
  const chainsOf = (...policies: readonly NetworkPolicy[]): Record<string, readonly string[]> =>
    Object.fromEntries(
      [...policyObjects({ policies, pods, namespaces }, 'node-1').chains].map(([name, rules]) => [
        name.replace('ip network-policy ', ''),
        rules,
      ]),
    );
  const web = { matchLabels: { app: 'web' } };

  it('deny all ingress when they have no rules', () => {
    expect(chainsOf(policyOf({ podSelector: web }))).toEqual({
      'ingress/default/p': [],
      'ingress-of/10.0.0.1': ['jump ingress/default/p', 'drop'],
    });
  });

  it('get chain names that nft accepts, however long the policy’s name is', () => {
    const names = Object.keys(chainsOf(policyOf({ podSelector: web }, 'p'.repeat(253))));
    expect(Math.max(...names.map(({ length }) => length))).toBeLessThan(256);
  });

  it('allow traffic by pod labels, namespaces, IP blocks and ports', () => {
    const from = [
      { podSelector: { matchLabels: { app: 'client' } } },
      { namespaceSelector: { matchLabels: { name: 'ops' } } },
      { ipBlock: { cidr: '192.0.2.0/24', except: ['192.0.2.128/25'] } },
    ];
    const ports = [{ port: 80, endPort: 90 }, { port: 'web' }];
    const chains = chainsOf(policyOf({ podSelector: web, ingress: [{ from, ports }] }));
    expect(chains['ingress/default/p']).toEqual([
      'ip saddr { 10.0.0.2, 10.0.0.3 } tcp dport 80-90 accept',
      'ip saddr { 10.0.0.2, 10.0.0.3 } ip daddr . tcp dport { 10.0.0.1 . 8080 } accept',
      'ip saddr 192.0.2.0/24 ip saddr != { 192.0.2.128/25 } tcp dport 80-90 accept',
      'ip saddr 192.0.2.0/24 ip saddr != { 192.0.2.128/25 } ip daddr . tcp dport { 10.0.0.1 . 8080 } accept',
    ]);
  });

  it('put many ports in their own chain instead of repeating them for each IP block', () => {
    const from = Array.from({ length: 200 }, (_, i) => ({ ipBlock: { cidr: `192.0.2.${i}/32` } }));
    const ports = from.map((_, i) => ({ port: 1 + i }));
    const chains = chainsOf(policyOf({ podSelector: web, ingress: [{ from, ports }] }));
    expect(chains['ingress/default/p']).toHaveLength(200);
    expect(chains['ingress/default/p']![0]).toBe('ip saddr 192.0.2.0/32 jump ingress/default/p/0');
    expect(chains['ingress/default/p/0']).toEqual(ports.map(({ port }) => `tcp dport ${port} accept`));
  });

  it('skip invalid values without allowing more than they specify', () => {
    const ingress = [
      { from: [{ ipBlock: { cidr: '192.0.2.0/24 accept' } }] },
      { from: [{ ipBlock: { cidr: '192.0.2.0/24', except: ['fd00::/64'] } }] },
      { ports: [{ port: 70_000 }, { port: 90, endPort: 80 }, { protocol: 'ICMP' }] },
      { from: [{ podSelector: {} }], ports: [{ port: 80 }] },
    ];
    const inputs = {
      policies: [policyOf({ podSelector: web, ingress }, 'two words')],
      pods: [...pods, podOf('odd', '10.0.0.4\nsecond line', { app: 'web' })],
      namespaces,
    };
    const skipped = [];
    expect(Object.fromEntries(policyObjects(inputs, 'node-1', skipped).chains)).toEqual({
      'ip network-policy ingress/u': ['ip saddr { 10.0.0.1, 10.0.0.2 } tcp dport 80 accept'],
      'ip network-policy ingress-of/10.0.0.1': ['jump ingress/u', 'drop'],
    });
    expect(skipped.map(({ field }) => field)).toEqual([
      'podIPs',
      'ipBlock.cidr',
      'ipBlock.except',
      'port',
      'port',
      'protocol',
    ]);
  });

  it('may have more rules than a function call can take as arguments', () => {
    const chains = new Map([['a', Array.from({ length: 130_000 }, () => 'accept')]]);
    expect(new ScriptLines().change(noObjects, { ...noObjects, chains })).toEqual([]);
  });

  it('restrict egress only if they specify it, and are additive', () => {
    const both = chainsOf(
      policyOf({ podSelector: {}, egress: [{ to: [{ podSelector: web }] }] }, 'a'),
      policyOf({ podSelector: web, policyTypes: ['Egress'] }, 'b'),
    );
    expect(both['egress/default/a']).toEqual(['ip daddr { 10.0.0.1 } accept']);
    expect(both['egress-of/10.0.0.1']).toEqual(['jump egress/default/a', 'jump egress/default/b', 'drop']);
    expect(both['egress-of/10.0.0.2']).toEqual(['jump egress/default/a', 'drop']);
    expect(both['egress-of/10.0.0.3']).toBeUndefined();
  });
});

describe('NetworkPolicies on traffic', requires('test-hosts'), () => {
  let machines: TestHosts;
  let addresses: readonly PodAddress[];
  let table: PolicyTable;
  const labels = ['web', 'friend', 'stranger'];

  async function enforce(...policies: readonly NetworkPolicy[]): Promise<void> {
    const pods = addresses.map(({ ips }, i) => podOf(labels[i]!, ips[0], { app: labels[i]! }));
    await table.apply(policyObjects({ policies, pods, namespaces: [namespaceOf('default')] }, 'node-1'));
  }
  const fetchWeb = (from: number, port = 8080): Promise<string> =>
    fetchFrom(addresses[from]!.namespacePath!, addresses[0]!.ips[0], port);

  beforeAll(async () => {
    machines = new TestHosts(1);
    const [commands] = machines.hosts;
    const network = await BridgeNetwork.open({
      commands: commands!,
      podCidrs: ['10.244.1.0/24'],
      bridge: `${machines.prefix}-b1`,
    });
    addresses = await Promise.all(labels.map((name) => network.attach(name, [])));
    table = new PolicyTable(machines.platform, commands!);
    await machines.serve(addresses[0]!.namespacePath!, 8080, 'web');
    await machines.serve(addresses[0]!.namespacePath!, 9090, 'web');
  });
  afterAll(async () => {
    await table?.close();
    machines?.[Symbol.dispose]();
  });

  it('admit only the named peers on the named ports, and always the node', async () => {
    const from = [{ podSelector: { matchLabels: { app: 'friend' } } }];
    const podSelector = { matchLabels: { app: 'web' } };
    await enforce(policyOf({ podSelector, ingress: [{ from, ports: [{ port: 'web' }] }] }));
    expect(await Promise.all([fetchWeb(1), fetchWeb(1, 9090), fetchWeb(2)])).toEqual([
      `web ${addresses[1]!.ips[0]}`,
      'timeout',
      'timeout',
    ]);
    expect(await fetchFrom(machines.hosts[0]!.namespacePath!, addresses[0]!.ips[0], 8080)).toBe(
      'web 10.244.1.1',
    );
  });

  it('block egress, and allow it again once they are deleted', async () => {
    await enforce(policyOf({ podSelector: { matchLabels: { app: 'stranger' } }, policyTypes: ['Egress'] }));
    expect(await Promise.all([fetchWeb(1), fetchWeb(2)])).toEqual([`web ${addresses[1]!.ips[0]}`, 'timeout']);
    await enforce();
    expect(await fetchWeb(2)).toBe(`web ${addresses[2]!.ips[0]}`);
  });
});
