/** The guard against hosts of 0.5.0 or earlier, with a real server directory and mocks of the other hosts. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { heartbeatsAnnotation } from '../../src/api/nodes/node-state.ts';
import { guardAgentUpgrade, guardJoin } from '../../src/cluster/guard/earlier-releases.ts';
import { jsonResponse, joinService, oldestPeerPath } from '../../src/cluster/join/join-service.ts';
import { withVersion } from '../../src/host/files/directory-format.ts';
import { guardUpgrade } from '../../src/host/guard/upgrade.ts';
import { loadCertificate } from '../../src/host/pki/certificates.ts';
import { openServer } from '../../src/host/server/open-server.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { drydock, runCommand } from '../e2e/live-cluster.ts';

const remedies = /upgrade all hosts to 0\.6\.0 first, or stop all hosts/;
const anyPort = { host: '127.0.0.1', port: 0 };
/** What each release responds to the guard's handshake. */
const reasons = {
  '0.1.0': 'it speaks drydock-peer/5, this member drydock-peer/2',
  '0.5.0':
    'peer protocol mismatch: the connecting member has peer protocol version 5, from a newer release of drydock',
  '0.6.0': 'cluster ID mismatch: got check of the release, expected 1',
};

let directory, config, platform;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-releases-'));
  ({ config } = await openServer(directory, { name: 'h1', advertiseAddress: '127.0.0.1' }));
  platform = createOsPlatform({ hostname: 'h2', tls: loadCertificate('h2', config.pkiDirectory) });
});
afterAll(() => rmSync(directory, { recursive: true }));

async function addressOf(listening) {
  const listener = await listening;
  onTestFinished(() => listener.close());
  return listener.address;
}

function startPeer(release) {
  return addressOf(
    platform.network.links.listen(anyPort, (link) => ({
      message: () => link.send({ type: 'refused', removed: false, reason: reasons[release] }),
      closed() {},
    })),
  );
}

/** An API server with these documents. A later release than 0.6.0 has the real handler for `oldestPeerPath`. */
function startApi(documents, isUpgraded = false) {
  const own = joinService({ platform, adapters: {} });
  const all = { [oldestPeerPath]: { gitVersion: 'v1.36.0+drydock' }, ...documents };
  const handle = async (request) =>
    (isUpgraded && request.path === oldestPeerPath && (await own(request))) ||
    jsonResponse(request.path in all ? 200 : 503, all[request.path] ?? {});
  return addressOf(platform.network.http.serve(anyPort, handle, { tls: 'mutual' }));
}

function nodeOf(runtime, { annotations = {}, kubeletVersion = 'v1.36.0+drydock' } = {}) {
  const nodeInfo = { containerRuntimeVersion: runtime, kubeletVersion };
  return { metadata: { name: 'n1', annotations }, status: { nodeInfo } };
}

const ofLastRelease = { annotations: { [heartbeatsAnnotation]: 'boot' } };

/** Writes server.json as 0.5.0 and 0.6.0 do, unless `changes` has other versions. */
function writeServer({ peer, ...changes }) {
  const members = [...config.members, ...(peer ? [{ name: 'h2', user: 'h2', peerAddress: peer }] : [])];
  const stored = { ...config, version: 7, members, ...changes };
  writeFileSync(join(directory, 'server.json'), JSON.stringify(stored));
}

function readFiles() {
  const paths = readdirSync(directory, { recursive: true }).map((name) => join(directory, name));
  return paths.map((path) => [path, statSync(path).isFile() && readFileSync(path, 'utf8')]);
}

describe('the first start of a server', () => {
  it.each(['0.1.0', '0.5.0'])('is refused beside a server of %s, and changes nothing', async (release) => {
    writeServer({ peer: await startPeer(release), apiListen: await startApi({}) });
    const before = readFiles();
    const args = [drydock, 'server', '--data-dir', directory, '--force'];
    const { code, stderr } = await runCommand(process.execPath, args, directory);
    expect(stderr).toContain('cannot upgrade h1: the server h2 runs drydock 0.5.0 or earlier');
    expect([code, stderr, readFiles()]).toEqual([1, expect.stringMatching(remedies), before]);
  });

  it('is refused beside a server that only the cluster lists', async () => {
    const members = [{ name: 'h3', peerUrl: `https://127.0.0.1:${(await startPeer('0.5.0')).port}` }];
    writeServer({ apiListen: await startApi({ '/drydock/members': members }) });
    await expect(guardUpgrade('server', directory)).rejects.toThrow('the server h3 runs');
  });

  it('is admitted beside 0.6.0, and while an old server is stopped', async () => {
    const stopped = await platform.network.links.listen(anyPort, () => {});
    await stopped.close();
    for (const peer of [await startPeer('0.6.0'), stopped.address]) {
      writeServer({ peer, apiListen: stopped.address });
      await expect(guardUpgrade('server', directory)).resolves.toBeUndefined();
    }
  });

  it('is the only one that an old server can prevent', async () => {
    writeServer({
      peer: await startPeer('0.5.0'),
      apiListen: await startApi({}),
      ...withVersion('server', {}),
    });
    await expect(guardUpgrade('server', directory)).resolves.toBeUndefined();
  });

  it.each([
    ['an agent of 0.5.0', nodeOf('drydock://0.5.0'), {}, 'the node n1 runs drydock 0.5.0. '],
    ['an old agent with containerd', nodeOf('containerd://2.0.0'), {}, 'n1 runs drydock 0.5.0 or earlier'],
    ['a stopped agent of 0.5.0', nodeOf('drydock://0.5.0'), { isStopped: true }, 'admitted'],
    ['a Node of 0.5.0 and an upgraded server', nodeOf('drydock://0.5.0'), { isUpgraded: true }, 'admitted'],
    ['an agent of 0.6.0', nodeOf('containerd://2.0.0', ofLastRelease), {}, 'admitted'],
    ['another kubelet', nodeOf('containerd://2.0.0', { kubeletVersion: 'v1.36.0' }), {}, 'admitted'],
  ])('handles %s', async (_, node, { isStopped, isUpgraded }, expected) => {
    const health = isStopped ? {} : { '/api/v1/nodes/n1/proxy/healthz': 'ok' };
    writeServer({ apiListen: await startApi({ '/api/v1/nodes': { items: [node] }, ...health }, isUpgraded) });
    expect(await guardUpgrade('server', directory).then(() => 'admitted', String)).toContain(expected);
  });
});

it.each([
  [
    '0.5.0 beside its old server',
    nodeOf('drydock://0.5.0'),
    false,
    /n1 runs drydock 0\.5\.0.*stop all hosts/,
  ],
  ['0.5.0 beside an upgraded server', nodeOf('drydock://0.5.0'), true, /^admitted/],
  ['0.6.0 beside a server of 0.6.0', nodeOf('drydock://0.6.0', ofLastRelease), false, /^admitted/],
])('handles the upgrade of an agent of %s', async (_, node, isUpgraded, expected) => {
  const server = await startApi({ '/api/v1/nodes/n1': node }, isUpgraded);
  expect(await guardAgentUpgrade(platform, 'n1', [server]).then(() => 'admitted', String)).toMatch(expected);
});

it('lets a host join only through an upgraded server', async () => {
  const joinThrough = (server) => guardJoin({ platform, server }, { id: 'abcdef', secret: '0' });
  await expect(joinThrough(await startApi({}, true))).resolves.toBeUndefined();
  await expect(joinThrough(await startApi({}))).rejects.toThrow(
    /the server https:\S+ runs drydock 0\.6\.0 or earlier.*stop all hosts/,
  );
});
