/** Moves data between a real etcd and `drydock etcd`, and compares the offline tools with etcdutl. */

import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { EtcdProcess, type Flavour } from './etcd-process.ts';
import { base64, etcdctlOk, eventually, gateway, run, runDrydock } from './etcd-tools.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-migration-'));
const members: EtcdProcess[] = [];
const path = (name: string) => join(root, name);
const allKeys = { key: base64('\0'), range_end: base64('\0') };
const compactedRevision = 20;
const leases = ['7', '4096', '-3'];
const flags = ['--bcrypt-cost=4', '--heartbeat-interval=20', '--election-timeout=200'];

afterAll(async () => {
  await Promise.all(members.map((member) => member.close()));
  rmSync(root, { recursive: true, force: true });
});

async function start(flavour: Flavour, directory: string, ...more: string[]): Promise<EtcdProcess> {
  const member = await EtcdProcess.create({
    flavour,
    dataDirectory: path(directory),
    flags: [...flags, ...more],
  });
  members.push(member);
  await member.start();
  // etcd logs that it is ready before its gateway listens.
  await eventually('the gateway', () =>
    gateway(member, '/v3/auth/status', {}).catch(() => login(member, 'root')),
  );
  return member;
}

/** Returns a function that calls the gateway as `name`, and returns the response with only the header's revision. */
async function login(member: EtcdProcess, name?: string) {
  const credentials =
    name && (await gateway(member, '/v3/auth/authenticate', { name, password: `${name} secret` }));
  const headers = credentials ? { authorization: credentials.token } : {};
  return async (method: string, body: unknown = {}) => {
    const { header, ...response } = await gateway(member, `/v3/${method}`, body, { headers });
    return { ...response, revision: header?.revision };
  };
}

/** Sends every type of request that changes data. */
async function populate(member: EtcdProcess): Promise<void> {
  const post = await login(member);
  const put = (key: string, value: string, more = {}) => ({
    key: base64(key),
    value: base64(value),
    ...more,
  });
  for (const ID of [...leases, '9']) await post('lease/grant', { ID, TTL: 3600 });
  for (let i = 0; i < 30; i++) await post('kv/put', put(`key/${i % 12}`, 'v'.repeat(i * 300)));
  for (let i = 0; i < 10; i++) {
    const success = Array.from({ length: 100 }, (_, j) => ({
      request_put: put(`many/${i}/${j}`, 'x'.repeat(600)),
    }));
    await post('kv/txn', {
      compare: [{ key: base64('key/1'), target: 'VERSION', result: 'GREATER' }],
      success,
    });
  }
  for (const lease of [...leases, '9']) await post('kv/put', put(`leased/ü${lease}`, '', { lease }));
  await post('lease/revoke', { ID: '9' });
  await post('kv/deleterange', { key: base64('many/3'), range_end: base64('many/5') });
  await post('kv/compaction', { revision: compactedRevision, physical: true });
  await post('maintenance/alarm', { action: 'ACTIVATE', memberID: '1', alarm: 'NOSPACE' });
  await expect(post('kv/put', put('no space', ''))).rejects.toThrow('database space exceeded');
  await post('maintenance/alarm', { action: 'DEACTIVATE', memberID: '1', alarm: 'NOSPACE' });
  for (const name of ['root', 'alice', 'gone']) {
    await post('auth/user/add', { name, password: 'first' });
    await post('auth/user/changepw', { name, password: `${name} secret` });
    await post('auth/role/add', { name });
    await post('auth/user/grant', { user: name, role: name });
  }
  await post('auth/user/add', { name: 'robot', options: { no_password: true } });
  for (const key of ['key/1', 'key/2'])
    await post('auth/role/grant', { name: 'alice', perm: { permType: 'READWRITE', key: base64(key) } });
  await post('auth/role/revoke', { role: 'alice', key: base64('key/2') });
  await post('auth/user/revoke', { name: 'gone', role: 'gone' });
  await post('auth/user/delete', { name: 'gone' });
  await post('auth/role/delete', { role: 'gone' });
  await post('auth/enable');
  const alice = await login(member, 'alice');
  await expect(alice('kv/put', put('key/2', 'denied'))).rejects.toThrow('permission denied');
  await alice('kv/put', put('key/1', 'the last write'));
}

