import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

import type { Command } from 'commander';

import { rejectEtcdDirectory } from '../../etcd/storage/foreign-data.ts';
import { restoreDataDirectory } from '../../etcd/storage/restore.ts';
import { LmdbBackends } from '../../platform/os/disk/lmdb-backend.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { UserError } from '../../base/user-error.ts';
import { readInitialCluster } from '../flags/etcd/flags.ts';
import { usageError } from '../../host/options.ts';
import { readEntries, verifySnapshot } from '../../host/backup/snapshot-reader.ts';

/** Adds `drydock etcd snapshot`, which restores files written by `etcdctl snapshot save`. */
export function addEtcdSnapshotCommand(etcd: Command): void {
  const snapshot = etcd
    .command('snapshot')
    .description('manage snapshot files written by `etcdctl snapshot save`');
  snapshot
    .command('restore')
    .description('restore a snapshot into a data directory for one member of a new cluster')
    .argument('<file>', 'snapshot file written by `etcdctl snapshot save` or `drydock snapshot save`')
    .option('--name <text>', 'name of the restored member', 'default')
    .option('--data-dir <dir>', 'data directory to create (default: NAME.etcd)')
    .option(
      '--initial-cluster <text>',
      'members of the new cluster, as NAME=URL,... (default: only this member)',
    )
    .option(
      '--initial-cluster-token <text>',
      'token that distinguishes the new cluster from the old one',
      'etcd-cluster',
    )
    .option(
      '--initial-advertise-peer-urls <text>',
      'peer URLs of this member, advertised to the rest of the cluster',
      'http://localhost:2380',
    )
    .option('--skip-hash-check', 'do not verify the SHA-256 hash at the end of the snapshot file')
    .addHelpText(
      'after',
      `
Examples:
  drydock etcd snapshot restore backup.db --data-dir restored && drydock etcd --data-dir restored
  For a three-member cluster, restore the same file on each member with its own --name:
    drydock etcd snapshot restore backup.db --name a --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380`,
    )
    .action(async (file: string, options: RestoreOptions) => {
      const directory = resolve(options.dataDir ?? `${options.name}.etcd`);
      const platform = createOsPlatform({ hostname: options.name });
      await rejectEtcdDirectory(platform.disk, directory);
      const isNewDirectory = !existsSync(directory);
      if (!isNewDirectory && readdirSync(directory).length > 0) {
        throw new UserError(`${directory} is not empty: specify a new or empty --data-dir`);
      }
      const cluster = options.initialCluster ?? `${options.name}=${options.initialAdvertisePeerUrls}`;
      const members = [...readInitialCluster(cluster)].map(([name, urls]) => ({
        name,
        peerAddress: urls[0]!.address,
        peerUrls: urls.map(({ text }) => text),
      }));
      if (!members.some(({ name }) => name === options.name)) {
        throw usageError(
          `--initial-cluster ${cluster} does not include this member (--name ${options.name})`,
        );
      }
      const verified = await verifySnapshot(file, { skipHash: options.skipHashCheck === true });
      const source = { batches: readEntries(verified) };
      try {
        const { records } = await restoreDataDirectory(platform, new LmdbBackends(), source, {
          directory,
          name: options.name,
          cluster: { token: options.initialClusterToken, members },
        });
        process.stdout.write(
          `${directory}: ${records} records restored; start it with \`drydock etcd --data-dir ${options.dataDir ?? directory}\`\n`,
        );
        if (verified.trailer !== undefined)
          process.stdout.write(
            "The cluster's keys and join tokens were left out; `drydock snapshot restore` restores them.\n",
          );
      } catch (error) {
        // Remove the partial restore, so that it cannot be mistaken for a member's data.
        if (isNewDirectory) rmSync(directory, { recursive: true, force: true });
        else for (const entry of readdirSync(directory)) rmSync(join(directory, entry), { recursive: true });
        throw error;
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
