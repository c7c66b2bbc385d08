import type { Command } from 'commander';

import { httpsUrl } from '../../cluster/address.ts';
import { forceHelp } from '../../cluster/guard/guard.ts';
import { withSnapshotFile } from '../../host/backup/find-snapshot.ts';
import type { Restored } from '../../host/backup/restore.ts';
import { agentDirectoryOf, holds } from '../../host/data-directory.ts';
import { readConfigurationFile } from '../../host/files/configuration-file.ts';
import { resolveToken, validateToken } from '../../host/pki/shared-secret.ts';
import { forgetMissingAgent, recordSetup, setupRecordPath } from '../../host/setup-record.ts';
import { serverIdentitySettings } from '../settings/groups/server-identity.ts';
import { snapshotLocation } from '../settings/groups/snapshots.ts';
import { ignoreFileForLocalCluster } from '../settings/host-command.ts';
import { loadIdentity, readTokenFile } from '../settings/identity.ts';
import { SettingTable } from '../settings/setting-table.ts';
import { group } from '../settings/setting.ts';

const all = serverIdentitySettings;

const identity = group(
  'Restored server',
  {
    token: {
      ...all.token,
      help: "the cluster's server token; needed unless this host has the cluster's keys",
    },
    'token-file': all['token-file'],
    'data-dir': all['data-dir'],
    name: all.name,
    'advertise-address': {
      ...all['advertise-address'],
      help: "IP address at which other hosts reach this server (default: the host's primary address)",
    },
    'bind-address': all['bind-address'],
    port: all.port,
    'peer-port': all['peer-port'],
  },
  (values, context) => {
    const { token, tokenFile, dataDir: _, ...server } = values;
    const { dataDir, token: configured } = loadIdentity('server', values, context);
    const isFlag = context.sourceOf('token') === 'flag' || context.sourceOf('token-file') === 'flag';
    // `loadIdentity` ignores a bad token on a server that is set up, but a bad flag must be reported.
    const text = isFlag && tokenFile !== undefined ? readTokenFile(tokenFile) : isFlag ? token : configured;
    if (text === undefined) return { dataDir, server };
    try {
      validateToken(text, tokenFile === undefined ? '--token' : `--token-file ${tokenFile}`);
    } catch (error) {
      if (isFlag) throw error;
      return { dataDir, server };
    }
    return {
      dataDir,
      server,
      ...(isFlag ? { token: resolveToken(text) } : { configuredToken: resolveToken(text) }),
    };
  },
);

const table = new SettingTable([identity, snapshotLocation]);

/** Adds `drydock snapshot restore`. */
export function addSnapshotRestoreCommand(snapshot: Command): void {
  const command = snapshot
    .command('restore')
    .description('restore the cluster from a snapshot, with this host as its only server')
    .argument(
      '<file>',
      'snapshot file, s3:// URL, or name of a snapshot in the snapshot directory or the bucket',
    )
    .option(
      '--replace',
      "take the place of the snapshot's cluster, with its virtual IPs and names, and discard the writes since the snapshot that its stopped or unreachable servers hold; without this flag, a host that was not one of its servers gets a copy",
    )
    .option('--force', `${forceHelp}, or if this host has a server of another cluster`)
    .addHelpText(
      'after',
      `
To try a backup on a spare host, with the token from a server's file server-token:
  drydock snapshot restore monday.db --token-file server-token && drydock server
To return the cluster to the snapshot, which discards all later writes, stop all servers. Then, on only one of
them (a cluster's only server needs no flag):
  drydock snapshot restore monday.db --replace && drydock server
Or on an empty host:
  drydock snapshot restore monday.db --token-file server-token --replace && drydock server
Join the other servers with empty data directories. Agents that know the address of a server reconnect
automatically. The previous store is retained in the data directory as etcd-replaced-TIME.`,
    );
  const flags = table.addTo(command);
  command.action(
    async (file: string, { force, replace }: { readonly force?: boolean; readonly replace?: boolean }) => {
      ignoreFileForLocalCluster(flags());
      const { dataDir, location, ...options } = await table.load(
        table.merge(flags(), readConfigurationFile()),
      );
      const { restoreServer } = await import('../../host/backup/restore.ts');
      const restored = await withSnapshotFile(file, dataDir, location, (path, label) =>
        restoreServer(dataDir, path, { ...options, label, force, replace }),
      );
      forgetMissingAgent(dataDir);
      recordSetup('server', dataDir, restored.config.name);
      process.stdout.write(restoredText(dataDir, restored));
    },
  );
}

function restoredText(
  directory: string,
  { config, records, otherServers, replaced, hasUsedToken, hasReplacedCluster }: Restored,
): string {
  const url = httpsUrl(config.apiListen);
  const agent = agentDirectoryOf(directory);
  const lines = [
    `${records} records restored${replaced === undefined ? '' : `; the previous data is in ${replaced}`}`,
    ...(config.copyOf === undefined || replaced !== undefined
      ? [
          `This discards all writes since the snapshot${otherServers.length === 0 ? '' : `, including those on ${otherServers.join(', ')}. Do not restore there too`}.`,
        ]
      : []),
    ...(hasReplacedCluster && holds('agent', agent)
      ? [
          `This host's agent belongs to the replaced cluster: stop it, move ${agent} away, and remove ${setupRecordPath('agent', agent)}.`,
        ]
      : []),
    ...(config.copyOf === undefined ? replacementLines(url, hasUsedToken) : copyLines),
  ];
  return `${lines.join('\n')}\n`;
}

const copyLines = [
  'This is a copy, which leaves the original cluster and its addresses alone. Start the server as usual.',
  'If the original is lost and this host is to take its place, run this command again with --replace.',
];

function replacementLines(url: string, hasUsedToken: boolean): readonly string[] {
  return [
    `Start the server as usual. To add servers, run this on hosts without a server's data, with ${hasUsedToken ? 'the same token' : 'a token from `drydock token create --server`'}:`,
    `  drydock server --join ${url} --token-file FILE`,
    `If an agent knows no current server's address or name, restart it with --server ${url}`,
    'Then run `drydock status`, because earlier certificates and tokens may be rejected until all agents have connected.',
  ];
}
