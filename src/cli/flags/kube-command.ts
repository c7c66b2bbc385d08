import { Option, type Command } from 'commander';

import { defaultVersion } from '../../apiserver/api-server.ts';
import type { LeaderElectionTiming } from '../../client/leader-elector.ts';
import type { Logger } from '../../platform/logger.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import type { ElectionFlag } from './component-flag-table.ts';
import { runUntilSignal } from '../../host/component.ts';
import type { FlagSet, FlagValues, ExplicitFlags } from './flag-set.ts';
import { usageError, integerOption } from '../../host/options.ts';

/**
 * Makes `command` behave like a Kubernetes component: adds its flags and `--version`, and calls `run` until a
 * termination signal arrives.
 */
export function configureComponentCommand<Name extends string>(
  command: Command,
  flagSet: FlagSet<Name>,
  run: (explicit: ExplicitFlags<Name>, signal: AbortSignal) => Promise<void>,
): void {
  command.addOption(new Option('--version', 'print the Kubernetes version and exit')).action(async () => {
    if (command.getOptionValue('version') === true) process.stdout.write(`Kubernetes ${defaultVersion}\n`);
    else await runUntilSignal((signal) => run(flagSet.explicitFlags(command), signal));
  });
  addComponentFlags(command, flagSet);
}

/** Adds the flags to `command`, and accepts their alternative spellings. */
export function addComponentFlags<Name extends string>(command: Command, flagSet: FlagSet<Name>): void {
  flagSet.addTo(command);
  const parseOptions = command.parseOptions.bind(command);
  command.parseOptions = (args) => parseOptions(args.map(normalizeFlag));
}

/**
 * Normalizes a flag's spelling, because Kubernetes components accept `--secure_port` for `--secure-port`, and
 * `-v=4` for `--v=4`.
 */
function normalizeFlag(arg: string): string {
  const verbosity = /^-v(?:=?(\d+))?$/.exec(arg);
  if (verbosity !== null) return verbosity[1] === undefined ? '--v' : `--v=${verbosity[1]}`;
  return arg.replace(/^--[a-z][a-z0-9_-]*/, (name) => name.replaceAll('_', '-'));
}

/** Creates the logger that `--v` and `--logging-format` describe. @throws UserError */
export function componentLogger(flags: FlagValues<'v' | 'logging-format'>): Logger {
  return new ConsoleLogger({
    level: integerOption('--v', String(flags.v), 0, 100) >= 4 ? 'debug' : 'info',
    format: flags['logging-format'] === 'json' ? 'json' : 'text',
  });
}

/**
 * Reads and validates the leader election timing. `millisOf` returns the value of a flag, and also receives
 * the name of the corresponding field.
 *
 * @throws UserError
 */
export function electionTiming(
  millisOf: (flag: ElectionFlag, field: keyof LeaderElectionTiming) => number,
): LeaderElectionTiming {
  const timing = {
    leaseDurationMillis: millisOf('leader-elect-lease-duration', 'leaseDurationMillis'),
    renewDeadlineMillis: millisOf('leader-elect-renew-deadline', 'renewDeadlineMillis'),
    retryPeriodMillis: millisOf('leader-elect-retry-period', 'retryPeriodMillis'),
  };
  if (timing.leaseDurationMillis <= timing.renewDeadlineMillis) {
    throw usageError('--leader-elect-lease-duration must be greater than --leader-elect-renew-deadline');
  }
  return timing;
}
