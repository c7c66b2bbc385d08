import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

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
import { drydock } from './live-cluster.ts';

const executablePath = findChromium();

const ready = (status: 'True' | 'False'): readonly Condition[] => [{ type: 'Ready', status }];

/** Uses a real API server without a scheduler or kubelets, so the test controls every object. */
describe('the console', requires('chromium'), () => {
  let server: ApiServerProcess;
  let browser: Browser;
  let client: ApiClient;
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
    for (const name of ['node-a', 'node-b', 'node-c']) {
      const nodes = client.resource(resources.nodes);
      await nodes.create({ apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: {} });
      const allocatable = { cpu: '2', memory: '8Gi', pods: '110' };
      const status = { allocatable, conditions: ready(name === 'node-c' ? 'False' : 'True') };
      await nodes.patch(name, { status }, { type: 'merge', subresource: 'status' });
    }
    await pod('web-1', { nodeName: 'node-a' }, { phase: 'Running', conditions: ready('True') });
    await pod('web-2', { nodeName: 'node-b' }, { phase: 'Running', conditions: ready('True') });
    await pod('picky', { nodeSelector: { disk: 'ssd' } });
    await rollOut();
    const kubeconfig = server.path('admin.json');
    writeFileSync(kubeconfig, server.kubeconfig());
    const printed = execFileSync(process.execPath, [drydock, 'console', '--kubeconfig', kubeconfig]);
    const [url, made] = printed.toString().trim().split('\n');
    expect(url).toBe(`${server.url}/console/`);
    token = made!;
    browser = await chromium.launch({ executablePath: executablePath!, args: ['--no-sandbox'] });
  }, 90_000);

  afterAll(async () => {
    await browser?.close();
    await server?.close();
  });

  /** Opens the console. Fails the test if the page throws or sends a request to another server. */
  async function open(): Promise<Page> {
    const context = await browser.newContext({
      ignoreHTTPSErrors: true,
      viewport: { width: 1440, height: 900 },
    });
    const page = await context.newPage();
    page.on('pageerror', (error) => expect.unreachable(String(error)));
    page.on('request', (request) => expect(request.url()).toMatch(new RegExp(`^(${server.url}|data:)`)));
    await page.goto(`${server.url}/console`);
    return page;
  }

  async function enter(page: Page, credential: string): Promise<void> {
    await page.fill('#token', credential);
    await page.keyboard.press('Enter');
  }

  it('shows nothing without a token, and reports an invalid one', { timeout: 60_000 }, async () => {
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
    // No scheduler runs here, so the page itself computes the reason.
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

  it('shows only what the token is authorized to read', { timeout: 60_000 }, async () => {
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
    expect(await page.textContent('body')).not.toContain('web-1');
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
