import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { diskError } from '../../platform/os/system-errors.ts';
import { UserError } from '../../base/user-error.ts';
import { disksDirectory } from '../data-directory.ts';
import { agentNameOf, agentsMax, nodesOf, planCluster } from './cluster-plan.ts';
import type { ClusterPlan, NamespaceSettings, SavedPlan } from './cluster-plan.ts';
import { localClusterFormat, migrateClusterPlan } from '../../migrations/local-cluster.ts';
import { savedPlanSchema } from '../files/config-schemas.ts';
import { writeConfig } from '../files/config-file.ts';
import { readConfig } from '../files/read-config.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { integerOption, usageError } from '../options.ts';
import { checkDirectoryVersion, writeHostConfig } from '../files/directory-format.ts';
import type { ClusterFile, PlannedNode } from './cluster-definition.ts';
import { checkMounts } from './node-files.ts';
import { numberNodes, plainNode } from './number-nodes.ts';
import { readNodeLabels, writeHostSettings } from './host-settings.ts';
import { cannotChange, checkDefinition } from './check-definition.ts';
import { equalJson } from '../../api/formats/json.ts';

/** The unparsed flags that define a local cluster. */
export interface PlanOptions {
  readonly servers: string;
  readonly agents: string;
  readonly basePort: string;
  readonly loopbackBlock: string;
  /** With absolute paths. Defaults to the policy of the last start. */
  readonly policy?: string | undefined;
  /** Puts a new cluster in namespaces. An existing cluster stays of its kind. */
  readonly namespaces?: NamespaceSettings | undefined;
  /** Without it, the definition of the last start stays. Its nodes replace `agents`. */
  readonly file?: ClusterFile | undefined;
}

/**
 * Returns the plan for the cluster in `dataDirectory`, resuming the saved one if it exists. Writes nothing,
 * so that a rejected start leaves no files behind.
 *
 * @throws UserError if the options conflict with the saved plan
 */
export function loadOrPlan(dataDirectory: string, options: PlanOptions): ClusterPlan {
  const servers = integerOption('--servers', options.servers, 1, 5);
  const agents = integerOption('--agents', options.agents, 1, agentsMax);
  const basePort = integerOption('--base-port', options.basePort, 1024, 65_000);
  if (servers % 2 === 0) {
    throw new UserError(
      `--servers ${servers} tolerates no more failures than ${servers - 1}: choose 1, 3 or 5`,
      { exitCode: 2 },
    );
  }
  const loopbackBlock = integerOption('--loopback-block', options.loopbackBlock, 1, 223);
  const saved = readSavedPlan(dataDirectory);
  if (saved === undefined) rejectOrphanedServers(dataDirectory);
  const namespaces =
    saved?.loopbackBlock === undefined ? (options.namespaces ?? saved?.namespaces) : undefined;
  const settings: SavedPlan = {
    version: localClusterFormat.version,
    token: saved?.token ?? randomBytes(16).toString('hex'),
    servers,
    ...planNodes(dataDirectory, saved, options.file, agents),
    definition: options.file?.definition ?? saved?.definition,
    basePort,
    ...(namespaces === undefined ? { loopbackBlock } : { namespaces }),
    appliesManifestSubdirectories: saved === undefined || saved.appliesManifestSubdirectories,
    policy: options.policy ?? saved?.policy,
  };
  if (saved !== undefined && (options.file?.servers ?? saved.servers) !== saved.servers)
    throw cannotChange(options.file!.definition, 'cluster.servers', saved.servers);
  if (saved !== undefined && fixedFlagsOf(saved) !== fixedFlagsOf(settings)) {
    throw new UserError(
      `${dataDirectory} contains a cluster with different settings: start it with ${fixedFlagsOf(saved)}, or choose another --data-dir`,
    );
  }
  if (options.file !== undefined) checkDefinition(options.file.definition, saved, namespaces !== undefined);
  if (settings.definition !== undefined) checkMounts(dataDirectory, settings.definition);
  const plan = planCluster(dataDirectory, settings);
  for (const { name } of plan.servers) checkDirectoryVersion('server', join(dataDirectory, name));
  for (const { nodeName } of plan.agents) checkDirectoryVersion('agent', join(dataDirectory, nodeName));
  if (saved !== undefined) rejectMissingServers(dataDirectory, plan);
  return plan;
}

