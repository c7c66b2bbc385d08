import { afterEach, expect, it } from 'vitest';

import { findReservedPorts } from '../../../src/cluster/reserved-ports.ts';
import { serviceLb } from '../../../src/controllers/network/service-lb.ts';
import { ControllerHarness, withContext } from '../controller-harness.ts';

let lab;
afterEach(() => lab.stop());

const both = ['10.0.0.1', '10.0.0.2'];
const servicePath = (name) => `/api/v1/namespaces/default/services/${name}`;
const stored = (name) => lab.server.get(servicePath(name));
const ips = (name) => (stored(name).status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip);
const events = (name) =>
  lab.server
    .objects('/api/v1/events')
    .filter(({ involvedObject }) => involvedObject.name === name)
    .map(({ type, message }) => `${type}: ${message}`);

function start(peerUrls = ['https://10.0.0.9:12380'], virtualIpHosts = undefined) {
  const store = { members: async () => [{ peerUrls }] };
  const reservedPorts = () => findReservedPorts([{ host: '10.0.0.9', port: 16_443 }], store);
  lab = new ControllerHarness(withContext(serviceLb, { serviceLb: { reservedPorts, virtualIpHosts } }));
  for (const i of [1, 2]) putNode(i);
}

function putNode(i, { ready = 'True', labels = {}, addresses = [] } = {}) {
  const status = {
    conditions: [{ type: 'Ready', status: ready }],
    addresses: [{ type: 'InternalIP', address: `10.0.0.${i}` }, ...addresses],
    daemonEndpoints: { kubeletEndpoint: { Port: 11_250 } },
  };
  lab.server.put('/api/v1/nodes', { metadata: { name: `n${i}`, labels }, spec: {}, status });
}

/** Creates or changes a Service, and lets the controller react. */
async function putService(name, ports, spec = {}, rest = {}) {
  lab.server.put('/api/v1/services', {
    metadata: { name, namespace: 'default' },
    ...stored(name),
    spec: { type: 'LoadBalancer', ports: ports.map((port) => (port.port ? port : { port })), ...spec },
    ...rest,
  });
  await lab.step();
}

it('follows the nodes that are Ready and not excluded, and prefers an ExternalIP', async () => {
  start();
  await putService('web', [80]);
  expect(stored('web').status.loadBalancer.ingress).toEqual(
    both.map((ip) => ({ ip, ipMode: 'VIP', ports: [{ port: 80, protocol: 'TCP' }] })),
  );
  putNode(1, { ready: 'Unknown' });
  putNode(3, { addresses: ['203.0.113.3', 'invalid'].map((address) => ({ type: 'ExternalIP', address })) });
  await lab.step();
  expect(ips('web')).toEqual(['10.0.0.2', '203.0.113.3']);
  putNode(2, { labels: { 'node.kubernetes.io/exclude-from-external-load-balancers': '' } });
  lab.server.remove('/api/v1/nodes/n3');
  await lab.step();
  expect(ips('web')).toEqual([]);
  expect(events('web')).toContainEqual(expect.stringMatching(/^Warning: no node is Ready/));
  const { resourceVersion } = stored('web').metadata;
  await lab.advanceSeconds(65);
  expect(stored('web').metadata.resourceVersion).toBe(resourceVersion);
});

it('leaves a port with the Service that has it, and passes it on when that is deleted', async () => {
  start();
  await putService('older', [81]);
  await putService('web', [80]);
  await putService('dns', [{ port: 80, protocol: 'UDP' }]);
  await putService('older', [81, 80]);
  expect(['older', 'web', 'dns'].map(ips)).toEqual([[], both, both]);
  expect(events('older')).toContain(
    'Warning: port 80/TCP is used by the load balancer of Service default/web: choose another port',
  );
  // It also keeps the port while it has no address.
  await putService('web', [80], { externalTrafficPolicy: 'Local' });
  await lab.advanceSeconds(35);
  expect(['older', 'web'].map(ips)).toEqual([[], []]);
  lab.server.remove(servicePath('web'));
  await lab.step();
  expect(ips('older')).toEqual(both);
});

it.each([
  [6443, 'the API server'],
  [16_443, 'the API server'],
  [2380, 'the store'],
  [12_380, 'the store'],
  [10_250, 'the kubelet'],
  [11_250, 'the kubelet'],
  [{ port: 8472, protocol: 'UDP' }, 'VXLAN'],
  [30_080, 'a node port of Service default/other'],
])('never grants the port %j', async (port, user) => {
  start();
  await putService('other', [{ port: 80, nodePort: 30_080 }], { type: 'NodePort' });
  await putService('web', [80, port]);
  expect(ips('web')).toEqual([]);
  expect(events('web')).toEqual([expect.stringContaining(`is used by ${user}:`)]);
});

