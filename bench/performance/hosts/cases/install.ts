import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { apiPort, HostedCluster } from '../../../../sim/live/test-hosts/hosted-cluster.ts';
import { copyRelease, runInstallScript } from '../../../../sim/live/test-hosts/release-install.ts';
import type { TestHost } from '../../../../sim/live/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import { nodes } from '../../../../src/client/resources.ts';
import { packageDirectory } from '../../../../src/host/program.ts';
import type { BenchCase, BenchOptions } from '../bench-case.ts';
import { clientOn } from '../standard-cluster.ts';

const readyMillisMax = 120_000;
const pollMillis = 100;

export const install: BenchCase = {
  summary: 'time from the archive on three empty hosts to three servers with Ready nodes (needs systemd)',
  async measure(options) {
    const release = mkdtempSync(join(tmpdir(), 'drydock-release-'));
    try {
      const script = join(packageDirectory, 'src/tools/release/main.js');
      execFileSync(process.execPath, [script, release], { stdio: ['ignore', 'ignore', 'inherit'] });
      const values: number[] = [];
      while (values.length < options.rounds) values.push(await installCluster(release, options));
      return [{ title: 'three empty hosts to a ready cluster, ms', values }];
    } finally {
      rmSync(release, { recursive: true, force: true });
    }
  },
};

/** Runs the install script on the first host, and then on the other two at once. Returns the milliseconds. */
async function installCluster(release: string, { failover }: BenchOptions): Promise<number> {
  const hosts = await TestHosts.create(3, { init: 'systemd' });
  try {
    const [first, ...others] = hosts.all as [TestHost, ...TestHost[]];
    const cluster = new HostedCluster({ drydock: ['drydock'], first });
    for (const host of hosts.all) copyRelease(host, release);
    const startedAt = performance.now();
    await installServer(first, '--failover', failover);
    const joinFlags = ['--join', `https://${first.address}:${apiPort}`, '--token', cluster.token('server')];
    await Promise.all(others.map((host) => installServer(host, ...joinFlags)));
    const client = (await clientOn(cluster, first)).resource(nodes);
    while ((await client.list()).items.filter(isNodeReady).length < hosts.all.length) {
      if (performance.now() - startedAt > readyMillisMax) throw new Error('the nodes did not become Ready');
      await sleep(pollMillis);
    }
    return performance.now() - startedAt;
  } finally {
    await hosts.close();
  }
}

async function installServer(host: TestHost, ...flags: readonly string[]): Promise<void> {
  const { code, stderr } = await runInstallScript(host, 'server', '--agent', ...flags);
  if (code !== 0) throw new Error(`the installation on ${host.name} failed: ${stderr}`);
}
