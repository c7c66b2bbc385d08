import { afterEach, expect, it } from 'vitest';

import { endpoints } from '../../../src/controllers/network/endpoints.ts';
import { endpointSlice } from '../../../src/controllers/network/endpointslice.ts';
import { serviceLb } from '../../../src/controllers/network/service-lb.ts';
import { ClusterZone } from '../../../src/dns/cluster-zone.ts';
import { recordTypes } from '../../../src/dns/dns-message.ts';
import { healthChecksOf } from '../../../src/proxy/health-checks.ts';
import { buildProxyTable } from '../../../src/proxy/proxy-table.ts';
import { staleHandshakes } from '../../../src/proxy/stale-handshakes.ts';
import { pod, service } from '../builders.ts';
import { ControllerHarness, withContext } from '../controller-harness.ts';

let lab;
afterEach(() => lab.stop());

const [first, second] = ['10.244.1.1', '10.244.2.1'];
const ipsOf = (items) => items.map(({ ip }) => ip);
const web = () => lab.server.get('/api/v1/namespaces/default/services/web');
const slices = () => lab.server.objects('/apis/discovery.k8s.io/v1/endpointslices');
const ruleOn = (nodeName) => buildProxyTable([web()], slices(), { nodeName })[0];

/** Returns the addresses that an ingress controller uses, which must not depend on the field that it reads. */
function published() {
  const all = slices().flatMap((slice) => slice.endpoints);
  const having = (condition) =>
    all
      .filter(({ conditions }) => conditions[condition])
      .flatMap(({ addresses }) => addresses)
      .toSorted();
  const { subsets } = lab.server.get('/api/v1/namespaces/default/endpoints/web');
  expect(having('serving')).toEqual(having('ready'));
  expect(new Set(subsets.flatMap(({ addresses = [] }) => ipsOf(addresses)))).toEqual(
    new Set(having('ready')),
  );
  return having('ready');
}

async function suspect(...numbers) {
  for (const i of [1, 2]) {
    const types = numbers.includes(i) ? ['drydock.dev/Suspect', 'Ready'] : ['Ready'];
    const conditions = types.map((type) => ({ type, status: 'True' }));
    const addresses = [{ type: 'InternalIP', address: `10.0.0.${i}` }];
    lab.server.put('/api/v1/nodes', {
      metadata: { name: `n${i}` },
      spec: {},
      status: { conditions, addresses },
    });
  }
  await lab.advanceSeconds(2);
}

/** Creates a Service with a pod on each of two nodes, of which the first then becomes suspect. */
async function start(spec = {}, podSpecOf = () => ({})) {
  const balancer = withContext(serviceLb, { serviceLb: { reservedPorts: async () => new Map() } });
  lab = new ControllerHarness(endpoints, endpointSlice, balancer);
  lab.isHealthy = () => false;
  lab.server.put('/api/v1/services', service({ clusterIP: '10.96.0.9', ...spec }));
  for (const i of [1, 2]) {
    const plain = pod(`web-${i}`, { node: `n${i}`, ready: true, ip: `10.244.${i}.1` });
    lab.server.put('/api/v1/pods', { ...plain, spec: { ...plain.spec, ...podSpecOf(i) } });
  }
  await suspect();
  await suspect(1);
}

it('withdraws the endpoints of a suspect node while others remain, and restores them', async () => {
  await start({ trafficDistribution: 'PreferSameNode' });
  expect(published()).toEqual([second]);
  expect(ipsOf(ruleOn('n1').endpoints)).toEqual([second]);
  await suspect(1, 2);
  expect(published()).toEqual([first, second]);
  await suspect(2);
  expect(published()).toEqual([first]);
  await suspect();
  expect(published()).toEqual([first, second]);
  expect(JSON.stringify(slices())).not.toContain('suspect');
});

it('moves the unanswered handshakes with a suspect endpoint, once', async () => {
  await start();
  const after = ruleOn('n2');
  await suspect();
  expect(staleHandshakes([{ before: ruleOn('n2'), after }])).toEqual([
    ['--state', 'SYN_SENT', '--dst-nat', '--reply-src', first],
  ]);
  expect(staleHandshakes([{ before: after, after }])).toEqual([]);
});

it('keeps the endpoint of a suspect node withdrawn after the Node is deleted', async () => {
  await start();
  lab.server.remove('/api/v1/nodes/n1');
  await lab.advanceSeconds(2);
  expect(published()).toEqual([second]);
});

it('restores a suspect endpoint when its substitute is deleted', async () => {
  await start();
  lab.server.remove('/api/v1/namespaces/default/pods/web-2');
  await lab.advanceSeconds(2);
  expect(published()).toEqual([first]);
});

it.each([
  { publishNotReadyAddresses: true },
  { internalTrafficPolicy: 'Local' },
  { ports: [1, 2].map((i) => ({ name: `p${i}`, port: i, targetPort: `p${i}` })) },
])('withdraws nothing from a Service with %j', async (spec) => {
  await start({ ports: [{ port: 80 }], ...spec }, (i) => ({
    containers: [{ name: 'c', ports: [{ name: `p${i}`, containerPort: i }] }],
  }));
  expect(published()).toEqual([first, second]);
});

it.each([
  ['web-1', (i) => ({ hostname: `web-${i}`, subdomain: 'web' }), [first, second]],
  ['10-244-1-1', undefined, [second]],
])("keeps the DNS name %s, and omits it from the headless Service's", async (label, podSpecOf, ready) => {
  await start({ clusterIP: 'None' }, podSpecOf);
  const zone = new ClusterZone({ domain: 'local', services: { get: web }, slices: { list: slices } });
  const resolve = (name) =>
    zone.resolve(`${name}.default.svc.local`, recordTypes.A).answers.map(({ data }) => data);
  expect(['web', `${label}.web`].map(resolve)).toEqual([[second], [first]]);
  expect(published()).toEqual(ready);
});

it("withdraws a load balancer's address, which a suspect node that is alive keeps serving", async () => {
  await start({ type: 'LoadBalancer', externalTrafficPolicy: 'Local', healthCheckNodePort: 30_000 });
  expect(ipsOf(web().status.loadBalancer.ingress)).toEqual(['10.0.0.2']);
  expect(ruleOn('n1').externalAccess).toMatchObject({
    ips: ['10.0.0.2', '10.0.0.1'],
    localEndpoints: [{ ip: first }],
  });
  expect(healthChecksOf([web()], slices(), 'n1').get(30_000).localEndpoints).toBe(1);
  await suspect(1, 2);
  expect(ipsOf(web().status.loadBalancer.ingress)).toEqual(['10.0.0.1', '10.0.0.2']);
  expect(web().status.conditions).toHaveLength(1);
});
