import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:http2';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { freePorts } from './etcd-process.ts';
import { drydock, eventually } from './live-cluster.ts';

/**
 * envtest and Kubernetes' test/cmd look for a program with this name in a directory, and start it like this.
 */
describe('a program named kube-apiserver', () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-kube-apiserver-'));
  const program = join(directory, 'kube-apiserver');
  let server: ChildProcess;
  let port: number;
  let output = '';

  beforeAll(async () => {
    chmodSync(drydock, 0o755);
    symlinkSync(drydock, program);
    port = (await freePorts()).client;
    const flags = [
      '--goaway-chance=0.001',
      '--default-not-ready-toleration-seconds=7',
      '--kubernetes-service-node-port=30443',
      String.raw`--cors-allowed-origins=^https://console\.example$`,
      '--shutdown-delay-duration=2s',
      '--authorization-mode=RBAC',
      '--bind-address=127.0.0.1',
      `--secure_port=${port}`,
    ];
    flags.push(
      `--cert-dir=${directory}`,
      `--data-dir=${join(directory, 'store')}`,
      '--disable-admission-plugins=ServiceAccount',
      '--service-cluster-ip-range=10.0.0.0/24',
      '-v=2',
    );
    server = spawn(program, flags, { stdio: ['ignore', 'ignore', 'pipe'] });
    server.stderr!.on('data', (chunk: Buffer) => (output += chunk.toString()));
    await eventually('/healthz returns ok', 20_000, async () => (await http1('/healthz')).text === 'ok');
  });

  afterAll(() => {
    server.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  });

  const ca = (): string => readFileSync(join(directory, 'apiserver.crt'), 'utf8');
  const http1 = (
    path: string,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<{ status: number | undefined; text: string; headers: IncomingHttpHeaders }> =>
    new Promise((resolve, reject) => {
      const outgoing = request(
        {
          host: '127.0.0.1',
          port,
          path,
          headers,
          ca: existsSync(join(directory, 'apiserver.crt')) ? ca() : '',
        },
        (response) => {
          let text = '';
          response.on('data', (chunk: Buffer) => (text += chunk.toString()));
          response.on('end', () => resolve({ status: response.statusCode, text, headers: response.headers }));
        },
      );
      outgoing.once('error', reject).end();
    });

  it('admits its generated administrator by default, and rejects anonymous requests', async () => {
    const file = join(directory, 'admin.kubeconfig');
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const config = new KubeConfig();
    config.loadFromFile(file);
    const { items } = await config.makeApiClient(CoreV1Api).listNamespace();
    expect(items.map(({ metadata }) => metadata?.name)).toContain('default');
    expect((await http1('/api/v1/namespaces')).status).toBe(403);
  });

  it('prints its flags and its version, and exits with 0', () => {
    const help = spawnSync(program, ['--help'], { encoding: 'utf8' });
    expect(help.status).toBe(0);
    expect(help.stdout).toMatch(/^\s*--secure-port/m);
    expect(help.stdout).not.toMatch(/^\s*--insecure-port/m);
    expect(spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout).toMatch(/^Kubernetes v1\.36\.\d/);
  });

  it('rejects a flag that kube-apiserver does not have, and names it', () => {
    const result = spawnSync(program, ['--insecure-port=8080'], { encoding: 'utf8' });
    expect(result.status).toBe(2);
    expect(result.stderr).toContain("unknown option '--insecure-port=8080'");
  });

  it('serves HTTP/2 with a self-signed certificate', async () => {
    const session = connect(`https://127.0.0.1:${port}`, { ca: ca() });
    const text = await new Promise<string>((resolve, reject) => {
      let read = '';
      session.once('error', reject);
      const stream = session.request({ ':path': '/version' });
      stream.on('data', (chunk: Buffer) => (read += chunk.toString())).on('end', () => resolve(read));
    });
    session.close();
    expect(JSON.parse(text)).toMatchObject({ major: '1', minor: '36' });
  });

  it('applies its flags, and logs those that have no effect', async () => {
    const config = new KubeConfig();
    config.loadFromFile(join(directory, 'admin.kubeconfig'));
    const client = config.makeApiClient(CoreV1Api);
    const pod = { metadata: { name: 'p' }, spec: { containers: [{ name: 'c', image: 'i' }] } };
    const { spec } = await client.createNamespacedPod({ namespace: 'default', body: pod });
    expect(spec?.tolerations?.map(({ tolerationSeconds }) => tolerationSeconds)).toEqual([7, 300]);
    const service = await client.readNamespacedService({ namespace: 'default', name: 'kubernetes' });
    expect(service.spec?.ports).toMatchObject([{ nodePort: 30443 }]);
    const allowed = async (origin: string): Promise<unknown> =>
      (await http1('/healthz', { origin })).headers['access-control-allow-origin'];
    expect(await allowed('https://console.example')).toBe('https://console.example');
    expect(await allowed('https://console.example.evil')).toBeUndefined();
    expect(output).toContain('--goaway-chance has no effect');
    expect(output.match(/has no effect/g)).toHaveLength(1);
  });

  it('fails /readyz on SIGTERM, serves during the shutdown delay, and exits', async () => {
    const ended = new Promise((resolve) => server.once('exit', resolve));
    server.kill('SIGTERM');
    await eventually('/readyz fails', 2_000, async () => (await http1('/readyz')).status === 500);
    expect((await http1('/healthz')).status).toBe(200);
    expect(await ended).toBe(0);
  });
});
