import { resolve } from 'node:path';

import type { Command } from 'commander';

import type { RecoveryOptions } from '../../cluster/backup/recover.ts';
import { forceHelp } from '../../cluster/guard/guard.ts';
import { defaultDataDirectory } from '../../host/data-directory.ts';

/** Adds `drydock server recover`, which makes a surviving server the only member after the loss of quorum. */
export function addServerRecoverCommand(server: Command): void {
  server
    .command('recover')
    .description('recover from lost quorum: continue the cluster with this server alone, and all its data')
    .option('--data-dir <dir>', 'data directory of the server, which must be stopped')
    .option('--replace', 'confirm that the servers which do not respond at all are permanently gone')
    .option(
      '--discard-writes',
      'continue although other servers are stopped on live hosts, and discard the writes that only they hold',
    )
    .option('--force', forceHelp)
    .addHelpText(
      'after',
      `
Use it only if a majority of the servers is permanently lost. If they can be started again, start them instead.
Stop all remaining servers. Then, on the one with the highest revision in \`drydock status\`:
  drydock server recover --replace
If other servers remain, add --discard-writes.
Start that server, and join new ones. The former servers are rejected if they return.`,
    )
    .action(async (options: RecoveryOptions & { readonly dataDir?: string }) => {
      const { recoverServer } = await import('../../host/backup/recover.ts');
      const directory = resolve(options.dataDir ?? defaultDataDirectory('server'));
      const { name, removed, replaced } = await recoverServer(directory, options);
      process.stdout
        .write(`${name} is now the only server; removed ${removed.join(', ')}; the previous data is in ${replaced}
This discards all writes that never reached ${name}. Do not recover on another server too.
Start this server as usual. To add servers, run \`drydock token create --server\`.
`);
    });
}
