import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';

import type { Command } from 'commander';

import { formatAddress } from '../../cluster/address.ts';
import { exportMonitoring } from '../../host/admin/monitoring-export.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { usageError } from '../../host/options.ts';

/** Adds `drydock monitoring`, which sets up a Prometheus for the cluster. */
export function addMonitoringCommand(program: Command): void {
  program
    .command('monitoring')
    .description('set up a Prometheus for this cluster')
    .command('export')
    .description("write a scrape configuration, alert rules and credentials; run it on a server's host")
    .argument('<directory>', 'directory for the files; its parent must exist')
    .option('--data-dir <dir>', 'data directory of the server, if it is not the default')
    .addHelpText(
      'after',
      `
The credentials can read metrics and list nodes, and are valid for one year. Export again to renew them, and after
adding or removing a server. Your own additions to prometheus.yml are kept.

Example:
  drydock monitoring export monitoring
  prometheus --config.file monitoring/prometheus.yml`,
    )
    .action(async (directory: string, options: { readonly dataDir?: string }) => {
      if (directory === '' || (existsSync(directory) && !statSync(directory).isDirectory()))
        throw usageError(
          `invalid directory ${JSON.stringify(directory)}: expected a new or existing directory`,
        );
      const serverDirectory = resolve(options.dataDir ?? defaultDataDirectory('server'));
      const servers = await exportMonitoring(serverDirectory, resolve(directory));
      process.stdout.write(
        `wrote ${join(directory, 'prometheus.yml')} for the servers ${servers.map(formatAddress).join(', ')}\n` +
          `The files are readable only by you. Give them to the user who runs Prometheus.\n`,
      );
    });
}
