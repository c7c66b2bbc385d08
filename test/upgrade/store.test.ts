import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { open } from 'lmdb';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { decode, encode } from '../../src/etcd/storage/codec.ts';
import { OsDisk } from '../../src/platform/os/disk/os-disk.ts';
import { Wal } from '../../src/wal/wal.ts';
import { EtcdProcess, type EtcdOptions } from '../e2e/etcd-process.ts';
import { base64, call, gateway } from '../e2e/etcd-tools.ts';
import { requires } from '../requirements.ts';
import { release, Workspace } from './builds.ts';

const allKeys = { key: base64('\0'), range_end: base64('\0') };
const compactedRevision = 40;
const keyCount = 30;
const lease = '7001';
const user = { name: 'alice', password: 'secret' };
/** A small snapshot count leaves both a Raft snapshot and later log entries on disk. */
const flags = ['--snapshot-count=50', '--bcrypt-cost=4'];

/** Writes every kind of state that a member stores. */
async function populate(member: EtcdProcess): Promise<void> {
  const post = (path: string, body: unknown) => gateway(member, `/v3/${path}`, body);
  for (let i = 0; i < 4 * keyCount; i++) {
    await post('kv/put', { key: base64(`key/${i % keyCount}`), value: base64(`value ${i}`) });
  }
  const binary = Buffer.from(Array.from({ length: 200_000 }, (_, i) => i % 251)).toString('base64');
  await post('kv/put', { key: base64('binary'), value: binary });
  await post('kv/deleterange', { key: base64('key/0') });
  await post('kv/compaction', { revision: compactedRevision, physical: true });
  await post('lease/grant', { ID: lease, TTL: 3600 });
  await post('kv/put', { key: base64('leased'), value: base64('x'), lease });
  await post('auth/role/add', { name: 'reader' });
  await post('auth/role/grant', { name: 'reader', perm: { permType: 'READ', key: base64('key/1') } });
  await post('auth/user/add', user);
  await post('auth/user/grant', { user: user.name, role: 'reader' });
}

/** Returns all that `populate` wrote, including the history, without the headers that identify the member. */
async function readState(member: EtcdProcess) {
  const read = async (path: string, body: unknown) => {
    const { header, ...response } = await gateway(member, `/v3/${path}`, body);
    return { ...response, revision: header.revision };
  };
  const { grantedTTL, keys } = await read('lease/timetolive', { ID: lease, keys: true });
  const compacted = { method: 'POST', body: { ...allKeys, revision: compactedRevision - 1 } } as const;
  return {
    latest: await read('kv/range', allKeys),
    oldest: await read('kv/range', { ...allKeys, revision: compactedRevision }),
    compacted: JSON.parse((await call(`${member.clientUrl}/v3/kv/range`, compacted)).text).message,
    hash: (await read('maintenance/hashkv', {})).hash,
    lease: { grantedTTL, keys },
    roles: (await read('auth/user/get', { name: user.name })).roles,
    permissions: (await read('auth/role/get', { role: 'reader' })).perm,
  };
}

async function saveSnapshot(member: EtcdProcess, file: string): Promise<void> {
  const { text } = await call(`${member.clientUrl}/v3/maintenance/snapshot`, { method: 'POST', body: {} });
  const chunks = text
    .trim()
    .split('\n')
    .map((line) => Buffer.from(JSON.parse(line).result.blob ?? '', 'base64'));
  writeFileSync(file, Buffer.concat(chunks));
}

async function startCurrent(options: Partial<EtcdOptions>): Promise<EtcdProcess> {
  const member = await EtcdProcess.create({ flavour: 'drydock', flags, ...options });
  onTestFinished(() => member.close());
  await member.start();
  return member;
}

/** Changes a data directory as the first start of a newer release would. */
const raiseVersion = {
  async log(directory: string): Promise<void> {
    const { wal } = await Wal.open(new OsDisk(), join(directory, 'wal'), {
      migrate: (metadata) => encode({ ...decode(metadata), format: 99 }),
    });
    wal.append([{ type: 99, index: 0, payload: new Uint8Array() }]);
    await wal.sync();
    await wal.close();
  },
  backend: (directory: string) => changeCounts(directory, { format: 99 }),
  'store directory': (directory: string) => changeCounts(directory, { directoryFormat: 99 }),
};

/** Changes the record that has a backend's versions, and returns it as it was. */
async function changeCounts(directory: string, changes: object) {
  const root = open({ path: join(directory, 'db-0'), encoding: 'json', maxDbs: 4, overlappingSync: false });
  const counts = root.get('counts');
  await root.put('counts', { ...counts, ...changes });
  await root.close();
  return counts;
}

