import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';

import { installObjects, prepareTest } from '../../../sim/scenario/controller-run/prepare-test.ts';
import { runPlan } from '../../../sim/scenario/controller-run/run-plan.ts';
import { openNativeExecutor } from '../../../sim/controller-test/native/native-executor.ts';
import { serviceAccounts } from '../../../src/client/resources.ts';
import { freePort } from '../../free-port.ts';
import { packageDirectory } from '../../../src/host/program.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { request, testWithWebhook } from './webhook-manifests.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-native-test-'));
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

const eventually = (read) => expect.poll(read, { timeout: 30_000, interval: 20 });

/** A process that has been killed may stay a zombie if nothing reaps orphans. */
function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

/** Starts a child, sends two requests, prints what it has seen, and waits. */
const program = join(directory, 'controller.cjs');
writeFileSync(
  program,
  `const { clusters, users } = JSON.parse(require('fs').readFileSync(process.env.KUBECONFIG));
  const { server, 'certificate-authority-data': ca } = clusters[0].cluster;
  const options = { ca: Buffer.from(ca, 'base64'), headers: { authorization: 'Bearer ' + users[0].user.token } };
  const get = (path) => new Promise((resolve) => require('https').get(server + path, options, (response) => {
    require('stream/consumers').json(response).then(({ message }) => resolve(message), () => resolve('reset'));
  }).on('error', () => resolve('reset')));
  const child = require('child_process').spawn('sleep', ['600']).pid;
  Promise.all([get('/api/v1/secrets'), get('/reset')]).then((responses) =>
    console.log(JSON.stringify({ responses, pids: [process.pid, child], args: process.argv.slice(2), env: process.env })));`,
);

