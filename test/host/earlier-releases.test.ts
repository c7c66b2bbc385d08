/** The guard against releases before 0.7.0, with real directories and a mock of the other server. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';

import { jsonResponse, joinService } from '../../src/cluster/join/join-service.ts';
import { guardJoin } from '../../src/cluster/join/oldest-peer.ts';
import { agentDirectoryOf } from '../../src/host/data-directory.ts';
import { withVersion } from '../../src/host/files/directory-format.ts';
import { guardUpgrade } from '../../src/host/guard/upgrade.ts';
import { loadCertificate } from '../../src/host/pki/certificates.ts';
import { openServer } from '../../src/host/server/open-server.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { drydock, runCommand } from '../e2e/live-cluster.ts';
import { scriptIn } from '../kubelet/runtime/logged-output.ts';

const remedy = 'is from a release of drydock before 0.7.0. Nothing was changed. Upgrade all hosts to 0.7.0';

let directory, config, platform;
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-releases-'));
  ({ config } = await openServer(directory, { name: 'h1', advertiseAddress: '127.0.0.1' }));
  platform = createOsPlatform({ hostname: 'h2', tls: loadCertificate('h2', config.pkiDirectory) });
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Returns the address of an API server that responds as `release` does. */
async function startApi(release) {
  const handle = {
    '0.6.0': async () => jsonResponse(200, { gitVersion: 'v1.36.0+drydock' }),
    '0.7.0': async () => jsonResponse(200, { oldestPeerRelease: '0.6.0' }),
    current: joinService({ platform, adapters: {} }),
  }[release];
  const listener = await platform.network.http.serve({ host: '127.0.0.1', port: 0 }, handle, {
    tls: 'mutual',
  });
  if (handle === undefined) await listener.close();
  else onTestFinished(() => listener.close());
  return listener.address;
}

/** Each writes its directory as 0.6.0 does, unless `versions` has those of another release. */
const write = {
  server(apiListen, versions = {}) {
    const stored = { ...config, apiListen, version: 7, minorVersion: undefined, ...versions };
    writeFileSync(join(directory, 'server.json'), JSON.stringify(stored));
    return directory;
  },
  agent(server, versions = {}) {
    const stored = {
      nodeName: 'n1',
      pkiDirectory: config.pkiDirectory,
      apiServers: [server],
      podCidr: '10.244.0.0/24',
      serviceCidr: '10.96.0.0/16',
      serviceBlock: '10.96.0.0/16',
      failover: 'fast',
      kubeletListen: { host: '127.0.0.1', port: 10_250 },
      version: 12,
      ...versions,
    };
    mkdirSync(agentDirectoryOf(directory), { recursive: true });
    writeFileSync(join(agentDirectoryOf(directory), 'agent.json'), JSON.stringify(stored));
    return agentDirectoryOf(directory);
  },
};

function readFiles() {
  const paths = readdirSync(directory, { recursive: true }).map((name) => join(directory, name));
  return paths.map((path) => [path, statSync(path).isFile() && readFileSync(path, 'utf8')]);
}

const outcomeOf = (guard) => guard.then(() => 'admitted', String);

it('refuses the first start beside an old server, even with --force, and changes nothing', async () => {
  const server = await startApi('0.6.0');
  write.server(server);
  const before = readFiles();
  const args = [drydock, 'server', '--data-dir', directory, '--force'];
  const { code, stderr } = await runCommand(process.execPath, args, directory);
  expect(stderr).toContain(`cannot upgrade h1: the server https://127.0.0.1:${server.port} ${remedy}`);
  expect([code, readFiles()]).toEqual([1, before]);
});

it.each([
  ['0.6.0', remedy],
  ['0.7.0', 'admitted'],
  ['current', 'admitted'],
  ['stopped', 'admitted'],
])('checks an old directory beside a server that is %s', async (release, expected) => {
  const server = await startApi(release);
  for (const role of ['server', 'agent'])
    expect(await outcomeOf(guardUpgrade(role, write[role](server)))).toContain(expected);
});

it.each([
  ['0.6.0', remedy],
  ['0.7.0', 'admitted'],
])('checks a directory of 0.7.0 beside a server that is %s', async (release, expected) => {
  const server = await startApi(release);
  for (const role of ['server', 'agent']) {
    const guarding = guardUpgrade(role, write[role](server, { minorVersion: 1 }));
    expect(await outcomeOf(guarding)).toContain(expected);
  }
});

it('lets no old server prevent a later start of this release', async () => {
  const server = await startApi('0.6.0');
  for (const role of ['server', 'agent'])
    expect(await outcomeOf(guardUpgrade(role, write[role](server, withVersion(role, {}))))).toBe('admitted');
});

it("refuses a server while a container of its old agent runs, but not one of 0.7.0's", async () => {
  const stopped = await startApi('stopped');
  write.server(stopped);
  const run = join(write.agent(stopped, { minorVersion: 1 }), 'pods/sandbox/main/0.run');
  mkdirSync(run, { recursive: true });
  const program = await platform.processes.launch(scriptIn(run, 'exec sleep 60'));
  const kill = () => platform.processes.signal(program.pid, program.startId, 'SIGKILL');
  onTestFinished(kill);
  expect(await outcomeOf(guardUpgrade('server', directory))).toBe('admitted');
  write.agent(stopped);
  expect(await outcomeOf(guardUpgrade('server', directory))).toContain(`a container of this host ${remedy}`);
  await kill();
  await program.exited;
  expect(await outcomeOf(guardUpgrade('server', directory))).toBe('admitted');
});

it.each([
  ['0.6.0', remedy],
  ['0.7.0', 'admitted'],
  ['current', 'admitted'],
])('checks a join through a server that is %s', async (release, expected) => {
  const joining = guardJoin({ platform, server: await startApi(release) }, { id: 'abcdef', secret: '0' });
  expect(await outcomeOf(joining)).toContain(expected);
});
