/** The steps that `drydock server` and `drydock agent` share: reading, validating and reporting their settings. */

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

import type { Command } from 'commander';

import {
  explicitConfigurationFile,
  readConfigurationFile,
  selectConfigurationFile,
} from '../../host/files/configuration-file.ts';
import { configureProcessLogging, ConsoleLogger, type Logging } from '../../platform/os/console-logger.ts';
import { rejectUnknownKeys } from './file-settings.ts';
import { withLocation, type SettingTable } from './setting-table.ts';
import type { GivenSettings, SettingGroup } from './setting.ts';
import { agentTable, serverTable } from './tables.ts';

interface Invocation {
  /** The values of the flags and the file. */
  readonly given: GivenSettings;
  /** With `--systemd`, the arguments that the unit must pass. */
  readonly unitArguments: readonly string[] | undefined;
}

/** Adds the flags of `table`, and an action that calls `run` once all settings are known to be valid. */
export function configureHostCommand<Settings extends { readonly logging: Logging }>(
  command: Command,
  table: Omit<SettingTable<readonly SettingGroup[]>, 'load'> & {
    load(given: GivenSettings, warn: (warning: string) => void): Promise<Settings>;
  },
  run: (settings: Settings, invocation: Invocation) => Promise<void>,
): void {
  command.option('--check-config', 'validate the settings and the files that they refer to, and exit');
  const parsedFlags = table.addTo(command);
  command.action(async (options: { readonly checkConfig?: boolean; readonly systemd?: boolean }) => {
    const flags = parsedFlags();
    if (explicitConfigurationFile() === undefined && isOfLocalCluster(flags)) selectConfigurationFile(false);
    const warnings: string[] = [];
    const warn = (warning: string): void => void warnings.push(warning);
    const file = readConfigurationFile(warn);
    // A server and an agent may share the file, so each accepts the keys of the other.
    if (file !== undefined) rejectUnknownKeys(file, [...new Set([...serverTable.keys, ...agentTable.keys])]);
    const given = table.merge(flags, file);
    const settings = await table.load(given, warn);
    configureProcessLogging(settings.logging);
    for (const warning of warnings) new ConsoleLogger().warn('check the configuration', { problem: warning });
    if (options.checkConfig === true) {
      process.stdout.write(
        file === undefined ? 'no configuration file; the flags are valid\n' : `${file.path} is valid\n`,
      );
      return;
    }
    const explicit = explicitConfigurationFile();
    const unitArguments =
      options.systemd === true
        ? [...(explicit === undefined ? [] : ['--config', explicit]), ...table.unitArguments(flags)]
        : undefined;
    await withLocation(given, () => run(settings, { given, unitArguments }));
  });
}

/** The servers and agents of `drydock up` do not belong to the host, so its configuration file does not apply. */
function isOfLocalCluster(flags: GivenSettings): boolean {
  const directory = flags.get('data-dir')?.[0]?.text;
  return directory !== undefined && existsSync(join(resolve(directory), '../cluster.json'));
}
