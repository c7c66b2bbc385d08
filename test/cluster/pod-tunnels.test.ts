import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { userOf } from '../../src/apiserver/authentication/user.ts';
import { findServiceTargets, withServiceRouting } from '../../src/apiserver/kubelets/service-routing.ts';
import { Tunnels } from '../../src/apiserver/kubelets/tunnels.ts';
import { readResponseText } from '../../src/apiserver/outbound-http.ts';
import { emptyBytes, encodeUtf8 } from '../../src/base/bytes.ts';
import { maintainTunnels } from '../../src/cluster/agent/tunnels.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { silent } from '../kubelet/worlds.ts';

/** Loopback addresses stand in for the pod network. The test listens on each address that it dials. */
const podCidr = '127.99.1.0/24';
const podIp = '127.99.1.7';
const get = { method: 'GET', path: '/', headers: {}, body: emptyBytes };
const podOn = (nodeName, spec = {}) => ({ spec: { nodeName, ...spec }, status: { podIP: podIp } });

describe("an agent's tunnel", () => {
  const stop = new AbortController();
  const listeners = [];
  let directory, platform, tunnels, hookTls;

  async function serve(host, tls = 'none') {
    const handle = async ({ identity }) => ({
      status: 200,
      headers: {},
      body: encodeUtf8(`hello ${identity?.user}`),
    });
    listeners.push(await platform.network.http.serve({ host, port: 0 }, handle, { tls }));
    return listeners.at(-1).address;
  }

  async function fetchThrough(address) {
    const options = { tls: 'none', dial: tunnels.toPod(podOn('n1')) };
    return readResponseText((await platform.network.http.request(address, get, options)).body);
  }

  /** Returns the caches of a cluster with the Service `hook`, whose endpoint names the pod `hook`. */
  function objectsWith(pod, port) {
    const spec = { clusterIP: '127.99.0.10', ports: [{ port: 443, protocol: 'TCP' }] };
    const service = { metadata: { namespace: 'default', name: 'hook' }, spec };
    const endpoints = [{ addresses: [podIp], targetRef: { kind: 'Pod', name: 'hook' } }];
    const slice = {
      metadata: { labels: { 'kubernetes.io/service-name': 'hook' } },
      ports: [{ port }],
      endpoints,
    };
    return {
      service,
      peek: ({ resource }) => (resource === 'pods' ? pod : service),
      list: async () => [slice],
    };
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'drydock-test-'));
    const authority = await createAuthority(directory);
    const issue = (commonName, hosts) =>
      issueCertificate(authority, { commonName, organizations: [], hosts });
    const host = async (name) =>
      createOsPlatform({ hostname: name, logger: silent, tls: await issue(name, ['127.0.0.1']) });
    platform = await host('server');
    hookTls = await issue('hook', ['hook.default.svc']);
    tunnels = new Tunnels(platform.clock);
    const accept = async (request) => tunnels.accept(request, userOf(request.identity.user, []));
    const server = await platform.network.http.serve({ host: '127.0.0.1', port: 0 }, accept, {
      tls: 'mutual',
      upgrades: true,
    });
    listeners.push(server);
    const options = { servers: () => [server.address], kubelet: await serve('127.0.0.1') };
    void maintainTunnels(await host('system:node:n1'), { ...options, podCidr: () => podCidr }, stop.signal);
    void maintainTunnels(await host('system:node:older'), options, stop.signal);
    await eventually('two tunnels', 30_000, () => tunnels.nodes.length === 2);
  });

  afterAll(async () => {
    stop.abort();
    await Promise.all(listeners.map((listener) => listener.close()));
    await rm(directory, { recursive: true });
  });

  it('leads to a pod, and reports why a connection failed', async () => {
    const address = await serve(podIp);
    expect(await fetchThrough(address)).toBe('hello undefined');
    await listeners.pop().close();
    await expect(fetchThrough(address)).rejects.toThrow(/through the tunnel failed: .*refused/);
  });

  it.each(['127.99.1.1', '127.99.2.7', '127.0.0.1', 'localhost'])('does not lead to %s', async (host) => {
    const { port } = await serve(host === 'localhost' ? '127.0.0.1' : host);
    await expect(fetchThrough({ host, port })).rejects.toThrow('is not the address of a pod on this node');
  });

  it("verifies a webhook's certificate, and does not present the server's own", async () => {
    const { port } = await serve(podIp, { ...hookTls, clientCertificates: 'asked' });
    const objects = objectsWith(podOn('n1'), port);
    const { http } = withServiceRouting(platform, () => objects, tunnels).network;
    const call = (serverName) =>
      http.request({ host: '127.99.0.10', port: 443 }, get, { tls: { ca: hookTls.ca, serverName } });
    expect(await readResponseText((await call('hook.default.svc')).body)).toBe('hello undefined');
    await expect(call('other.default.svc')).rejects.toThrow(/certificate/);
  });

  it.each([
    ['a pod of the namespace', podOn('n1'), true],
    ['a pod of another namespace', undefined, false],
    ['an address that the pod does not have', { ...podOn('n1'), status: { podIP: '127.99.1.8' } }, false],
    ["a pod in the host's network", podOn('n1', { hostNetwork: true }), false],
    ['a pod of an older agent', podOn('older'), false],
  ])('is used or avoided for an endpoint that is %s', async (_, pod, expected) => {
    const objects = objectsWith(pod, 443);
    const [{ dial }] = await findServiceTargets(objects, tunnels, objects.service, '');
    expect(dial !== undefined).toBe(expected);
  });
});
