import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { checkHeader } from '../../../sim/live/stand-in/protocol.ts';
import { runCommand } from '../../../src/host/namespaces/commands.ts';
import { drydock } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';
import { toolCache } from '../../tools.ts';

function writeTemporary(name: string, text: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-stand-in-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

async function listen(handler?: Parameters<typeof createServer>[1]) {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { server, port: server.address().port };
}

async function startStandIn(behaviour: object, calls: readonly object[] = []) {
  const { server, port } = await listen();
  server.close();
  const container = { name: 'web' };
  const pod = { metadata: { uid: 'u' }, spec: { containers: [container] } };
  const order = {
    pod,
    containerName: 'web',
    behaviour,
    calls,
    ports: [port],
    seed: 1,
  };
  const child = spawn(process.execPath, [
    'dist/stand-in.mjs',
    writeTemporary('order', JSON.stringify(order)),
  ]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const send = (headers = {}, signal?: AbortSignal): Promise<number> =>
    new Promise((resolve, reject) =>
      get({ host: '127.0.0.1', port, headers, signal, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', reject),
    );
  await vi.waitFor(() => send({ [checkHeader]: 'shallow' }), 30_000);
  const cpuMillis = () => Number(readFileSync(`/proc/${child.pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
  return { send, cpuMillis, child };
}

const probe = (kind: string) => ({ 'x-drydock-probe': kind });

describe('a stand-in', { timeout: 60_000 }, () => {
  it('uses the CPU time of a request, also if it is stopped meanwhile', async () => {
    const { send, cpuMillis, child } = await startStandIn({ serve: { cpu: '300ms' } });
    const [before, response] = [cpuMillis(), send()];
    await vi.waitFor(() => expect(cpuMillis()).toBeGreaterThan(before + 30), {
      interval: 5,
      timeout: 30_000,
    });
    child.kill('SIGSTOP');
    setTimeout(() => child.kill('SIGCONT'), 500);
    expect(await response).toBe(200);
    expect(cpuMillis() - before).toBeGreaterThan(250);
  });

  it('holds a worker during a call, and rejects requests and probes when its queue is full', async () => {
    const held = [];
    const { port } = await listen((_, response) => held.push(response));
    const call = { service: '127.0.0.1', port, for: 'requests', timeout: '50s' };
    const { send } = await startStandIn({ serve: { workers: 1, queue: 0 } }, [call]);
    const first = send();
    await vi.waitFor(() => expect(held).toHaveLength(1), 30_000);
    expect([await send(), await send(probe('liveness'))]).toEqual([503, 503]);
    held[0].end();
    expect([await first, await send(probe('liveness'))]).toEqual([200, 200]);
  });

  it('retries a call that times out', async () => {
    let calls = 0;
    const { port } = await listen(() => calls++);
    const call = { service: '127.0.0.1', port, for: 'requests', timeout: '500ms', retries: 2 };
    const { send } = await startStandIn({}, [call]);
    calls = 0;
    expect(await send()).toBe(503);
    expect(calls).toBe(3);
  });

  it('is live, but not ready, until its dependency responds', async () => {
    let status = 500;
    const { port } = await listen((_, response) => response.writeHead(status).end());
    const { send } = await startStandIn({}, [{ service: '127.0.0.1', port }]);
    expect([await send(probe('liveness')), await send(probe('readiness'))]).toEqual([200, 503]);
    status = 200;
    await vi.waitFor(async () => expect(await send(probe('readiness'))).toBe(200), 30_000);
  });
});

describe('a real run', requires('test-hosts', 'workloads'), () => {
  const application = (name: string, resources: object) => {
    const metadata = { name, labels: { app: name } };
    return [
      { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [{ name, image: name, resources }] } },
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata,
        spec: { selector: metadata.labels, ports: [{ port: 80 }] },
      },
    ];
  };

  it('enforces limits and capacities, and routes outside requests through Traefik', async () => {
    const slow = { every: '2s', timeout: '20s' };
    const files = [
      'manifests/traefik.yaml',
      ...['ingress', 'shop'].map((one) => `test/sim/live/path/manifests/${one}.yaml`),
    ];
    const file = writeTemporary(
      's.yaml',
      stringify({
        name: 's',
        modes: ['real'],
        images: [{ 'stand-in': '*' }],
        cluster: { servers: 1, agents: [{ capacity: { cpu: '400m' } }], timing: 'fast' },
        objects: [
          ...files.map((one) => ({ file: join(process.cwd(), one) })),
          ...application('limited', { limits: { cpu: '100m' } }),
          ...application('unlimited', {}),
        ],
        behaviours: [
          { image: 'limited', serve: { cpu: '60ms' } },
          { image: 'unlimited', serve: { cpu: '200ms' } },
        ],
        workload: {
          service: [
            { name: 'shop', via: 'ingress' },
            { name: 'limited', ...slow },
            { name: 'unlimited', ...slow },
          ],
        },
        timeline: [
          { when: { 'pods-running': { count: 5 } }, within: '90s', heal: 'all' },
          { at: '+10s', delete: { ingress: 'shop' } },
          { at: '+4s', apply: { file: join(process.cwd(), files[1]) } },
        ],
        expect: { bounds: { 'longest-outage': '2s' } },
        duration: '1s',
      }),
    );
    const path = `PATH=${join(toolCache, 'workloads/traefik')}:${process.env['PATH']}`;
    const places = [path, `TMPDIR=${dirname(file)}`, `XDG_DATA_HOME=${dirname(file)}`];
    const { stdout, stderr } = await runCommand([
      'env',
      ...places,
      process.execPath,
      drydock,
      'sim',
      file,
      '--real',
      '--json',
    ]);
    expect(stdout, stderr).not.toBe('');
    const { violations, services } = JSON.parse(stdout);
    expect(violations).toMatchObject([
      { checker: 'longest-outage', message: expect.stringMatching(/shop .* 404/) },
    ]);
    expect(services[0].outages.filter(({ ongoing }) => ongoing)).toEqual([]);
    // A busy machine only adds to these times. Without the quotas, they would be those of `serve`.
    expect(services[1].latency.percentileMillis.p50).toBeGreaterThan(400);
    expect(services[2].latency.percentileMillis.p50).toBeGreaterThan(400);
  }, 240_000);
});
