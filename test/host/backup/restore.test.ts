import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { copyTaint } from '../../../src/api/nodes/copy-taint.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { encodeKeyring, keyringKey } from '../../../src/cluster/encryption/keyring.ts';
import { formatJoinToken } from '../../../src/cluster/join/join-token.ts';
import { joinTokenSecret } from '../../../src/cluster/join/token-secret.ts';
import { serverAgentId, serverUser } from '../../../src/cluster/settings.ts';
import { addMember, removeMember } from '../../../src/etcd/membership/membership.ts';
import { clusterReplacedReason, readReplaced } from '../../../src/etcd/membership/replaced-clusters.ts';
import { SnapshotParser } from '../../../src/etcd/storage/snapshot-parser.ts';
import { readClusterKeys } from '../../../src/host/backup/cluster-keys.ts';
import { bumpRevision } from '../../../src/cluster/backup/new-store.ts';
import { revocationsKey } from '../../../src/cluster/revocation/stored-revocations.ts';
import { agentIdAnnotation } from '../../../src/controllers/nodes/node-ownership.ts';
import { restoreServer } from '../../../src/host/backup/restore.ts';
import { createSeal } from '../../../src/host/backup/sealed-keys.ts';
import { encodeServerToken, serverTokenKey } from '../../../src/host/backup/server-token.ts';
import { writeSnapshot } from '../../../src/host/backup/snapshot-writer.ts';
import { newJoinToken, pinOf } from '../../../src/host/pki/ca-pin.ts';
import { deriveKeyEncryptionKey } from '../../../src/host/pki/key-encryption-key.ts';
import { openServer } from '../../../src/host/server/open-server.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';
import { Store } from '../../../src/mvcc/store.ts';
import { encodeConfChange } from '../../../src/raft/conf-change.ts';
import { freePort } from '../../free-port.ts';
import { contentsOf, fingerprint, scratch, withStore } from './fixtures.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-restore-'));
afterAll(() => rmSync(root, { recursive: true }));

const [oldPeerPort, newPeerPort] = [await freePort(), await freePort()];
const server = { name: 'new', advertiseAddress: '127.0.0.1', peerPort: newPeerPort };
const tokenKey = ({ id }) => `/registry/secrets/kube-system/bootstrap-token-${id}`;

/** Creates a first server's files, and snapshots with and without keys of a store that has join tokens. */
async function createCluster(name) {
  const directory = join(root, name);
  const options = {
    name: 'old',
    advertiseAddress: '127.0.0.1',
    serviceCidr: '10.43.0.0/16',
    failover: 'fast',
  };
  const keys = readClusterKeys((await openServer(directory, options)).config);
  const [token, later] = [newJoinToken(keys.ca), newJoinToken(keys.ca)];
  const backend = new MemoryBackend();
  const store = new Store(backend);
  const put = (key, value) => store.put({ key, value: encodeUtf8(JSON.stringify(value)) });
  put('/registry/configmaps/kube-system/kube-root-ca.crt', { data: { 'ca.crt': keys.ca } });
  put(tokenKey(token), joinTokenSecret(token, 'server'));
  store.put({ key: serverTokenKey, value: encodeServerToken(keys, token) });
  const keyId = deriveKeyEncryptionKey(keys.authorityKey).id;
  store.put({ key: keyringKey, value: encodeKeyring({ version: 1, keyId, keys: [] }) });
  // Several chunks, with the records of the tokens before, among and after the others.
  for (let i = 0; i < 600; i++) {
    put(`/registry/configmaps/default/${i}`, name + 'x'.repeat(1000));
    if (i === 300) store.deleteRange({ key: tokenKey(token) });
  }
  put(tokenKey(later), joinTokenSecret(later, 'server'));
  backend.setValue(
    'member/1',
    encodeUtf8(JSON.stringify({ id: '1', name: 'old', peerUrls: [`https://127.0.0.1:${oldPeerPort}`] })),
  );
  backend.commit();
  const [sealed, bare] = [join(root, `${name}.db`), join(root, `${name}-bare.db`)];
  await writeSnapshot(sealed, backend, 'c1', await createSeal(keys, pinOf(keys.ca), [token, later]));
  await writeSnapshot(bare, backend, 'c1', undefined);
  return {
    directory,
    keys,
    token,
    later,
    sealed,
    bare,
    contents: contentsOf(store),
    revision: store.revision,
  };
}

