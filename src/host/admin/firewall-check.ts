import { UserError } from '../../base/user-error.ts';
import { DiskError } from '../../platform/errors.ts';
import { readAgentConfig } from '../agent/open-agent.ts';
import { findBlockingFirewalls, type PodRanges } from '../firewall/find-firewalls.ts';
import { defaultDataDirectory } from '../machine-address.ts';
import { readServerConfig } from '../server/open-server.ts';
import type { Finding } from './finding.ts';

/** Returns a finding for each firewall that drops the traffic of pods, or one that says there is none. */
export async function checkFirewalls(): Promise<readonly Finding[]> {
  const what = 'firewall';
  const firewalls = await findBlockingFirewalls(knownPodRanges());
  if (firewalls === undefined) {
    const remedy = 'a firewall may drop the traffic of pods: run this as root, with nftables installed';
    return [{ what, verdict: 'lacking', found: 'not checked', remedy }];
  }
  if (firewalls.length === 0) return [{ what, verdict: 'good', found: 'allows forwarded traffic' }];
  return firewalls.map(({ problem, remedy }) => ({ what, verdict: 'lacking', found: problem, remedy }));
}

function knownPodRanges(): PodRanges {
  try {
    return {
      clusterCidr: readServerConfig(defaultDataDirectory('server'))?.clusterCidr,
      podCidr: readAgentConfig(defaultDataDirectory('agent'))?.podCidr,
    };
  } catch (error) {
    // The host is checked even if its data directories are unreadable.
    if (error instanceof UserError || error instanceof DiskError) return {};
    throw error;
  }
}
