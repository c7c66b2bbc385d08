import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';

import type { Command } from 'commander';

import { parseSnapshotName } from '../../cluster/backup/snapshot-names.ts';
import type { AdministratorOptions } from '../../host/admin/administrator.ts';
import { downloadSnapshot, requestSnapshot, requestSnapshotList } from '../../host/admin/snapshots.ts';
import type { Trailer } from '../../host/backup/sealed-keys.ts';
import { defaultSnapshotDirectory } from '../../host/backup/snapshot-directory.ts';
import { listSnapshots } from '../../host/backup/snapshot-keeper.ts';
import { defaultDataDirectory } from '../../host/data-directory.ts';
import { readConfigurationFile } from '../../host/files/configuration-file.ts';
import { kubeconfigFile } from '../../host/server/server-files.ts';
import { NetworkError } from '../../platform/errors.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { textTable } from '../output/tables.ts';
import { snapshotLocation } from '../settings/groups/snapshots.ts';
import { SettingTable } from '../settings/setting-table.ts';
import type { GivenSettings } from '../settings/setting.ts';
import { addSnapshotRestoreCommand } from './snapshot-restore.ts';
import { checkDirectoryVersion } from '../../host/files/directory-format.ts';
import { selectKubeconfig } from '../../host/kubeconfig/select-cluster.ts';

const listTable = new SettingTable([snapshotLocation]);

/** Adds `drydock snapshot`, which backs up and restores the cluster's state. */
export function addSnapshotCommand(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .description("back up the cluster's state, list backups, or restore one");

  addAdministratorOption(
    snapshot
      .command('save')
      .description("save a snapshot of the running cluster, with the cluster's keys in encrypted form")
      .argument(
        '[file]',
        "file to write, which must not exist (default: in the server's snapshot directory and bucket)",
      ),
  ).action(async (file: string | undefined, options: AdministratorOptions) => {
    if (file === undefined) {
      const { locations, bytes } = await requestSnapshot(options);
      process.stdout.write(locations.map((location) => `${location}: ${bytes} bytes saved\n`).join(''));
      const [path = ''] = locations;
      const server = parseSnapshotName(basename(path))?.server;
      if (server !== undefined && !existsSync(path))
        process.stderr.write(`The file is on the server ${server}. To save one here, specify a file name.\n`);
      return;
    }
    const { bytes, trailer } = await downloadSnapshot(file, options);
    process.stdout.write(`${file}: ${bytes} bytes saved\n${unlockingText(trailer)}\n`);
  });

  const list = addAdministratorOption(
    snapshot
      .command('list')
      .alias('ls')
      .description("list the snapshots in a server's snapshot directory and bucket, oldest first")
      .option('--data-dir <dir>', "data directory of this host's server")
      .option('--json', 'print JSON'),
  );
  const flags = listTable.addTo(list);
  list.action(async (options: ListOptions) => {
    const found = (await findSnapshots(options, flags())).map(
      ({ name, server, timeMillis, bytes, location }) => ({
        name,
        server,
        created: new Date(timeMillis).toISOString().replace('.000', ''),
        bytes,
        location,
      }),
    );
    const rows = found.map(({ created, server, bytes, location }) => [created, server, bytes, location]);
    const table =
      rows.length === 0 ? 'no snapshots' : textTable(['CREATED', 'SERVER', 'BYTES', 'LOCATION'], rows);
    process.stdout.write(`${options.json === true ? JSON.stringify(found, null, 2) : table}\n`);
  });

  addSnapshotRestoreCommand(snapshot);
}

interface ListOptions extends AdministratorOptions {
  readonly dataDir?: string;
  readonly json?: boolean;
}

/**
 * Lists this host's snapshots. A running server is queried, because it may have settings from flags. Otherwise the
 * directory and the bucket are read directly. A host without a server or settings uses its kubeconfig.
 */
async function findSnapshots(options: ListOptions, flags: GivenSettings): ReturnType<typeof listSnapshots> {
  if (options.kubeconfig !== undefined || options.context !== undefined)
    return await requestSnapshotList(options);
  const dataDirectory = resolve(options.dataDir ?? defaultDataDirectory('server'));
  checkDirectoryVersion('server', dataDirectory);
  const kubeconfig = join(dataDirectory, kubeconfigFile);
  const file = readConfigurationFile();
  if (flags.size === 0 && existsSync(kubeconfig)) {
    try {
      return await requestSnapshotList({ kubeconfig });
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
    }
  } else if (flags.size === 0 && file === undefined && options.dataDir === undefined) {
    if (selectKubeconfig(options) !== undefined) return await requestSnapshotList(options);
  }
  const { location } = await listTable.load(listTable.merge(flags, file));
  const directory = location.directory ?? defaultSnapshotDirectory(dataDirectory);
  return await listSnapshots(createOsPlatform({ hostname: 'snapshot-list' }), { ...location, directory });
}

function unlockingText(trailer: Trailer | undefined): string {
  const ids = trailer?.tokenSlots.map(({ id }) => `${id}.…`) ?? [];
  if (ids.length > 0) return `To restore it on an empty host, you need one of these tokens: ${ids.join(' ')}`;
  return trailer === undefined
    ? 'It has no keys, so only a server of this cluster can restore it.'
    : 'No token unlocks it, so only a server of this cluster can restore it. Run `drydock token rotate`, and save again.';
}