let ours, theirs, restored;
beforeAll(async () => {
  [ours, theirs] = await Promise.all([createCluster('ours'), createCluster('theirs')]);
  restored = join(root, 'restored');
  await restoreServer(restored, ours.sealed, { token: ours.later, server, replace: true });
});

/** Returns a server of `ours` that has a store. */
function existingServer() {
  const directory = join(scratch(), 'server');
  cpSync(restored, directory, { recursive: true });
  const file = join(directory, 'server.json');
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll(restored, directory));
  return directory;
}

function fileWith(bytes) {
  const path = join(scratch(), 'file');
  writeFileSync(path, bytes);
  return path;
}

/** Returns a copy of a snapshot in which `from` is replaced, with a correct hash. */
function edited(path, from, to) {
  const content = Buffer.from(readFileSync(path, 'latin1').slice(0, -32).replace(from, to), 'latin1');
  return fileWith(Buffer.concat([content, createHash('sha256').update(content).digest()]));
}

describe('a snapshot with keys', () => {
  it('has neither the keys nor any revision of a join token in the clear', () => {
    const tokens = [ours.token, ours.later].map(({ secret }) => btoa(secret));
    const keys = [ours.keys.authorityKey, ours.keys.tokenKey].map((pem) => pem.split('\n')[2]);
    const [sealed, bare] = [ours.sealed, ours.bare].map((path) => readFileSync(path, 'latin1'));
    expect(tokens.filter((text) => bare.includes(text))).toEqual(tokens);
    const hidden = [...tokens, ...keys, ours.token.secret, ours.later.secret];
    expect(hidden.filter((text) => sealed.includes(text))).toEqual([]);
  });

  it('is parsed alike in chunks of any size', () => {
    const file = readFileSync(ours.sealed).subarray(0, -32);
    const parse = (size) => {
      const parser = new SnapshotParser();
      const hash = createHash('sha256');
      for (let at = 0; at < file.length; at += size) {
        for (const { name, main, content } of parser.push(file.subarray(at, at + size)))
          hash.update(`${name} ${main}`).update(content);
      }
      return [hash.update(parser.finish()).digest('hex'), parser.bodyBytes];
    };
    for (const size of [7, 1021]) expect(parse(size)).toEqual(parse(file.length));
  });
});

describe('a restore on an empty host', () => {
  it('brings back the keys, the settings and the server token, under a new name', async () => {
    const { config } = await openServer(existingServer(), {});
    expect(config).toMatchObject({ name: 'new', members: [{ name: 'new' }] });
    expect(readClusterKeys(config)).toEqual(ours.keys);
    expect(readFileSync(join(restored, 'server-token'), 'utf8')).toBe(`${formatJoinToken(ours.token)}\n`);
  });

  it('brings back all objects at a higher revision', () =>
    withStore(restored, ({ store, backend }) => {
      const contents = contentsOf(store);
      const changed = { [serverTokenKey]: '' };
      expect({ ...contents, ...changed }).toEqual({ ...ours.contents, ...changed });
      expect(contents).toHaveProperty([tokenKey(ours.later)]);
      expect(store.compactRevision).toBeGreaterThan(ours.revision + 1e9);
      expect([readReplaced(backend).has('c1'), readReplaced(backend).has('c2')]).toEqual([true, false]);
    }));

  it('needs a token, and a snapshot with keys', async () => {
    const directory = join(scratch(), 'server');
    await expect(restoreServer(directory, ours.sealed, { server })).rejects.toThrow(
      `are encrypted: specify the server token (${ours.token.id}.… or ${ours.later.id}.…)`,
    );
    await expect(restoreServer(directory, ours.bare, { token: ours.token, server })).rejects.toThrow(
      "does not contain the cluster's keys",
    );
    expect(existsSync(directory)).toBe(false);
  });
});