it('withdraws a port that a joining server needs', async () => {
  const peerUrls = [];
  start(peerUrls);
  await putService('web', [{ port: 30_001, nodePort: 30_001 }]);
  expect(ips('web')).toEqual(both);
  peerUrls.push('https://10.0.0.2:30001');
  await lab.advanceSeconds(31);
  expect(ips('web')).toEqual([]);
});

it('lists only nodes with an endpoint for the policy Local, and none on which a pod has the host port', async () => {
  start();
  await putService('web', [80], { externalTrafficPolicy: 'Local' });
  expect(events('web')).toEqual([expect.stringContaining('no eligible node has a ready endpoint')]);
  lab.server.put('/apis/discovery.k8s.io/v1/endpointslices', {
    metadata: { name: 'web-1', namespace: 'default', labels: { 'kubernetes.io/service-name': 'web' } },
    endpoints: [{ nodeName: 'n1', conditions: { ready: false } }, { nodeName: 'n2' }],
  });
  await lab.step();
  expect(ips('web')).toEqual(['10.0.0.2']);
  await putService('web', [80]);
  const spec = { nodeName: 'n2', containers: [{ ports: [{ containerPort: 8080, hostPort: 80 }] }] };
  lab.server.put('/api/v1/pods', { metadata: { name: 'pod', namespace: 'default' }, spec });
  await lab.step();
  expect(ips('web')).toEqual(['10.0.0.1']);
});

it("ignores another controller's Services, and cleans up after a change of type", async () => {
  start();
  const status = { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } };
  await putService('classy', [80], { loadBalancerClass: 'example.com/other' });
  await putService('taken', [80], {}, { status });
  await putService('web', [80]);
  await putService('waiting', [80]);
  expect([stored('classy').status, stored('taken').status, ips('web')]).toEqual([undefined, status, both]);
  await putService('web', [80], { type: 'ClusterIP' });
  expect([stored('web').status, ips('waiting')]).toEqual([{ loadBalancer: {} }, both]);
});

it('withdraws its addresses when it is disabled, and assigns none', async () => {
  start();
  await putService('web', [80]);
  const { status } = stored('web');
  await lab.stop();
  lab = new ControllerHarness(serviceLb);
  putNode(1);
  await putService('web', [80], {}, { status });
  await putService('new', [81]);
  expect([stored('web').status, stored('new').status]).toEqual([{ loadBalancer: {} }, undefined]);
});

const messageOf = (name, type = 'LoadBalancerReady') =>
  stored(name).status.conditions.find((each) => each.type === `drydock.dev/${type}`)?.message;

function startWithVirtualIps() {
  const servers = both.map((host, i) => ({ name: `s${i + 1}`, host }));
  const problemOf = (ip) => (ip.startsWith('10.0.0.') ? undefined : 'not in the subnet');
  const subnet = { strangers: [], occupiedIps: [] };
  const findOccupied = async (probed) => probed.filter((ip) => subnet.strangers.includes(ip));
  start(undefined, () => ({ apiIp: '10.0.0.100', servers, problemOf, findOccupied, ...subnet }));
  return subnet;
}

it('skips the addresses of other machines, and takes back one that its holder finds occupied', async () => {
  const subnet = startWithVirtualIps();
  subnet.strangers = ['10.0.0.7', '10.0.0.8'];
  await putPool('10.0.0.7-10.0.0.60');
  await putService('web', [80]);
  await putService('pinned', [80], { loadBalancerIP: '10.0.0.8' });
  expect(['web', 'pinned'].map(ips)).toEqual([['10.0.0.9'], []]);
  expect(events('web')).toHaveLength(1);
  expect(events('pinned')).toEqual([expect.stringMatching(/^Warning: .*another machine has it/)]);
  Object.assign(subnet, { strangers: ['10.0.0.7', '10.0.0.9'], occupiedIps: ['10.0.0.9'] });
  await lab.advanceSeconds(40);
  expect(['web', 'pinned'].map(ips)).toEqual([['10.0.0.10'], ['10.0.0.8']]);
});

it('stops blaming another machine as soon as the requested address has left the pool', async () => {
  startWithVirtualIps().strangers = ['10.0.0.8'];
  await putPool('10.0.0.8');
  await putService('pinned', [80], { loadBalancerIP: '10.0.0.8' });
  expect(messageOf('pinned')).toContain('another machine has it');
  await putPool('10.0.0.9');
  expect(messageOf('pinned')).toContain('neither the --virtual-ip nor a usable address');
});

