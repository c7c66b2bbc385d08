import { resolve } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import type { AdministratorOptions } from '../../host/admin/administrator.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readServerConfig } from '../../host/server/open-server.ts';
import { requireStopped, serverConfigFile } from '../../host/server/server-files.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { readSnapshotContent, restoreServer, saveSnapshot } from '../../host/admin/snapshots.ts';

/** Adds `drydock snapshot`, which backs up and restores the cluster's state. */
export function addSnapshotCommand(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .description("back up the cluster's state to a file, or restore it from one");

  addAdministratorOption(
    snapshot
      .command('save')
      .description('save a snapshot of the running cluster; the file contains all Secrets, so protect it')
      .argument('<file>', 'file to write, which must not exist'),
  ).action(async (file: string, options: AdministratorOptions) => {
    const bytes = await saveSnapshot(file, options);
    process.stdout.write(`${file}: ${bytes} bytes saved\n`);
  });

  snapshot
    .command('restore')
    .description('restore the cluster from a snapshot, with this server as its only member')
    .argument('<file>', 'snapshot file written by `drydock snapshot save` or `etcdctl snapshot save`')
    .option('--data-dir <dir>', 'data directory of the server, which must be stopped')
    .addHelpText(
      'after',
      `
Stop all servers. Then, on one of them:
  drydock snapshot restore monday.snapshot && drydock server
On each of the others, whose data belongs to the old cluster:
  drydock uninstall --yes && drydock server --join URL --token TOKEN
Agents reconnect automatically. The previous store is retained in the data directory as etcd-replaced-TIME.`,
    )
    .action(async (file: string, options: { readonly dataDir?: string }) => {
      const directory = resolve(options.dataDir ?? defaultDataDirectory('server'));
      const config = readServerConfig(directory);
      if (config === undefined) {
        throw new UserError(
          `${directory} is not a server data directory (${serverConfigFile} is missing): specify --data-dir`,
        );
      }
      await requireStopped(directory, 'server');
      const { records, replaced } = await restoreServer(
        directory,
        config,
        readSnapshotContent(file, false),
        file,
      );
      process.stdout.write(`${records} records restored; the previous data is in ${replaced}\n`);
    });
}