describe('a restore beside the original', () => {
  const replacedIn = (directory) => withStore(directory, ({ backend }) => readReplaced(backend).has('c1'));
  const versionOf = (directory) => JSON.parse(readFileSync(join(directory, 'server.json'), 'utf8')).version;

  /** Lets a program that is not a server listen at the peer address of the original. */
  async function occupyOriginal() {
    const listener = createServer((socket) => socket.destroy()).listen(oldPeerPort, '127.0.0.1');
    onTestFinished(() => new Promise((resolve) => listener.close(resolve)));
    await once(listener, 'listening');
  }

  it('is a copy that never stops the original, also when it is repeated', async () => {
    await occupyOriginal();
    const directory = join(scratch(), 'server');
    for (const token of [ours.token, undefined]) {
      const { config } = await restoreServer(directory, ours.sealed, { token, server });
      const peerAddress = { host: '127.0.0.1', port: oldPeerPort };
      expect(config.copyOf).toEqual({ id: 'c1', servers: [{ name: 'old', peerAddress }] });
      expect((await openServer(directory, {})).config.copyOf).toEqual(config.copyOf);
      expect([await replacedIn(directory), versionOf(directory)]).toEqual([false, 8]);
    }
  });

  it.each([
    ['--replace', { server, replace: true }],
    ["the address of the original's server", { server: { ...server, peerPort: oldPeerPort } }],
  ])('replaces it with %s, but needs --force while it may be running', async (_, flags) => {
    await occupyOriginal();
    const [directory, options] = [join(scratch(), 'server'), { ...flags, token: ours.token }];
    await expect(restoreServer(directory, ours.sealed, options)).rejects.toThrow(
      /old may be running .* Nothing was changed.* add --force/,
    );
    expect(existsSync(directory)).toBe(false);
    const { config } = await restoreServer(directory, ours.sealed, { ...options, force: true });
    expect([config.copyOf, await replacedIn(directory)]).toEqual([undefined, true]);
  });

  it('starts a hold only on an empty host, and only if it has an agent', async () => {
    const holdIn = (directory) =>
      withStore(
        directory,
        ({ store }) => JSON.parse(contentsOf(store)[revocationsKey] ?? '{}').restoredAtMillis,
      );
    expect(await holdIn(restored)).toBeUndefined();
    const [existing, empty, path] = [
      existingServer(),
      join(scratch(), 'server'),
      join(scratch(), 'agent.db'),
    ];
    const seal = await createSeal(ours.keys, pinOf(ours.keys.ca), [ours.token]);
    const annotations = { [agentIdAnnotation]: 'id' };
    const metadata = { name: 'agent', annotations, creationTimestamp: '2020-01-01T00:00:00Z' };
    const backend = new MemoryBackend();
    new Store(backend).put({
      key: '/registry/minions/agent',
      value: encodeUtf8(JSON.stringify({ metadata })),
    });
    await writeSnapshot(path, backend, 'c1', seal);
    const startMillis = Date.now();
    await restoreServer(existing, path, { server: {} });
    await restoreServer(empty, path, { token: ours.token, server, replace: true });
    expect(await holdIn(existing)).toBeUndefined();
    expect(await holdIn(empty)).toBeGreaterThan(startMillis - 1000);
    await withStore(empty, ({ store }) =>
      expect(contentsOf(store)[revocationsKey]).toContain('hasSoleAgent'),
    );
  });

  it('taints all Nodes of a copy, and only its own when that replaces the original', async () => {
    const [directory, path] = [join(scratch(), 'server'), join(scratch(), 'nodes.db')];
    const backend = new MemoryBackend();
    const original = new Store(backend);
    for (const name of ['agent', 'new']) {
      const metadata = { name, annotations: { [agentIdAnnotation]: serverAgentId(name) } };
      original.put({ key: `/registry/minions/${name}`, value: encodeUtf8(JSON.stringify({ metadata })) });
    }
    const listTainted = () =>
      withStore(directory, ({ store }) =>
        Object.entries(contentsOf(store)).flatMap(([key, text]) => (text.includes(copyTaint.key) ? key : [])),
      );
    await writeSnapshot(path, backend, 'c1', await createSeal(ours.keys, pinOf(ours.keys.ca), [ours.token]));
    const { config } = await restoreServer(directory, path, { token: ours.token, server });
    expect(await listTainted()).toEqual(['/registry/minions/agent', '/registry/minions/new']);
    const seal = await createSeal(readClusterKeys(config), pinOf(ours.keys.ca), [ours.token]);
    const ofCopy = join(scratch(), 'copy.db');
    await withStore(directory, (opened) => writeSnapshot(ofCopy, opened.backend, 'c2', seal));
    await restoreServer(directory, ofCopy, { server: {}, replace: true });
    expect(await listTainted()).toEqual(['/registry/minions/new']);
  });

  it('replaces the original with a snapshot of its copy', async () => {
    const directory = join(scratch(), 'server');
    const { config } = await restoreServer(directory, ours.sealed, { token: ours.token, server });
    const path = join(scratch(), 'copy.db');
    const seal = await createSeal(readClusterKeys(config), pinOf(ours.keys.ca), [ours.token]);
    await withStore(directory, ({ backend }) => writeSnapshot(path, backend, 'c2', seal));
    expect(readFileSync(path, 'latin1')).toContain('"format":6');
    expect((await restoreServer(directory, path, { server: {} })).config.copyOf).toEqual(config.copyOf);
    await restoreServer(directory, path, { server: {}, replace: true });
    expect((await openServer(directory, {})).config.copyOf).toBeUndefined();
    expect([await replacedIn(directory), versionOf(directory)]).toEqual([true, 8]);
  });
});

