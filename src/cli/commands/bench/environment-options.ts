import type { Command } from 'commander';

import { environments, type Environment } from '../../../../bench/scheduling/environments/differences.ts';
import { suggestion } from '../../../base/nearest.ts';
import { dnsSubdomainProblems } from '../../../api/validation/names.ts';
import { usageError } from '../../../host/options.ts';

/** The flags of `drydock bench replay` that select where a trace runs. */
interface EnvironmentFlags {
  readonly on: string;
  readonly timeScale?: string;
  readonly kubeconfig?: string;
  readonly scheduler?: string;
  readonly schedulerName?: string;
}

export interface EnvironmentOptions {
  /** The first is the baseline of the others. */
  readonly environments: readonly Environment[];
  readonly timeScale: number | undefined;
  readonly kubeconfig: string | undefined;
  /** A scheduler other than drydock's, for `live`. Without `command`, it already runs in the cluster. */
  readonly foreign: { readonly command: string | undefined; readonly schedulerName: string } | undefined;
  /** Whether the user named the policies. If not, a foreign scheduler runs in their place. */
  readonly hasPolicies: boolean;
}

const timeScaleMax = 1e7;
const defaultSchedulerName = 'default-scheduler';

export function addEnvironmentOptions(command: Command): Command {
  return command
    .option(
      '--on <environments>',
      'comma-separated places to run the trace: replay, sim (a simulated cluster) or live (a real API server with fake nodes); several are compared with the first',
      'replay',
    )
    .option(
      '--time-scale <factor>',
      'seconds of the trace per second of sim or live; latencies are magnified by it (default: chosen for the trace)',
    )
    .option('--kubeconfig <file>', 'run live in this existing cluster, instead of on a temporary API server')
    .option(
      '--scheduler <command>',
      'a scheduler program to run live, such as kube-scheduler; its arguments may use {kubeconfig}, {config} and {scheduler-name}',
    )
    .option(
      '--scheduler-name <name>',
      `the schedulerName that --scheduler serves (default: ${defaultSchedulerName}), or that of a scheduler in the --kubeconfig cluster`,
    );
}

/** Returns undefined if the trace is only replayed. @throws UserError (exit code 2) */
export function parseEnvironmentOptions(command: Command): EnvironmentOptions | undefined {
  const { on, timeScale, kubeconfig, scheduler, schedulerName } = command.opts<EnvironmentFlags>();
  const selected = on.split(',').map(parseEnvironment);
  if (new Set(selected).size < selected.length)
    throw usageError(`invalid --on ${JSON.stringify(on)}: name each environment once`);
  const liveFlags = {
    '--kubeconfig': kubeconfig,
    '--scheduler': scheduler,
    '--scheduler-name': schedulerName,
  };
  for (const [flag, value] of Object.entries(liveFlags)) {
    if (value === '') throw usageError(`invalid ${flag} "": expected a value`);
    if (value !== undefined && !selected.includes('live'))
      throw usageError(`${flag} applies only to a live run: add --on live`);
  }
  if (selected.every((environment) => environment === 'replay')) {
    if (timeScale === undefined) return undefined;
    throw usageError('--time-scale does not apply to a replay: add --on sim or --on live');
  }
  const hasPolicies = command.getOptionValueSource('policies') !== 'default';
  return {
    environments: selected,
    timeScale: timeScale === undefined ? undefined : parseTimeScale(timeScale),
    kubeconfig,
    foreign: parseForeign(scheduler, schedulerName, kubeconfig !== undefined),
    hasPolicies,
  };
}

function parseEnvironment(text: string): Environment {
  const environment = environments.find((name) => name === text.trim());
  if (environment !== undefined) return environment;
  throw usageError(
    `invalid --on ${JSON.stringify(text)}: expected ${environments.join(', ')}${suggestion(text, environments)}`,
  );
}

function parseTimeScale(text: string): number {
  const value = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (value >= 1 && value <= timeScaleMax) return value;
  throw usageError(
    `invalid --time-scale ${JSON.stringify(text)}: expected a number from 1 to ${timeScaleMax}`,
  );
}

function parseForeign(
  command: string | undefined,
  name: string | undefined,
  isShared: boolean,
): EnvironmentOptions['foreign'] {
  if (command === undefined && name === undefined) return undefined;
  const schedulerName = name ?? defaultSchedulerName;
  if (dnsSubdomainProblems(schedulerName).length > 0)
    throw usageError(`invalid --scheduler-name ${JSON.stringify(name)}: expected a lowercase DNS name`);
  if (command === undefined && !isShared)
    throw usageError(
      '--scheduler-name needs a scheduler: add --scheduler, or --kubeconfig for a cluster that has one',
    );
  if (command !== undefined && isShared && schedulerName === defaultSchedulerName) {
    throw usageError(
      `--scheduler would also bind the cluster's own pods if it served ${defaultSchedulerName}: give it another name with --scheduler-name`,
    );
  }
  return { command, schedulerName };
}
