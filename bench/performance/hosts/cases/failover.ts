import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { must } from '../../../../src/base/assert.ts';
import type { BenchCase, BenchOptions, Figure } from '../bench-case.ts';
import { measureAddressCost } from '../failover/address-cost.ts';
import { measureAddresses, measureUnfitHolders } from '../failover/addresses.ts';
import { cutPower, partition, restart, saturate, type Sample } from '../failover/faults.ts';
import { measureHungDisk } from '../failover/hung-disk.ts';
import { measurePodPaths } from '../failover/pod-paths.ts';
import { measureReboots } from '../failover/reboots.ts';
import { roles, ServingCluster } from '../failover/serving-cluster.ts';

/** The parts that share one cluster. */
const faultParts = ['cuts', 'restarts', 'partition', 'saturation'];
export const failoverParts = [
  ...faultParts,
  'reboots',
  'addresses',
  'unfit-holders',
  'address-cost',
  'hung-disk',
  'paths',
];

export const failover: BenchCase = {
  summary: 'what clients notice of power cuts, restarts, reboots, a partition and busy cores',
  async measure(options) {
    if (options.failover !== 'default')
      console.error('ignoring --failover: this case uses the default profile');
    return [
      ...(options.parts.some((part) => faultParts.includes(part)) ? await measureFaults(options) : []),
      ...(options.parts.includes('reboots') ? figuresOf(await measureReboots(options)) : []),
      ...(options.parts.includes('hung-disk') ? figuresOf([await measureHungDisk()]) : []),
      ...(options.parts.includes('addresses') ? figuresOf(await measureAddresses(options)) : []),
      ...(options.parts.includes('unfit-holders') ? figuresOf(await measureUnfitHolders(options)) : []),
      ...(options.parts.includes('address-cost') ? figuresOf(await measureAddressCost(options)) : []),
      ...(options.parts.includes('paths') ? figuresOf(await measurePodPaths(options)) : []),
    ];
  },
};

async function measureFaults(options: BenchOptions): Promise<readonly Figure[]> {
  const { parts, cuts, busyLoops, busySeconds } = options;
  const hosts = await TestHosts.create(4);
  const cluster = new ServingCluster(hosts, options);
  const samples: Sample[] = [];
  const inject = async (host: TestHost, fault: typeof cutPower): Promise<void> => {
    samples.push(await cluster.withClients(host, (clients) => fault(cluster, host, clients)));
    console.error(host.name, samples.at(-1));
  };
  try {
    await cluster.start();
    if (parts.includes('cuts'))
      for (let i = 0; i < cuts; i++)
        await inject(await cluster.findHolder(roles[i % roles.length]!), cutPower);
    if (parts.includes('restarts')) for (const host of cluster.servers) await inject(host, restart);
    if (parts.includes('partition')) await inject(await cluster.findHolder('store'), partition);
    if (parts.includes('saturation'))
      await inject(must(hosts.all[0]), (_cluster, _host, clients) =>
        saturate(cluster, clients, busyLoops, busySeconds),
      );
  } finally {
    await hosts.close();
  }
  return figuresOf(samples);
}

function figuresOf(samples: readonly Sample[]): readonly Figure[] {
  const titles = new Set(samples.flatMap((sample) => Object.keys(sample)));
  return [...titles].map((title) => ({ title, values: samples.flatMap((sample) => sample[title] ?? []) }));
}
