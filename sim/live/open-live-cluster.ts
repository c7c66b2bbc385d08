import type { Scenario } from '../scenario/scenario.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { TestHostCluster } from './test-host-cluster.ts';
import { memberFlags } from './member-flags.ts';
import { RelayedCluster } from './relayed-cluster.ts';
import type { LiveCluster, LiveClusterOptions } from './live-cluster.ts';

/**
 * Prepares the environment for a scenario's cluster without starting it. `notes` lists the settings that have
 * no effect there.
 */
export async function openLiveCluster(
  platform: Platform,
  scenario: Scenario,
  options: LiveClusterOptions,
): Promise<{ readonly site: LiveCluster; readonly notes: readonly string[] }> {
  const { cluster } = scenario;
  if (cluster.agents !== undefined) return TestHostCluster.open(platform, scenario, options);
  const { flags, notes } = memberFlags(cluster.settings);
  const { etcd: command, ...others } = options;
  return {
    site: await RelayedCluster.prepare(platform, { ...others, members: cluster.servers, command, flags }),
    notes,
  };
}
