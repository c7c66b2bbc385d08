/** The steps that `drydock server` and `drydock agent` share: reading, validating and reporting their settings. */

import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import {
  disksDirectory,
  expectedDataDirectory,
  isOfLocalCluster,
  localHostVariable,
  localSettingsFile,
} from '../../host/data-directory.ts';
import {
  explicitConfigurationFile,
  readConfigurationFile,
  selectConfigurationFile,
} from '../../host/files/configuration-file.ts';
import { usageError } from '../../host/options.ts';
import { withProcessRecord } from '../../host/process-record.ts';
import { useReservedSpace } from '../../platform/os/disk/reserved-space.ts';
import {
  checkSystemd,
  environmentPath,
  overridesPath,
  type ServiceRole,
  type UnitRequest,
} from '../../host/systemd.ts';
import { readEnvironment, selectVariables, withVariables } from '../../host/unit-environment.ts';
import type { Address } from '../../platform/network.ts';
import { configureProcessLogging, ConsoleLogger, type Logging } from '../../platform/os/console-logger.ts';
import { rejectUnknownKeys } from './file-settings.ts';
import { withLocation, type SettingTable } from './setting-table.ts';
import type { GivenSettings, SettingGroup } from './setting.ts';
import { agentTable } from './tables.ts';
import { boolean } from './value-types.ts';

interface Invocation {
  /** The values of the flags and the file. */
  readonly given: GivenSettings;
  /** The configuration file, and the files and directories that the settings name. */
  readonly privatePaths: readonly string[];
  /** Set with `--systemd`. */
  readonly unit: UnitRequest | undefined;
  /** Records the address at which `drydock status` can see that the start has succeeded. */
  readonly willListen: (address: Address) => void;
}

type HostFlags = Partial<Readonly<Record<'checkConfig' | 'systemd' | 'now', boolean>>>;

/**
 * Adds the flags of `table`, and an action that calls `run` once all settings are known to be valid. `check` compares
 * them with what is on this host, and must change nothing.
 */
export function configureHostCommand<Settings extends { readonly logging: Logging }>(
  command: Command,
  table: Omit<SettingTable<readonly SettingGroup[]>, 'load'> & {
    load(given: GivenSettings, warn: (warning: string) => void): Promise<Settings>;
  },
  run: (settings: Settings, invocation: Invocation) => Promise<void>,
  check?: (
    settings: Settings,
    given: GivenSettings,
    warn: (warning: string) => void,
    startsNow: boolean,
  ) => Promise<void>,
): void {
  const role = command.name() as ServiceRole;
  command.option(
    '--systemd',
    `write a systemd unit that starts the ${role} at boot, instead of running it now`,
  );
  command.option(
    '--now',
    'with --systemd, also enable the unit, start or restart it, and wait until it is ready',
  );
  command.option('--check-config', 'validate the settings and the files that they refer to, and exit');
  const parsedFlags = table.addTo(command);
  const start = async (
    options: HostFlags,
    flags: GivenSettings,
    willListen: Invocation['willListen'],
  ): Promise<void> => {
    const starts = options.now === true;
    if (starts && options.systemd !== true) throw usageError('--now requires --systemd');
    ignoreFileForLocalCluster(flags);
    rejectHostOfNamespaces(flags);
    const warnings: string[] = [];
    const warn = (warning: string): void => void warnings.push(warning);
    const file = readConfigurationFile(warn);
    const { keys } = table;
    if (file?.entries.some(({ name: key }) => !keys.includes(key)) === true) {
      // A server and an agent may share the file, so each accepts the keys of the other.
      const { serverTable } = await import('./server-table.ts');
      rejectUnknownKeys(file, [...new Set([...serverTable.keys, ...agentTable.keys])]);
    }
    const given = table.merge(flags, file);
    const usesS3 = boolean.parse(given.get('etcd-s3')?.at(-1)?.text ?? 'false') === true;
    const variables =
      options.systemd === true
        ? selectVariables(readEnvironment(environmentPath(role)), process.env, usesS3)
        : undefined;
    const load = (): Promise<Settings> => table.load(given, warn);
    const settings = await (variables === undefined
      ? load()
      : withVariables({ ...variables, ...readEnvironment(overridesPath(role)) }, load));
    const startsNow = options.systemd !== true && options.checkConfig !== true;
    await withLocation(given, async () => check?.(settings, given, warn, startsNow));
    configureProcessLogging(settings.logging);
    for (const warning of warnings) new ConsoleLogger().warn('check the configuration', { problem: warning });
    const explicit = explicitConfigurationFile();
    const configFlag = explicit === undefined ? [] : ['--config', explicit];
    const unit = variables && {
      role,
      starts,
      variables,
      flags: [...configFlag, ...table.unitArguments(flags)],
    };
    if (options.checkConfig === true) {
      process.stdout.write(
        file === undefined ? 'no configuration file; the flags are valid\n' : `${file.path} is valid\n`,
      );
      return;
    }
    if (unit !== undefined) checkSystemd(role, starts);
    const privatePaths = [...(file === undefined ? [] : [resolve(file.path)]), ...table.privatePaths(given)];
    await withLocation(given, () => run(settings, { given, privatePaths, unit, willListen }));
  };
  command.action((options: HostFlags) => {
    const flags = parsedFlags();
    if (options.systemd === true || options.checkConfig === true) return start(options, flags, () => {});
    const directory = resolve(flags.get('data-dir')?.at(-1)?.text ?? expectedDataDirectory(role));
    useReservedSpace(directory);
    return withProcessRecord(role, directory, (willListen) => start(options, flags, willListen));
  });
}

/** Such a host's address and files exist only in the namespaces that its supervisor holds. @throws UserError */
function rejectHostOfNamespaces(flags: GivenSettings): void {
  const directory = flags.get('data-dir')?.[0]?.text;
  if (directory === undefined || !isOfLocalCluster(directory) || localHostVariable in process.env) return;
  const [cluster, name] = [dirname(resolve(directory)), basename(resolve(directory))];
  if (!existsSync(join(cluster, disksDirectory, name))) return;
  throw new UserError(
    `${name} runs in the namespaces of a local cluster: start it with \`drydock local start --data-dir ${cluster} --node ${name}\``,
  );
}

/** The servers and agents of `drydock up` do not belong to the host, so each has its own configuration file. */
export function ignoreFileForLocalCluster(flags: GivenSettings): void {
  const directory = flags.get('data-dir')?.[0]?.text;
  if (directory === undefined || !isOfLocalCluster(directory) || explicitConfigurationFile() !== undefined)
    return;
  const own = join(directory, localSettingsFile);
  selectConfigurationFile(existsSync(own) && own);
}
