import { describe, expect, it } from 'vitest';

import { privilegedPolicy } from '../../../src/api/pod-security/policy.ts';
import { createApiClient } from '../../../src/client/http-api-client.ts';
import {
  labelPrivilegedNamespaces,
  listLabelledNamespaces,
  pendingAnnotation,
} from '../../../src/cluster/server/privileged-namespaces.ts';
import { Harness, pod, testAdmission } from '../harness.ts';

const enforce = 'pod-security.kubernetes.io/enforce';
const container = { name: 'c', image: 'box:1' };
const ordinary = { containers: [container] };
const withKeys = { ...ordinary, volumes: [{ name: 'v', hostPath: { path: '/var/lib/drydock/server' } }] };
const podsOf = (namespace) => `/api/v1/namespaces/${namespace}/pods`;
const deploymentsOf = (namespace) => `/apis/apps/v1/namespaces/${namespace}/deployments`;
const deployment = (name, spec) => ({
  metadata: { name },
  spec: { selector: { matchLabels: { a: 'b' } }, template: { metadata: { labels: { a: 'b' } }, spec } },
});
const label = (h, namespace, level) =>
  h.patch(`/api/v1/namespaces/${namespace}`, { metadata: { labels: { [enforce]: level } } });

async function start(admission, names = ['n']) {
  const h = await Harness.start({ admission: { ...testAdmission, ...admission } });
  for (const name of names) await h.must('POST', '/api/v1/namespaces', { metadata: { name } });
  return h;
}

describe('a real cluster', () => {
  const command = `kubectl label --overwrite namespace n ${enforce}=`;
  const create = (h, namespace, spec) =>
    h.call('POST', `${podsOf(namespace)}?dryRun=All`, pod('p', { spec }));

  it.for([
    withKeys,
    { ...ordinary, hostPID: true },
    { ...ordinary, hostNetwork: true },
    { containers: [{ ...container, securityContext: { privileged: true } }] },
    { containers: [{ ...container, ports: [{ containerPort: 80, hostPort: 80 }] }] },
    { containers: [{ ...container, image: 'host' }] },
    { ...ordinary, initContainers: [{ name: 'i', image: 'host' }] },
    { ...ordinary, volumes: [{ name: 'v', image: { reference: 'host' } }] },
  ])('admits %j only in kube-system and with the label that it names', async (spec) => {
    const h = await start({ enforcesBaseline: true });
    const { status, json } = await create(h, 'n', spec);
    expect([status, json.message]).toEqual([403, expect.stringContaining(`${command}privileged`)]);
    const { headers } = await h.call('POST', deploymentsOf('n'), deployment('d', spec));
    expect(headers['warning']).toContain(`${command}privileged`);
    expect((await create(h, 'kube-system', spec)).status).toBe(201);
    await label(h, 'n', 'privileged');
    const labelled = await create(h, 'n', spec);
    expect([labelled.status, labelled.headers['warning']]).toEqual([201, undefined]);
  });

  it('admits an ordinary pod, and names the strictest label that suffices', async () => {
    const h = await start({ enforcesBaseline: true });
    expect((await create(h, 'n', ordinary)).status).toBe(201);
    await label(h, 'n', 'restricted');
    expect((await create(h, 'n', ordinary)).json.message).toContain(`${command}baseline`);
    await label(h, 'kube-system', 'baseline');
    expect((await create(h, 'kube-system', withKeys)).status).toBe(403);
  });

  it('warns about the pods of a namespace that loses its label, and adds no container to them', async () => {
    const h = await start({ enforcesBaseline: true });
    await label(h, 'n', 'privileged');
    await h.must('POST', podsOf('n'), pod('p', { spec: withKeys }));
    expect((await label(h, 'n', null)).headers['warning']).toContain('p: hostPath volumes');
    const spec = { ephemeralContainers: [{ name: 'e', image: 'box:1' }] };
    expect((await h.patch(`${podsOf('n')}/p/ephemeralcontainers`, { spec })).status).toBe(403);
    expect((await h.patch(`${podsOf('n')}/p`, { metadata: { labels: { a: 'b' } } })).status).toBe(200);
  });

  it.for([
    [{}, 403],
    [{ allowsPrivileged: true }, 201],
    [{ exemptions: { usernames: [], runtimeClasses: [], namespaces: ['n'] } }, 201],
  ])('with the configuration %j responds with %i', async ([given, status]) => {
    const exemptions = { usernames: [], runtimeClasses: [], namespaces: [] };
    const podSecurity = { defaults: privilegedPolicy, exemptions, ...given };
    expect((await create(await start({ enforcesBaseline: true, podSecurity }), 'n', withKeys)).status).toBe(
      status,
    );
  });
});

