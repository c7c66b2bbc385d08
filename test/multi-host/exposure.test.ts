/**
 * VXLAN, load balancers and webhooks on one cluster. h1 is a server without an agent, h2 is a node on its subnet,
 * h3 is a node behind a router, and h4 is a client outside the cluster.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { ExposureCluster, millisMax, until } from './exposure-cluster.ts';
import { probePorts } from './network-probe.ts';

const gatewayOf = ({ ip }) => ip.replace(/\d+$/, '1');

describe('a cluster on two subnets', { ...requires('test-hosts', 'kubectl'), timeout: 3 * millisMax }, () => {
  let lab;
  let h1, h2, h3, h4;
  /** Probes in a pod on h2, in a pod on h3, on h2 itself and on h4. */
  let near, far, node, outside;

  beforeAll(async () => {
    lab = await ExposureCluster.create(4, ['h3', 'h4']);
    [h1, h2, h3, h4] = lab.hosts.all;
    await Promise.all([lab.cluster.startAgent(h2), lab.cluster.startAgent(h3)]);
    [near, far, node, outside] = await Promise.all([
      lab.startPod('near', h2),
      lab.startPod('far', h3),
      lab.startHostProbe(h2),
      lab.startHostProbe(h4),
    ]);
  }, 3 * millisMax);

  afterAll(() => lab?.hosts.close(), millisMax);

  it('connects pods through VXLAN, with their own addresses and with packets of any size', async () => {
    await until(() => near.tcp(far.ip)).toBe(`far ${near.ip} 1`);
    // Around the tunnel's MTU, at Ethernet's, and fragmented. Even the first datagram must arrive.
    for (const bytes of [1423, 1422, 1472, 20_000])
      expect(await far.udp(near.ip, probePorts.udp, bytes)).toBe(`near ${far.ip} ${bytes}`);
    expect(await near.tcp(far.ip, probePorts.http, 5_000_000)).toBe(`far ${near.ip} 5000000`);
    expect(await lab.sentBytesOf('near', h2)).toBeGreaterThan(5_000_000);
    expect(await node.tcp(far.ip)).toBe(`far ${gatewayOf(near)} 1`);
    // The router drops pod addresses, so traffic to a host behind it is masqueraded.
    expect(await far.tcp(h2.address)).toBe(`h2 ${h3.address} 1`);
  });

  it("serves a load balancer on every node's address, to clients, nodes and pods", async () => {
    const { spec } = await lab.createService('web', 'far', 80);
    await until(() => lab.addressesOf('web')).toEqual([h2.address, h3.address]);
    for (const { address } of [h2, h3]) {
      await until(() => outside.tcp(address, 80)).toMatch(/^far /);
      for (const client of [outside, node, near, far]) {
        expect(await client.tcp(address, 80, 200_000)).toMatch(/^far \S+ 200000$/);
        expect(await client.udp(address, 80)).toMatch(/^far /);
      }
    }
    expect(await near.tcp(spec.clusterIP, 80)).toBe(`far ${near.ip} 1`);
    expect(await lab.kubectl('get service web')).toContain(`${h2.address},${h3.address}`);
  });

  it("serves node ports and load balancers on 127.0.0.1, where the host's programs take precedence", async () => {
    const { spec } = await lab.createService('local', 'far', 81);
    const responders = async (port) =>
      [await node.tcp('127.0.0.1', port, 200_000), await node.udp('127.0.0.1', port, 20_000)].map(
        (response) => response.split(' ')[0],
      );
    await until(() => responders(81)).toEqual(['far', 'far']);
    for (const { name, nodePort } of spec.ports)
      expect(await node[name]('127.0.0.1', nodePort)).toMatch(/^far /);
    const { stdout } = await h2.run('sh', ['-c', 'sort -u /proc/sys/net/ipv4/conf/*/route_localnet']);
    expect(stdout).toBe('0\n');

    const script = `const udp = dgram.createSocket('udp4').bind(81, '127.0.0.1');
      udp.on('message', (body, { port }) => udp.send('host'.padEnd(body.length), port));
      http.createServer((request, response) => request.resume().on('end', () => response.end('host'.padEnd(200000))))
        .listen(81, () => console.log('listening'));`;
    const program = h2.start(process.execPath, ['-e', script]);
    await program.waitForOutput('listening');
    expect(await responders(81)).toEqual(['host', 'host']);
    await lab.cluster.processOf(h2).stop('SIGKILL');
    expect(await responders(81)).toEqual(['host', 'host']);
    expect(await node.tcp('127.0.0.1', 80)).toBe('ECONNREFUSED');
    await lab.cluster.launchAgent(h2, false).ready;
    await until(() => responders(80)).toEqual(['far', 'far']);
    expect(await responders(81)).toEqual(['host', 'host']);
    await program.stop();
    await h2.run('nft', ['delete table ip drydock-loopback']);
    await until(() => responders(81)).toEqual(['far', 'far']);
    await lab.kubectl('delete service local');
    await until(() => responders(81)).toEqual(['ECONNREFUSED', 'ECONNREFUSED']);
  });

  it("keeps the client's address with externalTrafficPolicy Local, and applies source ranges", async () => {
    await lab.patchService('web', {
      externalTrafficPolicy: 'Local',
      loadBalancerSourceRanges: [`${h4.address}/32`],
    });
    await until(() => lab.addressesOf('web')).toEqual([h3.address]);
    await until(() => outside.tcp(h3.address, 80)).toBe(`far ${h4.address} 1`);
    await until(() => near.tcp(h3.address, 80)).toBe('timeout');
  });

  it("leaves a Service pending that wants the API's port, and says why", async () => {
    await lab.createService('greedy', 'far', 6443, { externalIPs: [h1.address] });
    await until(() => lab.kubectl('describe service greedy')).toMatch(
      /SyncLoadBalancerFailed.*port 6443\/TCP is used by the API server/,
    );
    // The UDP port of the same external IP shows that the node has applied the Service.
    await until(() => node.udp(h1.address, 6443)).toMatch(/^far /);
    expect(await node.tcp(h1.address, 6443)).not.toMatch(/^far /);
  });

  it('reaches webhooks, aggregated APIs and proxy subresources from the server without an agent', async () => {
    const caBundle = btoa(lab.tls.ca);
    const service = { namespace: 'default', name: 'hook' };
    const object = (apiVersion, kind, name, rest) => ({ apiVersion, kind, metadata: { name }, ...rest });
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const created = await lab.kubectl('create -f -', [
      object('v1', 'Service', 'hook', {
        spec: { selector: { app: 'far' }, ports: [{ port: 443, targetPort: probePorts.https }] },
      }),
      object('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'hook', {
        webhooks: [
          {
            name: 'hook.example.com',
            clientConfig: { service, caBundle },
            rules: [{ operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['secrets'] }],
            admissionReviewVersions: ['v1'],
            sideEffects: 'None',
          },
        ],
      }),
      object('apiregistration.k8s.io/v1', 'APIService', 'v1.aggregated.example.com', {
        spec: {
          group: 'aggregated.example.com',
          version: 'v1',
          groupPriorityMinimum: 1,
          versionPriority: 1,
          service,
          caBundle,
        },
      }),
      object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'boats.example.com', {
        spec: {
          group: 'example.com',
          scope: 'Cluster',
          names: { plural: 'boats', kind: 'Boat' },
          versions: ['v1', 'v2'].map((name) => ({ name, served: true, storage: name === 'v1', schema })),
          conversion: {
            strategy: 'Webhook',
            webhook: { conversionReviewVersions: ['v1'], clientConfig: { service, caBundle } },
          },
        },
      }),
    ]);
    expect(created.match(/created/g), created).toHaveLength(4);
    await until(() => lab.kubectl('create secret generic any --dry-run=server')).toContain('denied by far');
    await until(() => lab.kubectl('get --raw /apis/aggregated.example.com/v1/things')).toMatch(
      /"user":"\S+"/,
    );
    await until(() => lab.kubectl('create -f -', [object('example.com/v2', 'Boat', 'one')])).toContain(
      'created',
    );
    expect(await lab.kubectl('get --raw /apis/example.com/v1/boats/one')).toContain('"convertedBy":"far"');
    expect(await lab.kubectl(`get --raw ${far.path}/`)).toBe(`far ${gatewayOf(far)} 0`);
    expect(await lab.kubectl('get --raw /api/v1/namespaces/default/services/web:tcp/proxy/')).toMatch(
      /^far /,
    );
  });

  it('enforces a NetworkPolicy on traffic from the tunnel', async () => {
    const from = [{ podSelector: { matchLabels: { app: 'near' } } }];
    const spec = { podSelector: { matchLabels: { app: 'far' } }, ingress: [{ from }] };
    const policy = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'far' },
      spec,
    };
    expect(await lab.kubectl('create -f -', [policy])).toContain('created');
    await until(() => node.tcp(far.ip)).toBe('timeout');
    expect(await near.tcp(far.ip)).toBe(`far ${near.ip} 1`);
  });
});
