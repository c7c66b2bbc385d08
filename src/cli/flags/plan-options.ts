import { existsSync } from 'node:fs';

import type { Command } from 'commander';

import { collect } from '../../host/options.ts';
import { planDefaults } from '../../host/supervisor/cluster-plan.ts';
import { addStoredPolicyOption } from './policy-option.ts';
import type { ClusterFlags } from '../../host/supervisor/choose-plan.ts';
import type { ClusterFile } from '../../host/supervisor/cluster-definition.ts';
import { readSavedPlan } from '../../host/supervisor/cluster-files.ts';

const serversHelp = 'number of control plane processes: 1, 3 or 5';
const agentsHelp = 'number of worker processes, from 1 to 16';
const loopbackBlockHelp =
  'N of the first of 32 consecutive CIDRs 127.N.0.0/16 used for Service and pod addresses';

/** The values of the flags of `addLocalPlanOptions`. */
export type LocalPlanOptions = Omit<ClusterFlags, 'file' | 'prefersNamespaces'> & {
  readonly config?: string;
};

/** Reads the file of `--config`, or else the one that the cluster was last given. @throws UserError */
export async function selectClusterFile(
  dataDirectory: string,
  config: string | undefined,
  notify: (line: string) => void,
): Promise<ClusterFile | undefined> {
  const path = config ?? readSavedPlan(dataDirectory)?.definition?.path;
  if (path === undefined) return undefined;
  if (config !== undefined || existsSync(path))
    return (await import('../settings/cluster-file.ts')).readClusterFile(path);
  notify(`${path} no longer exists, so the cluster keeps the settings that it had`);
  return undefined;
}

export function addDataDirOption(command: Command): Command {
  const help = 'data directory of the cluster; an existing cluster in it is resumed';
  return command.option('--data-dir <dir>', help, '.drydock');
}

/** Adds the flags that define a cluster on the loopback. `drydock up` and `drydock init` share them. */
export function addPlanOptions(command: Command): Command {
  addDataDirOption(command)
    .option('--servers <n>', serversHelp, String(planDefaults.servers))
    .option('--agents <n>', agentsHelp, String(planDefaults.agents))
    .option(
      '--base-port <port>',
      'first port on 127.0.0.1: API servers start at this port, store peers at +10 and kubelets at +20',
      String(planDefaults.basePort),
    )
    .option('--loopback-block <n>', loopbackBlockHelp, String(planDefaults.loopbackBlock));
  return addStoredPolicyOption(command);
}

/** Adds the flags that define a cluster of `drydock local`. They have no defaults, so that saved values apply. */
export function addLocalPlanOptions(command: Command): Command {
  command
    .option('--config <file>', 'YAML file that describes the cluster; later starts apply it again')
    .option('--servers <n>', `${serversHelp} (default: ${planDefaults.servers})`)
    .option('--agents <n>', `${agentsHelp} (default: ${planDefaults.agents})`)
    .option(
      '--base-port <port>',
      `port of the API on 127.0.0.1; each server's own port follows it (default: ${planDefaults.basePort}, or else a free one)`,
    )
    .option(
      '--publish <[address:]local-port:[owner:]port>',
      'relay this node port, load balancer port or host port to a fixed port, by default on 127.0.0.1; the owner is NAMESPACE/SERVICE or hostPort; repeatable, and retained for later starts',
      collect,
    )
    .option('--loopback-block <n>', `only in the loopback mode: ${loopbackBlockHelp}`);
  return addStoredPolicyOption(command);
}
