import { copyFileSync } from 'node:fs';

import { drydock } from '../../../../sim/live/soak/options.ts';
import { apiPort, HostedCluster } from '../../../../sim/live/test-hosts/hosted-cluster.ts';
import type { Output, TestHost } from '../../../../sim/live/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { configMaps, secrets } from '../../../../src/client/resources.ts';
import type { BenchCase, BenchOptions } from '../bench-case.ts';
import { clientOn } from '../standard-cluster.ts';

const objectCount = 10_000;
const objectBytes = 2048;
const writers = 16;
const startMillisMax = 120_000;
const snapshot = '/var/lib/backup.db';
const namespace = 'default';

export const restore: BenchCase = {
  summary: `time from a snapshot of ${objectCount} objects to three serving servers on empty hosts`,
  async measure(options) {
    const rounds = [];
    for (let i = 0; i < options.rounds; i++) {
      const hosts = await TestHosts.create(4);
      rounds.push(await measureOnce(hosts, options).finally(() => hosts.close()));
    }
    return [
      { title: 'snapshot of 10,000 objects saved, ms', values: rounds.map(({ saved }) => saved) },
      { title: 'snapshot to one serving server on an empty host, ms', values: rounds.map(({ one }) => one) },
      {
        title: 'snapshot to a serving cluster on empty hosts, 10,000 objects, ms',
        values: rounds.map(({ three }) => three),
      },
    ];
  },
};

async function measureOnce(
  hosts: TestHosts,
  { failover }: BenchOptions,
): Promise<Record<'saved' | 'one' | 'three', number>> {
  const [lost, first, ...others] = hosts.all as readonly [TestHost, TestHost, ...TestHost[]];
  const cluster = new HostedCluster({ drydock, first: lost, failover });
  await cluster.launchServer(lost).ready;
  await createObjects(await clientOn(cluster, lost));
  let startedAt = performance.now();
  requireSuccess(await cluster.run(lost, 'snapshot', 'save', snapshot));
  const saved = performance.now() - startedAt;
  copyFileSync(lost.pathOf(snapshot), first.pathOf(snapshot));
  const token = cluster.token('server');
  await cluster.processOf(lost).stop('SIGKILL');

  const serve = async (host: TestHost, ...flags: readonly string[]): Promise<void> => {
    const server = host.start(must(drydock[0]), [...drydock.slice(1), 'server', ...flags]);
    await server.waitForOutput('ready to serve client requests', startMillisMax);
    // The client has the lost server's kubeconfig.
    await requireServing(await clientOn(cluster, host), host.name);
  };
  startedAt = performance.now();
  requireSuccess(await cluster.run(first, 'snapshot', 'restore', snapshot, '--token', token));
  await serve(first);
  const one = performance.now() - startedAt;
  for (const host of others)
    await serve(host, '--join', `https://${first.address}:${apiPort}`, '--token', token);
  return { saved, one, three: performance.now() - startedAt };
}

/** Creates ConfigMaps and Secrets in equal numbers. */
async function createObjects(client: ApiClient): Promise<void> {
  const data = { value: 'A'.repeat(objectBytes) };
  const write = async (start: number): Promise<void> => {
    for (let i = start; i < objectCount / 2; i += writers) {
      const common = { apiVersion: 'v1', metadata: { name: `object-${i}`, namespace }, data } as const;
      await client.resource(configMaps).create({ ...common, kind: 'ConfigMap' });
      await client.resource(secrets).create({ ...common, kind: 'Secret' });
    }
  };
  await Promise.all(Array.from({ length: writers }, (_, i) => write(i)));
}

/** Checks that a server lists all objects, and accepts a write. */
async function requireServing(client: ApiClient, name: string): Promise<void> {
  const lists = [
    await client.resource(configMaps).list({ namespace }),
    await client.resource(secrets).list({ namespace }),
  ];
  const found = lists
    .flatMap(({ items }) => items.map(({ metadata }) => metadata.name))
    .filter((each) => each.startsWith('object-'));
  assert(found.length === objectCount, `${name} has ${found.length} of ${objectCount} objects`);
  await client
    .resource(configMaps)
    .create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace } });
}

function requireSuccess({ code, stderr }: Output): void {
  assert(code === 0, stderr);
}
