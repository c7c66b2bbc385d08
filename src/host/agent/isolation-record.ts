/** The isolation with which a node last started, as agent.json stores it. */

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
