import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import type { Command } from 'commander';

import { isReplayLog, readJobHistory } from '../../../bench/scheduling/replay/job-history.ts';
import { ApiError } from '../../api/meta/status.ts';
import { pods } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import type { DecisionRecord } from '../../scheduler/cycle/decision-record.ts';
import { dryRunSchedule } from '../../scheduler/driver/dry-run.ts';
import { connect } from '../../host/api-connection.ts';
import { UserError } from '../../base/user-error.ts';
import { decisionLogName, findDecision, type LoggedDecision } from '../../host/files/decision-log.ts';
import { formatExplanation } from '../output/explanation.ts';
import { formatJobHistory } from '../output/job-history.ts';
import { defaultKubeconfigPath } from '../../host/files/kubeconfig-file.ts';
import { readConfigurationOrPolicy } from '../flags/scheduler-configuration-file.ts';

interface ExplainOptions {
  readonly namespace: string;
  readonly dataDir: string;
  readonly log?: string;
  readonly now?: boolean;
  readonly kubeconfig?: string;
  readonly config?: string;
  readonly policy?: string;
  readonly json?: boolean;
}

/** Adds `drydock explain pod NAME`, which explains the scheduling decision for a pod. */
export function addExplainCommand(program: Command): void {
  program
    .command('explain')
    .description('explain why a pod was scheduled to its node and not to others, or why it is unschedulable')
    .argument('<kind>', '`pod`, or `pod/NAME`')
    .argument('[name]', 'name of the pod')
    .option('-n, --namespace <name>', 'namespace of the pod', 'default')
    .option(
      '--data-dir <dir>',
      "data directory of `drydock up`, which contains its schedulers' decision logs",
      '.drydock',
    )
    .option('--log <file>', 'decision log to read instead, from `drydock scheduler` or a replay')
    .option(
      '--now',
      'evaluate the pod against the current cluster state instead of reading the logged decision',
    )
    .option(
      '--kubeconfig <file>',
      'evaluate the pod in this Kubernetes cluster, without changing anything; implies --now',
    )
    .option('--config <file>', 'evaluate with the profiles of this KubeSchedulerConfiguration; implies --now')
    .option('--policy <name>', 'evaluate with this scheduling policy; implies --now')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
Examples:
  drydock explain pod hello-8bt6t                       show the logged decision
  drydock explain pod hello-8bt6t --now --policy fgd    evaluate with another policy
  drydock explain pod web-0 --kubeconfig ~/.kube/config --json`,
    )
    .action(async (kind: string, name: string | undefined, options: ExplainOptions) => {
      const [type = '', podName = name ?? ''] = kind.split('/');
      if (!['pod', 'pods', 'po'].includes(type) || podName === '') {
        throw new UserError('only pods can be explained: use drydock explain pod NAME', { exitCode: 2 });
      }
      if (options.log !== undefined && (await isReplayLog(options.log))) {
        const history = await readJobHistory(options.log, `${options.namespace}/${podName}`);
        const text = options.json === true ? JSON.stringify(history, null, 2) : formatJobHistory(history);
        return void process.stdout.write(`${text}\n`);
      }
      const record = await findOrComputeDecision(podName, options);
      const text = options.json === true ? JSON.stringify(record, null, 2) : formatExplanation(record);
      process.stdout.write(`${text}\n`);
    });
}

async function findOrComputeDecision(
  name: string,
  options: ExplainOptions,
): Promise<DecisionRecord | LoggedDecision> {
  const { namespace, log, now, kubeconfig, config, policy } = options;
  const wantsDryRun =
    now === true || kubeconfig !== undefined || config !== undefined || policy !== undefined;
  if (wantsDryRun && log === undefined) return computeDecision(name, options);
  const found = findDecision(
    log === undefined ? decisionLogsIn(options.dataDir) : [log],
    `${namespace}/${name}`,
  );
  if (found !== undefined) return found;
  if (log === undefined) return computeDecision(name, options);
  throw new UserError(`${log} has no decision for ${namespace}/${name}: try --now`);
}

function decisionLogsIn(dataDirectory: string): readonly string[] {
  if (!existsSync(dataDirectory)) return [];
  return readdirSync(dataDirectory)
    .filter((name) => name.startsWith('server-'))
    .map((name) => join(dataDirectory, name, decisionLogName));
}

async function computeDecision(name: string, options: ExplainOptions): Promise<DecisionRecord> {
  const { namespace, config, policy } = options;
  const { platform, client } = connect({
    flag: 'kubeconfig',
    kubeconfig: options.kubeconfig ?? defaultKubeconfigPath(options.dataDir),
    userAgent: 'drydock-explain',
    logger: new ConsoleLogger({ level: 'warn' }),
  });
  const { profiles } = await readConfigurationOrPolicy(config, policy);
  try {
    const pod = await client.resource(pods).get(name, namespace);
    const { schedulerName = 'default-scheduler' } = pod.spec;
    // If no profile has the pod's scheduler name, its real behavior is unknown, so use the first profile.
    const profile = profiles.get(schedulerName) ?? [...profiles.values()][0]!;
    return await dryRunSchedule(platform, client, pod, profile);
  } catch (error) {
    if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
    throw new UserError(error.message, { cause: error });
  }
}
