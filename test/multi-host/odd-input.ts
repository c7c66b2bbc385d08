import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';

import { isApiError } from '../../src/api/meta/status.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { encodeUtf8 } from '../../src/base/bytes.ts';
import { inParallel } from '../../src/base/parallel.ts';
import { readKubeconfig } from '../../src/host/files/kubeconfig-file.ts';
import { apiPort, type HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import type { ResourceClient } from '../../src/client/api-client.ts';
import { pods } from '../../src/client/resources.ts';
import type { HttpResponse } from '../../src/platform/http.ts';
import type { Address } from '../../src/platform/network.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { shareOf } from '../thorough.ts';

/**
 * Strings that a real kernel rejects and the simulator accepts, so test/sim/scenario/any-object.slow.test.ts cannot cover
 * them. One of them may be created as a hostPath, so it is below /run, which is private to the test host.
 */
const oddStrings = ['a\0b', `/run/€ \ud800%\n'"$(false)\\`, 'x'.repeat(140_000)];
/** Fields whose values go directly to a system call. Every sample has them. */
const systemCallFields = /env\.0\.value|readinessProbe|livenessProbe|postStart\.exec\.command\.1/;
const podsAtOnce = 8;
/** Enough time for a valid pod to start and be probed. */
const podLifetimeMillis = 4000;
const usualSpec: unknown = parse(readFileSync(new URL('odd-pod.yaml', import.meta.url), 'utf8'));

/** Returns copies of `value` in which one string at a time is replaced by each odd string. */
function variantsOf(value: unknown, path: string, includes: (path: string) => boolean): readonly unknown[] {
  if (typeof value === 'string') return includes(path) ? oddStrings : [];
  if (typeof value !== 'object' || value === null) return [];
  const replaced = (key: string, odd: unknown): unknown =>
    Array.isArray(value) ? value.with(Number(key), odd) : { ...value, [key]: odd };
  return Object.entries(value).flatMap(([key, inner]) =>
    variantsOf(inner, `${path}.${key}`, includes).map((odd) => replaced(key, odd)),
  );
}

export function testOddInput(started) {
  let server: TestHost;
  let agent: TestHost;
  let cluster: HostedCluster;
  let apiAddress: Address;
  let client: ResourceClient<Pod>;

  const create = (name: string, spec: unknown): Promise<Pod> =>
    client.create({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: 'default' },
      spec: { ...(spec as Pod['spec']), nodeName: agent.name },
    });

  function sendRequest(method: string, path: string, body = ''): Promise<HttpResponse> {
    const { ca, client: own } = readKubeconfig(
      'kubeconfig',
      server.pathOf('/var/lib/drydock/server/kubeconfig'),
    );
    const { http } = createOsPlatform({ hostname: 'client', tls: { ca, ...own } }).network;
    return http.request(apiAddress, { method, path, headers: {}, body: encodeUtf8(body) }, { tls: 'mutual' });
  }

  beforeAll(async () => {
    ({ server, agent, cluster } = started());
    apiAddress = { host: '127.0.0.1', port: await server.forwardPort(apiPort) };
    client = cluster.clientAt([apiAddress], 20_000).resource(pods);
    await eventually('a pod is accepted', 30_000, () => create('usual', usualSpec).then(() => true));
    await eventually(
      'it runs',
      60_000,
      async () => (await client.get('usual', 'default')).status?.phase === 'Running',
    );
  }, 180_000);

  afterEach(() => {
    for (const { hasEnded, output } of [server, agent].map((host) => cluster.processOf(host)))
      expect(hasEnded, output.slice(-2000)).toBe(false);
  });

  afterAll(() => client.delete('usual', { namespace: 'default', gracePeriodSeconds: 0 }));

  it.each([
    ['GET', '/constructor', 404],
    ['DELETE', '/drydock/members/%', 404],
    ['GET', '/api/v1/nodes/NODE/proxy/%', 404],
    ['GET', '/api/v1/nodes/NODE/proxy/%20%E2%82%AC', 404],
    ['GET', '/api/v1/nodes/NODE:-1/proxy/', 503],
    ['POST', '/api/v1/nodes/NODE/proxy/run/default/usual/main?cmd=%00', 500],
  ])('%s %s', async (method, path, status) => {
    expect((await sendRequest(method, path.replace('NODE', agent.name))).status).toBe(status);
  });

  it('a warning that is long or not ASCII', async () => {
    const body = JSON.stringify({ metadata: { name: 'a' }, '€\x7f': 1, ['x'.repeat(20_000)]: 1 });
    const { headers } = await sendRequest('POST', '/api/v1/namespaces/default/configmaps', body);
    expect(Buffer.from(headers['warning'] ?? '', 'latin1').toString()).toContain('unknown field \\"€');
  });

  it('a directory in the manifests directory', async () => {
    mkdirSync(server.pathOf('/var/lib/drydock/server/manifests/a.yaml'));
    const manifest = '{apiVersion: v1, kind: ConfigMap, metadata: {name: nested}}';
    writeFileSync(server.pathOf('/var/lib/drydock/server/manifests/a.yaml/b.yaml'), manifest);
    await cluster.processOf(server).waitForOutput('a.yaml/b.yaml objects=1');
  });

  it('odd strings in a pod', { timeout: 600_000 }, async () => {
    const variants = [
      ...variantsOf(usualSpec, 'spec', (path) => systemCallFields.test(path)),
      ...shareOf(
        variantsOf(usualSpec, 'spec', (path) => !systemCallFields.test(path)),
        20,
      ),
    ];
    await inParallel([...variants.entries()], podsAtOnce, async ([index, spec]) => {
      try {
        await create(`odd-${index}`, spec);
      } catch (error) {
        if (isApiError(error, 'Invalid')) return;
        throw error;
      }
      await new Promise((resume) => setTimeout(resume, podLifetimeMillis));
      await client.delete(`odd-${index}`, { namespace: 'default' });
    });
    await eventually(
      'the agent has terminated all of them',
      90_000,
      async () => (await client.list()).items.length === 1,
    );
  });
}
