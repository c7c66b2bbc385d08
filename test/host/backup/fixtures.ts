import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { DurableLog } from '../../../src/etcd/storage/durable-log.ts';
import { Store } from '../../../src/mvcc/store.ts';
import { LmdbBackends } from '../../../src/host/store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';

/** Returns a directory that is removed when the current test ends. */
export function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-backup-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Returns the SHA-256 of each file below `directory`, except for lock files. */
export function fingerprint(directory: string) {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(directory, name)).isFile() && !/lock/i.test(name))
    .map((name) => [
      name,
      createHash('sha256')
        .update(readFileSync(join(directory, name)))
        .digest('hex'),
    ]);
  return Object.fromEntries(files);
}

/** Opens the store of the stopped server in `directory`, and calls `use` with it. */
export async function withStore(directory: string, use) {
  const platform = createOsPlatform({ hostname: 'test' });
  const path = join(directory, 'etcd');
  const identity = await DurableLog.readIdentity(platform, path);
  const options = { directory: path, segmentBytes: 1 << 20, identity, initialMembers: [] };
  const opened = await DurableLog.open(platform, new LmdbBackends(), options);
  try {
    return await use({ ...opened, identity, store: new Store(opened.backend) });
  } finally {
    await opened.backend.close();
    await opened.log.close();
  }
}

/** Returns the current keys and values of a store, as text. */
export function contentsOf(store: Store) {
  const { kvs } = store.range({ key: '\0', rangeEnd: '\0' }).value;
  return Object.fromEntries(kvs.map(({ key, value }) => [key, decodeUtf8(value)]));
}
