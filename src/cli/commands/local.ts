/** The commands of `drydock local`. The supervisor does the work, so they only parse flags and print. */

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';

import { Option, type Command } from 'commander';

import { quote } from '../../base/shell.ts';
import { UserError } from '../../base/user-error.ts';
import { defaultClusterName, namedClusterDirectory } from '../../host/data-directory.ts';
import { integerOption, usageError } from '../../host/options.ts';
import * as background from '../../host/supervisor/background-cluster.ts';
import { requestControl, type HostAction } from '../../host/supervisor/control.ts';
import {
  addDataDirOption,
  addLocalPlanOptions,
  selectClusterFile,
  type LocalPlanOptions,
} from '../flags/plan-options.ts';
import { interruptibly } from '../interruptibly.ts';
import { clustersTable, clusterText, remarkLines } from '../output/local-cluster-text.ts';
import { Steps } from '../output/steps.ts';
import { selectLocalCluster } from '../../host/kubeconfig/select-cluster.ts';
import { readTextIfExists } from '../../host/files/config-file.ts';
import { addRunOptions, addTimeoutOption, parseTimeout, type RunOptions } from '../flags/run-options.ts';

interface Selection {
  readonly dataDir?: string;
  readonly json?: boolean;
}

type StartOptions = Selection & LocalPlanOptions & { readonly timeout: string };
const selectedHelp = `default: the local cluster of $KUBECONFIG, otherwise that in .drydock, that of ~/.kube/config, or ${defaultClusterName}`;
const statedHelp = `default: ${defaultClusterName}`;

type Name = string | undefined;

/** Adds `drydock local`, which manages clusters on this machine. */
export function addLocalCommand(program: Command): void {
  const local = program
    .command('local')
    .description('run clusters on this machine, without root or Docker')
    .addHelpText(
      'after',
      `
Examples:
  drydock local create dev --publish 8081:80     create and start the cluster dev
  drydock local start dev --config cluster.yaml  give it the nodes and settings of a file
  drydock image import app.tar --cluster dev     give its nodes an image
  drydock local list dev                         show its nodes and ports
  drydock local stop dev --node agent-2 --force  cut the power of one node
  drydock local delete dev                       remove it with all its data`,
    );
  const subcommand = (name: string, description: string, nameHelp = selectedHelp): Command =>
    local
      .command(name)
      .description(description)
      .argument('[name]', `name of the cluster (${nameHelp})`)
      .option(
        '--data-dir <dir>',
        'select the cluster by its data directory, such as .drydock for `npm start`',
      )
      .option('--json', 'print the result as JSON on standard output');
  const nodeFlag = '--node <name>';
  addTimeoutOption(
    addLocalPlanOptions(subcommand('create', 'create a cluster, and start it in the background', statedHelp)),
  ).action(create);
  const startHelp =
    'start a cluster in the background, or one of its nodes; a changed file or flag restarts the cluster';
  addTimeoutOption(addLocalPlanOptions(subcommand('start', startHelp)))
    .option(nodeFlag, 'start only this server or agent, and connect it if it is disconnected')
    .action(startOrChange);
  subcommand('stop', 'stop a cluster or one of its nodes, and keep the data')
    .option(nodeFlag, 'stop only this server or agent, with its pods')
    .option('--force', 'kill all processes at once, as a power cut does')
    .action(stop);
  for (const [action, description] of [
    ['disconnect', 'drop all packets from and to a node, which keeps running'],
    ['connect', 'connect a disconnected node again'],
  ] as const) {
    subcommand(action, description)
      .requiredOption(nodeFlag, 'name of the server or agent')
      .action((name: Name, options: Selection & { node: string }) =>
        change(directoryOf(name, options), action, options.node, options),
      );
  }
  subcommand('delete', 'stop a cluster, and remove it with its images and volumes', statedHelp).action(
    remove,
  );
  subcommand('list', 'list the named clusters, or the nodes and ports of one cluster', 'default: all').action(
    list,
  );
  subcommand('kubeconfig', "print a cluster's kubeconfig, which has a private key").action(printKubeconfig);
  subcommand('logs', 'print the logs of the servers, the agents and the supervisor')
    .option(nodeFlag, 'print only the log of this server or agent, or of `supervisor`')
    .option('--tail <lines>', 'number of last lines of each log (default: all)')
    .option('-f, --follow', 'keep printing new lines')
    .action(printLogs);
  const run = local
    .command('run')
    .description('run a cluster in the foreground until Ctrl-C, as `npm start` does');
  addRunOptions(addLocalPlanOptions(addDataDirOption(run)))
    .addOption(new Option('--background').hideHelp())
    .action(async (options: RunOptions) =>
      (await import('./local-run.ts')).runInForeground({ ...options, prefersNamespaces: true }),
    );
}

function directoryOf(name: Name, { dataDir }: Selection): string {
  return selectLocalCluster({ cluster: name, dataDir }) ?? namedClusterDirectory(defaultClusterName);
}

/** For `create` and `delete`, which must not depend on the environment. */
function statedDirectoryOf(name: Name, { dataDir }: Selection): string {
  return dataDir === undefined
    ? namedClusterDirectory(name ?? defaultClusterName)
    : directoryOf(name, { dataDir });
}

async function create(name: Name, options: StartOptions): Promise<void> {
  const directory = statedDirectoryOf(name, options);
  parseTimeout(options.timeout);
  const file =
    options.config === undefined
      ? undefined
      : await selectClusterFile(directory, options.config, printNotice);
  (await background.createCluster(directory, { ...options, file })).forEach(printNotice);
  try {
    await start(directory, options);
  } catch (error) {
    printNotice(`The cluster stays in ${directory} with its logs, until you start it again or delete it.`);
    throw error;
  }
}