const container = {
  name: 'manager',
  image: 'operator',
  command: ['/manager', '--leader-elect'],
  args: ['--namespace=$(NAMESPACE)', '--kubeconfig=/own/a'],
  env: [
    { name: 'NAMESPACE', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
    { name: 'KUBERNETES_MASTER', value: 'own' },
  ],
};
const test = {
  controller: {
    name: 'operator',
    program,
    args: ['--kubeconfig', '/own/b'],
    env: { KUBECONFIG: '/own/c', EXTRA: 'yes' },
    serviceAccount: 'default/operator',
    image: 'operator',
  },
  objects: [{ kind: 'Deployment', metadata: {}, spec: { template: { spec: { containers: [container] } } } }],
  changes: [],
  behaviours: [],
};

describe('the native executor', () => {
  it('runs a program under its account with only the test kubeconfig, restarts it, and cleans up', async () => {
    vi.stubEnv('KUBECONFIG', '/own/d');
    vi.stubEnv('KUBERNETES_SERVICE_HOST', 'own');
    vi.stubEnv('CLOUD_SECRET', 'own');
    const [reports, exits, changes] = [[], [], []];
    const executor = await openNativeExecutor(test, {
      async install({ api }) {
        const metadata = { name: 'operator', namespace: 'default' };
        await api.resource(serviceAccounts).create({ apiVersion: 'v1', kind: 'ServiceAccount', metadata });
      },
      async run(_request, cluster) {
        cluster.attach({
          objectChanged: ({ kind, metadata }, isRemoval) =>
            changes.push(`${kind} ${metadata.name} ${isRemoval}`),
          intercept: (sent, send) =>
            sent.path === '/reset' ? Promise.reject(new NetworkError('ECONNRESET', '')) : send(sent),
          logged: (line) => reports.push(JSON.parse(line)),
          exited: (code) => exits.push(code),
        });
        await eventually(() => reports.length).toBe(1);
        cluster.killController();
        await eventually(() => reports.length).toBe(2);
        process.kill(reports[1].pids[0], 'SIGTERM');
        await eventually(() => reports.length).toBe(3);
        await cluster.api.resource(serviceAccounts).delete('operator', { namespace: 'default' });
        await cluster.sync();
        expect(changes.filter((each) => each.startsWith('ServiceAccount operator'))).toEqual([
          'ServiceAccount operator false',
          'ServiceAccount operator true',
        ]);
      },
    });
    await executor.run({ nodes: 1, plan: { seed: 1 } });
    await executor.close();

    const [{ responses, args, env }] = reports;
    expect(responses).toEqual([
      expect.stringContaining('"system:serviceaccount:default:operator" cannot'),
      'reset',
    ]);
    const kubeconfig = join(env.HOME, '.kube/config');
    expect(args).toEqual(['--namespace=default', `--kubeconfig=${kubeconfig}`, '--kubeconfig', kubeconfig]);
    expect(env).toMatchObject({ KUBECONFIG: kubeconfig, EXTRA: 'yes' });
    expect(Object.values(env)).not.toContain('own');
    expect(exits).toEqual([143]);
    await eventually(() => reports.flatMap(({ pids }) => pids).filter(isRunning)).toEqual([]);
    expect(existsSync(env.HOME)).toBe(false);
  });

  it("provides the container's files and a certificate, and calls its webhooks", async () => {
    const server = join(directory, 'webhook.cjs');
    writeFileSync(
      server,
      `const read = (path) => require('fs').readFileSync(path, 'utf8');
      const [certs, address] = process.argv.slice(2).map((arg) => arg.split('=')[1]);
      const { clusters, users } = JSON.parse(read(process.env.KUBECONFIG));
      const { server, 'certificate-authority-data': ca } = clusters[0].cluster;
      const options = { ca: Buffer.from(ca, 'base64'), headers: { authorization: 'Bearer ' + users[0].user.token } };
      require('https').createServer({ cert: read(certs + '/tls.crt'), key: read(certs + '/tls.key') }, async (request, response) => {
        const review = await require('stream/consumers').json(request).catch(() => ({}));
        const message = [request.url.split('?')[0], read(process.env.GREETING), address].join(' ');
        response.end(JSON.stringify({ ...review, response: { uid: review.request?.uid, status: { message } } }));
      }).listen(process.env.PORT, '127.0.0.1', () => require('https').get(server + '/api/v1/namespaces/default/configmaps', options));`,
    );
    const port = await freePort();
    const own = testWithWebhook(
      port,
      {
        args: ['--certs=/certs', '--metrics-bind-address=:8443'],
        env: [
          { name: 'GREETING', value: '/etc/app/greeting' },
          { name: 'PORT', value: String(port) },
        ],
        volumeMounts: [
          { name: 'certs', mountPath: '/certs' },
          { name: 'texts', mountPath: '/etc/app/greeting', subPath: 'en' },
        ],
      },
      [
        {
          apiVersion: 'cert-manager.io/v1',
          kind: 'Certificate',
          metadata: { name: 'a' },
          spec: { secretName: 'tls' },
        },
        {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name: 'texts' },
          data: { en: 'hello', de: 'hallo' },
        },
      ],
      {
        volumes: [
          { name: 'certs', secret: { secretName: 'tls' } },
          { name: 'texts', configMap: { name: 'texts' } },
        ],
      },
    );
    const prepared = prepareTest(own);
    const executor = await openNativeExecutor(
      { ...own, controller: { ...own.controller, program: server } },
      {
        install: (cluster) => installObjects(prepared, cluster),
        run: (run, cluster) => runPlan(prepared.changes, run, cluster),
      },
    );
    const { error } = await executor.run(request).finally(() => executor.close());
    expect(error).toContain('denied the request: /check hello 127.0.0.1:0');
  });

  it('kills the program and removes its files if drydock is killed', async () => {
    const native = join(packageDirectory, 'sim/controller-test/native');
    const script = `
      const { Workspace } = await import('${native}/workspace.ts');
      const { SupervisedProcess } = await import('${native}/supervised-process.ts');
      const workspace = new Workspace();
      new SupervisedProcess({ command: ['/bin/sh', '-c', 'sleep 600 & echo $$,$!; wait'], env: process.env }, workspace, {
        logged: (pids) => process.stdout.write(JSON.stringify([workspace.directory, pids]), () => process.kill(process.pid, 'SIGKILL')),
      });`;
    const { stdout } = spawn(process.execPath, ['--input-type=module', '-e', script]);
    const [workspace, pids] = JSON.parse((await stdout.toArray()).join(''));
    await eventually(() => [...pids.split(',').filter(isRunning), existsSync(workspace)]).toEqual([false]);
  });

  it.each([
    ['missing', 'it does not exist'],
    ['plain', 'it is not executable'],
    ['a.wasm', 'runs only in the simulator'],
  ])('rejects the program %s', async (name, message) => {
    if (name !== 'missing') writeFileSync(join(directory, name), '');
    const controller = { ...test.controller, program: join(directory, name) };
    await expect(openNativeExecutor({ ...test, controller }, undefined)).rejects.toThrow(message);
  });
});
