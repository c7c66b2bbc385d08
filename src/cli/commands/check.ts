import type { Command } from 'commander';

import { stdoutColors } from '../../host/terminal/colors.ts';
import { UserError } from '../../base/user-error.ts';
import type { Finding } from '../../host/admin/finding.ts';
import { checkHost } from '../../host/admin/host-checks.ts';
import { parseLabelSelector } from '../../api/meta/selector.ts';
import { checkCluster } from '../../host/admin/cluster-check/check-cluster.ts';
import type { ClusterLocation } from '../../host/admin/cluster-status.ts';
import { timeOption, usageError } from '../../host/options.ts';
import { addKubeconfigOptions, clusterDefaultHelp } from '../flags/administrator-option.ts';
import { interruptibly } from '../interruptibly.ts';
import { requireLinux } from '../system-support.ts';

const clusterFlags = new Set(['kubeconfig', 'context', 'data-dir', 'selector', 'timeout']);
const neverTried = 'Not tried: node ports, load balancers, Ingress, NetworkPolicies and image pulls.\n';

interface CheckOptions extends ClusterLocation {
  readonly server?: string;
  readonly selector?: string;
  readonly timeout: string;
  readonly json?: boolean;
}

/** Adds `drydock check`, which checks a host before installation, or a running cluster. */
export function addCheckCommand(program: Command): void {
  const command = program
    .command('check')
    .description(
      'check whether this host can run a server and an agent, or whether a cluster works, and suggest fixes; exit with status 1 if a check fails',
    )
    .option(
      '--server <url>',
      "also check that this server is reachable and that its clock agrees with this host's",
    )
    .option(
      '--cluster [name]',
      'check a running cluster instead, or the local cluster with this name: try a write, a pod on each node, traffic between nodes, a Service, DNS, logs and a claim',
    )
    .option('--json', 'print JSON');
  addKubeconfigOptions(command, `with --cluster: administrator kubeconfig ${clusterDefaultHelp}`)
    .option('--data-dir <dir>', 'with --cluster: data directory of a local cluster')
    .option(
      '--selector <labels>',
      'with --cluster: start pods only on the nodes that match this label selector',
    )
    .option('--timeout <time>', 'with --cluster: maximum time in seconds for each step', '60')
    .action(async (options: CheckOptions) => {
      const isCluster = options.cluster !== undefined;
      const findings = await (isCluster ? runClusterCheck(options) : runHostCheck(options, command));
      process.stdout.write(
        options.json === true ? `${JSON.stringify(findings, null, 2)}\n` : render(findings),
      );
      if (isCluster && options.json !== true) process.stdout.write(neverTried);
      const failed = new Set(findings.filter(({ verdict }) => verdict === 'failed').map(subjectOf));
      if (failed.size > 0)
        throw new UserError(
          `${isCluster ? 'cluster' : 'preflight'} checks failed: ${[...failed].join(', ')}`,
        );
    });
}

function runHostCheck({ server }: CheckOptions, command: Command): Promise<readonly Finding[]> {
  const misplaced = command.options.find(
    (option) =>
      clusterFlags.has(option.name()) && command.getOptionValueSource(option.attributeName()) === 'cli',
  );
  if (misplaced !== undefined) throw usageError(`--${misplaced.name()} requires --cluster`);
  requireLinux('drydock check');
  return checkHost(server);
}

function runClusterCheck(options: CheckOptions): Promise<readonly Finding[]> {
  if (options.server !== undefined)
    throw usageError('--server cannot be used with --cluster: select the cluster with --kubeconfig');
  const selector = parseLabelSelector(options.selector ?? '');
  if (!selector.ok)
    throw usageError(`invalid --selector ${JSON.stringify(options.selector)}: ${selector.error}`);
  const timeoutMillis = 1000 * timeOption('--timeout', options.timeout, 'seconds', 1, 3600);
  return interruptibly('the check', (signal) => checkCluster({ ...options, timeoutMillis }, signal));
}

function subjectOf({ what, host }: Finding): string {
  return host === undefined ? what : `${what} on ${host}`;
}

function render(findings: readonly Finding[]): string {
  const labels = {
    good: stdoutColors.green('ok  '),
    lacking: stdoutColors.yellow('warn'),
    failed: stdoutColors.red('fail'),
  };
  return findings
    .map(
      (finding) =>
        `${labels[finding.verdict]}  ${subjectOf(finding)}: ${finding.found}${finding.remedy === undefined ? '' : `\n      ${finding.remedy}`}\n`,
    )
    .join('');
}