async function readState(member: EtcdProcess) {
  const read = await login(member, 'root');
  const alice = await login(member, 'alice');
  const { hash, compact_revision, revision } = await read('maintenance/hashkv');
  const digestOf = (value: unknown) => createHash('sha256').update(JSON.stringify(value)).digest('hex');
  const kvsAt = async (at: number) => digestOf((await read('kv/range', { ...allKeys, revision: at })).kvs);
  const leaseOf = async (ID: string) => {
    const { grantedTTL, keys } = await read('lease/timetolive', { ID, keys: true });
    return { ID, grantedTTL, keys };
  };
  return {
    history: { hash, compact_revision, revision, oldest: await kvsAt(Number(compact_revision)) },
    latest: await kvsAt(0),
    leases: await Promise.all(
      (await read('lease/leases')).leases
        .map(({ ID }) => ID)
        .toSorted()
        .map(leaseOf),
    ),
    authRevision: (await read('auth/status')).authRevision,
    users: (await read('auth/user/list')).users,
    roles: (await read('auth/role/list')).roles,
    allowed: (await alice('kv/range', { key: base64('key/1') })).kvs[0].value,
    denied: await alice('kv/range', { key: base64('key/2') }).then(
      () => false,
      () => true,
    ),
  };
}

const save = (member: EtcdProcess, file: string) =>
  etcdctlOk(member, '--user=root:root secret', 'snapshot', 'save', path(file));

async function snapshotTool(flavour: Flavour, ...args: string[]): Promise<string> {
  const { code, stdout, output } = await (flavour === 'etcd'
    ? run(findTool('etcdutl'), ['snapshot', ...args])
    : runDrydock(['etcd', 'snapshot', ...args]));
  expect(code, output).toBe(0);
  return stdout;
}

async function restored(flavour: Flavour, source: string, ...more: string[]): Promise<EtcdProcess> {
  const directory = `restored-${members.length}`;
  await snapshotTool(flavour, 'restore', path(source), '--data-dir', path(directory), ...more);
  return await start(flavour, directory);
}

const filesOf = (directory: string) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .toSorted()
    .map((name) => [name, statSync(join(directory, name)).mtimeMs]);

async function expectRejected(message: string, source: string, ...more: string[]): Promise<void> {
  const { code, output } = await runDrydock([
    'etcd',
    'snapshot',
    'restore',
    path(source),
    '--data-dir',
    path('never'),
    ...more,
  ]);
  expect(output).toContain(message);
  expect(output).not.toMatch(/^ {4}at /m);
  expect(code).not.toBe(0);
  expect(existsSync(path('never'))).toBe(false);
}

