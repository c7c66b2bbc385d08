import { drydockCommand } from '../../src/host/program.ts';
import { HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import type { ConformanceOptions } from './options.ts';
import { listRegistries, relayRegistry } from './registry-relay.ts';

/** Starts a server on the first host and an agent on each. The suite itself waits until the nodes are ready. */
export async function startCluster(
  hosts: readonly TestHost[],
  { registry, suite }: ConformanceOptions,
  openLog: (name: string) => (text: string) => void,
): Promise<void> {
  const first = hosts[0]!;
  const mirrored = registry === undefined ? [] : await listRegistries(first, suite);
  const logs = new Map(hosts.map((host) => [host, openLog(host.name)]));
  const cluster = new HostedCluster({
    drydock: drydockCommand,
    first,
    // The specs assume Kubernetes' timing of node failures.
    failover: 'default',
    onOutput: (host, text) => logs.get(host)?.(text),
  });
  await cluster.launchServer(first).ready;
  for (const host of hosts) {
    const flags = registry === undefined ? [] : await relayRegistry(host, registry, mirrored);
    // The specs of topology-aware routing skip themselves without three zones.
    const zone = `topology.kubernetes.io/zone=zone-${host.name}`;
    await cluster.launchAgent(host, true, [...flags, '--node-label', zone]).ready;
  }
}
