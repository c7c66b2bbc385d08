/** The part `probes` of the case `failover`: the CPU time of three idle agents that probe each other. */

import { setTimeout as sleep } from 'node:timers/promises';

import { drydock } from '../../../../sim/live/soak/options.ts';
import { HostedCluster } from '../../../../sim/live/test-hosts/hosted-cluster.ts';
import { createWebService, servingWebPods } from '../../../../sim/live/test-hosts/service-calls.ts';
import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import { must } from '../../../../src/base/assert.ts';
import { nodes } from '../../../../src/client/resources.ts';
import { cpuMillis } from '../../etcd/processes.ts';
import { baselineCommand, compared } from '../baseline.ts';
import type { BenchOptions, Figure } from '../bench-case.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { clientOn } from '../standard-cluster.ts';

/** Time for startup garbage to be collected. */
const settleMillis = 60_000;

/** Both builds run at the same time, so that other work on the machine affects them equally. */
export async function compareProbeCost(options: BenchOptions): Promise<readonly Figure[]> {
  const baseline = baselineCommand(options);
  const [values, other] = await Promise.all([
    measureAgents(drydock, options),
    baseline && measureAgents(baseline, options),
  ]);
  return compared({ title: 'idle agent with endpoints on two other nodes, % of a core', values }, other);
}

async function measureAgents(command: readonly string[], { seconds }: BenchOptions): Promise<number[]> {
  const hosts = await TestHosts.create(4);
  try {
    const [first, agents] = [must(hosts.all[0]), hosts.all.slice(1)];
    const cluster = new HostedCluster({ drydock: command, first, failover: 'default' });
    await cluster.launchServer(first).ready;
    await Promise.all(agents.map((host) => cluster.launchAgent(host, true).ready));
    const api = await clientOn(cluster, first);
    await waitUntil('three nodes accept pods', async () => {
      const { items } = await api.resource(nodes).list();
      return items.filter((node) => isNodeReady(node) && (node.spec.taints ?? []).length === 0).length === 3;
    });
    await createWebService(api);
    await waitUntil('each node has a serving pod', async () => (await servingWebPods(api)).size === 3);
    await sleep(settleMillis);
    const pids = agents.map((host) => cluster.processOf(host).pid);
    const before = pids.map(cpuMillis);
    await sleep(seconds * 1000);
    return pids.map((pid, i) => (100 * (cpuMillis(pid) - before[i]!)) / (seconds * 1000));
  } finally {
    await hosts.close();
  }
}
