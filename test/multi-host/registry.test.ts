import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { csiNodes, nodes, pods, secrets, services } from '../../src/client/resources.ts';
import { createAuthority, issueCertificate, saveTlsMaterial } from '../../src/platform/os/crypto/pki.ts';
import { drydock, eventually } from '../e2e/live-cluster.ts';
import { shellLayer } from '../kubelet/runtime/image-runtimes.ts';
import {
  proxyConfig,
  proxyProgram,
  registryConfig,
  registryProgram,
  storeImage,
} from '../kubelet/runtime/real-registry.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

const millisMax = 90_000;
const namespace = 'default';

/** Writes a mock credential provider for the images below `prefix`, and returns the agent's flags. */
function installProvider(directory: string, prefix: string): string[] {
  const apiVersion = 'credentialprovider.kubelet.k8s.io/v1';
  const auth = { [prefix]: { username: 'pod', password: 'secret' } };
  const response = { apiVersion, kind: 'CredentialProviderResponse', cacheKeyType: 'Image', auth };
  writeFileSync(join(directory, 'mock'), `#!/bin/sh\necho '${JSON.stringify(response)}'`, { mode: 0o755 });
  const providers = [{ name: 'mock', apiVersion, matchImages: [prefix], defaultCacheDuration: '1m' }];
  const file = join(directory, 'providers.yaml');
  writeFileSync(
    file,
    stringify({ apiVersion: 'kubelet.config.k8s.io/v1', kind: 'CredentialProviderConfig', providers }),
  );
  return [
    `--image-credential-provider-config=${file}`,
    `--kubelet-arg=image-credential-provider-bin-dir=${directory}`,
  ];
}

