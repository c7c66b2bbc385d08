import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { stringify } from 'yaml';

import { readRegistriesFile } from '../../../src/host/files/registries-file.ts';
import { writeContainerdHosts } from '../../../src/host/runtime/containerd-hosts.ts';
import { openImages } from '../../../src/host/images/open-images.ts';
import { CriRuntime } from '../../../src/kubelet/runtime/cri/cri-runtime.ts';
import { createAuthority, issueCertificate, saveTlsMaterial } from '../../../src/platform/os/crypto/pki.ts';
import { startProxy } from '../../platform/outbound-servers.ts';
import { requires } from '../../requirements.ts';
import { Containerd } from './containerd.ts';
import { tar } from './image-archive.ts';
import { platform, toolPath } from './image-runtimes.ts';
import {
  proxyConfig,
  proxyProgram,
  registryConfig,
  registryProgram,
  startOnFreePort,
  storeImage,
} from './real-registry.ts';

describe('pulls from a real registry', requires('registry'), () => {
  const auth = { username: 'node', password: 'p:w' };
  const tls = { ca_file: 'pki/ca.crt', cert_file: 'pki/host.crt', key_file: 'pki/host.key' };
  let directory, app, cached, plain, secure, strict;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'drydock-registry-'));
    const subject = { commonName: 'registry', organizations: [], hosts: ['127.0.0.1', 'registry.test'] };
    await saveTlsMaterial(
      join(directory, 'pki'),
      await issueCertificate(await createAuthority(join(directory, 'ca')), subject),
    );
    const layer = tar([{ path: 'data', bytes: Buffer.from('ahoy') }]);
    app = storeImage(directory, 'team/app', layer);
    cached = storeImage(directory, 'cache/team/app', layer);
    const served = { certificate: join(directory, tls.cert_file), key: join(directory, tls.key_file) };
    const start = (options) =>
      startOnFreePort(
        registryProgram,
        (port) => ['serve', registryConfig(directory, `127.0.0.1:${port}`, options)],
        'listening on',
      );
    plain = await start({});
    secure = await start({ tls: served });
    strict = await start({
      tls: { ...served, clientcas: [join(directory, tls.ca_file)] },
      login: 'node:p:w',
    });
  });
  afterEach(() => void vi.unstubAllEnvs());
  afterAll(() => {
    for (const server of [plain, secure, strict]) server?.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  async function registriesOf(file: object) {
    writeFileSync(join(directory, 'registries.yaml'), stringify(file));
    // The made-up registries in the names of these images must never be contacted.
    return { ...(await readRegistriesFile(join(directory, 'registries.yaml'))), skipsDefaultEndpoint: true };
  }

  async function pullEmbedded(image: string, file: object = {}, keyring?) {
    const store = await openImages(
      platform,
      mkdtempSync(join(directory, 'node-')),
      toolPath,
      await registriesOf(file),
    );
    return await store.pull(image, { keyring });
  }

  function defineCommonCases(pull: typeof pullEmbedded) {
    it('uses a private CA, a client certificate and a password', async () => {
      const image = `${strict.host}/team/app:1`;
      const { ca_file } = tls;
      await expect(pull(image, { configs: { [strict.host]: { auth, tls: { ca_file } } } })).rejects.toThrow(
        image,
      );
      await expect(pull(image, { configs: { [strict.host]: { tls } } })).rejects.toThrow(
        /status 401: authentication required|401 Unauthorized/,
      );
      const wrongSecret = () => [{ username: 'pod', password: 'wrong' }];
      expect(await pull(image, { configs: { [strict.host]: { auth, tls } } }, wrongSecret)).toBe(app);
    });

    it('falls back among the mirrors of *, to one with plain HTTP and a path', async () => {
      const endpoint = [`http://${plain.host}/v2/missing`, `http://${plain.host}/v2/cache`];
      expect(await pull(`${secure.host}/team/app:1`, { mirrors: { '*': { endpoint } } })).toBe(cached);
    });

    it('logs in to a mirror', async () => {
      const file = {
        mirrors: { [secure.host]: { endpoint: [`https://${strict.host}`] } },
        configs: { [strict.host]: { auth, tls } },
      };
      expect(await pull(`${secure.host}/team/app:1`, file)).toBe(app);
    });
  }

  describe('by the embedded runtime', () => {
    defineCommonCases(pullEmbedded);

    it('uses the system trust store', async () => {
      const image = `${secure.host}/team/app:1`;
      await expect(pullEmbedded(image)).rejects.toThrow(/certificate rejected.*check the system trust store/);
      expect(await pullEmbedded(image, { configs: { '*': { tls: { insecure_skip_verify: true } } } })).toBe(
        app,
      );
      vi.stubEnv('SSL_CERT_FILE', join(directory, tls.ca_file));
      expect(await pullEmbedded(image)).toBe(app);
    });

    it("rewrites a repository, and reports the registry's reason", async () => {
      const mirrors = { 'registry.test': { endpoint: [plain.host], rewrite: { '^(.*)$': 'cache/team/$1' } } };
      expect(await pullEmbedded('registry.test/app:1', { mirrors })).toBe(cached);
      await expect(pullEmbedded('registry.test/app:2', { mirrors })).rejects.toThrow(
        'not found: manifest unknown',
      );
    });

    it('goes through a real proxy', async () => {
      // Only the upstream proxy can resolve registry.test.
      const upstream = `Upstream http ${(await startProxy()).address}`;
      const argsFor = (port) => ['-d', '-c', proxyConfig(directory, '127.0.0.1', port, upstream)];
      const proxy = await startOnFreePort(proxyProgram, argsFor, 'Accepting connections');
      onTestFinished(proxy.stop);
      for (const name of ['HTTPS_PROXY', 'HTTP_PROXY']) vi.stubEnv(name, `http://me:secret@${proxy.host}`);
      vi.stubEnv('NO_PROXY', 'other.test').stubEnv('SSL_CERT_FILE', join(directory, tls.ca_file));
      expect(await pullEmbedded(`registry.test:${secure.port}/team/app:1`)).toBe(app);
      const mirrors = { '*': { endpoint: [`http://registry.test:${plain.port}`] } };
      expect(await pullEmbedded('team/app:1', { mirrors })).toBe(app);
      expect(proxy.output()).toContain(`CONNECT registry.test:${secure.port}`);
      expect(proxy.output()).toContain(`GET http://registry.test:${plain.port}/v2/team/app/blobs/`);
    });
  });

  describe('by containerd', requires('containerd'), () => {
    let containerd: Containerd;
    beforeAll(async () => void (containerd = await Containerd.start()));
    afterAll(() => containerd?.stop());

    defineCommonCases(async (image, file = {}, keyring) => {
      const registries = await registriesOf(file);
      writeContainerdHosts(join(containerd.directory, 'certs.d'), registries);
      const node = { nodeName: 'pulls', logDirectory: join(directory, 'logs'), hostIP: '127.0.0.1' };
      const runtime = await CriRuntime.open(platform, { ...node, socket: containerd.socket, registries });
      return await runtime.pullImage(image, { always: true, keyring }).finally(() => runtime.shutdown());
    });
  });
});
