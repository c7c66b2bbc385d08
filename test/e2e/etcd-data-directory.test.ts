import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';

import { requires } from '../requirements.ts';
import { EtcdProcess, type EtcdOptions } from './etcd-process.ts';
import { etcdctlOk, runDrydock } from './etcd-tools.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-data-directory-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

async function start(options: Partial<EtcdOptions>): Promise<EtcdProcess> {
  const member = await EtcdProcess.create({ flavour: 'drydock', ...options });
  onTestFinished(() => member.close());
  await member.start();
  return member;
}

describe('the data directory of drydock etcd', requires('etcd', 'etcdctl'), () => {
  it('overrides the --initial-* flags, also after a restore', { timeout: 120_000 }, async () => {
    const first = await start({ flags: ['--initial-cluster-token', 'first'] });
    const { dataDirectory, ports, peerUrl } = first;
    const snapshot = join(root, 'own.db');
    await etcdctlOk(first, 'put', 'a', 'kept');
    await etcdctlOk(first, 'snapshot', 'save', snapshot);
    const members = await etcdctlOk(first, 'member', 'list');
    await first.stop();
    for (const initialCluster of [
      `default=${peerUrl},other=http://127.0.0.1:1`,
      'other=http://127.0.0.1:1',
    ]) {
      const again = await start({ dataDirectory, ports, initialCluster });
      expect(await etcdctlOk(again, 'get', 'a', '--print-value-only')).toBe('kept\n');
      expect(await etcdctlOk(again, 'member', 'list')).toBe(members);
      await again.stop();
    }
    const restored = join(root, 'restored');
    const flags = ['--data-dir', restored, '--initial-cluster-token', 'second'];
    expect((await runDrydock(['etcd', 'snapshot', 'restore', snapshot, ...flags])).code).toBe(0);
    const second = await start({ dataDirectory: restored });
    expect(await etcdctlOk(second, 'get', 'a', '--print-value-only')).toBe('kept\n');
  });

  it('is rejected and left unchanged if etcd wrote it', { timeout: 120_000 }, async () => {
    const etcd = await start({ flavour: 'etcd' });
    const { dataDirectory } = etcd;
    const snapshot = join(root, 'etcd.db');
    await etcdctlOk(etcd, 'snapshot', 'save', snapshot);
    await etcd.stop();
    const files = () => readdirSync(dataDirectory, { recursive: true }).toSorted();
    const before = files();
    const restore = (file: string, to: string) => ['snapshot', 'restore', file, '--data-dir', to];
    const directory = /it is a data directory of etcd .*drydock etcd snapshot restore .* --data-dir NEW/;
    for (const [args, message] of [
      [
        ['--data-dir', dataDirectory, '--listen-peer-urls', 'https://127.0.0.1:1', '--peer-auto-tls'],
        directory,
      ],
      [['check', dataDirectory], directory],
      [['check', join(dataDirectory, 'member')], directory],
      [restore(snapshot, dataDirectory), /is a data directory of etcd: specify a new or empty --data-dir/],
    ] as const) {
      const { code, output } = await runDrydock(['etcd', ...args]);
      expect([code, output]).toEqual([1, expect.stringMatching(message)]);
    }
    expect(files()).toEqual(before);
  });
});
