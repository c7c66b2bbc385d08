import { resolve } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import type { AdministratorOptions } from '../../host/admin/administrator.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readServerConfig } from '../../host/server/open-server.ts';
import { refuseRunning, serverConfigFile } from '../../host/server/server-files.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { readSnapshotContent, restore, saveSnapshot } from '../../host/admin/snapshots.ts';

/** Adds `drydock snapshot`, which backs up and restores the cluster's state. */
export function addSnapshotCommand(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .description('save all that the cluster knows into a file, and begin anew from one');

  addAdministratorOption(
    snapshot
      .command('save')
      .description('write a snapshot, while everything runs; the file holds every Secret: keep it like one')
      .argument('<file>', 'where to; it must not be there yet'),
  ).action(async (file: string, options: AdministratorOptions) => {
    const bytes = await saveSnapshot(file, options);
    process.stdout.write(`${file}: ${bytes} bytes saved\n`);
  });

  snapshot
    .command('restore')
    .description('let the cluster begin anew with what a snapshot holds, with this server as its first')
    .argument('<file>', 'what `drydock snapshot save` or `etcdctl snapshot save` has written')
    .option('--data-dir <dir>', 'of the server, which must not run')
    .addHelpText(
      'after',
      `
On one server, while none runs:
  drydock snapshot restore monday.snapshot && drydock server
On the others, whose data are of the cluster as it was:
  drydock uninstall --yes && drydock server --join … --token …
Agents find the cluster again by themselves. The data that were there stay beside the new ones, in etcd-replaced-….`,
    )
    .action(async (file: string, options: { readonly dataDir?: string }) => {
      const directory = resolve(options.dataDir ?? defaultDataDirectory('server'));
      const config = readServerConfig(directory);
      if (config === undefined) {
        throw new UserError(
          `${directory} is not a server's (it has no ${serverConfigFile}): name its --data-dir`,
        );
      }
      await refuseRunning(directory, 'server');
      const { records, replaced } = await restore(directory, config, readSnapshotContent(file, false), file);
      process.stdout.write(`${records} records restored; what was there is in ${replaced}\n`);
    });
}
