import type { Command } from 'commander';

import {
  configurationFileDefault,
  configurationFileVariable,
  selectConfigurationFile,
} from '../../host/files/configuration-file.ts';

/** Adds `--config` to a command and its subcommands, so that they find this host's data directories. */
export function addConfigOption(command: Command): void {
  command.commands.forEach(addConfigOption);
  if (command.commands.length > 0 && command.options.length === 0) return;
  command
    .option(
      '--config <file>',
      `configuration file of this host (default: $${configurationFileVariable}, otherwise ${configurationFileDefault} if it exists)`,
    )
    .on('option:config', selectConfigurationFile);
}
