import { describe, expect, it } from 'vitest';

import { openEmbedded } from '../../kubelet/runtime/embedded.ts';
import { simWorld } from '../../kubelet/worlds.ts';
import { Harness, pod } from '../harness.ts';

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
