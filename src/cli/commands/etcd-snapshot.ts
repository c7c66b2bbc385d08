import { resolve } from 'node:path';

import type { Command } from 'commander';

import type { ClusterConfig } from '../../etcd/membership/cluster.ts';
import { commandLine } from '../../host/command-line.ts';
import { integerOption, usageError } from '../../host/options.ts';
import { readInitialCluster } from '../flags/etcd/flags.ts';
import { statusFormats } from '../output/snapshot-status-text.ts';

/** Adds `drydock etcd snapshot`, whose commands and flags are those of `etcdutl snapshot`. */
export function addEtcdSnapshotCommand(etcd: Command): void {
  const snapshot = etcd
    .command('snapshot')
    .description('inspect and restore snapshot files of drydock and etcd, and import the data of etcd');
  addRestoreCommand(snapshot);
  addStatusCommand(snapshot);
}

interface RestoreOptions {
  readonly name: string;
  readonly dataDir?: string;
  readonly walDir?: string;
  readonly etcdWalDir?: string;
  readonly initialCluster?: string;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls: string;
  readonly skipHashCheck?: boolean;
  readonly bumpRevision: string;
  readonly markCompacted?: boolean;
}

function addRestoreCommand(snapshot: Command): void {
  const command = snapshot
    .command('restore')
    .description(
      'create the data directory of one member of a new cluster from a snapshot or from the data of etcd',
    )
    .argument(
      '<file>',
      'snapshot file written by `etcdctl snapshot save` or `drydock snapshot save`, or data directory of a stopped etcd',
    )
    .option('--name <text>', 'name of the restored member', 'default')
    .option('--data-dir <dir>', 'data directory to create (default: NAME.etcd)')
    .option(
      '--wal-dir <dir>',
      'directory to create for the write-ahead log (default: wal in the data directory)',
    )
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
    .option(
      '--skip-hash-check',
      "do not verify the SHA-256 at the end of the file; required for a copy of etcd's member/snap/db",
    )
    .option(
      '--bump-revision <number>',
      'amount to add to the latest revision, so that clients never see it decrease',
      '0',
    )
    .option(
      '--mark-compacted',
      'compact at the bumped revision, so that watchers list again; required with --bump-revision',
    )
    .option(
      '--etcd-wal-dir <dir>',
      'log directory of the etcd whose data directory is imported, if it ran with --wal-dir',
    )
    .option('--initial-memory-map-size <bytes>', 'ignored; accepted for compatibility with etcdutl')
    .addHelpText(
      'after',
      `
Examples:
  drydock etcd snapshot restore backup.db --data-dir restored && drydock etcd --data-dir restored
  For a three-member cluster, restore the same file on each member with its own --name:
    drydock etcd snapshot restore backup.db --name a --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380
  Import the data directory of a stopped etcd:
    drydock etcd snapshot restore /var/lib/etcd --data-dir imported`,
    )
    .action(async (source: string, options: RestoreOptions) => {
      const { name, walDir, etcdWalDir } = options;
      const directory = resolve(options.dataDir ?? `${name}.etcd`);
      const settings = { cluster: readCluster(options), bumpBy: readBump(options) };
      const { restoreMember } = await import('../../host/backup/restore-member.ts');
      const { records, notes } = await restoreMember(source, {
        ...settings,
        name,
        directory,
        walDirectory: walDir ? resolve(walDir) : undefined,
        etcdWalDirectory: etcdWalDir,
        skipHash: options.skipHashCheck === true,
      });
      const start = commandLine([
        ...(name === 'default' ? [] : ['--name', name]),
        '--data-dir',
        options.dataDir ?? directory,
        ...(walDir ? ['--wal-dir', walDir] : []),
      ]);
      const urls = settings.cluster.members.length > 1 ? " and this member's URL flags" : '';
      const lines = [
        `${directory}: ${records} records restored; start it with \`drydock etcd ${start}\`${urls}`,
        ...notes,
      ];
      process.stdout.write(`${lines.join('\n')}\n`);
    });
  const parseOptions = command.parseOptions.bind(command);
  command.parseOptions = (args) => parseOptions(args.flatMap(withoutBooleanValue));
}

/** etcdutl also accepts its boolean flags with a value. */
function withoutBooleanValue(argument: string): readonly string[] {
  const match = /^(--skip-hash-check|--mark-compacted)=(?:(1|t|true)|0|f|false)$/i.exec(argument);
  if (match === null) return [argument];
  return match[2] === undefined ? [] : [match[1]!];
}

function readCluster(options: RestoreOptions): ClusterConfig {
  const { name: own, initialAdvertisePeerUrls, initialClusterToken: token } = options;
  const text =
    options.initialCluster ??
    initialAdvertisePeerUrls
      .split(',')
      .map((url) => `${own}=${url}`)
      .join(',');
  const members = [...readInitialCluster(text)].map(([name, urls]) => ({
    name,
    peerAddress: urls[0]!.address,
    peerUrls: urls.map((url) => url.text),
  }));
  if (!members.some(({ name }) => name === own))
    throw usageError(`--initial-cluster ${text} does not include this member (--name ${own})`);
  const urls = members.flatMap(({ peerUrls }) => peerUrls);
  const repeated = urls.find((url, i) => urls.indexOf(url) !== i);
  if (repeated !== undefined)
    throw usageError(`invalid --initial-cluster "${text}": the URL ${repeated} is listed twice`);
  return { token, members };
}

function readBump({ bumpRevision, markCompacted = false }: RestoreOptions): number {
  const amount = integerOption('--bump-revision', bumpRevision, 0, Number.MAX_SAFE_INTEGER);
  if (amount > 0 && !markCompacted) throw usageError('--bump-revision requires --mark-compacted');
  if (amount === 0 && markCompacted) throw usageError('--mark-compacted requires a --bump-revision above 0');
  return amount;
}

function addStatusCommand(snapshot: Command): void {
  const formats = Object.keys(statusFormats).join(', ');
  snapshot
    .command('status')
    .description(
      'verify a snapshot file, and print its hash, revision, number of keys, size and storage version',
    )
    .argument('<file>', 'snapshot file, or database file of etcd')
    .option('-w, --write-out <format>', `output format: ${formats}`, 'simple')
    .addHelpText(
      'after',
      `
Examples:
  drydock etcd snapshot status backup.db --write-out table`,
    )
    .action(async (file: string, { writeOut }: { readonly writeOut: string }) => {
      // etcdutl also accepts `-w=table`.
      const format = Object.entries(statusFormats).find(([name]) => name === writeOut.replace(/^=/, ''))?.[1];
      if (format === undefined)
        throw usageError(`invalid --write-out "${writeOut}": expected one of ${formats}`);
      const { readSnapshotStatus } = await import('../../host/backup/snapshot-status.ts');
      process.stdout.write(`${format(await readSnapshotStatus(file)).join('\n')}\n`);
    });
}
