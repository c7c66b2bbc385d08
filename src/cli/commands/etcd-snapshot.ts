import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

import type { Command } from 'commander';

import { rejectEtcdDirectory } from '../../etcd/storage/foreign-data.ts';
import { restoreDataDirectory } from '../../etcd/storage/restore.ts';
import { SnapshotFileError } from '../../etcd/storage/snapshot-file.ts';
import { LmdbBackends } from '../../platform/os/lmdb-backend.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { UserError } from '../../base/user-error.ts';
import { readInitialCluster } from '../flags/etcd/flags.ts';
import { usageError } from '../../host/options.ts';
import { readSnapshotContent } from '../../host/admin/snapshots.ts';

/** Adds `drydock etcd snapshot`, which restores files written by `etcdctl snapshot save`. */
export function addEtcdSnapshotCommand(etcd: Command): void {
  const snapshot = etcd
    .command('snapshot')
    .description('begin anew from what `etcdctl snapshot save` has saved');
  snapshot
    .command('restore')
    .description('make a data directory for one member of a new cluster that begins with the saved state')
    .argument('<file>', 'what `etcdctl snapshot save` has written')
    .option('--name <text>', "the new member's name", 'default')
    .option('--data-dir <dir>', 'the directory to make (default NAME.etcd)')
    .option('--initial-cluster <text>', 'NAME=URL,… of the new members (default: this one alone)')
    .option('--initial-cluster-token <text>', 'tells the new cluster from the old one', 'etcd-cluster')
    .option(
      '--initial-advertise-peer-urls <text>',
      'where other members are told to find it',
      'http://localhost:2380',
    )
    .option('--skip-hash-check', 'take a file without its hash: one copied from a data directory')
    .addHelpText(
      'after',
      `
Examples:
  drydock etcd snapshot restore backup.db --data-dir restored && drydock etcd --data-dir restored
  For each of three members, with its own name and the same file:
    drydock etcd snapshot restore backup.db --name a --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380`,
    )
    .action(async (file: string, options: RestoreOptions) => {
      const directory = resolve(options.dataDir ?? `${options.name}.etcd`);
      const platform = createOsPlatform({ hostname: options.name });
      await rejectEtcdDirectory(platform.disk, directory);
      const made = !existsSync(directory);
      if (!made && readdirSync(directory).length > 0) {
        throw new UserError(`${directory} is not empty: name a --data-dir that is not there yet`);
      }
      const cluster = options.initialCluster ?? `${options.name}=${options.initialAdvertisePeerUrls}`;
      const members = [...readInitialCluster(cluster)].map(([name, urls]) => ({
        name,
        peerAddress: urls[0]!.address,
        peerUrls: urls.map(({ text }) => text),
      }));
      if (!members.some(({ name }) => name === options.name)) {
        throw usageError(`--initial-cluster ${cluster} does not name --name ${options.name}`);
      }
      const content = readSnapshotContent(file, options.skipHashCheck === true);
      try {
        const { records } = await restoreDataDirectory(platform, new LmdbBackends(), content, {
          directory,
          name: options.name,
          cluster: { token: options.initialClusterToken, members },
        });
        process.stdout.write(
          `${directory}: ${records} records restored; start it with \`drydock etcd --data-dir ${options.dataDir ?? directory}\`\n`,
        );
      } catch (error) {
        // Remove the partial restore, so that it cannot be mistaken for a member's data.
        if (made) rmSync(directory, { recursive: true, force: true });
        else for (const entry of readdirSync(directory)) rmSync(join(directory, entry), { recursive: true });
        if (!(error instanceof SnapshotFileError)) throw error;
        throw new UserError(`${file}: ${error.message}`, { cause: error });
      }
    });
}

interface RestoreOptions {
  readonly name: string;
  readonly dataDir?: string;
  readonly initialCluster?: string;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls: string;
  readonly skipHashCheck?: boolean;
}
