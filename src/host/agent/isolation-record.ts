/** The isolation with which a node last started, as agent.json stores it. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import type { ProxyMode } from '../../cluster/agent/proxy-mode.ts';
import { isolationLevels } from '../../kubelet/runtime/isolation/isolation.ts';

export const recordedRuntimes = ['containerd', ...isolationLevels] as const;

/** The parts of an isolation level that a host may lack. */
export const confinementFeatures = ['limits', 'appArmor', 'patchedRuntime'] as const;

export interface IsolationRecord {
  readonly runtime: (typeof recordedRuntimes)[number];
  readonly lacks: readonly (typeof confinementFeatures)[number][];
  readonly proxy: ProxyMode;
}

export const fullIsolation: IsolationRecord = { runtime: 'oci', lacks: [], proxy: 'nftables' };

/**
 * Derives the record of an agent directory before version 13 from the files that each mode leaves. Those files do not
 * distinguish the levels below `oci`, or show what a level lacked. An agent that never ran has no such files.
 */
export function inferIsolation(directory: string): IsolationRecord {
  const list = (name: string): readonly string[] =>
    existsSync(join(directory, name)) ? readdirSync(join(directory, name)) : [];
  const changedAt = (name: string): number =>
    statSync(join(directory, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const hasContainerdPods = list('container-logs').length > 0;
  if (!hasContainerdPods && list('isolation').length === 0) return fullIsolation;
  const embedded = list('isolation').includes('report') ? 'oci' : 'process';
  const bridged = list('network').some((name) => name.endsWith('.nft')) ? 'nftables' : 'userspace-bridge';
  // Only the bridge writes to `network`, and only the loopback network to `addresses`.
  const isLoopback =
    changedAt('addresses') > changedAt('network') || (hasContainerdPods && changedAt('network') === 0);
  return {
    runtime: hasContainerdPods ? 'containerd' : embedded,
    lacks: confinementFeatures,
    proxy: isLoopback ? 'userspace' : changedAt('network') === 0 ? 'nftables' : bridged,
  };
}
