import { describe, expect, it } from 'vitest';

import { createApiClient } from '../../../src/client/http-api-client.ts';
import { describeHostImageProblem } from '../../../src/host/admin/host-image-check.ts';
import { openEmbedded } from '../../kubelet/runtime/embedded.ts';
import { simWorld } from '../../kubelet/worlds.ts';
import { Harness, pod, testAdmission } from '../harness.ts';

const enforce = 'pod-security.kubernetes.io/enforce';
const pods = '/api/v1/namespaces/n/pods';
const securityContext = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  runAsNonRoot: true,
  seccompProfile: { type: 'RuntimeDefault' },
};
const container = (name: string, image: string) => ({
  name,
  image,
  imagePullPolicy: 'Never',
  securityContext,
});
const ordinary = { containers: [container('c', 'box:1')] };
const onHost = { containers: [container('c', 'host')] };

async function start(labels: object): Promise<Harness> {
  const h = await Harness.start();
  await h.must('POST', '/api/v1/namespaces', { metadata: { name: 'n', labels } });
  return h;
}

describe.each([
  ['baseline', 'latest'],
  ['baseline', 'v1.0'],
  ['restricted', 'latest'],
])('the image "host" under %s:%s', (level, version) => {
  const labels = { [enforce]: level, [`${enforce}-version`]: version };
  const violation = (subject: string) =>
    `PodSecurity "${level}:${version}": host image (${subject} must not use the image "host"`;

  it('is forbidden in a new pod', async () => {
    const h = await start(labels);
    for (const [subject, spec] of Object.entries({
      'container "c"': onHost,
      'container "i"': { initContainers: [container('i', 'host')] },
      'volume "v"': { volumes: [{ name: 'v', image: { reference: 'host' } }] },
    })) {
      const { status, json } = await h.call('POST', pods, pod('p', { spec: { ...ordinary, ...spec } }));
      expect([status, json.message]).toEqual([403, expect.stringContaining(violation(subject))]);
    }
  });

  it('cannot be added to an admitted pod', async () => {
    const h = await start(labels);
    await h.must(
      'POST',
      pods,
      pod('p', { spec: { ...ordinary, initContainers: [container('i', 'box:1')] } }),
    );
    for (const [path, list, name] of [
      ['p', 'containers', 'c'],
      ['p', 'initContainers', 'i'],
      ['p/ephemeralcontainers', 'ephemeralContainers', 'e'],
    ]) {
      const { json } = await h.patch(`${pods}/${path}`, { spec: { [list]: [container(name, 'host')] } });
      expect(json.message).toContain(violation(`container "${name}"`));
    }
    for (const subresource of ['status', 'resize', 'ephemeralcontainers'])
      await h.patch(`${pods}/p/${subresource}`, { spec: onHost });
    expect((await h.must('GET', `${pods}/p`)).spec.containers[0].image).toBe('box:1');
  });

  it('causes a warning in a template', async () => {
    const h = await start(labels);
    const job = {
      metadata: { name: 'j' },
      spec: { template: { spec: { ...onHost, restartPolicy: 'Never' } } },
    };
    const { status, headers } = await h.call('POST', '/apis/batch/v1/namespaces/n/jobs', job);
    expect(status).toBe(201);
    expect(JSON.parse(headers['warning']!.slice('299 - '.length))).toContain(violation('container "c"'));
  });

  it('is reported for existing pods when the namespace gets the level', async () => {
    const h = await start({});
    await h.must('POST', pods, pod('p', { spec: onHost }));
    const { headers } = await h.patch('/api/v1/namespaces/n', { metadata: { labels } });
    expect(headers['warning']).toContain('p: host image');
  });
});