function digestsOf(directory: string): string[][] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => /(\.wal|data\.mdb)$/.test(name))
    .toSorted()
    .map((name) => [
      name,
      createHash('sha256')
        .update(readFileSync(join(directory, name)))
        .digest('hex'),
    ]);
}

describe('store data of the last release', requires('release'), () => {
  let workspace: Workspace;
  let released: EtcdProcess;
  let written: Awaited<ReturnType<typeof readState>>;
  let members: unknown;

  beforeAll(async () => {
    workspace = new Workspace();
    released = await EtcdProcess.start({ flavour: 'drydock', program: release.program, flags });
    await populate(released);
    written = await readState(released);
    expect(written).toMatchObject({
      latest: { count: String(keyCount + 1) },
      oldest: { count: String(keyCount) },
      compacted: 'etcdserver: mvcc: required revision has been compacted',
      hash: expect.any(Number),
      lease: { grantedTTL: '3600', keys: [base64('leased')] },
      roles: ['reader'],
      permissions: [{ key: base64('key/1') }],
    });
    ({ members } = await gateway(released, '/v3/cluster/member/list', {}));
    await saveSnapshot(released, join(workspace.directory, 'snapshot.db'));
    // After a crash the current build also has to replay the release's write-ahead log.
    await released.stop('SIGKILL');
    for (const name of Object.keys(raiseVersion))
      cpSync(released.dataDirectory, join(workspace.directory, name), { recursive: true });
  }, 120_000);

  afterAll(async () => {
    await released?.close();
    await workspace.close();
  });

  it('opens as a data directory, and accepts new writes', async () => {
    const member = await startCurrent({ dataDirectory: released.dataDirectory, ports: released.ports });
    expect(await readState(member)).toEqual(written);
    expect(await gateway(member, '/v3/cluster/member/list', {})).toMatchObject({ members });
    expect(await gateway(member, '/v3/kv/put', { key: base64('new') })).toMatchObject({
      header: { revision: String(Number(written.latest.revision) + 1) },
    });
    await saveSnapshot(member, join(workspace.directory, 'bbolt.db'));
    const upgraded = await readState(member);
    await member.stop('SIGKILL');
    const wal = join(released.dataDirectory, 'wal');
    expect(decode(await Wal.readMetadata(new OsDisk(), wal))).toMatchObject({ format: 2 });

    // Version 2 of the log only adds a field, so the upgrade can be rolled back.
    await released.start();
    expect(await readState(released)).toEqual(upgraded);

    await workspace.run('current', 'etcd', 'snapshot', 'restore', 'bbolt.db', '--data-dir', 'from-bbolt');
    expect(await changeCounts(join(workspace.directory, 'from-bbolt'), {})).toMatchObject({
      directoryFormat: 4,
    });
    const restored = await startCurrent({ dataDirectory: join(workspace.directory, 'from-bbolt') });
    expect(await readState(restored)).toEqual(upgraded);
  });

  it.each(Object.keys(raiseVersion))(
    'is rejected and left unchanged once a newer release has migrated its %s',
    async (format) => {
      const dataDirectory = join(workspace.directory, format);
      await raiseVersion[format](dataDirectory);
      const before = digestsOf(dataDirectory);
      const message = `has ${format} format version 99, from a newer release of drydock`;
      await expect(startCurrent({ dataDirectory })).rejects.toThrow(message);
      await expect(workspace.run('current', 'etcd', 'check', format)).rejects.toThrow(message);
      expect(digestsOf(dataDirectory)).toEqual(before);
    },
  );

  it('is not restored from a snapshot file of a newer version', async () => {
    const file = readFileSync(join(workspace.directory, 'snapshot.db')).fill('drydock snapshot 9\n', 0, 19);
    writeFileSync(join(workspace.directory, 'newer.db'), file);
    await expect(workspace.run('current', 'etcd', 'snapshot', 'restore', 'newer.db')).rejects.toThrow(
      'has snapshot format version 9, from a newer release of drydock',
    );
  });

  it('is restored from a snapshot file', async () => {
    await workspace.run('current', 'etcd', 'snapshot', 'restore', 'snapshot.db', '--data-dir', 'restored');
    const member = await startCurrent({ dataDirectory: join(workspace.directory, 'restored') });
    expect(await readState(member)).toEqual(written);
  });
});
