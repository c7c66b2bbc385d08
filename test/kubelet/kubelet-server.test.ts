import { describe, expect, it, vi } from 'vitest';

import type { Pod } from '../../src/api/types/pod.ts';
import { must } from '../../src/base/assert.ts';
import { decodeUtf8 } from '../../src/base/bytes.ts';
import { RuntimeError } from '../../src/kubelet/runtime/runtime.ts';
import { parseLogOptions } from '../../src/kubelet/server/container-logs.ts';
import { KubeletServer } from '../../src/kubelet/server/kubelet-server.ts';
import { FakeApiClient } from './fake-api-client.ts';
import type { Identity } from '../../src/platform/network.ts';
import { openEmbedded } from './runtime/embedded.ts';
import { podOf } from './objects.ts';
import { simWorld } from './worlds.ts';

describe('options of pods/log', () => {
  it.each([
    ['', { follow: false, timestamps: false }],
    ['follow=true&timestamps=1&tailLines=0', { follow: true, timestamps: true, tailLines: 0 }],
    [
      'sinceSeconds=10&limitBytes=5',
      { follow: false, timestamps: false, sinceMillis: 90_000, limitBytes: 5 },
    ],
    ['sinceTime=1970-01-01T00:00:07Z', { follow: false, timestamps: false, sinceMillis: 7_000 }],
    ['tailLines=-1', 'tailLines must be a non-negative integer'],
    ['limitBytes=0', 'limitBytes and sinceSeconds must be greater than 0'],
    ['sinceTime=yesterday', 'sinceTime must be an RFC 3339 time'],
  ])('%s', (query, expected) => {
    expect(parseLogOptions(new URLSearchParams(query), 100_000)).toEqual(expected);
  });
});

