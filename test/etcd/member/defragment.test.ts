import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { LocalEtcdClient } from '../../../src/etcd/client/local-client.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { LmdbBackends } from '../../../src/host/store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';

it('returns compacted space to the file system, and keeps the data', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-defragment-'));
  const os = createOsPlatform({ hostname: 'a', logger: { debug() {}, info() {}, warn() {}, error() {} } });
  // A single member has no peers, so it needs no listener.
  const links = { listen: async () => ({ close: async () => {} }) };
  const member = await Member.start(
    { ...os, network: { ...os.network, links } },
    {
      name: 'a',
      cluster: { token: 't', members: [{ name: 'a', peerAddress: { host: 'a', port: 1 } }] },
      dataDirectory: directory,
      backends: new LmdbBackends(),
      requestTimeoutMillis: 60_000,
    },
  );
  onTestFinished(async () => {
    await member.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const client = new LocalEtcdClient(member);
  for (let i = 1; i <= 10; i++) await client.put({ key: 'k', value: new Uint8Array(500_000).fill(i) });
  await member.defragment();
  expect(member.dbSizeBytes).toBeGreaterThan(5_000_000);

  await client.compact(member.store.revision);
  await member.defragment();
  expect(member.dbSizeBytes).toBeLessThan(600_000);
  expect(statSync(`${directory}/db-0/data.mdb`).size).toBe(member.dbSizeBytes);
  expect((await client.range({ key: 'k' })).kvs[0]!.value[499_999]).toBe(10);
});
