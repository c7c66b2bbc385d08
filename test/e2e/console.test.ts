import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import type { Condition } from '../../src/api/types/meta.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import * as resources from '../../src/client/resources.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { requires } from '../requirements.ts';
import { findChromium } from '../tools.ts';
import { ApiServerProcess } from './apiserver-process.ts';
import { saveScreenshot } from './browser.ts';
import { startFakeKubelet, type FakeKubelet } from './fake-kubelet.ts';
import { drydock } from './live-cluster.ts';

const executablePath = findChromium();

const ready = (status: 'True' | 'False'): readonly Condition[] => [{ type: 'Ready', status }];

const markup = '<img src=x onerror=alert(1)>';
const phone = { width: 375, height: 740 };

/** Uses a real API server without a scheduler, and a fake kubelet, so the test controls every object. */
describe('the console', requires('chromium'), () => {
  let server: ApiServerProcess;
  let browser: Browser;
  let client: ApiClient;
  let kubelet: FakeKubelet;
  let token = '';

  async function pod(name: string, spec: Partial<Pod['spec']>, status?: Pod['status']): Promise<void> {
    const pods = client.resource(resources.pods);
    const containers = [{ name: 'main', image: 'web:2', resources: { requests: { cpu: '500m' } } }];
    const labels = { app: 'web' };
    await pods.create({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: 'default', labels },
      spec: { containers, ...spec },
    });
    if (status !== undefined)
      await pods.patch(name, { status }, { type: 'merge', namespace: 'default', subresource: 'status' });
  }

  /** Creates a Deployment in the middle of a rollout. */
  async function rollOut(): Promise<void> {
    const [name, labels, replicas] = ['shop', { app: 'shop' }, 4];
    const spec = (image: string) => ({
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'main', image }] } },
    });
    const place = { type: 'merge', namespace: 'default', subresource: 'status' } as const;
    const deployments = client.resource(resources.deployments);
    const { metadata } = await deployments.create({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name, namespace: 'default' },
      spec: spec('shop:2'),
    });
    const counts = { replicas: 5, updatedReplicas: 2, readyReplicas: 4, availableReplicas: 4 };
    await deployments.patch(name, { status: { observedGeneration: 1, ...counts } }, place);
    const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name, uid: metadata.uid, controller: true };
    const replicaSets = client.resource(resources.replicaSets);
    for (const [revision, made, serving] of [
      [1, 3, 3],
      [2, 2, 1],
    ] as const) {
      const annotations = { 'deployment.kubernetes.io/revision': `${revision}` };
      await replicaSets.create({
        apiVersion: 'apps/v1',
        kind: 'ReplicaSet',
        metadata: {
          name: `${name}-${revision}`,
          namespace: 'default',
          annotations,
          ownerReferences: [owner],
        },
        spec: spec(`shop:${revision}`),
      });
      await replicaSets.patch(
        `${name}-${revision}`,
        { status: { replicas: made, readyReplicas: serving } },
        place,
      );
    }
  }

  /** Creates a pod whose second container crashes, with a Service and a volume. */
  async function createDatabase(): Promise<void> {
    const [name, namespace] = ['db', 'default'];
    const ago = (minutes: number) => new Date(Date.now() - minutes * 60_000).toISOString();
    const main = {
      name: 'main',
      image: 'postgres:17',
      resources: { requests: { cpu: '500m' }, limits: { memory: '256Mi' } },
      volumeMounts: [{ name: 'data', mountPath: '/var/lib/postgresql' }],
    };
    const common = { image: 'x', imageID: '' };
    const terminated = { exitCode: 137, reason: 'OOMKilled', finishedAt: ago(1) };
    const waiting = { reason: 'CrashLoopBackOff', message: `back-off 40s restarting ${markup}` };
    await pod(
      name,
      {
        nodeName: 'node-b',
        containers: [main, { name: 'backup', image: `registry.example.com/${'very-long-'.repeat(6)}name:1` }],
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data-db' } }],
      },
      {
        phase: 'Running',
        containerStatuses: [
          {
            ...common,
            name: 'main',
            ready: true,
            restartCount: 0,
            state: { running: { startedAt: ago(90) } },
          },
          {
            ...common,
            name: 'backup',
            ready: false,
            restartCount: 3,
            state: { waiting },
            lastState: { terminated },
          },
        ],
      },
    );
    const create = (path: string, object: object) => server.requestOk('POST', path, object);
    await create(`/api/v1/namespaces/${namespace}/services`, {
      metadata: { name: 'web' },
      spec: { type: 'LoadBalancer', selector: { app: 'web' }, ports: [{ port: 80, nodePort: 30_080 }] },
    });
    await create(`/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`, {
      metadata: { name: 'web', labels: { 'kubernetes.io/service-name': 'web' } },
      addressType: 'IPv4',
      endpoints: ['web-1', name].map((target, i) => ({
        addresses: [`10.244.0.${i + 2}`],
        conditions: { ready: i === 0 },
        targetRef: { kind: 'Pod', name: target },
      })),
    });
    const storage = { accessModes: ['ReadWriteOnce'], storageClassName: 'local-path' };
    await create(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`, {
      metadata: { name: 'data-db' },
      spec: { ...storage, volumeName: 'disk', resources: { requests: { storage: '5Gi' } } },
    });
    await create('/api/v1/persistentvolumes', {
      metadata: { name: 'disk' },
      spec: { ...storage, capacity: { storage: '5Gi' }, hostPath: { path: `/srv/${'x'.repeat(70)}` } },
    });
  }

  beforeAll(async () => {
    server = await ApiServerProcess.start({
      flags: ['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition'],
    });
    const [ca, cert, key] = ['ca.crt', 'admin.crt', 'admin.key'].map((name) =>
      readFileSync(server.path(name), 'utf8'),
    );
    const platform = createOsPlatform({ hostname: 'test', tls: { ca: ca!, cert: cert!, key: key! } });
    const { hostname: host, port } = new URL(server.url);
    client = createApiClient(platform, {
      servers: [{ host, port: Number(port) }],
      tls: 'mutual',
      userAgent: 'test',
    });
    kubelet = await startFakeKubelet(server, ['db', 'web-1'], (container, isPrevious) =>
      isPrevious
        ? `out of memory ${markup}\n`
        : `starting ${container}\n\u001b[32mlistening on port 5432\u001b[0m\n`,
    );
    const endpoint = {
      addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
      daemonEndpoints: { kubeletEndpoint: { Port: kubelet.port } },
    };
    for (const name of ['node-a', 'node-b', 'node-c']) {
      const nodes = client.resource(resources.nodes);
      await nodes.create({ apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: {} });
      const allocatable = { cpu: '2', memory: '8Gi', pods: '110' };
      const status = { ...endpoint, allocatable, conditions: ready(name === 'node-c' ? 'False' : 'True') };
      await nodes.patch(name, { status }, { type: 'merge', subresource: 'status' });
    }
    await pod('web-1', { nodeName: 'node-a' }, { phase: 'Running', conditions: ready('True') });
    await pod('web-2', { nodeName: 'node-b' }, { phase: 'Running', conditions: ready('True') });
    const message = "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector.";
    const conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message }] as const;
    await pod('picky', { nodeSelector: { disk: 'ssd' } }, { conditions });
    await rollOut();
    await createDatabase();
    // An earlier release created the console's role with fewer permissions.
    await server.requestOk('POST', '/apis/rbac.authorization.k8s.io/v1/clusterroles', {
      metadata: { name: 'drydock-console' },
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['list'] }],
    });
    const kubeconfig = server.path('admin.json');
    writeFileSync(kubeconfig, server.kubeconfig());
    const printed = execFileSync(process.execPath, [drydock, 'console', '--kubeconfig', kubeconfig]);
    const [url, made] = printed.toString().trim().split('\n');
    expect(url).toBe(`${server.url}/console/`);
    token = made!;
    browser = await chromium.launch({ executablePath: executablePath!, args: ['--no-sandbox'] });
  });

  afterAll(async () => {
    await browser?.close();
    kubelet?.close();
    await server?.close();
  });

  /** Opens the console. Fails the test if the page throws or sends a request to another server. */
  async function open(viewport = { width: 1440, height: 900 }): Promise<Page> {
    const context = await browser.newContext({
      ignoreHTTPSErrors: true,
      viewport,
    });
    const page = await context.newPage();
    // The API server reuses a failed scrape of a kubelet for 15 s, which a loaded machine can cause.
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => expect.unreachable(String(error)));
    page.on('request', (request) => expect(request.url()).toMatch(new RegExp(`^(${server.url}|data:)`)));
    onTestFinished(() => context.close());
    await page.goto(`${server.url}/console`);
    return page;
  }

  async function enter(page: Page, credential: string): Promise<void> {
    await page.fill('#token', credential);
    await page.keyboard.press('Enter');
  }

  it('shows nothing without a token, and reports an invalid one', async () => {
    const page = await open();
    await page.waitForSelector('#token');
    expect(await page.textContent('body')).not.toContain('node-a');
    await enter(page, 'nonsense');
    await page.waitForSelector('text=This token is invalid or has expired');
    expect(await page.context().cookies()).toEqual([]);
  });

  it('shows objects, the reason that a pod is pending, and live updates', { timeout: 120_000 }, async () => {
    const page = await open();
    await enter(page, token);
    await page.waitForSelector('text=2 of 3 nodes ready');
    await page.waitForSelector('text=2 pods ready');
    await page.click('button:has-text("picky")');
    await page.waitForSelector("aside >> text=node(s) didn't match Pod's node affinity/selector");
    await saveScreenshot(page, 'console-pod');
    await page.keyboard.press('Escape');
    await page.waitForSelector('aside', { state: 'hidden' });
    await pod('web-3', { nodeName: 'node-a' }, { phase: 'Running', conditions: ready('True') });
    await page.waitForSelector('text=3 pods ready');
    await page.click('button:has-text("shop")');
    await page.waitForSelector('aside >> text=#2shop:21/2');
    await saveScreenshot(page, 'console-rollout');
    // Select the second pod of the first node with the keyboard.
    await page.focus('canvas');
    for (const key of ['ArrowRight', 'ArrowRight', 'Enter']) await page.keyboard.press(key);
    await page.waitForSelector('aside >> text=default/web-3');
    await page.reload();
    await page.waitForSelector('text=3 pods ready');
    await page.click('#logout');
    await page.waitForSelector('#token');
    await page.reload();
    await page.waitForSelector('#token');
  });

  it(
    'shows exit codes, usage and logs as text, and bounds a followed log',
    { timeout: 120_000 },
    async () => {
      const page = await open();
      await enter(page, token);
      await page.click('nav >> text=Pods');
      await page.waitForSelector(
        'tr:has-text("default/db"):has-text("exit code 137 (OOMKilled, SIGKILL)"):has-text("250m")',
      );
      await page.click('button:has-text("default/db")');
      await page.waitForSelector('[data-container=backup] >> text=exit code 137');
      await page.waitForSelector('[data-container=main] >> text=96 MiB of 256 MiB limit');
      // The failing container is chosen first.
      await page.waitForSelector('#log >> text=starting db/backup');
      await saveScreenshot(page, 'console-logs');
      await page.check('#log-previous');
      await page.waitForSelector('#log >> text=out of memory');
      expect(await page.textContent('#log')).toBe(`out of memory ${markup}\n`);
      expect(await page.locator('img').count()).toBe(0);

      await page.selectOption('#log-container', 'main');
      await page.waitForSelector('#log >> text=starting db/main');
      await vi.waitFor(() => expect(kubelet.followers.size).toBe(1), { timeout: 30_000 });
      for (const follower of kubelet.followers)
        follower.write(Array.from({ length: 5000 }, (_, i) => `line ${i}\n`).join(''));
      await page.waitForSelector('#log >> text=line 4999');
      expect((await page.textContent('#log'))!.split('\n', 1)).toEqual(['line 3000']);
      await page.keyboard.press('Escape');
      await vi.waitFor(() => expect(kubelet.followers.size).toBe(0), { timeout: 30_000 });
      expect(await page.isVisible('[role=alert]')).toBe(false);
    },
  );

  it("fits every view on a phone's screen", { timeout: 120_000 }, async () => {
    const page = await open(phone);
    await enter(page, token);
    const steps = [
      ['nav >> text=Overview', 'section[aria-label="Needs attention"] >> text=exit code 137'],
      ['nav >> text=Nodes', 'tr:has-text("node-a"):has-text("500m of 2"):has-text("2 GiB of 8 GiB")'],
      ['nav >> text=Services', 'tr:has-text("80:30080/TCP"):has-text("pending"):has-text("1 of 2 ready")'],
      ['.lists button:has-text("default/web")', 'aside tr:has-text("10.244.0.2"):has-text("web-1")'],
      ['[aria-label=close]', 'nav'],
      [
        'nav >> text=Volumes',
        '.lists:has-text("/srv/xxx") tr:has-text("data-db"):has-text("5Gi"):has-text("default/db")',
      ],
      ['nav >> text=Pods', 'tr:has-text("default/db"):has-text("96 MiB")'],
      ['.lists button:has-text("default/db")', 'aside:has-text("claim data-db") #log >> text=starting'],
    ] as const;
    for (const [target, result] of steps) {
      await page.click(target);
      await page.waitForSelector(result);
      const tooWide = await page.$$eval(
        'body *:not(caption)',
        (all, width) =>
          all
            .filter((one) => one.getBoundingClientRect().right > width)
            .map((one) => one.outerHTML.slice(0, 80)),
        phone.width,
      );
      expect(tooWide, target).toEqual([]);
    }
  });

  it('has a token that cannot write, run commands, or read Secrets', async () => {
    const spec = { user: 'system:serviceaccount:kube-system:drydock-console' };
    for (const [verb, resource, subresource, allowed] of [
      ['get', 'pods', 'log', true],
      ['get', 'pods', 'exec', false],
      ['get', 'nodes', 'proxy', false],
      ['delete', 'pods', '', false],
      ['get', 'secrets', '', false],
      ['list', 'configmaps', '', false],
    ] as const) {
      const review = { spec: { ...spec, resourceAttributes: { verb, resource, subresource } } };
      const { status } = await server.requestOk(
        'POST',
        '/apis/authorization.k8s.io/v1/subjectaccessreviews',
        review,
      );
      expect(status, `${verb} ${resource}/${subresource}`).toMatchObject({ allowed });
    }
  });

  it('displays 1,000 nodes and 10,000 pods', { timeout: 120_000 }, async () => {
    const page = await open();
    // Replace the items of the server's list responses.
    await page.route(/\/api\/v1\/(nodes|pods)\?limit=\d+$/, async (route) => {
      const response = await route.fetch();
      const list = (await response.json()) as object;
      const items = route.request().url().includes('/nodes?') ? manyNodes() : manyPods();
      await route.fulfill({ response, json: { ...list, items } });
    });
    await enter(page, token);
    await page.waitForSelector('text=998 of 1000 nodes ready', { timeout: 60_000 });
    await page.waitForSelector('text=9850 pods ready', { timeout: 60_000 });
    await saveScreenshot(page, 'console-map');
    await page.keyboard.press('/');
    await page.keyboard.type('cache-');
    await page.waitForSelector('.legend >> text=1850 ready');
  });

  it('shows only what the token is authorized to read', async () => {
    const account = {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'nobody', namespace: 'default' },
    };
    const accounts = client.resource(resources.serviceAccounts);
    await accounts.create(account);
    const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} };
    const { status } = await accounts.subresource<{ status: { token: string } }>('POST', 'nobody', 'token', {
      namespace: 'default',
      body,
    });
    const page = await open();
    await enter(page, status.token);
    await page.waitForSelector('text=/This token is not allowed to read: .*nodes/');
    expect(await page.textContent('body')).not.toMatch(/web-1|All pods are healthy|No workloads/);

    const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/default';
    await server.requestOk('POST', `${rbac}/roles`, {
      metadata: { name: 'view' },
      rules: [{ apiGroups: ['', 'apps'], resources: ['*'], verbs: ['list', 'watch'] }],
    });
    await server.requestOk('POST', `${rbac}/rolebindings`, {
      metadata: { name: 'view' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'view' },
      subjects: [{ kind: 'ServiceAccount', name: 'nobody', namespace: 'default' }],
    });
    await page.reload();
    await page.click('nav >> text=Pods');
    await page.waitForSelector('text=web-1');
    await page.fill('#namespace', 'kube-system');
    await page.keyboard.press('Enter');
    await page.waitForSelector('text=/This token is not allowed to read: .*pods/');
  });

  it('gives the causes of `drydock status`, also for a rollout and a lost quorum', async () => {
    await pod('elsewhere', { schedulerName: 'other' });
    const conditions = [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }];
    await client
      .resource(resources.deployments)
      .patch(
        'shop',
        { status: { conditions } },
        { type: 'merge', namespace: 'default', subresource: 'status' },
      );
    const page = await open({ width: 900, height: 800 });
    await enter(page, token);
    const attention = '[aria-label="Needs attention"]';
    await page.waitForSelector(`${attention} tr:has-text("shop"):has-text("exceeded quota")`);
    await page.fill('#filter', 'absent');
    await page.waitForSelector(`${attention} >> text=Nothing here matches the filter`);
    await page.fill('#filter', '');
    await page.click('button:has-text("elsewhere")');
    await page.waitForSelector('aside >> text=the scheduler other has not placed it yet');

    const members = ['follower', 'silent', 'silent'].map((role, i) => ({ name: `s${i}`, address: '', role }));
    await page.route('**/debug/store/members', (route) => route.fulfill({ json: members }));
    await page.route('**/deployments', (route) =>
      route.fulfill({ status: 503, body: 'etcdserver: request timed out' }),
    );
    await page.waitForSelector('[role=alert] >> text=the quorum is lost: 1 of 3 servers is reachable');
    expect(await page.textContent(attention)).toContain('s2the server does not respond');
    // The panel covers the list, which must not show through it.
    const opacities = await page.$$eval('aside, aside section', (all) =>
      all.map((one) => getComputedStyle(one).opacity),
    );
    expect(opacities).toEqual(['1', '1']);
  });

  it('shows neither an outage nor a silent node as a healthy cluster', async () => {
    const page = await open();
    await enter(page, token);
    await page.waitForSelector('[aria-label=Rollouts] .number');
    await page.context().setOffline(true);
    await page.waitForSelector('text=The server does not respond');
    expect(await page.textContent('body')).not.toContain('No workloads');
    const status = { conditions: ready('Unknown') };
    await client
      .resource(resources.nodes)
      .patch('node-b', { status }, { type: 'merge', subresource: 'status' });
    await page.context().setOffline(false);
    await page.waitForSelector('body:not(.stale)');
    const attention = await page.textContent('[aria-label="Needs attention"]');
    expect(attention).toMatch(/node-bthe node is not Ready.*its node node-b does not respond/);
  });
});

const metadata = (name: string) => ({
  name,
  uid: name,
  resourceVersion: '1',
  creationTimestamp: '2026-01-01T00:00:00Z',
});

function manyNodes(): readonly Node[] {
  return Array.from({ length: 1000 }, (_, i) => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: metadata(`node-${i}`),
    spec: {},
    status: { conditions: ready(i % 500 === 7 ? 'False' : 'True') },
  }));
}

/** One pod in 100 is in a crash loop, and one in 200 has not started. */
function manyPods(): readonly Pod[] {
  const apps = ['web', 'api', 'cache', 'worker', 'batch'];
  return Array.from({ length: 10_000 }, (_, i) => {
    const isStuck = i % 100 === 42;
    const isReady = !isStuck && i % 200 !== 7;
    const waiting = { reason: isStuck ? 'CrashLoopBackOff' : 'ContainerCreating' };
    const state = isReady ? {} : { waiting };
    const container = { name: 'main', image: 'web:2' };
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { ...metadata(`${apps[i % apps.length]}-${i}`), namespace: 'default' },
      spec: { nodeName: `node-${(i * 7919 + Math.trunc(i / 1000) * 37) % 1000}`, containers: [container] },
      status: {
        phase: isReady ? 'Running' : 'Pending',
        conditions: ready(isReady ? 'True' : 'False'),
        containerStatuses: [{ ...container, imageID: '', ready: isReady, restartCount: 0, state }],
      },
    };
  });
}