it('authorizes requests under mutual TLS, serves its endpoints, and lets a log follower disconnect', async () => {
  const world = await simWorld();
  await world.run(async () => {
    const { platform } = world;
    const runtime = await openEmbedded(world);
    const waitingStatus = { name: 'main', state: { waiting: { reason: 'CreateContainerConfigError' } } };
    const pod = { ...podOf(), status: { containerStatuses: [waitingStatus] } } as unknown as Pod;
    const sandbox = await runtime.runPodSandbox({ namespace: 'default', name: 'web', uid: 'u1' });
    const config = { name: 'main', attempt: 0, image: 'host', environment: {} };
    const id = await runtime.createContainer(sandbox, { ...config, command: world.command({ does: 'run' }) });
    const pods = { get: (key: string) => (key === 'default/web' ? pod : undefined), list: () => [pod] };
    const listen = { host: '127.0.0.1', port: 10_250 };
    const client = new FakeApiClient();
    const server = new KubeletServer(platform, {
      nodeName: 'node-1',
      client,
      listen,
      tls: 'mutual',
      runtime,
      pods,
      machineUsage: () => ({ cpuUsageNanos: 5e9, memoryTotalBytes: 100, memoryAvailableBytes: 60 }),
      capacity: { cpu: '2', memory: '1Gi', pods: '9' },
      directory: '/data',
      configuration: { port: 10_250 },
    });
    const anonymous: Identity = { user: '', groups: [] };
    const apiServer = { user: 'system:server:server-1', groups: ['system:masters'] };
    const otherNode = { user: 'system:node:agent-2', groups: ['system:nodes'] };
    const get = (path: string, identity: Identity = apiServer) =>
      server.handle({
        method: 'GET',
        path,
        headers: {},
        body: new Uint8Array(0),
        remoteHost: '127.0.0.1',
        ...(identity === anonymous ? {} : { identity }),
      });
    expect((await get('/healthz', anonymous)).status).toBe(200);
    expect((await get('/pods', anonymous)).status).toBe(401);
    expect((await get('/containerLogs/default/web/main', anonymous)).status).toBe(401);
    expect((await get('/containerLogs/default/web/main', otherNode)).status).toBe(403);
    expect((await get('/pods')).status).toBe(200);
    // The fake API server would deny this, so the kubelet decides by the certificate's group alone.
    const scraper = { user: 'prometheus', groups: ['system:monitoring'] };
    expect((await get('/metrics/cadvisor', scraper)).status).toBe(200);
    expect((await get('/pods', scraper)).status).toBe(403);
    expect((await get('/metrics?component=etcd', scraper)).status).toBe(400);
    const restarting = new RuntimeError('Unavailable', 'the runtime is restarting');
    vi.spyOn(runtime, 'listContainers').mockRejectedValueOnce(restarting).mockRejectedValueOnce(restarting);
    expect((await get('/runningpods')).status).toBe(500);
    const withoutRuntime = decodeUtf8((await get('/metrics')).body);
    expect(withoutRuntime).toContain('kubelet_node_name{node="node-1"} 1');
    expect(withoutRuntime).not.toContain('kubelet_running_pods');
    const waitingResponse = await get('/containerLogs/default/web/main');
    expect([waitingResponse.status, decodeUtf8(waitingResponse.body as Uint8Array)]).toEqual([
      400,
      'container "main" in pod "web" is waiting to start: CreateContainerConfigError\n',
    ]);
    expect((await get('/containerLogs/default/web')).status).toBe(404);

    await runtime.startContainer(id);
    await platform.clock.sleep(50);
    const { body } = await get('/containerLogs/default/web/main?follow=true');
    const reader = (body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
    expect(decodeUtf8(must((await reader.next()).value as Uint8Array))).toBe('started\n');
    const text = async (path: string) => decodeUtf8((await get(path)).body as Uint8Array);
    const metrics = await text('/metrics/resource');
    expect(metrics).toMatch(/^node_cpu_usage_seconds_total 5 \d+$/m);
    expect(metrics).toMatch(/^node_memory_working_set_bytes 40 \d+$/m);
    const labels = '{container="main",namespace="default",pod="web"}';
    expect(metrics).toMatch(new RegExp(`^container_memory_working_set_bytes${labels} 0 \\d+$`, 'm'));
    expect(metrics).toContain('\nscrape_error 0\n');
    const detailed = await text('/metrics/cadvisor');
    const main = `container="main",id="/kubepods/besteffort/pod\\S+/${id}",image="\\S+",name="${id}",namespace="default",pod="web"`;
    expect(detailed).toMatch(
      new RegExp(`^container_cpu_usage_seconds_total{${main},cpu="total"} 0 \\d+$`, 'm'),
    );
    expect(detailed).toMatch(new RegExp(`^container_spec_cpu_shares{${main}} 2$`, 'm'));
    const root = 'container="",id="/",image="",name="",namespace="",pod=""';
    expect(detailed).toContain(`\ncontainer_cpu_usage_seconds_total{${root},cpu="total"} 5 `);
    expect(detailed).toContain(`\ncontainer_memory_working_set_bytes{${root}} 40 `);
    expect(detailed).toContain('\nmachine_memory_bytes 1.073741824e+09\n');
    expect(JSON.parse(await text('/stats/summary'))).toMatchObject({
      node: { nodeName: 'node-1', memory: { workingSetBytes: 40 } },
      pods: [{ podRef: { name: 'web' }, containers: [{ name: 'main' }] }],
    });
    expect(JSON.parse(await text('/runningpods/'))).toMatchObject({ items: [{ metadata: { name: 'web' } }] });
    expect(JSON.parse(await text('/configz'))).toEqual({ kubeletconfig: { port: 10_250 } });
    expect(await text('/__proto__')).toBe('404 page not found\n');
    expect(await text('/metrics')).toContain('kubelet_running_containers{container_state="running"} 1\n');

    const run = (code: number) =>
      server.handle({
        method: 'POST',
        path: `/run/default/web/main?cmd=exit+${code}+ahoy`,
        headers: { authorization: 'Bearer token-of-mary' },
        body: new Uint8Array(0),
        remoteHost: '127.0.0.1',
      });
    expect((await run(0)).status).toBe(403);
    client.trusted.add('mary');
    // Wait until the cached denial expires.
    await platform.clock.sleep(30_000);
    const [good, bad] = [await run(0), await run(1)];
    expect([good.status, decodeUtf8(good.body as Uint8Array), bad.status]).toEqual([200, 'ahoy', 500]);

    const followed = await server.handle({
      method: 'GET',
      path: '/containerLogs/default/web/main?follow=true&tailLines=0',
      headers: { authorization: 'Bearer token-of-mary' },
      body: new Uint8Array(0),
      remoteHost: '127.0.0.1',
    });
    const ended = vi.fn();
    void followed.body[Symbol.asyncIterator]().next().then(ended);
    await platform.clock.sleep(10_000);
    expect(ended, 'while the token is valid').not.toHaveBeenCalled();
    client.revokedUsers.add('mary');
    await platform.clock.sleep(2500);
    expect(ended).toHaveBeenCalledWith({ done: true, value: undefined });

    const waiting = reader.next();
    await reader.return?.();
    expect(await waiting).toEqual({ done: true, value: undefined });
    await runtime.shutdown();
  });
});
