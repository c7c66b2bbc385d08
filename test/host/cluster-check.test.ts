import { describe, expect, it } from 'vitest';

import { diagnoseNetwork } from '../../src/host/admin/cluster-check/diagnosis.ts';
import { targetsOf } from '../../src/host/admin/cluster-check/network.ts';
import { backendAnnotations } from '../../src/kubelet/network/backend.ts';

const works = { small: '', large: '', service: '' };
const dropped = { small: 'timeout', large: 'timeout', service: 'timeout' };
const resolves = { server: '10.244.1.1', udp: '', tcp: '' };

/** Diagnoses the nodes h1, h2 and so on. Those in `remote` are on a second subnet. */
function diagnose(count, { call = () => false, dns = () => resolves, remote = [], conditions = [] }) {
  const nodes = Array.from({ length: count }, (_, i) => {
    const name = `h${i + 1}`;
    const subnet = remote.includes(name) ? '10.0.1' : '10.0.0';
    return {
      metadata: { name, annotations: backendAnnotations('auto', `${subnet}.0/24`) },
      spec: {},
      status: { conditions, addresses: [{ type: 'InternalIP', address: `${subnet}.${i + 1}` }] },
    };
  });
  return diagnoseNetwork(
    nodes.map((node, i) => {
      const targets = targetsOf(nodes, i);
      const results = targets.map(({ metadata }) => ({
        ...works,
        ...call(node.metadata.name, metadata.name),
      }));
      return { node, targets, report: { targets: results, dns: dns(node.metadata.name) } };
    }),
  );
}

const failures = (...args) => diagnose(...args).filter(({ verdict }) => verdict === 'failed');
const failure = (what, host, text) => ({ what, host, found: expect.stringContaining(text) });
const crosses = (host, from, to) => (from === host) !== (to === host);

describe.each([3, 4, 10, 100])('the diagnosis of %i nodes', (count) => {
  it('passes a working network', () => {
    expect(diagnose(count, {})).toMatchObject(
      ['traffic', 'Service', 'DNS'].map((what) => ({ what, verdict: 'good' })),
    );
  });

  it.each([
    ['both directions', (from, to) => crosses('h2', from, to)],
    ['incoming connections', (from, to) => from !== 'h2' && to === 'h2'],
    ['outgoing connections', (from, to) => from === 'h2' && to !== 'h2'],
  ])('blames only the host that drops %s', (_, drops) => {
    const call = (from, to) => drops(from, to) && dropped;
    expect(failures(count, { call })).toMatchObject([failure('traffic', 'h2', 'pod addresses')]);
  });

  it('reports dropped forwarding once, and what it left untested', () => {
    const call = (...ends) => ends.includes('h2') && dropped;
    const dns = (host) => ({ ...resolves, udp: host === 'h2' ? 'timeout' : '' });
    expect(diagnose(count, { call, dns }).filter(({ verdict }) => verdict !== 'good')).toMatchObject([
      failure('traffic', 'h2', 'forwarded'),
      { what: 'Service and DNS', verdict: 'lacking' },
    ]);
  });

  it('separates faults of different kinds', () => {
    const call = (from, to) => ({
      large: crosses('h1', from, to) ? 'timeout' : '',
      service: from === 'h2' ? 'ECONNREFUSED' : '',
    });
    const dns = (host) => ({ ...resolves, udp: host === 'h3' ? 'timeout' : '' });
    expect(failures(count, { call, dns })).toMatchObject([
      failure('traffic', 'h1', 'MTU'),
      failure('Service', 'h2', 'ECONNREFUSED'),
      failure('DNS', 'h3', 'UDP port 53'),
    ]);
  });
});

it.each(['h1', 'h3'])('finds a blocked VXLAN port on %s, although direct routes work', (host) => {
  const call = (from, to) => crosses('h3', from, to) && crosses(host, from, to) && dropped;
  expect(failures(3, { call, remote: ['h3'] })).toMatchObject([failure('traffic', host, 'VXLAN')]);
});

it('blames each of two faulty hosts', () => {
  const call = (from, to) => (crosses('h1', from, to) || crosses('h4', from, to)) && dropped;
  expect(failures(4, { call }).map(({ host }) => host)).toEqual(['h1', 'h4']);
});

it.each([
  ['two nodes', 2, (from, to) => from !== to, 'h1 and h2'],
  ['one link', 3, (from, to) => from === 'h1' && to === 'h3', 'h1 and h3'],
  ['all links', 3, (from, to) => from !== to, 'h1, h2 and h3'],
])('blames no single host for a failure of %s', (_, count, drops, hosts) => {
  const found = failures(count, { call: (from, to) => drops(from, to) && dropped });
  expect(found).toMatchObject([{ remedy: expect.stringContaining(`on ${hosts},`) }]);
  expect(found[0].host).toBeUndefined();
});

it.each([
  [undefined, "host's resolver"],
  [{ ...resolves, tcp: 'timeout' }, 'TCP port 53'],
  [{ ...resolves, udp: 'ENOTFOUND' }, 'another DNS server'],
])('explains the DNS result %j', (result, text) => {
  expect(failures(1, { dns: () => result })).toMatchObject([failure('DNS', 'h1', text)]);
});

it('reports what a single node without cluster DNS cannot test', () => {
  const conditions = [{ type: 'ClusterDNSUnavailable', status: 'True', reason: 'ClusterDNSNotSupported' }];
  expect(diagnose(1, { conditions, dns: () => undefined })).toMatchObject([
    { what: 'traffic between nodes', verdict: 'lacking' },
    { what: 'Service', verdict: 'good' },
    { what: 'DNS', verdict: 'lacking' },
  ]);
});

it('lets each node of a large cluster call itself and eight others', () => {
  const nodes = Array.from({ length: 100 }, (_, i) => i);
  expect(targetsOf(nodes, 90)).toEqual([90, 91, 3, 15, 28, 40, 52, 65, 77]);
});