/** Without a file, the nodes that stay keep their labels, taints and capacity. */
function planNodes(
  dataDirectory: string,
  saved: SavedPlan | undefined,
  file: ClusterFile | undefined,
  agents: number,
): Pick<SavedPlan, 'agents' | 'nodes' | 'removedNodes'> {
  const existing = saved === undefined ? [] : nodesOf(saved);
  const kept = file === undefined ? existing : [];
  const removed = saved === undefined ? [] : findRemovedNodes(dataDirectory, saved);
  const nodes = numberNodes(
    file?.nodes ?? Array.from({ length: agents }, (_, i) => kept[i] ?? plainNode),
    existing,
    removed,
  );
  const left = [...existing, ...removed]
    .filter(({ number }) => !nodes.some((node) => node.number === number))
    .toSorted((a, b) => a.number - b.number);
  if (nodes.some(({ number }) => number > agentsMax))
    throw usageError(
      `cannot add a node, because a cluster has at most ${agentsMax}, including the removed ones that keep their disks (${left.map(agentNameOf).join(', ')}): return such a node to the file, or move its directories out of ${dataDirectory} and ${join(dataDirectory, disksDirectory)}`,
    );
  return {
    agents: nodes.length,
    nodes: equalJson(nodes, nodesOf({ agents: nodes.length })) ? undefined : nodes,
    removedNodes: left.length === 0 ? undefined : left,
  };
}

/** Returns the removed nodes that still have a directory. 0.7.0 recorded their labels only in their settings. */
function findRemovedNodes(dataDirectory: string, saved: SavedPlan): readonly PlannedNode[] {
  return nodesOf({ agents: agentsMax }).flatMap((plain) => {
    const isSame = ({ number }: PlannedNode): boolean => number === plain.number;
    const directory = join(dataDirectory, agentNameOf(plain));
    if (nodesOf(saved).some(isSame) || !existsSync(directory)) return [];
    return saved.removedNodes?.find(isSame) ?? { ...plain, labels: readNodeLabels(directory, saved) };
  });
}

/** Returns the flags that cannot change. The store holds the servers' addresses, which on the loopback have ports. */
function fixedFlagsOf({ servers, basePort, loopbackBlock }: SavedPlan): string {
  if (loopbackBlock === undefined) return `--servers ${servers}`;
  return `--servers ${servers} --base-port ${basePort} --loopback-block ${loopbackBlock}`;
}

/** Rejects a saved cluster that has lost a server's directory, because that server would start with an empty store. */
function rejectMissingServers(dataDirectory: string, { servers }: ClusterPlan): void {
  const missing = servers.map(({ name }) => join(dataDirectory, name)).find((path) => !existsSync(path));
  if (missing === undefined) return;
  throw new UserError(
    `${missing} is missing: put it back, or move ${dataDirectory} away to create a new cluster`,
  );
}

/**
 * Saves a plan so that a later start can resume it, and writes each process's configuration file.
 *
 * @throws UserError, DiskError
 */
export function savePlan(dataDirectory: string, plan: ClusterPlan): void {
  // Once the plan is saved, a missing directory is an error.
  for (const { name } of plan.servers) makeDirectory(join(dataDirectory, name));
  writeConfig(join(dataDirectory, 'cluster.json'), plan.settings);
  for (const server of plan.servers) writeHostConfig('server', join(dataDirectory, server.name), server);
  for (const agent of plan.agents) writeHostConfig('agent', join(dataDirectory, agent.nodeName), agent);
  writeHostSettings(dataDirectory, plan);
}

export function isSaved(dataDirectory: string, { settings }: ClusterPlan): boolean {
  // The removed nodes do not affect a running cluster.
  const plain = (plan: SavedPlan | undefined): unknown =>
    JSON.parse(JSON.stringify({ ...plan, removedNodes: undefined }));
  return equalJson(plain(readSavedPlan(dataDirectory)), plain(settings));
}

/** Reads the saved plan in `dataDirectory`. Returns undefined if there is no cluster. @throws UserError */
export function readSavedPlan(dataDirectory: string): SavedPlan | undefined {
  const path = join(dataDirectory, 'cluster.json');
  const remedy = 'restore it from a backup, or choose another --data-dir';
  return readConfig(path, savedPlanSchema, remedy, (stored) =>
    migrateClusterPlan(stored, path, readdirSync(dataDirectory)),
  );
}

/** Rejects a directory that has server data but no plan. A new cluster token would not match that data. */
function rejectOrphanedServers(dataDirectory: string): void {
  if (statSync(dataDirectory, { throwIfNoEntry: false })?.isDirectory() !== true) return;
  let names: readonly string[];
  try {
    names = readdirSync(dataDirectory);
  } catch (error) {
    throw new UserError(`${diskError(error, 'list', dataDirectory).message}; choose another --data-dir`, {
      cause: error,
    });
  }
  const orphan = names.find((name) => existsSync(join(dataDirectory, name, 'server.json')));
  if (orphan === undefined) return;
  throw new UserError(
    `${dataDirectory} has ${orphan} but no cluster.json: restore that file from a backup, or choose another --data-dir`,
  );
}