describe('a restore on an existing server', () => {
  it.each(['sealed', 'bare'])(
    'needs no token for a %s snapshot, and keeps the previous store',
    async (kind) => {
      const directory = existingServer();
      const before = {
        pki: fingerprint(join(directory, 'pki')),
        store: fingerprint(join(directory, 'etcd')),
      };
      const previousId = await withStore(restored, ({ identity }) => identity.clusterId);
      // The configuration file of a server that joined has a token that has long expired.
      const { replaced } = await restoreServer(directory, ours[kind], {
        configuredToken: newJoinToken(ours.keys.ca),
        server: {},
      });
      expect({ pki: fingerprint(join(directory, 'pki')), store: fingerprint(replaced) }).toEqual(before);
      await withStore(directory, ({ store, backend }) => {
        expect({ ...contentsOf(store), [serverTokenKey]: '' }).toEqual({
          ...ours.contents,
          [serverTokenKey]: '',
        });
        expect(readReplaced(backend).has(previousId)).toBe(true);
      });
    },
  );

  it('rejects bad input and changes nothing', async () => {
    const directory = existingServer();
    const before = fingerprint(directory);
    const bytes = readFileSync(ours.sealed);
    const bbolt = Buffer.alloc(4096);
    bbolt.writeUInt32LE(0xed0cdaed, 16);
    const emptyStore = join(scratch(), 'plain.db');
    await writeSnapshot(emptyStore, new MemoryBackend(), 'c', undefined);
    for (const [path, token, message] of [
      [fileWith(bytes.subarray(0, -1)), undefined, 'is corrupt or truncated (SHA-256'],
      [fileWith(bytes.subarray(0, 512 * 100 + 32)), undefined, 'is corrupt or truncated (SHA-256'],
      [fileWith(Buffer.from(bytes).fill(1, 5000, 5001)), undefined, 'is corrupt or truncated (SHA-256'],
      [fileWith(''), undefined, 'is not a drydock snapshot'],
      [fileWith(gzipSync(bytes)), undefined, 'is not a drydock snapshot: specify an uncompressed file'],
      [fileWith(bbolt), undefined, 'has no SHA-256 at its end'],
      [root, undefined, 'is not a regular file'],
      [join(root, 'missing'), undefined, 'failed to read'],
      [edited(ours.sealed, 'oursx', 'OURSx'), ours.token, 'was modified after it was saved'],
      [
        edited(ours.sealed, '"format":6', '"format":7'),
        ours.token,
        'has snapshot format version 7, from a newer release',
      ],
      [edited(ours.sealed, '"tokenSlots"', '"tokenSlotz"'), ours.token, 'malformed snapshot'],
      [edited(ours.bare, /x{500}/, ''), undefined, 'malformed snapshot'],
      [theirs.sealed, theirs.token, 'is a snapshot of another cluster'],
      [theirs.bare, undefined, 'is a snapshot of another cluster'],
      [emptyStore, undefined, 'is not a snapshot of a `drydock server`'],
      [ours.bare, theirs.token, 'wrong token'],
      [ours.sealed, theirs.token, `wrong token: ${theirs.token.id} belongs to another cluster`],
      [
        ours.sealed,
        { ...ours.token, secret: ours.later.secret },
        `wrong token: ${ours.token.id} does not unlock`,
      ],
    ]) {
      await expect(restoreServer(directory, path, { token, server: {} })).rejects.toMatchObject({
        name: 'UserError',
        message: expect.stringContaining(message),
      });
    }
    expect(fingerprint(directory)).toEqual(before);
  });

  it('rejects a snapshot without keys if the key of its Secrets is missing', async () => {
    const directory = existingServer();
    await expect(restoreServer(directory, theirs.bare, { force: true, server: {} })).rejects.toThrow(
      'are encrypted for another ca.key',
    );
    rmSync(join(directory, 'pki/ca.key'));
    const before = fingerprint(directory);
    await expect(restoreServer(directory, ours.bare, { server: {} })).rejects.toThrow(
      'its Secrets are encrypted',
    );
    expect(fingerprint(directory)).toEqual(before);
  });

  it('is rejected while the store is open', async () => {
    const directory = existingServer();
    await withStore(directory, () =>
      expect(restoreServer(directory, ours.sealed, { server: {} })).rejects.toThrow(
        'is running: stop it first',
      ),
    );
  });

  it('replaces another cluster with --force and the right token, and keeps its files', async () => {
    const directory = existingServer();
    writeFileSync(join(directory, 'manifests/app.yaml'), 'mine');
    await expect(restoreServer(directory, theirs.sealed, { force: true, server })).rejects.toThrow(
      'are encrypted',
    );
    const { config } = await restoreServer(directory, theirs.sealed, {
      force: true,
      replace: true,
      token: theirs.token,
      server,
    });
    expect(readClusterKeys(config)).toEqual(theirs.keys);
    const kept = readdirSync(directory).find((name) => name.startsWith('files-replaced-'));
    expect(readFileSync(join(directory, kept, 'pki/ca.key'), 'utf8')).toBe(ours.keys.authorityKey);
    expect(readFileSync(join(directory, 'server-token'), 'utf8')).toContain(theirs.token.secret);
    const earlierToken = `server-token-${ours.token.pin.slice(0, 8)}-${ours.token.id}`;
    expect(readFileSync(join(directory, earlierToken), 'utf8')).toBe(`${formatJoinToken(ours.token)}\n`);
    expect(readdirSync(join(directory, 'manifests'))).toEqual(['app.yaml']);
  });

  it('brings back lost keys with the token', async () => {
    const directory = existingServer();
    rmSync(join(directory, 'pki'), { recursive: true });
    const { config } = await restoreServer(directory, ours.sealed, { token: ours.token, server: {} });
    expect([config.name, readClusterKeys(config)]).toEqual(['new', ours.keys]);
  });
});