async function startOrChange(name: Name, options: StartOptions & { node?: string }): Promise<void> {
  const directory = directoryOf(name, options);
  const { config, servers, agents, basePort, publish, loopbackBlock, policy } = options;
  const hasFlags =
    (config ?? servers ?? agents ?? basePort ?? publish ?? loopbackBlock ?? policy) !== undefined;
  if (options.node !== undefined) {
    if (hasFlags) throw usageError('--node starts one host as it is: change the cluster without --node');
    return await change(directory, 'start', options.node, options);
  }
  parseTimeout(options.timeout);
  background.requirePlan(directory);
  const file = await selectClusterFile(directory, config, printNotice);
  if (hasFlags || file !== undefined)
    (await background.changeCluster(directory, { ...options, file })).forEach(printNotice);
  await start(directory, options);
}

async function start(directory: string, options: Selection & { timeout: string }): Promise<void> {
  await interruptibly('the start', (signal) =>
    new Steps().run(`start the cluster ${basename(directory)}`, () =>
      background.startCluster(directory, ['--timeout', options.timeout], signal),
    ),
  );
  const cluster = await background.describeCluster(directory);
  remarkLines(cluster).forEach(printNotice);
  print(options, cluster, `export KUBECONFIG=${quote(cluster.kubeconfig)}`);
}

async function stop(name: Name, options: Selection & { node?: string; force?: boolean }): Promise<void> {
  const directory = directoryOf(name, options);
  const isForced = options.force === true;
  if (options.node !== undefined)
    return await change(directory, isForced ? 'kill' : 'stop', options.node, options);
  background.requirePlan(directory);
  await background.stopCluster(directory, isForced);
  print(options, await background.describeCluster(directory), `stopped the cluster ${basename(directory)}`);
}

async function change(
  directory: string,
  action: HostAction,
  host: string,
  options: Selection,
): Promise<void> {
  background.requirePlan(directory);
  if ((await requestControl(directory, { change: { action, host } })) === undefined)
    throw new UserError(
      `cannot change ${host}, because the cluster is stopped: run \`drydock local start\` without --node`,
    );
  const cluster = await background.describeCluster(directory);
  print(options, cluster, `${host} is ${cluster.nodes.find((node) => node.name === host)?.state}`);
}

async function remove(name: Name, options: Selection): Promise<void> {
  const dataDir = statedDirectoryOf(name, options);
  const selected = (name ?? options.dataDir) === undefined ? directoryOf(name, options) : dataDir;
  if (selected !== dataDir)
    throw usageError(
      `other commands now select the cluster in ${selected}: name the cluster to delete, or pass --data-dir`,
    );
  await background.deleteCluster(dataDir);
  print(
    options,
    { name: basename(dataDir), dataDir, state: 'deleted' },
    `deleted the cluster ${basename(dataDir)}`,
  );
}

async function printKubeconfig(name: Name, options: Selection): Promise<void> {
  const directory = directoryOf(name, options);
  background.requirePlan(directory);
  const text = readTextIfExists(join(directory, 'kubeconfig'));
  if (text === undefined)
    throw new UserError('the cluster has no kubeconfig yet: start it with `drydock local start`');
  const { parseYaml } = await import('../../api/yaml/document.ts');
  print(options, parseYaml(text), text.trimEnd());
}

async function printLogs(
  name: Name,
  options: Selection & { node?: string; tail?: string; follow?: boolean },
): Promise<void> {
  if (options.json === true)
    throw usageError('--json does not apply to logs: set `log-format: json` in the file of the cluster');
  const directory = directoryOf(name, options);
  const { nodes } = await background.describeCluster(directory);
  const names = [...nodes.map((node) => node.name), 'supervisor'];
  const { node, tail, follow } = options;
  if (node !== undefined && !names.includes(node))
    throw usageError(`invalid --node "${node}": expected one of ${names.join(', ')}`);
  const cwd = join(directory, 'logs');
  const files = (node === undefined ? names : [node])
    .map((one) => `${one}.log`)
    .filter((file) => existsSync(join(cwd, file)));
  if (files.length === 0)
    throw new UserError(`${cwd} has no such log yet: start the cluster with \`drydock local start\``);
  const lines = tail === undefined ? '+1' : String(integerOption('--tail', tail, 0, 1e9));
  const { status } = spawnSync('tail', ['-n', lines, ...(follow === true ? ['-F'] : []), ...files], {
    cwd,
    stdio: 'inherit',
  });
  process.exitCode = status ?? 0;
}

/** A cluster that cannot be described is reported, and does not hide the others. */
async function list(name: Name, options: Selection): Promise<void> {
  if (name !== undefined || options.dataDir !== undefined) {
    const cluster = await background.describeCluster(directoryOf(name, options));
    return print(options, [cluster], clusterText(cluster));
  }
  const clusters: background.ClusterDescription[] = [];
  for (const result of await Promise.allSettled(
    background.listNamedClusters().map(background.describeCluster),
  )) {
    if (result.status === 'fulfilled') clusters.push(result.value);
    else {
      printNotice(`drydock: ${(result.reason as Error).message}`);
      process.exitCode = 1;
    }
  }
  print(options, clusters, clustersTable(clusters));
}

function print({ json }: Selection, value: unknown, text: string): void {
  process.stdout.write(`${json === true ? JSON.stringify(value, null, 2) : text}\n`);
}

function printNotice(line: string): void {
  process.stderr.write(`${line}\n`);
}
