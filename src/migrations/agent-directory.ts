import { mapOf, textOf, type JsonMap } from '../api/formats/json.ts';
import { Format } from './format.ts';

/**
 * Version 10 adds `version` to agent.json, version 11 the stops in `forced.restarts`, and version 12 the `grant` of pod
 * sandboxes. A directory without a version is from 0.4.0 or earlier.
 */
export const agentDirectoryFormat = new Format('agent directory format', 12);

/** The subdirectories of an agent's directory. One that is missing has no entries, and the time 0. */
export interface AgentFiles {
  list(name: string): readonly string[];
  changedAtMillis(name: string): number;
}

/** Converts agent.json. */
export function migrateAgentConfig(stored: JsonMap, files: AgentFiles): JsonMap {
  // Early 0.1.0 derived these settings from the agent's addresses.
  const config: JsonMap = {
    mode: isLoopback(mapOf(stored['kubeletListen'])['host']) ? 'single-host' : 'multi-host',
    registration: isLoopback(stored['serviceCidr']) ? 'planned' : 'claimed',
    podNetwork: isLoopback(stored['podCidr']) ? 'loopback' : 'cluster',
    ...stored,
  };
  if (config['registration'] === 'planned' || config['isolation'] !== undefined) return config;
  const proxy = config['podNetwork'] === 'loopback' ? { proxy: 'userspace' } : {};
  return { ...config, isolation: { ...inferIsolation(files), ...proxy } };
}

function isLoopback(addressOrCidr: unknown): boolean {
  return textOf(addressOrCidr).startsWith('127.');
}

/**
 * Derives the isolation of the last start, which releases up to 0.6.0 did not record, from the files that each mode
 * leaves. Those files do not distinguish the levels below `oci`, or show what a level lacked. An agent that never ran
 * has no such files.
 */
function inferIsolation({ list, changedAtMillis }: AgentFiles): JsonMap {
  const hasContainerdPods = list('container-logs').length > 0;
  if (!hasContainerdPods && list('isolation').length === 0)
    return { runtime: 'oci', lacks: [], proxy: 'nftables' };
  const embedded = list('isolation').includes('report') ? 'oci' : 'process';
  const bridged = list('network').some((name) => name.endsWith('.nft')) ? 'nftables' : 'userspace-bridge';
  // Only the bridge writes to `network`, and only the loopback network to `addresses`.
  const bridgeMillis = changedAtMillis('network');
  const usedLoopback =
    changedAtMillis('addresses') > bridgeMillis || (hasContainerdPods && bridgeMillis === 0);
  return {
    runtime: hasContainerdPods ? 'containerd' : embedded,
    lacks: ['limits', 'appArmor', 'patchedRuntime'],
    proxy: usedLoopback ? 'userspace' : bridgeMillis === 0 ? 'nftables' : bridged,
  };
}