describe('a restore beside a stopped server', () => {
  const restore = (directory, path, flags) => restoreServer(directory, path, { server: {}, ...flags });
  const memberAt = (name, port) => ({
    name,
    peerUrls: [`https://127.0.0.1:${port}`],
    user: serverUser(name),
  });

  /** Returns a snapshot of `ours` whose store has the further `values`. */
  async function snapshotWith(values) {
    const [backend, path] = [new MemoryBackend(), join(scratch(), 'snapshot.db')];
    for (const [name, value] of Object.entries(values))
      backend.setValue(name, encodeUtf8(JSON.stringify(value)));
    backend.commit();
    await writeSnapshot(path, backend, 'c9', await createSeal(ours.keys, pinOf(ours.keys.ca), [ours.token]));
    return path;
  }

  function append(directory, change, isCommitted) {
    return withStore(directory, ({ log }) => {
      const index = log.storage.lastIndex() + 1;
      const entry = { type: 'conf-change', term: 2, index, data: encodeConfChange(change) };
      return log.append([entry], isCommitted ? { term: 2, commit: index } : undefined, true);
    });
  }

  it('needs --replace for a learner that only the log names, until its removal is committed', async () => {
    const directory = existingServer();
    await append(
      directory,
      addMember('99', { ...memberAt('later', await freePort()), learner: true }),
      false,
    );
    await append(directory, removeMember('99'), false);
    const before = fingerprint(join(directory, 'etcd'));
    await expect(restore(directory, ours.sealed)).rejects.toThrow(
      /later, old are stopped, and may hold newer writes.* To lose nothing, start them.* --replace/,
    );
    expect(fingerprint(join(directory, 'etcd'))).toEqual(before);
    await append(directory, removeMember('99'), true);
    expect((await restore(directory, ours.sealed)).otherServers).toEqual([]);
  });

  it('needs --replace on an empty host at the address of one of several servers', async () => {
    const path = await snapshotWith({
      'member/1': memberAt('new', newPeerPort),
      'member/2': { ...memberAt('old', oldPeerPort), learner: true },
    });
    const [directory, flags] = [join(scratch(), 'server'), { token: ours.token, server }];
    await expect(restore(directory, path, flags)).rejects.toThrow('new: old is stopped');
    expect((await restore(directory, path, { ...flags, replace: true })).otherServers).toEqual(['old']);
  });

  it("needs --replace if the snapshot's cluster has replaced this only server", async () => {
    const id = await withStore(restored, ({ identity }) => identity.clusterId);
    const path = await snapshotWith({ 'member/1': memberAt('old', oldPeerPort), [`replaced/${id}`]: 1 });
    await expect(restore(existingServer(), path)).rejects.toThrow('old is stopped');
    const marked = existingServer();
    writeFileSync(join(marked, 'etcd', 'cluster-replaced'), `${clusterReplacedReason}\n`);
    await expect(restore(marked, ours.sealed)).rejects.toThrow('the cluster has another server');
  });

  it('needs --replace if the store is lost, so that other records name the servers', async () => {
    const directory = existingServer();
    rmSync(join(directory, 'etcd'), { recursive: true });
    await expect(restore(directory, ours.sealed)).rejects.toThrow('old is stopped');
  });
});

