import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';

import { reservedAddressCheck } from '../../src/cluster/reserved-ports.ts';
import { OsDatagrams } from '../../src/platform/os/net/os-datagrams.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { buildProxyTable } from '../../src/proxy/proxy-table.ts';
import { UserspaceBackend } from '../../src/proxy/userspace-backend.ts';
import { silent } from '../kubelet/worlds.ts';
import { serviceOf, sliceOf } from './objects.ts';

function balancer(ingress, spec) {
  return { ...serviceOf({ type: 'LoadBalancer', ...spec }), status: { loadBalancer: { ingress } } };
}

describe('the proxy table', () => {
  const addressesByPort = (table) =>
    Object.fromEntries(table.map((rule) => [rule.port, rule.externalAccess?.ips]));

  it('serves only the ports that the load balancer lists', () => {
    const ingress = [{ ip: '10.0.0.1', ports: [{ port: 80, protocol: 'TCP' }] }];
    const table = buildProxyTable([balancer(ingress, { ports: [{ port: 80 }, { port: 81 }] })], []);
    expect(addressesByPort(table)).toEqual({ 80: ['10.0.0.1'], 81: undefined });
  });

  it("also serves the node's own address if its external one is listed, with the same source ranges", () => {
    const service = balancer([{ ip: '203.0.113.1' }]);
    service.metadata.annotations = {
      'service.beta.kubernetes.io/load-balancer-source-ranges': '10.1.0.0/16, 10.2.0.0/16',
    };
    const topology = { nodeName: 'a', addresses: { external: '203.0.113.1', internal: '10.0.0.1' } };
    const ips = ['203.0.113.1', '10.0.0.1'];
    expect(buildProxyTable([service], [], topology)[0].externalAccess).toMatchObject({
      ips,
      restricted: { ips, sourceRanges: ['10.1.0.0/16', '10.2.0.0/16'] },
    });
  });

  it('lets no external IP capture the API, the store, the kubelet or VXLAN', () => {
    const ports = [80, 6443, 2380, 10_250].map((port) => ({ port }));
    const externalIPs = ['10.0.0.1', '192.0.2.1'];
    const service = serviceOf({ externalIPs, ports: [...ports, { port: 8472, protocol: 'UDP' }] });
    const isReserved = reservedAddressCheck(() => [{ host: '10.0.0.1', port: 6443 }], {
      host: '10.0.0.2',
      port: 10_250,
    });
    expect(addressesByPort(buildProxyTable([service], [], undefined, undefined, [], isReserved))).toEqual({
      80: externalIPs,
      6443: ['192.0.2.1'],
      2380: ['192.0.2.1'],
      10_250: [],
      8472: [],
    });
  });
});

describe('a load balancer in the userspace proxy', () => {
  const [host, port, allowed, denied] = ['127.98.0.1', 23_490, '127.98.1.1', '127.98.2.1'];

  /** Returns a function that points the Service at an endpoint. */
  function openProxy(protocol) {
    const backend = new UserspaceBackend(createOsPlatform({ hostname: 'test', logger: silent }), {
      serviceAddress: () => '127.98.0.10',
      nodePortHost: host,
      datagrams: new OsDatagrams(),
    });
    onTestFinished(() => backend.close());
    return (endpoint, ingress = [{ ip: host }]) => {
      const service = balancer(ingress, {
        ports: [{ port, protocol }],
        loadBalancerSourceRanges: ['127.98.1.0/24'],
      });
      const slice = sliceOf([endpoint.address], [{ port: endpoint.port, protocol }]);
      return backend.apply({ set: buildProxyTable([service], [slice]), removed: [] });
    };
  }

  async function udpSocket(address) {
    const socket = createSocket('udp4').bind(0, address);
    onTestFinished(() => socket.close());
    await once(socket, 'listening');
    return socket;
  }

  it('relays TCP for the source ranges, until the address is withdrawn', async () => {
    const server = createServer((socket) => socket.end('hello')).listen(0, '127.98.3.1');
    onTestFinished(() => server.close());
    await once(server, 'listening');
    const apply = openProxy('TCP');
    const get = (localAddress) => text(connect({ host, port, localAddress })).catch(({ code }) => code);
    await apply(server.address());
    expect(await get(allowed)).toBe('hello');
    expect(await get(denied)).toMatch(/^(ECONNRESET)?$/);
    await apply(server.address(), []);
    expect(await get(allowed)).toBe('ECONNREFUSED');
  });

  it('relays UDP for the source ranges, and moves a flow whose endpoint is gone', async () => {
    const [client, stranger, first, second] = await Promise.all(
      [allowed, denied, '127.98.3.1', '127.98.3.2'].map(udpSocket),
    );
    const apply = openProxy('UDP');
    for (const endpoint of [first, second]) {
      await apply(endpoint.address());
      await new Promise((sent) => stranger.send('denied', port, host, sent));
      client.send('ping', port, host);
      const [request, from] = await once(endpoint, 'message');
      endpoint.send('pong', from.port, from.address);
      const [reply, source] = await once(client, 'message');
      expect([String(request), String(reply), source]).toMatchObject([
        'ping',
        'pong',
        { address: host, port },
      ]);
    }
  });
});
