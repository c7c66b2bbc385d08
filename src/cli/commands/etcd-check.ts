import { resolve } from 'node:path';

import type { Command } from 'commander';

import { formatReport, verifyDataDirectory } from '../../etcd/storage/check.ts';
import { LmdbBackends } from '../../host/store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { UserError } from '../../base/user-error.ts';

/**
 * Adds `drydock etcd check DIR`, which verifies a data directory offline and exits with 1 if it is corrupt.
 */
export function addEtcdCheckCommand(etcd: Command): void {
  etcd
    .command('check')
    .description(
      'verify a data directory offline: check every WAL and backend record, and that the two are consistent',
    )
    .argument('<dir>', 'data directory of a stopped member')
    .option('--wal-dir <dir>', 'directory of the write-ahead log, if the member runs with --wal-dir')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
Examples:
  drydock etcd check default.etcd
  drydock etcd check .drydock/server-1/etcd --json`,
    )
    .action(async (directory: string, options: { json?: boolean; walDir?: string }) => {
      const platform = createOsPlatform({ hostname: 'check' });
      const report = await verifyDataDirectory(
        platform,
        new LmdbBackends(),
        resolve(directory),
        options.walDir ? resolve(options.walDir) : undefined,
      );
      process.stdout.write(
        options.json === true ? `${JSON.stringify(report, null, 2)}\n` : formatReport(report),
      );
      if (!report.sound) throw new UserError(`data directory ${directory} is corrupt`);
    });
}
