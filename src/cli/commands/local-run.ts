/**
 * Runs a local cluster in the foreground, for `drydock local run` and `drydock up`.
 *
 * Invariant: standard output has only the summary, so that `--json` can be parsed. Steps and remarks go to
 * standard error.
 */

import { join, relative, resolve } from 'node:path';

import { quote } from '../../base/shell.ts';
import * as resources from '../../client/resources.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { invocation } from '../../host/command-line.ts';
import { aborted, runUntilSignal } from '../../host/component.ts';
import { consolePath } from '../../host/console-files.ts';
import { packageDirectory } from '../../host/program.ts';
import { apiAddressesOf } from '../../host/supervisor/cluster-plan.ts';
import { deleteExampleArguments } from '../../host/supervisor/example.ts';
import type { Remarks } from '../../host/supervisor/host-control.ts';
import { withLocalCluster, type LocalCluster } from '../../host/supervisor/local-cluster.ts';
import { watchCluster } from '../../host/supervisor/watch-cluster.ts';
import { stderrColors } from '../../host/terminal/colors.ts';
import { remarkLines } from '../output/local-cluster-text.ts';
import { Steps } from '../output/steps.ts';
import { selectClusterFile } from '../flags/plan-options.ts';
import { localContextOf } from '../../host/files/kubeconfig.ts';
import { parseTimeout, type RunOptions } from '../flags/run-options.ts';

const defaultManifest = join(packageDirectory, 'scenarios/manifests/hello.yaml');

export function runInForeground(options: RunOptions): Promise<void> {
  return runUntilSignal((signal) => run(options, signal));
}

async function run(options: RunOptions, signal: AbortSignal): Promise<void> {
  const steps = new Steps();
  const isBackground = options.background === true;
  const dataDirectory = resolve(options.dataDir);
  const settings = {
    ...options,
    dataDirectory,
    // The command that starts a supervisor in the background has applied the file.
    file: isBackground
      ? undefined
      : await selectClusterFile(dataDirectory, options.config, (line) => steps.line(line)),
    manifest: isBackground ? undefined : (options.manifest ?? defaultManifest),
    isExample: options.manifest === undefined,
    timeoutMillis: parseTimeout(options.timeout),
    steps,
    showRemarks: (remarks: Remarks) => remarkLines(remarks).forEach((line) => steps.line(line)),
  };
  await withLocalCluster(settings, signal, async (cluster) => {
    if (!isBackground) await printSummary(cluster, steps, options.json === true);
    if (options.once === true) return;
    cluster.control.onExit = ({ name, pid, exitStatus }) => {
      const restart = drydockCommand(cluster, `local start --node ${name}`);
      steps.line(
        stderrColors.yellow(`${name} (pid ${pid}) exited: ${exitStatus}. Start it again with: ${restart}`),
      );
    };
    if (!isBackground) {
      printNextSteps(cluster, steps);
      void watchCluster(cluster.platform, cluster.client, signal, (line) => steps.line(line));
    }
    await aborted(signal);
    steps.line();
  });
}

async function printSummary(cluster: LocalCluster, steps: Steps, asJson: boolean): Promise<void> {
  const { plan, control, client, kubeconfigPath, readyMillis, pods } = cluster;
  const nodes = (await client.resource(resources.nodes).list()).items;
  if (asJson) {
    const summary = {
      apiUrl: httpsUrl(apiAddressesOf(plan.settings).front),
      kubeconfig: kubeconfigPath,
      clusterReadyMillis: Math.round(readyMillis),
      verifiedMillis: Math.round(steps.elapsedMillis),
      processes: control.describe().nodes.map(({ name, pid }) => ({ name, pid })),
      nodes: nodes.map((node) => node.metadata.name),
      pods: pods.map(({ metadata, spec, status }) => ({
        name: metadata.name,
        node: spec.nodeName,
        ip: status?.podIP,
      })),
    };
    process.stdout.write(`${JSON.stringify(summary, null, 2)}\n`);
  } else {
    // A supervisor in the background prints no table, and so does not load all kinds.
    const { nodesTable, podsTable } = await import('../output/object-tables.ts');
    process.stdout.write(`\n${nodesTable(nodes, Date.now())}\n\n${podsTable(pods, Date.now())}\n\n`);
  }
  steps.line(
    stderrColors.bold(
      `Cluster ready in ${seconds(readyMillis)}; ${cluster.hasVerifiedPods ? 'everything verified' : 'verified without pods'} in ${seconds(steps.elapsedMillis)}.`,
    ),
  );
}

function printNextSteps(cluster: LocalCluster, steps: Steps): void {
  const { dataDirectory, plan, kubeconfigPath, runsExample } = cluster;
  const { cyan, dim } = stderrColors;
  const kubectl = `kubectl --kubeconfig ${displayPath(kubeconfigPath)}`;
  const drydock = (command: string): string => drydockCommand(cluster, command);
  const apiUrl = httpsUrl(apiAddressesOf(plan.settings).front);
  const agent = plan.agents.at(-1)!.nodeName;
  const exampleCommand = runsExample
    ? 'scale rc hello --replicas 5'
    : `apply -f ${displayPath(defaultManifest)}`;
  const context = localContextOf(dataDirectory);
  const isLoopback = plan.settings.namespaces === undefined;
  const afterKill = isLoopback ? `if that is server-1, use --context ${context}-server-2` : 'writes continue';
  const suggestions = [
    cyan(`${kubectl} get pods -o wide`),
    cyan(`${kubectl} ${exampleCommand}`),
    ...(plan.servers.length === 1
      ? []
      : [
          `${cyan(`kill -9 $(${drydock('status')} --leader-pid)`)}    ${dim(`# kill the Raft leader; ${afterKill}`)}`,
        ]),
    `${cyan(drydock(`local stop --node ${agent}`))}    ${dim(`# ${agent} becomes NotReady and its pods are rescheduled`)}`,
  ];
  const examplePort = runsExample
    ? `\nhello has port 8080, which many operators need too. To free it: ${kubectl} ${deleteExampleArguments}`
    : '';
  const network = isLoopback
    ? `All pods and Services share this machine's ports.${examplePort}`
    : `Node ports and load balancers are relayed to 127.0.0.1, and listed by: ${drydock('local list')}`;
  steps.line(`
API         ${apiUrl}
kubeconfig  ${kubeconfigPath} (context ${context})
console     ${apiUrl}${consolePath} (${drydock('console')} creates a token for it)
logs        ${join(dataDirectory, 'logs')}

Things to try, in another terminal:
  ${suggestions.join('\n  ')}

${network}

Ctrl-C stops everything; the data stays in ${displayPath(dataDirectory)}, until you run: ${drydock('local delete')}
`);
}

function drydockCommand({ dataDirectory }: LocalCluster, command: string): string {
  return `${invocation()} ${command} --data-dir ${displayPath(dataDirectory)}`;
}

function displayPath(path: string): string {
  return quote(relative(process.cwd(), path) || '.');
}

function seconds(millis: number): string {
  return `${(millis / 1000).toFixed(2)} s`;
}
