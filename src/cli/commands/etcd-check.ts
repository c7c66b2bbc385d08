import { resolve } from 'node:path';

import type { Command } from 'commander';

import { discardDamagedWrites, formatReport, verifyDataDirectory } from '../../etcd/storage/check.ts';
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
    .option(
      '--discard-damaged',
      'first accept the loss of damaged writes at the end of the log, which may have been acknowledged',
    )
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
Examples:
  drydock etcd check default.etcd
  drydock etcd check .drydock/server-1/etcd --json`,
    )
    .action(
      async (directory: string, options: { json?: boolean; walDir?: string; discardDamaged?: boolean }) => {
        const platform = createOsPlatform({ hostname: 'check' });
        const backends = new LmdbBackends();
        const walDirectory = options.walDir ? resolve(options.walDir) : undefined;
        if (options.discardDamaged === true)
          await discardDamagedWrites(platform, backends, resolve(directory), walDirectory);
        const report = await verifyDataDirectory(platform, backends, resolve(directory), walDirectory);
        process.stdout.write(
          options.json === true ? `${JSON.stringify(report, null, 2)}\n` : formatReport(report),
        );
        if (!report.sound) throw new UserError(`data directory ${directory} is corrupt`);
      },
    );
}