// The tests are consecutive steps. $ETCD and $ETCDUTL select another release of etcd.
describe('the data of etcd', { ...requires('etcd', 'etcdctl', 'etcdutl'), timeout: 120_000 }, () => {
  let etcd: EtcdProcess;
  let written: Awaited<ReturnType<typeof readState>>;

  beforeAll(async () => {
    etcd = await start('etcd', 'etcd');
    await etcd.stop();
    copyFileSync(path('etcd/member/snap/db'), path('empty.db'));
    await etcd.start();
    await eventually('the gateway', () => gateway(etcd, '/v3/kv/range', allKeys));
    await populate(etcd);
    written = await readState(etcd);
    expect(written).toMatchObject({
      history: { compact_revision: String(compactedRevision) },
      leases: { length: leases.length },
      users: ['alice', 'robot', 'root'],
      allowed: base64('the last write'),
      denied: true,
    });
    await save(etcd, 'etcd.db');
  }, 120_000);

  it('moves to drydock and back in snapshots', async () => {
    const drydock = await restored('drydock', 'etcd.db');
    expect(await readState(drydock)).toEqual(written);
    await save(drydock, 'drydock.db');
    await drydock.stop();
    const back = await restored('etcd', 'drydock.db');
    expect(await readState(back)).toEqual(written);
    // These make bbolt split and merge the nodes that drydock wrote.
    const post = await login(back, 'root');
    const { revision } = await post('kv/deleterange', { key: base64('many/'), range_end: base64('many/8') });
    await post('kv/compaction', { revision, physical: true });
    await back.stop();
    await snapshotTool('etcd', 'status', join(back.dataDirectory, 'member/snap/db'));
  });

  it.each(['etcd.db', 'drydock.db'])('has the status that etcdutl prints for %s', async (file) => {
    const [theirs, ours] = await Promise.all(
      (['etcd', 'drydock'] as const).map(async (flavour) =>
        JSON.parse(await snapshotTool(flavour, 'status', path(file), '-w=json')),
      ),
    );
    // Before 3.6, etcdutl prints no version, and counts all entries of the database as keys.
    expect(ours).toEqual('version' in theirs ? theirs : { ...theirs, totalKey: 815, version: '' });
  });

  it('has the same history after a revision bump by either tool, which also survives a move', async () => {
    const bump = ['--bump-revision', '1000000', '--mark-compacted=true'];
    const theirs = await restored('etcd', 'etcd.db', ...bump);
    // etcd keeps no hash of a compaction that starts before the previous one has finished.
    await eventually('the compaction', async () =>
      expect(theirs.output).toContain('finished scheduled compaction'),
    );
    const bumped = await readState(theirs);
    const revision = String(Number(written.history.revision) + 1_000_000);
    expect(bumped).toMatchObject({
      latest: written.latest,
      history: { revision, compact_revision: revision },
    });
    await save(theirs, 'bumped.db');
    const hashesAfterWrites = async (member: EtcdProcess) => {
      const post = await login(member, 'root');
      const put = await post('kv/put', { key: base64('key/5') });
      await post('kv/compaction', { revision: put.revision, physical: true });
      await post('kv/deleterange', allKeys);
      const hashAt = async (at: unknown) => (await post('maintenance/hashkv', { revision: at })).hash;
      return [await hashAt(put.revision), await hashAt(0)];
    };
    const hashes = await hashesAfterWrites(theirs);
    await theirs.stop();
    for (const [file, ...more] of [['drydock.db', ...bump], ['bumped.db']]) {
      const ours = await restored('drydock', file, ...more);
      expect(await readState(ours)).toEqual(bumped);
      expect(await hashesAfterWrites(ours)).toEqual(hashes);
      await ours.stop();
    }
  });

  it('is not restored from a damaged file, or with invalid flags', async () => {
    const sound = readFileSync(path('etcd.db'));
    writeFileSync(
      path('changed.db'),
      Buffer.from(sound).fill('y', sound.indexOf('xxxx'), sound.indexOf('xxxx') + 1),
    );
    writeFileSync(path('cut.db'), sound.subarray(0, 40_960));
    await expectRejected('is corrupt or truncated (SHA-256 mismatch)', 'changed.db');
    await expectRejected('has no SHA-256 at its end', 'cut.db');
    await expectRejected('corrupt or truncated (it has 40960 of', 'cut.db', '--skip-hash-check');
    await expectRejected('--bump-revision requires --mark-compacted', 'etcd.db', '--bump-revision=1');
    await expectRejected('listed twice', 'etcd.db', '--initial-cluster=default=http://a:1,b=http://a:1');
    await expectRejected('must not exceed', 'etcd.db', `--bump-revision=${2 ** 51}`, '--mark-compacted');
  });

  it('is imported from the directory of a killed etcd, with the writes that only its log has', async () => {
    if (existsSync('/proc/locks')) await expectRejected('etcd is running on it', 'etcd');
    await etcd.stop('SIGKILL');
    // With the database from before the first write, the log must supply everything.
    copyFileSync(path('empty.db'), path('etcd/member/snap/db'));
    renameSync(path('etcd/member/wal'), path('etcd-wal'));
    await expectRejected('specify --etcd-wal-dir', 'etcd');
    const before = filesOf(path('etcd'));
    const directories = ['--data-dir', path('imported'), '--wal-dir', path('imported-wal')];
    expect(
      await snapshotTool(
        'drydock',
        'restore',
        path('etcd'),
        '--etcd-wal-dir',
        path('etcd-wal'),
        ...directories,
      ),
    ).toMatch(/Applied \d+ requests from etcd's log/);
    expect(filesOf(path('etcd'))).toEqual(before);
    expect(await readState(await start('drydock', 'imported', ...directories.slice(2)))).toEqual(written);
  });

  it('is not imported if only its log has a write that not every release of etcd permits', async () => {
    renameSync(path('etcd-wal'), path('etcd/member/wal'));
    await etcd.start();
    const alice = await eventually('the login', () => login(etcd, 'alice'));
    // The lease has a key that alice may not write. Whether etcd checks that depends on its release.
    const put = { key: base64('key/1'), lease: leases[0] };
    await alice('kv/txn', { success: [{ request_put: put }] }).catch(() => {});
    await etcd.stop('SIGKILL');
    copyFileSync(path('empty.db'), path('etcd/member/snap/db'));
    await expectRejected('a transaction of the user "alice" that only some releases', 'etcd');
  });
});
