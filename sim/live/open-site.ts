import type { Scenario } from '../scenario/scenario.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { HostsGround } from './hosts-ground.ts';
import { memberFlags } from './member-flags.ts';
import { RealGround } from './real-ground.ts';
import type { RealSite } from './real-site.ts';

export interface SiteOptions {
  readonly seed: number;
  /** Program and first arguments: what takes drydock's commands. */
  readonly drydock: readonly string[];
  /** What takes etcd's flags, for members of a store alone. */
  readonly etcd: readonly string[];
  /** For logs and data. */
  readonly folder: string;
  readonly onLog: (line: string) => void;
  /** Somebody ended though nobody asked for it. */
  readonly onEnded: (name: string, how: string) => void;
}

/** Makes the place that a scenario's cluster needs; nothing of the cluster runs yet. `notes`: what of it means nothing there. */
export async function openSite(
  platform: Platform,
  { cluster }: Scenario,
  options: SiteOptions,
): Promise<{ readonly site: RealSite; readonly notes: readonly string[] }> {
  if (cluster.agents !== undefined) return HostsGround.open(platform, cluster, options);
  const { flags, notes } = memberFlags(cluster.settings);
  const { etcd: command, ...others } = options;
  return {
    site: await RealGround.prepare(platform, { ...others, members: cluster.servers, command, flags }),
    notes,
  };
}
