import { randomBytes } from 'node:crypto';
import { createWriteStream, existsSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';

import type { Command } from 'commander';

import { restoreDataDirectory } from '../../etcd/storage/restore.ts';
import { SnapshotFileError } from '../../etcd/storage/snapshot-file.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { LmdbBackends } from '../../platform/os/lmdb-backend.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { UserError } from '../../base/user-error.ts';
import type { ServerConfig } from '../../host/supervisor/cluster-plan.ts';
import { writeConfig } from '../../host/files/config-file.ts';
import { readSnapshotContent } from './etcd-snapshot.ts';
import {
  addAdministratorOption,
  administrator,
  openAnswer,
  type AdministratorOptions,
} from './administrator.ts';
import { snapshotPath } from '../../cluster/join/join-service.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readServerConfig } from '../../host/server/open-server.ts';
import { refuseRunning, serverConfigFile } from '../../host/server/server-files.ts';

/** `drydock snapshot`: a copy of everything that the cluster knows, and a cluster that begins with it. */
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
    if (existsSync(file)) throw new UserError(`${file} is there already: name another file`);
    const { body } = await openAnswer(administrator(options), 'GET', snapshotPath);
    const temporary = `${file}.part`;
    const out = createWriteStream(temporary, { mode: 0o600 });
    try {
      await pipeline(body instanceof Uint8Array ? [body] : body, out);
      // Checks its hash: what is kept can be restored.
      const bytes = readSnapshotContent(temporary, false).length;
      renameSync(temporary, file);
      process.stdout.write(`${file}: ${bytes} bytes saved\n`);
    } catch (error) {
      rmSync(temporary, { force: true });
      if ((error as NodeJS.ErrnoException).syscall !== undefined) throw diskError(error, 'write', file);
      throw error;
    }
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

/**
 * Agents and controllers have seen revisions that the snapshot has not, and would wait for the next. From beyond all of them they are told to
 * list anew. A billion is etcd's advice; the time also lies beyond what an earlier restore of the same file began with.
 */
function bump(revision: number): number {
  return Math.max(revision + 1e9, Date.now());
}

async function restore(
  directory: string,
  config: ServerConfig,
  content: Uint8Array,
  file: string,
): Promise<{ readonly records: number; readonly replaced: string }> {
  const own = config.members.filter(({ name }) => name === config.name);
  // Another cluster: a server that has not heard of it must not bring old data back.
  const { hasJoined: _, ...rest } = config;
  const next: ServerConfig = { ...rest, clusterToken: randomBytes(16).toString('hex'), members: own };
  const data = join(directory, 'etcd');
  const fresh = join(directory, 'etcd-restoring');
  const replaced = join(directory, `etcd-replaced-${new Date().toISOString().replaceAll(':', '-')}`);
  rmSync(fresh, { recursive: true, force: true });
  try {
    const { records } = await restoreDataDirectory(
      createOsPlatform({ hostname: config.name }),
      new LmdbBackends(),
      content,
      { directory: fresh, name: config.name, cluster: { token: next.clusterToken, members: own }, bump },
    );
    if (existsSync(data)) renameSync(data, replaced);
    renameSync(fresh, data);
    writeConfig(join(directory, serverConfigFile), next);
    return { records, replaced };
  } catch (error) {
    rmSync(fresh, { recursive: true, force: true });
    if (!(error instanceof SnapshotFileError)) throw error;
    throw new UserError(`${file}: ${error.message}`, { cause: error });
  }
}
