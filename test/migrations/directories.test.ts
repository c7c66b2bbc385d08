import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { peerFormat } from '../../src/etcd/peer/protocol.ts';
import { withAgentImageStores } from '../../src/host/admin/agent-images.ts';
import { openAgent } from '../../src/host/agent/open-agent.ts';
import { checkServerAgent } from '../../src/host/agent/server-agent.ts';
import { recoverServer } from '../../src/host/backup/recover.ts';
import { loadOrPlan, savePlan } from '../../src/host/supervisor/cluster-files.ts';
import { agentDirectoryFormat } from '../../src/migrations/agent-directory.ts';
import { localClusterFormat } from '../../src/migrations/local-cluster.ts';
import { serverDirectoryFormat } from '../../src/migrations/server-directory.ts';
import { snapshotFormat } from '../../src/migrations/snapshot.ts';
import { logFormat, storeDirectoryFormat } from '../../src/migrations/store-directory.ts';
import { recordingVersion } from '../../src/scheduler/driver/recording.ts';
import { openServer } from '../../src/host/server/open-server.ts';
import { readServerConfig } from '../../src/host/server/server-config.ts';

const directoryFormats = { server: serverDirectoryFormat, agent: agentDirectoryFormat };
let root;
const directoryOf = (role) => join(root, `${role}-1`);
const read = (role) => JSON.parse(readFileSync(join(directoryOf(role), `${role}.json`), 'utf8'));
const write = (role, value) => writeFileSync(join(directoryOf(role), `${role}.json`), JSON.stringify(value));
const init = () =>
  savePlan(root, loadOrPlan(root, { servers: '1', agents: '1', basePort: '20000', loopbackBlock: '9' }));

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'drydock-format-'));
  init();
});
afterEach(() => rmSync(root, { recursive: true }));

it('has the versions that the manual lists', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/design/formats.md'), 'utf8');
  const listed = {};
  let format;
  for (const [, name, version] of page.matchAll(/^\|([^|]*)\| (\d+) \|/gm)) {
    format = name.trim() || format;
    listed[format] = Number(version);
  }
  expect(listed).toEqual({
    'Store directory': storeDirectoryFormat.version,
    'Store log': logFormat.version,
    'Server directory': directoryFormats.server.version,
    'Agent directory': directoryFormats.agent.version,
    'Local cluster (`cluster.json`)': localClusterFormat.version,
    'Snapshot file': snapshotFormat.version,
    'Peer protocol': peerFormat.version,
    'Scheduler recording': recordingVersion,
  });
});

it('migrates a directory without a version when its server starts, and not when a command reads it', async () => {
  const { version, minorVersion, ...released } = read('server');
  write('server', released);
  expect(readServerConfig(directoryOf('server'))).toEqual(released);
  expect(read('server')).toEqual(released);
  await openServer(directoryOf('server'), {});
  expect(read('server')).toEqual({ version, minorVersion, ...released });
});

it.each([
  ['server', 'a start', (directory) => openServer(directory, {})],
  ['server', 'a recovery', (directory) => recoverServer(directory, { force: true })],
  ['server', 'a reader', readServerConfig],
  ['server', 'init', init],
  ['agent', 'a start', (directory) => openAgent(directory, {})],
  ['agent', "its server's start", (directory) => checkServerAgent(directory, undefined, {})],
  ['agent', 'an import of images', (dataDir) => withAgentImageStores({ dataDir }, async () => {})],
  ['agent', 'init', init],
])('rejects a newer %s directory for %s, and leaves it unchanged', async (role, _, open) => {
  const version = directoryFormats[role].version + 1;
  write(role, { version });
  // A server that starts removes this remainder of a restore.
  mkdirSync(join(directoryOf(role), 'restoring'));
  const before = readdirSync(root, { recursive: true });
  await expect(async () => open(directoryOf(role))).rejects.toThrow(
    `${directoryOf(role)} has ${role} directory format version ${version}, from a newer release`,
  );
  expect([read(role), readdirSync(root, { recursive: true })]).toEqual([{ version }, before]);
});

it.each(['7', null, 6.5])('rejects the version %j', (version) => {
  write('server', { ...read('server'), version });
  expect(() => readServerConfig(directoryOf('server'))).toThrow('no valid server directory format version');
});