describe('the image "host" on real hosts', () => {
  const template = { metadata: { labels: { a: 'b' } }, spec: onHost };
  const deployment = (name) => ({
    metadata: { name },
    spec: { selector: { matchLabels: { a: 'b' } }, template },
  });
  const deployments = '/apis/apps/v1/namespaces/n/deployments';
  const label = (h, level) => h.patch('/api/v1/namespaces/n', { metadata: { labels: { [enforce]: level } } });
  const command = `kubectl label --overwrite namespace n ${enforce}=privileged`;
  async function startRestricting() {
    const h = await Harness.start({ admission: { ...testAdmission, enable: ['HostImage'] } });
    await h.must('POST', '/api/v1/namespaces', { metadata: { name: 'n' } });
    return h;
  }

  it('is admitted only in kube-system and in a namespace with the label', async () => {
    const h = await startRestricting();
    for (const spec of [
      onHost,
      { initContainers: [container('i', 'host')] },
      { volumes: [{ name: 'v', image: { reference: 'host' } }] },
    ]) {
      const { status, json } = await h.call('POST', pods, pod('p', { spec: { ...ordinary, ...spec } }));
      expect([status, json.message]).toEqual([403, expect.stringContaining(command)]);
    }
    const { status, headers } = await h.call('POST', deployments, deployment('d'));
    expect([status, headers['warning']]).toEqual([201, expect.stringContaining(command)]);
    await h.must('POST', '/api/v1/namespaces/kube-system/pods', pod('p', { spec: onHost }));
    await label(h, 'privileged');
    await h.must('POST', pods, pod('p', { spec: onHost }));
  });

  it('stays in a pod that has it, and spreads to no other container', async () => {
    const h = await startRestricting();
    await label(h, 'privileged');
    await h.must('POST', pods, pod('p', { spec: { ...onHost, initContainers: [container('i', 'box:1')] } }));
    await label(h, null);
    for (const [path, list, name] of [
      ['p', 'initContainers', 'i'],
      ['p/ephemeralcontainers', 'ephemeralContainers', 'e'],
    ]) {
      const { json } = await h.patch(`${pods}/${path}`, { spec: { [list]: [container(name, 'host')] } });
      expect(json.message).toContain(`container "${name}" must not use the image "host"`);
    }
    expect((await h.patch(`${pods}/p`, { metadata: { labels: { a: 'b' } } })).status).toBe(200);
    await h.must('DELETE', `${pods}/p`);
  });

  it('is reported before an upgrade, once for each workload that needs the label', async () => {
    const h = await start({});
    const request = (_server, { method, path, headers }) => h.respond(method, path, undefined, { headers });
    const client = createApiClient(
      { ...h.platform, network: { http: { request } } },
      { servers: [{ host: 's', port: 1 }], tls: 'mutual', userAgent: 'test' },
    );
    const { uid } = (await h.must('POST', deployments, deployment('web'))).metadata;
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid }];
    await h.must('POST', pods, { metadata: { name: 'owned', ownerReferences }, spec: onHost });
    for (const name of ['bare', 'done']) await h.must('POST', pods, pod(name, { spec: onHost }));
    await h.patch(`${pods}/done/status`, { status: { phase: 'Succeeded' } });
    await h.must('POST', pods, pod('other', { spec: ordinary }));
    await h.must('POST', '/api/v1/namespaces/kube-system/pods', pod('p', { spec: onHost }));
    const lines = (await describeHostImageProblem(client)).split('\n').filter((line) => line.startsWith(' '));
    expect(lines).toEqual(['  in n: deployments/web, pods/bare', `  ${command}`]);
    await label(h, 'privileged');
    expect(await describeHostImageProblem(client)).toBeUndefined();
  });
});

it('runs no other spelling of the image on a node that cannot confine containers', async () => {
  const world = await simWorld();
  await world.run(async () => {
    const runtime = await openEmbedded(world);
    const sandbox = await runtime.runPodSandbox({ namespace: 'n', name: 'p', uid: 'u' });
    for (const image of [
      'host:latest',
      'library/host',
      'docker.io/library/host',
      'HOST',
      ' host',
      '',
      'box:1',
    ]) {
      const config = { name: 'c', attempt: 0, image, command: ['run'], environment: {} };
      await expect(runtime.createContainer(sandbox, config)).rejects.toMatchObject({ code: 'ImagePull' });
    }
  });
});
