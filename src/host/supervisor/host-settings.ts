/** Gives each host of a local cluster the settings of the cluster's file, as a configuration file of its own. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { isForKubelets } from '../../api/meta/kubelet-labels.ts';
import { formatTaint } from '../../cluster/agent/node-metadata.ts';
import { localSettingsFile } from '../data-directory.ts';
import { readTextIfExists, writeConfig } from '../files/config-file.ts';
import type { SettingValues } from './cluster-definition.ts';
import { agentNameOf, nodesOf, type ClusterPlan, type SavedPlan } from './cluster-plan.ts';

/** The hosts' directories must exist. @throws DiskError */
export function writeHostSettings(dataDirectory: string, { settings, servers }: ClusterPlan): void {
  const { server = {}, agent = {}, mirrors } = settings.definition ?? {};
  for (const { name } of servers) write(join(dataDirectory, name), server);
  for (const node of nodesOf(settings)) {
    const directory = join(dataDirectory, agentNameOf(node));
    const registries = join(directory, 'registries.yaml');
    if (mirrors !== undefined) writeConfig(registries, { mirrors });
    const labels = Object.entries(node.labels).filter(([key]) => isForKubelets(key));
    write(directory, {
      ...agent,
      'node-label': [...(agent['node-label'] ?? []), ...labels.map((pair) => pair.join('='))],
      'node-taint': [...(agent['node-taint'] ?? []), ...node.taints.map(formatTaint)],
      ...(mirrors && { 'private-registry': [registries] }),
    });
  }
}

/** Returns the labels of its group that the agent in `directory` was last given. @throws DiskError */
export function readNodeLabels(
  directory: string,
  { definition }: SavedPlan,
): Readonly<Record<string, string>> {
  const values = JSON.parse(readTextIfExists(join(directory, localSettingsFile)) ?? '{}') as SettingValues;
  const own = [values['node-label'] ?? []]
    .flat()
    .filter((label) => definition?.agent['node-label']?.includes(label) !== true);
  return Object.fromEntries(own.map((label) => label.split('=')));
}

function write(directory: string, values: SettingValues): void {
  const entries = Object.entries(values).filter(([, texts]) => texts.length > 0);
  const path = join(directory, localSettingsFile);
  if (entries.length === 0) rmSync(path, { force: true });
  // Only a repeatable setting accepts a list.
  else
    writeConfig(
      path,
      Object.fromEntries(entries.map(([name, texts]) => [name, texts.length === 1 ? texts[0] : texts])),
    );
}
