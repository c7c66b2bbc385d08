import { drydock } from '../../../../sim/live/soak/options.ts';
import { HostedCluster } from '../../../../sim/live/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import type { BenchCase } from '../bench-case.ts';

const startMillisMax = 120_000;

export const rotateCa: BenchCase = {
  summary: 'duration of `drydock certs rotate-ca` on three servers that are also nodes',
  async measure({ failover, rounds }) {
    const hosts = await TestHosts.create(3);
    try {
      const first = must(hosts.all[0]);
      const cluster = new HostedCluster({ drydock, first, failover, serverFlags: ['--agent'] });
      for (const host of hosts.all) {
        await cluster.launchServer(host).ready;
        await cluster.processOf(host).waitForOutput('kubelet started', startMillisMax);
      }
      const values = [];
      for (let i = 0; i < rounds; i++) {
        const startedAt = performance.now();
        const { code, stderr } = await cluster.run(first, 'certs', 'rotate-ca');
        assert(code === 0, stderr);
        values.push(performance.now() - startedAt);
      }
      return [{ title: 'CA rotation on three hosts, with its grace period, ms', values }];
    } finally {
      await hosts.close();
    }
  },
};
