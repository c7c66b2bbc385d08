import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { drydock } from '../../../../sim/live/soak/options.ts';
import { adminKubeconfig, apiPort, HostedCluster } from '../../../../sim/live/test-hosts/hosted-cluster.ts';
import { longestLivezWait } from '../../../../sim/live/test-hosts/livez-probe.ts';
import type { TestHost } from '../../../../sim/live/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import { must } from '../../../../src/base/assert.ts';
import { residentBytes } from '../../etcd/processes.ts';
import { baselineCommand, compared } from '../baseline.ts';
import type { BenchCase, BenchOptions, Figure } from '../bench-case.ts';
import { definitionOf, groupOf } from '../generated-definitions.ts';

const definitionCount = 200;
/** The last definition is one of the largest. */
const changed = definitionCount - 1;
const chart = '/var/lib/chart';
/** Time for the controllers to discover the resources and start their informers. */
const settleMillis = 5_000;

export const crds: BenchCase = {
  summary: 'latency and memory of three servers with 200 large CRDs (needs kubectl and helm)',
  async measure(options) {
    const own = await measureBuild(drydock, options);
    const command = baselineCommand(options);
    const baseline = command && (await measureBuild(command, options));
    return own.flatMap((figure, i) => compared(figure, baseline?.[i]?.values));
  },
};

async function measureBuild(
  command: readonly string[],
  { failover, rounds }: BenchOptions,
): Promise<readonly Figure[]> {
  const hosts = await TestHosts.create(3);
  try {
    const first = must(hosts.all[0]);
    for (const tool of ['kubectl', 'helm']) await runTool(first, tool, ['help']);
    const cluster = new HostedCluster({ drydock: command, first, failover });
    for (const host of hosts.all) await cluster.launchServer(host).ready;
    return await measureCluster(cluster, hosts.all, rounds);
  } finally {
    await hosts.close();
  }
}

/** All clients and the probe use the first server. */
async function measureCluster(
  cluster: HostedCluster,
  servers: readonly TestHost[],
  rounds: number,
): Promise<readonly Figure[]> {
  const first = must(servers[0]);
  const ca = readFileSync(first.pathOf('/var/lib/drydock/server/pki/ca.crt'), 'utf8');
  const server = { port: await first.forwardPort(apiPort), ca };
  const peakOf = (host: TestHost): number => residentBytes(cluster.processOf(host).pid).peak / 1e6;
  const definitions = Array.from({ length: definitionCount }, (_, i) => JSON.stringify(definitionOf(i))).join(
    '\n',
  );

  const installing = await longestLivezWait(server, async () => {
    await runTool(first, 'kubectl', ['create', '-f', '-'], definitions);
    await sleep(settleMillis);
  });
  const applying: number[] = [];
  for (let round = 0; round < rounds; round++)
    applying.push(await longestLivezWait(server, () => changeAndApply(first, round)));
  const peaks = servers.map(peakOf);

  await cluster.processOf(first).stop();
  const { ready } = cluster.launchServer(first);
  const restarting = await longestLivezWait(
    server,
    async () => {
      await ready;
      await changeAndApply(first, rounds);
      await sleep(settleMillis);
    },
    { isStarting: true },
  );
  return [
    { title: 'size of the CRDs, MB', values: [definitions.length / 1e6] },
    { title: 'longest /livez wait, creating CRDs, ms', values: [installing] },
    { title: 'longest /livez wait, applying, ms', values: applying },
    { title: 'longest /livez wait, restarting and applying, ms', values: [restarting] },
    { title: 'peak server memory, MB', values: peaks },
    { title: 'peak server memory after the restart, MB', values: [peakOf(first)] },
  ];
}

/** Adds a field to a definition. Then kubectl and Helm apply objects that use it, while the definition changes again. */
async function changeAndApply(host: TestHost, round: number): Promise<void> {
  const addField = (name: string): Promise<void> => {
    const path = `/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/${name}`;
    const patch = JSON.stringify([{ op: 'add', path, value: { type: 'string' } }]);
    return runTool(host, 'kubectl', [
      'patch',
      'crd',
      `things${changed}.${groupOf(changed)}`,
      '--type=json',
      '-p',
      patch,
    ]);
  };
  const objectOf = (name: string): object => ({
    apiVersion: `${groupOf(changed)}/v1`,
    kind: `Thing${changed}`,
    metadata: { name },
    spec: { [`used${round}`]: 'yes' },
  });
  await addField(`used${round}`);
  mkdirSync(host.pathOf(`${chart}/templates`), { recursive: true });
  writeFileSync(host.pathOf(`${chart}/Chart.yaml`), 'apiVersion: v2\nname: things\nversion: 1.0.0\n');
  writeFileSync(host.pathOf(`${chart}/templates/thing.yaml`), JSON.stringify(objectOf('from-helm')));
  // kubectl validates a List itself, with /openapi/v2.
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [objectOf('from-kubectl')] });
  await Promise.all([
    runTool(host, 'kubectl', ['apply', '-f', '-'], list),
    runTool(host, 'helm', ['upgrade', '--install', 'things', chart]),
    runTool(host, 'kubectl', ['get', 'crds']).then(() => addField(`unused${round}`)),
  ]);
}

async function runTool(host: TestHost, tool: string, args: readonly string[], input = ''): Promise<void> {
  const environment = [`KUBECONFIG=${adminKubeconfig}`, 'HOME=/var/lib/clients'];
  const { code, stderr } = await host.run('env', [...environment, tool, ...args], { input });
  if (code !== 0) throw new Error(`${tool} ${args[0]} exited with ${code}: ${stderr}`);
}