describe('an upgrade', () => {
  async function startOld(annotations) {
    const h = await start({}, ['a', 'b', 'c', 'd']);
    const metadata = { name: 'cluster-info', annotations };
    await h.must('POST', '/api/v1/namespaces/kube-public/configmaps', { metadata });
    const request = (_server, { method, path, headers, body }) =>
      h.respond(method, path, undefined, { headers, raw: body });
    const client = createApiClient(
      { ...h.platform, network: { http: { request } } },
      { servers: [{ host: 's', port: 1 }], tls: 'mutual', userAgent: 'test' },
    );
    const members = ['h1', 'h2'].map((name) => ({ name, id: `id-${name}` }));
    const membership = { members: async () => members };
    const upgrade = async (serverName) => {
      await labelPrivilegedNamespaces({ client, logger: h.platform.logger, membership, serverName });
      return await listLabelledNamespaces(client);
    };
    return { h, client, members, upgrade };
  }

  it('labels and lists exactly the namespaces whose workloads need it', async () => {
    const { h, client, upgrade } = await startOld();
    const { uid } = (await h.must('POST', deploymentsOf('a'), deployment('web', withKeys))).metadata;
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid }];
    await h.must('POST', podsOf('a'), { metadata: { name: 'owned', ownerReferences }, spec: withKeys });
    for (const namespace of ['a', 'b', 'c', 'kube-system'])
      await h.must('POST', podsOf(namespace), pod('bare', { spec: withKeys }));
    await h.patch(`${podsOf('b')}/bare/status`, { status: { phase: 'Succeeded' } });
    await label(h, 'c', 'restricted');
    await h.must('POST', podsOf('d'), pod('other', { spec: ordinary }));
    expect(await listLabelledNamespaces(client)).toBeUndefined();
    expect(await upgrade('h1')).toEqual(['a: deployments/web, pods/bare']);
  });

  it('does not label a namespace for a container of kubectl debug', async () => {
    const { h, upgrade } = await startOld();
    await h.must('POST', podsOf('a'), pod('p', { spec: ordinary }));
    const securityContext = { capabilities: { add: ['SYS_PTRACE'] } };
    const spec = { ephemeralContainers: [{ name: 'debugger', image: 'box:1', securityContext }] };
    expect((await h.patch(`${podsOf('a')}/p/ephemeralcontainers`, { spec })).status).toBe(200);
    expect(await upgrade('h1')).toEqual([]);
  });

  it('checks the workloads against the version that their namespace names', async () => {
    const { h, upgrade } = await startOld();
    const sysctls = [{ name: 'net.ipv4.tcp_keepalive_time', value: '60' }];
    const probed = { ...container, livenessProbe: { tcpSocket: { host: 'db', port: 1 } } };
    await h.must(
      'POST',
      deploymentsOf('a'),
      deployment('web', { ...ordinary, securityContext: { sysctls } }),
    );
    await h.must('POST', deploymentsOf('b'), deployment('web', { containers: [probed] }));
    const metadata = { labels: { [`${enforce}-version`]: 'v1.25' } };
    for (const name of ['a', 'b']) await h.patch(`/api/v1/namespaces/${name}`, { metadata });
    expect(await upgrade('h1')).toEqual(['a: deployments/web']);
  });

  it('counts the pods that an old server admitted later, but no later template, and ends', async () => {
    const { h, members, upgrade } = await startOld();
    expect(await upgrade('h1')).toEqual([]);
    await h.must('POST', podsOf('a'), pod('late', { spec: withKeys }));
    await h.must('POST', deploymentsOf('b'), deployment('planted', withKeys));
    members.push({ name: 'h3', id: 'id-h3' });
    for (const server of ['h1', 'h3']) expect(await upgrade(server)).toEqual([]);
    expect(await upgrade('h2')).toEqual(['a: pods/late']);
    await label(h, 'a', null);
    for (const server of ['h1', 'h2']) expect(await upgrade(server)).toEqual([]);
  });

  it('labels nothing in a cluster that has always enforced baseline', async () => {
    const { h, upgrade } = await startOld({ [pendingAnnotation]: '' });
    await h.must('POST', deploymentsOf('a'), deployment('planted', withKeys));
    expect(await upgrade('h1')).toEqual([]);
  });
});
