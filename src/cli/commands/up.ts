import { join, relative, resolve } from 'node:path';

import type { Command } from 'commander';

import * as resources from '../../client/resources.ts';
import { invocation } from '../../host/command-line.ts';
import { aborted, runUntilSignal } from '../../host/component.ts';
import { consolePath } from '../../host/console-files.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { integerOption } from '../../host/options.ts';
import { packageDirectory } from '../../host/program.ts';
import type { Child } from '../../host/supervisor/children.ts';
import type { PlanOptions } from '../../host/supervisor/cluster-files.ts';
import { deleteExampleArguments } from '../../host/supervisor/example.ts';
import { withLocalCluster, type LocalCluster } from '../../host/supervisor/local-cluster.ts';
import { watchCluster } from '../../host/supervisor/watch-cluster.ts';
import { stderrColors } from '../../host/terminal/colors.ts';
import { addPlanOptions } from '../flags/plan-options.ts';
import { Steps } from '../output/steps.ts';
import { nodesTable, podsTable } from '../output/tables.ts';

interface UpOptions extends PlanOptions {
  readonly dataDir: string;
  readonly manifest?: string;
  readonly timeout: string;
  readonly once?: boolean;
  readonly json?: boolean;
}

const defaultManifest = join(packageDirectory, 'scenarios/manifests/hello.yaml');

/** Adds `drydock up`. */
export function addUpCommand(program: Command): void {
  addPlanOptions(
    program
      .command('up')
      .description(
        'run a cluster of real processes on this machine, by default three servers and two agents',
      ),
  )
    .option('--once', 'verify the cluster, then stop it; exit with an error if the verification fails')
    .option('--manifest <file>', 'manifest to apply and verify (default: a small HTTP service)')
    .option('--timeout <seconds>', 'maximum time for the cluster to become ready', '60')
    .option('--json', 'print the result as JSON on standard output')
    .addHelpText(
      'after',
      `
Examples:
  drydock up                  run a cluster until Ctrl-C
  drydock up --once           check that a cluster works on this machine
  drydock up --agents 5       run five nodes`,
    )
    .action(async (options: UpOptions) => {
      await runUntilSignal((signal) => up(options, signal));
    });
}

async function up(options: UpOptions, signal: AbortSignal): Promise<void> {
  const steps = new Steps();
  const settings = {
    ...options,
    dataDirectory: resolve(options.dataDir),
    manifest: options.manifest ?? defaultManifest,
    isExample: options.manifest === undefined,
    timeoutMillis: integerOption('--timeout', options.timeout, 1, 3600) * 1000,
    steps,
  };
  await withLocalCluster(settings, signal, async (cluster) => {
    await printSummary(cluster, steps, options.json === true);
    if (options.once === true) return;
    printNextSteps(cluster, steps);
    for (const child of cluster.children.all) {
      void child.exited.then((status) => {
        if (signal.aborted) return;
        const hint = restartHint(cluster.dataDirectory, child);
        steps.line(stderrColors.yellow(`${child.name} (pid ${child.pid}) exited: ${status}. ${hint}`));
      });
    }
    void watchCluster(cluster.platform, cluster.client, signal, (line) => steps.line(line));
    await aborted(signal);
    steps.line();
  });
}

async function printSummary(cluster: LocalCluster, steps: Steps, asJson: boolean): Promise<void> {
  const { plan, children, client, kubeconfigPath, readyMillis, pods } = cluster;
  const nodes = (await client.resource(resources.nodes).list()).items;
  if (asJson) {
    const summary = {
      apiUrl: httpsUrl(plan.servers[0]!.apiListen),
      kubeconfig: kubeconfigPath,
      clusterReadyMillis: Math.round(readyMillis),
      verifiedMillis: Math.round(steps.elapsedMillis),
      processes: children.all.map(({ name, pid }) => ({ name, pid })),
      nodes: nodes.map((node) => node.metadata.name),
      pods: pods.map(({ metadata, spec, status }) => ({
        name: metadata.name,
        node: spec.nodeName,
        ip: status?.podIP,
      })),
    };
    process.stdout.write(`${JSON.stringify(summary, null, 2)}\n`);
  } else {
    process.stdout.write(`\n${nodesTable(nodes, Date.now())}\n\n${podsTable(pods, Date.now())}\n\n`);
  }
  steps.line(
    stderrColors.bold(
      `Cluster ready in ${seconds(readyMillis)}; ${cluster.hasVerifiedPods ? 'everything verified' : 'verified without pods'} in ${seconds(steps.elapsedMillis)}.`,
    ),
  );
}

function printNextSteps(cluster: LocalCluster, steps: Steps): void {
  const { dataDirectory, plan, children, kubeconfigPath, runsExample } = cluster;
  const kubectl = `kubectl --kubeconfig ${relative(process.cwd(), kubeconfigPath)}`;
  const data = relative(process.cwd(), dataDirectory);
  const drydock = (command: string): string => `${invocation()} ${command} --data-dir ${data}`;
  const agent = children.all.find((child) => child.name === plan.agents.at(-1)!.nodeName)!;
  const exampleCommand = runsExample
    ? 'scale rc hello --replicas 5'
    : `apply -f ${relative(process.cwd(), defaultManifest)}`;
  const examplePort = runsExample
    ? `\nhello has port 8080, which many operators need too. To free it: ${kubectl} ${deleteExampleArguments}`
    : '';
  steps.line(`
API         ${httpsUrl(plan.servers[0]!.apiListen)}
kubeconfig  ${kubeconfigPath} (contexts drydock, ${plan.servers.map(({ name }) => name).join(', ')})
console     ${httpsUrl(plan.servers[0]!.apiListen)}${consolePath} (${drydock('console')} creates a token for it)
logs        ${join(dataDirectory, 'logs')}

Four things to try, in another terminal:
  ${stderrColors.cyan(`${kubectl} get pods -o wide`)}
  ${stderrColors.cyan(`${kubectl} ${exampleCommand}`)}
  ${stderrColors.cyan(`kill -9 $(${drydock('status')} --leader-pid)`)}    ${stderrColors.dim('# kill the Raft leader; writes continue')}
  ${stderrColors.cyan(`kill ${agent.pid}`)}    ${stderrColors.dim(`# ${agent.name} becomes NotReady and its pods are rescheduled`)}

All pods and Services share this machine's ports.${examplePort}

Ctrl-C stops everything; the data stays in ${data}.
`);
}

function restartHint(dataDirectory: string, child: Child): string {
  const kind = child.name.startsWith('agent') ? 'agent' : 'server';
  return `Start it again with: ${invocation()} ${kind} --data-dir ${relative(process.cwd(), join(dataDirectory, child.name))}`;
}

function seconds(millis: number): string {
  return `${(millis / 1000).toFixed(2)} s`;
}
