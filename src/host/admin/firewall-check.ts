import { isIP } from 'node:net';

import { UserError } from '../../base/user-error.ts';
import { parseServerUrl } from '../../cluster/join/discovery.ts';
import { defaultPorts } from '../../cluster/reserved-ports.ts';
import { vxlanPort } from '../../kubelet/network/vxlan.ts';
import { DiskError } from '../../platform/errors.ts';
import { readAgentConfig } from '../agent/open-agent.ts';
import { examineFirewalls } from '../firewall/find-firewalls.ts';
import type { HostPorts, Port } from '../firewall/traffic.ts';
import { defaultDataDirectory, machineAddress } from '../machine-address.ts';
import { runsAgent } from '../server/agent-process.ts';
import { readApiAccess } from '../server/api-access/api-access.ts';
import type { AgentConfig, ServerConfig } from '../supervisor/cluster-plan.ts';
import type { Finding } from './finding.ts';
import { readServerConfig } from '../server/server-config.ts';

/**
 * Returns a finding for each chain that drops the cluster's traffic, or one that lists what the rules allow. On a host
 * that has not joined yet, `serverUrl` selects the interface.
 */
export async function checkFirewalls(serverUrl: string | undefined): Promise<readonly Finding[]> {
  const what = 'firewall';
  const server = await ifAvailable(() => readServerConfig(defaultDataDirectory('server')));
  const agent = await ifAvailable(() => readAgentConfig(defaultDataDirectory('agent')));
  const host = await ifAvailable(() => findHostPorts(server, agent, serverUrl));
  const clusterCidr = server?.clusterCidr ?? agent?.clusterCidr;
  const report = await examineFirewalls({ clusterCidr, podCidr: agent?.podCidr, host });
  if (report === undefined) {
    const remedy = 'a firewall may drop the traffic of pods: run this as root, with nftables installed';
    return [{ what, verdict: 'lacking', found: 'not checked', remedy }];
  }
  const { blocking, skippedRules } = report;
  if (blocking.length > 0)
    return blocking.map(({ problem, remedy }) => ({ what, verdict: 'lacking', found: problem, remedy }));
  const ports = host?.ports.map(({ port, protocol }) => `${port}/${protocol}`).join(', ');
  const found = [
    `this host's rules allow forwarding for pods${ports === undefined ? '' : `, and input to ${host?.address} on ${ports}`}`,
    ...(skippedRules === 0 ? [] : [`${skippedRules} of them could not be evaluated`]),
    'nothing was sent: `drydock check --cluster` tries the traffic',
  ];
  return [{ what, verdict: 'good', found: found.join('; ') }];
}

/** A host that has no role yet needs the default ports of both. Returns undefined for a cluster on the loopback. */
async function findHostPorts(
  server: ServerConfig | undefined,
  agent: AgentConfig | undefined,
  serverUrl: string | undefined,
): Promise<HostPorts | undefined> {
  if ((server ?? agent)?.mode === 'single-host') return undefined;
  const advertised = agent?.kubeletListen.host ?? server?.apiListen.host ?? '';
  const given = serverUrl === undefined ? [] : [parseServerUrl('--server', serverUrl)];
  const address = isIP(advertised) === 0 ? await machineAddress(given[0]?.host) : advertised;
  const ports: Port[] = [];
  if (server !== undefined || agent === undefined) {
    const self = server?.members.find(({ name }) => name === server.name);
    ports.push(
      { protocol: 'tcp', port: server?.apiListen.port ?? defaultPorts.api, isForPods: true },
      { protocol: 'tcp', port: self?.peerAddress.port ?? defaultPorts.peer },
    );
  }
  if (agent !== undefined || server === undefined || runsAgent(defaultDataDirectory('server'), undefined)) {
    ports.push({ protocol: 'tcp', port: agent?.kubeletListen.port ?? defaultPorts.kubelet, isForPods: true });
    const backend = agent?.network?.flannelBackend;
    if (backend !== 'none' && backend !== 'host-gw') ports.push({ protocol: 'udp', port: vxlanPort });
  }
  const servers = server ? readApiAccess(defaultDataDirectory('server'), server).members : agent?.apiServers;
  const hosts = (servers ?? given).map(({ host }) => host);
  return { address, ports, peers: hosts.filter((host) => host !== address && isIP(host) === isIP(address)) };
}

/** The rules are checked even if the data directories are unreadable, or the host has no address. */
async function ifAvailable<T>(read: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof UserError || error instanceof DiskError) return undefined;
    throw error;
  }
}
