import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { rejectEtcdDirectory } from '../../../src/etcd/storage/foreign-data.ts';
import { OsDisk } from '../../../src/platform/os/disk/os-disk.ts';

const own = '0000000000000001.wal';
const etcds = '0000000000000000-0000000000000000.wal';

function check(walDirectory: string, ...files: string[]): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'drydock-foreign-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), '');
  }
  return rejectEtcdDirectory(new OsDisk(), join(root, 'data'), join(root, walDirectory));
}

it("accepts drydock's log at the path that etcd uses by default", async () => {
  await expect(check('data/member/wal', `data/member/wal/${own}`)).resolves.toBeUndefined();
  await expect(check('data/member/wal', 'data/member/wal/.keep')).resolves.toBeUndefined();
});

it('rejects the data and the log of etcd, wherever the log is', async () => {
  await expect(check('data/member/wal', 'data/member/snap/db')).rejects.toThrow('a data directory of etcd');
  await expect(check('data/member/wal', `data/member/wal/${etcds}`)).rejects.toThrow('the log of etcd');
  await expect(check('log', `log/${etcds}`)).rejects.toThrow('the log of etcd');
});