it.each([
  [{ 'metallb.io/loadBalancerIPs': '10.0.0.53' }, '10.0.0.53', /^Normal/],
  [{ 'kube-vip.io/loadbalancerIPs': 'fd00::1, 10.0.0.53' }, '10.0.0.53', /^Warning: ignoring "fd00::1"/],
  [{ 'lbipam.cilium.io/ips': '10.0.0.99' }, undefined, /^Warning: cannot use the annotation lbipam/],
  [{ 'metallb.universe.tf/address-pool': 'a' }, '10.0.0.7', /^Warning: ignoring the annotation .*one pool/],
  [{ 'metallb.io/allow-shared-ip': 'a' }, '10.0.0.7', /^Warning: ignoring the annotation .*share/],
])('follows or reports %j', async (annotations, ip, event) => {
  startWithVirtualIps();
  await putPool('10.0.0.7-10.0.0.60');
  await putService('web', [80], {}, { metadata: { name: 'web', namespace: 'default', annotations } });
  expect([ips('web')[0], events('web')]).toEqual([ip, [expect.stringMatching(event)]]);
});

async function putPool(addresses, key = 'addresses') {
  const metadata = { namespace: 'kube-system', name: 'drydock-load-balancer' };
  lab.server.put('/api/v1/configmaps', { metadata, data: { [key]: addresses } });
  await lab.step();
}

it('gives new Services the free addresses of a pool, and changes none of an existing Service', async () => {
  startWithVirtualIps();
  await putService('old', [80]);
  await putService('manual', [80], { type: 'ClusterIP', externalIPs: ['10.0.0.101'] });
  await putPool('10.0.0.1-10.0.0.2, 10.0.0.100/30');
  for (const name of ['c', 'b', 'a']) await putService(name, [80]);
  expect(['old', 'c', 'b', 'a'].map(ips)).toEqual([both, ['10.0.0.102'], ['10.0.0.103'], []]);
  expect(events('a')).toEqual([expect.stringMatching(/^Warning: .*all are in use/)]);
  lab.server.remove(servicePath('c'));
  await lab.step();
  await putPool('');
  expect(['old', 'b', 'a'].map(ips)).toEqual([both, ['10.0.0.103'], ['10.0.0.102']]);
});

it.each([
  [['10.0.0.9-10.0.0.8'], 'expected an IPv4 address'],
  [['fd00::/120'], 'expected an IPv4 address'],
  [['10.0.0.0/8'], 'at most 1024'],
  [['192.0.2.1'], 'not in the subnet'],
  [['10.0.0.9', 'adresses'], 'unknown key'],
])('reports the pool %j', async (pool, problem) => {
  startWithVirtualIps();
  await putPool(...pool);
  await putService('web', [80]);
  expect([ips('web'), messageOf('web')]).toEqual([[], expect.stringContaining(problem)]);
});

it('grants a loadBalancerIP whose ports are free, and reports any other', async () => {
  startWithVirtualIps();
  await putService('a', [80]);
  await putPool('10.0.0.200-10.0.0.209');
  for (const [name, port, loadBalancerIP, expected, message] of [
    ['b', 80, '10.0.0.100', ['10.0.0.100'], 'virtual IP'],
    ['c', 6443, '10.0.0.100', [], 'used by the API server'],
    ['d', 80, '10.0.0.205', ['10.0.0.205'], 'virtual IP'],
    ['e', 81, '10.0.0.205', ['10.0.0.205'], 'virtual IP'],
    ['e', 81, 'typo', ['10.0.0.205'], 'cannot use'],
    ['f', 82, '10.0.0.50', [], 'cannot use'],
    ['f', 82, '10.0.0.1', both, "nodes' addresses"],
    ['a', 80, '10.0.0.50', both, 'cannot use'],
    ['a', 80, '10.0.0.100', [], 'Service default/b'],
  ]) {
    await putService(name, [port], { loadBalancerIP });
    expect([ips(name), messageOf(name)]).toEqual([expected, expect.stringContaining(message)]);
  }
  await putService(
    'g',
    [90],
    { loadBalancerIP: '10.0.0.205' },
    { metadata: { name: 'g', namespace: 'other' } },
  );
  expect(events('g')).toEqual([expect.stringContaining('of another namespace')]);
});

it('prefers the servers with a lasting endpoint of a Local Service, and reserves its address without one', async () => {
  startWithVirtualIps();
  putNode(3);
  await putPool('10.0.0.200');
  await putService('web', [80], { externalTrafficPolicy: 'Local' });
  const terminating = { ready: false, serving: true, terminating: true };
  for (const [byNode, candidates] of [
    [{ n1: terminating }, 's1'],
    [{ n1: terminating, n2: {} }, 's2'],
    [{ n3: {} }, undefined],
  ]) {
    lab.server.put('/apis/discovery.k8s.io/v1/endpointslices', {
      metadata: { name: 'web', namespace: 'default', labels: { 'kubernetes.io/service-name': 'web' } },
      endpoints: Object.entries(byNode).map(([nodeName, conditions]) => ({
        nodeName,
        conditions,
        addresses: [],
      })),
    });
    await lab.step();
    expect([messageOf('web', 'VirtualIP'), messageOf('web', 'VirtualIPCandidates')]).toEqual([
      '10.0.0.200',
      candidates,
    ]);
  }
  expect(messageOf('web')).toContain('only the servers s1, s2 can hold');
});
