import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { simulatedKeyRing } from '../../sim/engine/core/simulated-key-ring.ts';
import { ApiServer } from '../../src/apiserver/api-server.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { pod, pods } from '../apiserver/harness.ts';
import { StoreClient } from '../apiserver/store-client.ts';
import { KubeletMetrics } from '../apiserver/resource-metrics/kubelet-metrics.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { runCommand } from './live-cluster.ts';

const binary = findTool('kubectl');

/** Uses an in-process API server, and a fake kubelet that serves only /metrics/resource. */
describe('kubectl top', requires('kubectl'), () => {
  const directory = mkdtempSync(`${tmpdir()}/drydock-top-`);
  const metrics = new KubeletMetrics(Date.now() - 60_000);
  const kubelet = createServer(({ url: path }, response) => {
    response.statusCode = path === '/metrics/resource' ? 200 : 404;
    response.end(metrics.text(Date.now()));
  });
  let server: ApiServer;
  let url = '';

  const send = async (method: string, path: string, body: unknown): Promise<void> => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const init = { method, headers: { 'content-type': type }, body: JSON.stringify(body) };
    const response = await fetch(`${url}${path}`, init);
    expect(response.ok, await response.text()).toBe(true);
  };

  beforeAll(async () => {
    await new Promise<void>((resolve) => kubelet.listen(0, '127.0.0.1', resolve));
    server = new ApiServer(createOsPlatform({ hostname: 'test' }), {
      etcd: new StoreClient(),
      listen: { host: '127.0.0.1', port: 0 },
      advertise: { host: '127.0.0.1', port: 6443 },
      tls: 'none',
      serviceCidrs: ['10.96.0.0/16'],
      serviceAccounts: { keys: simulatedKeyRing, issuers: ['https://kubernetes.default.svc'] },
      admission: { enable: ['NodeRestriction'], disable: ['ServiceAccount'] },
      announces: false,
    });
    const { host, port } = (await server.start()).address;
    url = `http://${host}:${port}`;
    metrics.containers.push({
      namespace: 'default',
      pod: 'web',
      name: 'main',
      cores: 0.25,
      memoryBytes: 64 * 1024 ** 2,
    });
    await send('POST', '/api/v1/nodes', { metadata: { name: 'a' } });
    await send('PATCH', '/api/v1/nodes/a/status', {
      status: {
        addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
        allocatable: { cpu: '2', memory: '4Gi' },
        daemonEndpoints: { kubeletEndpoint: { Port: (kubelet.address() as AddressInfo).port } },
        conditions: [{ type: 'Ready', status: 'True' }],
      },
    });
    await send('POST', pods, pod('web'));
    await send('POST', `${pods}/web/binding`, {
      metadata: { name: 'web' },
      target: { kind: 'Node', name: 'a' },
    });
    await send('PATCH', `${pods}/web/status`, { status: { phase: 'Running' } });
  });

  afterAll(async () => {
    await server.stop();
    kubelet.close();
    rmSync(directory, { recursive: true });
  });

  const top = async (...args: readonly string[]): Promise<string> => {
    const common = ['--server', url, '--cache-dir', directory, 'top'];
    const { code, stdout, stderr } = await runCommand(binary!, [...common, ...args], directory);
    expect(code, stderr).toBe(0);
    return stdout;
  };

  it('shows the resource usage of nodes', async () => {
    expect(await top('nodes')).toMatch(/^NAME .*\na +5\d\dm +2\d% +1024Mi +25%/);
  });

  it('shows the resource usage of pods and containers', async () => {
    expect(await top('pods', '--containers')).toMatch(/^POD .*\nweb +main +2\d\dm +64Mi/);
    expect(await top('pod', 'web')).toMatch(/^NAME .*\nweb +2\d\dm +64Mi/);
  });
});