describe('an interrupted restore', () => {
  it('does not let an empty host start a new cluster, and can be repeated', async () => {
    const directory = join(scratch(), 'server');
    mkdirSync(join(directory, 'restoring/etcd'), { recursive: true });
    writeFileSync(join(directory, 'restoring/etcd/half'), '');
    await expect(openServer(directory, server)).rejects.toThrow(
      'was interrupted: run `drydock snapshot restore` again',
    );
    await restoreServer(directory, ours.sealed, { token: ours.token, server });
    expect((await openServer(directory, {})).isNew).toBe(false);
    expect(readdirSync(join(directory, 'etcd'))).not.toContain('half');
  });

  it.each([0, 1, 2, 3])('is completed at the next start, after %i renames', async (renames) => {
    const [directory, next] = [existingServer(), existingServer()];
    await restoreServer(next, ours.sealed, { server: {} });
    const time = '2027-01-01T00-00-00.000Z';
    const committed = join(directory, `restored-${time}`);
    mkdirSync(committed);
    for (const name of ['etcd', 'server.json']) renameSync(join(next, name), join(committed, name));
    const expected = fingerprint(committed);
    const steps = [
      [join(directory, 'etcd'), join(directory, `etcd-replaced-${time}`)],
      [join(committed, 'etcd'), join(directory, 'etcd')],
      [join(directory, 'server.json'), join(next, 'server.json')],
    ];
    for (const [from, to] of steps.slice(0, renames)) renameSync(from, to);
    expect((await openServer(directory, {})).isNew).toBe(false);
    expect(fingerprint(directory)).toMatchObject(expected);
    expect([committed, join(directory, `etcd-replaced-${time}`)].map(existsSync)).toEqual([false, true]);
  });
});

it('each restore starts above the revisions of all earlier ones, whichever snapshot it uses', () => {
  const now = 1_800_000_000_000;
  const first = bumpRevision(50, now);
  const second = bumpRevision(first + 1000, now + 10_000);
  expect(first).toBeGreaterThan(50 + 1e9);
  expect(second).toBeGreaterThan(first + 100_000);
  for (const revision of [50, first + 1000])
    expect(bumpRevision(revision, now + 20_000)).toBeGreaterThan(second + 100_000);
  expect(bumpRevision(second, 0)).toBe(second + 1e9);
});

it.each([{}, { network: { clusterDomain: 'example.test' } }, { appliesManifestSubdirectories: true }])(
  'saves and restores the settings %j',
  async (added) => {
    const settings = { ...ours.keys.settings, appliesManifestSubdirectories: undefined, ...added };
    const seal = await createSeal({ ...ours.keys, settings }, pinOf(ours.keys.ca), [ours.token]);
    const path = join(scratch(), 'snapshot.db');
    await writeSnapshot(path, new MemoryBackend(), 'c1', seal);
    expect(readFileSync(path, 'latin1')).toContain('"format":6');
    const options = { token: ours.token, server, replace: true };
    const { config } = await restoreServer(join(scratch(), 'server'), path, options);
    expect(readClusterKeys(config).settings).toEqual(settings);
  },
);
