import { hostname } from 'node:os';

import type { Command } from 'commander';

import type { Logger } from '../../platform/logger.ts';
import { Scheduler } from '../../scheduler/scheduler.ts';
import { connect } from '../../host/api-connection.ts';
import { serveComponentPages } from '../flags/component-serving.ts';
import { openDecisionLog } from '../../host/files/decision-log.ts';
import { configureComponentCommand, componentLogger } from '../flags/kube-command.ts';
import { checkLogPath, checkOutputs } from '../../host/files/output-path.ts';
import { openRecording } from '../../host/files/recording-file.ts';
import { FlagSet, type FlagValues, type ExplicitFlags } from '../flags/flag-set.ts';
import { integerOption, usageError } from '../../host/options.ts';
import { readSchedulerConfiguration, type SchedulerSetup } from '../flags/scheduler-configuration-file.ts';
import { flagGroups, type FlagName } from '../flags/scheduler-flag-table.ts';

/**
 * Maximum value of --decision-log-maxsize. It is limited because `drydock explain` reads the whole file into
 * memory.
 */
const decisionLogMegabytesMax = 400;

const flagSet = new FlagSet<FlagName>(flagGroups);

/** Adds `drydock scheduler`, which runs one scheduler against any API server, in place of kube-scheduler. */
export function addSchedulerCommand(program: Command): void {
  const command = program
    .command('scheduler')
    .description(
      'run a scheduler against an API server; accepts the flags and configuration of kube-scheduler',
    )
    .addHelpText(
      'after',
      `
Examples:
  A second scheduler in a cluster, for pods with \`schedulerName: packing\`:
    drydock scheduler --kubeconfig .drydock/kubeconfig --config packing.yaml
  Replace the default scheduler with a built-in policy, and log each decision:
    drydock scheduler --kubeconfig .drydock/kubeconfig --policy best-fit --decision-log decisions.jsonl
  Backfill jobs, and place them with your own policy:
    drydock scheduler --kubeconfig .drydock/kubeconfig --policy easy+./mine.ts`,
    );
  configureComponentCommand(command, flagSet, runScheduler);
}

async function runScheduler(explicit: ExplicitFlags<FlagName>, signal: AbortSignal): Promise<void> {
  const warnings: string[] = [];
  const flags = flagSet.values(explicit, (warning) => warnings.push(warning));
  const logger = componentLogger(flags);
  const configuration = await readSchedulerConfiguration(flags, explicit);
  for (const warning of [...warnings, ...configuration.warnings]) logger.warn(warning);
  const { profiles, policy, backoff, extenders, kubeconfig, leaderElection } = configuration;
  const timeScale = parseTimeScale(flags['time-scale'], configuration);
  const { isEnabled, timing, namespace, name } = leaderElection;
  const { platform, client } = connect({
    context: String(flags.context ?? ''),
    kubeconfig,
    master: String(flags.master ?? ''),
    userAgent: 'drydock-scheduler',
    logger,
  });
  const logProblem = await checkLogPath('decision-log', flags['decision-log']);
  if (logProblem !== undefined) logger.warn(logProblem);
  checkOutputs({ flag: '--recording', path: flags.recording?.toString() });
  const listener = await serveComponentPages('kube-scheduler', { platform, client }, flags);
  const onDecision = openConfiguredDecisionLog(flags);
  const record = openConfiguredRecording(flags, logger);
  logger.info('starting scheduler', { profiles: [...profiles.keys()].join(',') });
  try {
    await new Scheduler(platform, {
      client,
      identity: hostname(),
      profiles,
      policy,
      backoff,
      leaderElection: timing,
      lease: isEnabled ? { namespace, name } : 'none',
      ...(timeScale !== undefined && { timeScale }),
      ...(extenders.length > 0 && { extenders }),
      ...(onDecision !== undefined && { onDecision }),
      ...(record !== undefined && { record }),
    }).run(signal);
  } finally {
    await listener?.close();
  }
}

function parseTimeScale(value: unknown, { profiles }: SchedulerSetup): number | undefined {
  if (value === undefined) return undefined;
  const scale = Number(value);
  if (!(scale > 0 && Number.isFinite(scale))) {
    throw usageError(`invalid --time-scale ${JSON.stringify(value)}: expected a positive number such as 60`);
  }
  if ([...profiles.values()].some(({ queue }) => queue !== undefined)) return scale;
  throw usageError('--time-scale has no effect without a queue policy: add one, as in --policy easy');
}

function openConfiguredDecisionLog(
  flags: FlagValues<FlagName>,
): ReturnType<typeof openDecisionLog> | undefined {
  const size = 'decision-log-maxsize';
  const megabytesMax = integerOption(`--${size}`, String(flags[size]), 1, decisionLogMegabytesMax);
  const path = flags['decision-log'];
  return path === undefined ? undefined : openDecisionLog(String(path), megabytesMax);
}

function openConfiguredRecording(
  flags: FlagValues<FlagName>,
  logger: Logger,
): ReturnType<typeof openRecording> | undefined {
  const size = 'recording-maxsize';
  const megabytesMax = integerOption(`--${size}`, String(flags[size]), 1, Number.MAX_SAFE_INTEGER);
  const path = flags.recording;
  return path === undefined ? undefined : openRecording(String(path), megabytesMax, logger);
}