/** The server and the agent have proxy variables, and no NO_PROXY. A third host has the registry and the proxy. */
describe(
  'a cluster behind a proxy',
  { ...requires('test-hosts', 'registry'), timeout: 2 * millisMax },
  () => {
    let directory, hosts, server, node, outside, proxy, cluster, client;

    beforeAll(async () => {
      directory = mkdtempSync(join(tmpdir(), 'drydock-registry-'));
      hosts = await TestHosts.create(3);
      [server, node, outside] = hosts.all;
      const subject = { commonName: 'registry', organizations: [], hosts: [outside.address] };
      await saveTlsMaterial(
        directory,
        await issueCertificate(await createAuthority(join(directory, 'ca')), subject),
      );
      storeImage(directory, 'library/shell', shellLayer('true'));
      storeImage(directory, 'team/tool', shellLayer('cat'));
      const tls = { certificate: join(directory, 'host.crt'), key: join(directory, 'host.key') };
      const config = registryConfig(directory, `${outside.address}:5000`, { tls, login: 'pod:secret' });
      await outside.start(registryProgram, ['serve', config]).waitForOutput('listening on');
      proxy = outside.start(proxyProgram, ['-d', '-c', proxyConfig(directory, outside.address, 3128)]);
      await proxy.waitForOutput('Accepting connections');
      const trust = `mount -t tmpfs tmpfs /etc/ssl && mkdir /etc/ssl/certs && cat >/etc/ssl/certs/ca-certificates.crt`;
      const input = readFileSync(join(directory, 'ca.crt'), 'utf8');
      expect(await node.run('sh', ['-c', trust], { input })).toMatchObject({ code: 0 });

      const variables = ['HTTPS_PROXY', 'HTTP_PROXY'].map(
        (name) => `${name}=http://me:secret@${outside.address}:3128`,
      );
      cluster = new TestCluster(server, [
        'env',
        'NO_PROXY=',
        'no_proxy=',
        ...variables,
        process.execPath,
        drydock,
      ]);
      await cluster.startServer(server);
      client = cluster.client(server).withTimeout(millisMax);
      // As in Kubernetes, the server creates its Service after it has become ready.
      const apiService = () => client.resource(services).get('kubernetes', namespace);
      await eventually('the kubernetes Service exists', millisMax, () => apiService().then(Boolean));
      // Neither the Service nor the pod address has a registry, so the node moves on to the third endpoint.
      const { spec } = await apiService();
      const endpoint = [
        `https://${spec.clusterIP}`,
        'https://10.244.200.1:5000',
        `https://${outside.address}:5000`,
      ];
      const file = join(directory, 'registries.yaml');
      writeFileSync(file, stringify({ mirrors: { 'docker.io': { endpoint } } }));
      await cluster.launchAgent(node, true, [
        '--private-registry',
        file,
        '--disable-default-registry-endpoint',
        '--provider-id=mock:///node',
        ...installProvider(directory, `${outside.address}:5000/team`),
      ]).ready;
    }, 2 * millisMax);

    afterAll(async () => {
      await hosts?.close();
      rmSync(directory, { recursive: true, force: true });
    }, millisMax);

    it('pulls from a mirror whose CA is in the system trust store, and sends nothing else to the proxy', async () => {
      const auths = { [`${outside.address}:5000`]: { username: 'pod', password: 'secret' } };
      const data = { '.dockerconfigjson': btoa(JSON.stringify({ auths })) };
      await client
        .resource(secrets)
        .create({ metadata: { name: 'pull', namespace }, type: 'kubernetes.io/dockerconfigjson', data });
      const containers = [{ name: 'main', image: 'shell:1', command: ['true'] }];
      const spec = { restartPolicy: 'Never', imagePullSecrets: [{ name: 'pull' }], containers };
      await eventually('the pod is created', millisMax, () =>
        client
          .resource(pods)
          .create({ metadata: { name: 'job', namespace }, spec })
          .then(Boolean, () => false),
      );
      await eventually(
        'the pod has succeeded',
        millisMax,
        async () => (await client.resource(pods).get('job', namespace)).status.phase === 'Succeeded',
      );
      for (const command of [['status'], ['token', 'list'], ['console'], ['explain', 'pod', 'job']])
        expect(await cluster.run(server, ...command)).toMatchObject({ code: 0 });
      const targets = [...proxy.output.matchAll(/Request \(file descriptor \d+\): (\S+ \S+)/g)].map(
        ([, request]) => request,
      );
      expect([...new Set(targets)]).toEqual([`CONNECT ${outside.address}:5000`]);
    });

    it("runs a backup agent from a credential provider's registry, on a node with a provider ID and a CSINode", async () => {
      const run = async (name, script, volume, phase) => {
        const volumeMounts = [
          { name: 'v', mountPath: '/v', ...(volume.hostPath && { mountPropagation: 'HostToContainer' }) },
        ];
        const image = `${outside.address}:5000/team/tool:1`;
        const containers = [{ name, image, command: ['sh', '-c', script], volumeMounts }];
        const spec = { restartPolicy: 'Never', containers, volumes: [{ name: 'v', ...volume }] };
        const get = () => client.resource(pods).get(name, namespace);
        await eventually(`${name} is created`, millisMax, () =>
          client
            .resource(pods)
            .create({ metadata: { name, namespace }, spec })
            .then(Boolean, () => false),
        );
        await eventually(`${name} is ${phase}`, millisMax, async () => (await get()).status.phase === phase);
        return await get();
      };
      const { metadata, spec } = await run('app', 'echo >/v/row; sleep 600', { emptyDir: {} }, 'Running');
      const script = `until cat /v/${metadata.uid}/volumes/*/v/row; do sleep 1; done`;
      await run('backup', script, { hostPath: { path: '/var/lib/kubelet/pods' } }, 'Succeeded');
      expect((await client.resource(nodes).get(spec.nodeName)).spec.providerID).toBe('mock:///node');
      expect((await client.resource(csiNodes).get(spec.nodeName)).metadata.ownerReferences).toHaveLength(1);
    });
  },
);
