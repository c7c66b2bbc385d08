import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { isServedName } from '../../src/host/server/server-files.ts';
import { LoopbackHosts } from '../../src/host/supervisor/loopback-hosts.ts';
import { describePortConflict } from '../../src/host/supervisor/port-conflicts.ts';
import { waitForPods } from '../../src/host/supervisor/verify.ts';
import { issueCertificate, loadAuthority, saveTlsMaterial } from '../../src/platform/os/crypto/pki.ts';
import { loadOrPlan } from '../../src/host/supervisor/cluster-files.ts';
import { prepareCertificates } from '../../src/host/supervisor/cluster-certificates.ts';

it("issues server certificates for every agent's address of the API, also over those of a release", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-up-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const plan = loadOrPlan(directory, { servers: '1', agents: '1', basePort: '6443', loopbackBlock: '96' });
  const [server] = plan.servers;
  const names = ['127.96.0.1', '127.111.0.1', 'kubernetes.default.svc'];
  const servedNames = () => names.filter((name) => isServedName(server, name));
  await prepareCertificates(directory, plan);
  expect(servedNames()).toEqual(names);

  const request = {
    commonName: server.name,
    organizations: [],
    hosts: ['127.0.0.1', 'localhost', server.name],
  };
  const released = await issueCertificate(await loadAuthority(join(directory, 'pki')), request);
  await saveTlsMaterial(server.pkiDirectory, released);
  expect(servedNames()).toEqual([]);
  await prepareCertificates(directory, plan);
  expect(servedNames()).toEqual(names);
});

it('moves the Service kubernetes to the base port if 443 cannot be bound', async () => {
  const clusterIP = '127.255.0.1';
  // Without root this fails, and so does the bind under test.
  const other = createServer();
  await new Promise((resolve) => other.once('error', resolve).listen(443, clusterIP, resolve));
  onTestFinished(() => void other.close());
  let service = { spec: { clusterIP, ports: [{ name: 'https', port: 443 }] } };
  const client = { resource: () => ({ get: async () => service, update: async (next) => (service = next) }) };
  await new LoopbackHosts({ plan: { settings: { basePort: 16_440 } } }).prepareAgents(client);
  expect(service.spec.ports).toEqual([{ name: 'https', port: 16_440 }]);
});

it.each([
  ['listen tcp :8080: bind: address already in use', /default\/hello has port 8080; `kubectl .*` frees it$/],
  ["EADDRINUSE: address already in use :::8080\n at net:53:1\n code: 'EADDRINUSE'", /hello has port 8080/],
  ['12:00:53 OSError: [Errno 98] Address already in use', /default\/web has port 9000$/],
  ['Port 8081 was already in use.', /on another port$/],
])('names the Service that has the port of %j', (line, expected) => {
  const services = Object.entries({ dns: 53, hello: 8080, web: 9000 }).map(([name, port]) => ({
    metadata: { namespace: 'default', name },
    spec: { clusterIP: '127.96.0.2', ports: [{ port }] },
  }));
  expect(describePortConflict({ name: 'a', ports: [{ containerPort: 9000 }] }, line, services)).toMatch(
    expected,
  );
});

it.each([
  ['Pod', 'Pending', '0 of 1 ready; waiting for Pod web'],
  ['Pod', 'Succeeded', '1 of 1 ready'],
  ['Pod', 'Running', '1 of 1 ready'],
  ['ReplicationController', 'Pending', '0 of 1 ready; waiting for ReplicationController web'],
  ['ReplicationController', 'Running', '1 of 1 ready'],
])('verifies a %s whose pod is %s, beside a ready pod of another workload', async (kind, phase, text) => {
  const pod = (name, phase) => ({
    metadata: { name, namespace: 'default', ownerReferences: [{ uid: name }] },
    status: { phase, conditions: [{ type: 'Ready', status: phase === 'Running' ? 'True' : 'False' }] },
  });
  const resource = {
    get: async (name) => ({ metadata: { uid: name }, spec: {} }),
    list: async () => ({ items: [pod('web', phase), pod('other', 'Running')] }),
  };
  const seen = {};
  const deadline = { until: async (_, __, isMet) => void (seen.isMet = await isMet()) };
  await waitForPods(
    { resource: () => resource },
    [{ kind, metadata: { name: 'web' } }],
    deadline,
    (detail) => (seen.detail = detail),
  );
  expect(seen).toEqual({ isMet: phase !== 'Pending', detail: text });
});
