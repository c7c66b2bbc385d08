/**
 * Generates services with autoscalers, rollouts, placement rules and traffic. The shares are assumptions.
 *
 * Invariant: the same settings, nodes and seed give the same services. They have a random stream of their
 * own, so they take no numbers from that of the jobs.
 */

import type { Node } from '../../../src/api/types/node.ts';
import { listedAmounts } from '../../../src/scheduler/state/amounts.ts';
import { RandomStream } from '../statistics/random-stream.ts';
import { zoneOf } from '../../../sim/cluster/node-groups.ts';
import type { ServiceDescription } from './manifests.ts';

export interface ServiceSettings {
  readonly count: number;
  /** The share of the nodes' CPU that the replicas request on average. */
  readonly load: number;
  /** The demand has one cycle in this time, like that of a day. */
  readonly durationMillis: number;
  readonly intervalMillis: number;
}

/** Most services are small, and a few have most of the replicas. */
const sizes = [
  { share: 0.6, size: 1 },
  { share: 0.3, size: 2 },
  { share: 0.1, size: 6 },
] as const;
const replicasMin = 2;
const targetPercent = 70;

export function generateServices(
  settings: ServiceSettings,
  nodes: readonly Node[],
  seed: number,
): readonly ServiceDescription[] {
  const random = new RandomStream(`scheduling workload ${seed} services`);
  const { count, load, durationMillis } = settings;
  const capacities = nodes
    .filter(({ spec }) => spec.taints?.some(({ effect }) => effect === 'NoSchedule') !== true)
    .map(({ status }) => listedAmounts(status?.allocatable ?? {}));
  const total = capacities.reduce((sum, { milliCpu }) => sum + milliCpu, 0);
  const smallest = capacities.reduce((least, { milliCpu }) => Math.min(least, milliCpu), Infinity);
  const bytesPerMilliCpu = capacities.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0) / total;
  const weights = Array.from({ length: count }, () => random.weighted(sizes).size);
  const unit = (load * total) / weights.reduce<number>((sum, weight) => sum + weight, 0);
  const nameOf = (i: number): string => `svc-${i}`;
  const peers = weights.map((): { application: string; rate: number }[] => []);
  const callees = weights.map((weight, i) =>
    [...new Set(Array.from({ length: i === 0 ? 0 : 1 + random.integer(2) }, () => random.integer(i)))].map(
      (other) => {
        const rate = weight * (1 + random.integer(100));
        peers[i]!.push({ application: nameOf(other), rate });
        peers[other]!.push({ application: nameOf(i), rate });
        return nameOf(other);
      },
    ),
  );
  const hasZones = nodes.every(zoneOf);
  return weights.map((weight, i) => {
    const requested = weight * unit;
    const milliCpu =
      10 * Math.max(1, Math.round(Math.min(requested / random.oneOf([4, 6, 8]), smallest / 4) / 10));
    const demand = generateDemand(settings, (requested * targetPercent) / 100, random);
    const replicasFor = (milli: number): number =>
      Math.max(replicasMin, Math.ceil((100 * milli) / targetPercent / milliCpu));
    const rollout = `${Math.round((durationMillis * (0.1 + random.integer(800) / 1000)) / 1000)}s`;
    return {
      name: nameOf(i),
      replicas: replicasFor(demand[0]!),
      cpu: `${milliCpu}m`,
      memory: `${Math.max(1, Math.round((milliCpu * bytesPerMilliCpu * random.oneOf([0.5, 0.75, 1])) / 2 ** 20))}Mi`,
      autoscaler: { min: replicasMin, max: replicasFor(2 * requested), percent: targetPercent },
      demand: demand.map((milli) => `${milli}m`).join('|'),
      rollouts: random.chance(0.5) ? rollout : '',
      budget: '25%',
      spread: random.chance(0.5) ? { domain: hasZones ? 'zone' : 'node', weight: 1 } : undefined,
      antiAffinity: random.chance(0.3) ? { domain: 'node', weight: 50 } : undefined,
      affinities: random.chance(0.3)
        ? callees[i]!.slice(0, 1).map((service) => ({ service, domain: 'node', weight: 50 }))
        : [],
      peers: peers[i],
    };
  });
}

/** Returns millicores for each interval: a triangle wave from half to 1.5 times the mean, with noise of 10%. */
function generateDemand(
  { durationMillis, intervalMillis }: ServiceSettings,
  mean: number,
  random: RandomStream,
): readonly number[] {
  const phase = random.integer(250) / 1000;
  return Array.from({ length: Math.ceil(durationMillis / intervalMillis) }, (_, i) => {
    const cycle = ((i * intervalMillis) / durationMillis + phase) % 1;
    return Math.round(mean * (1.5 - Math.abs(2 * cycle - 1)) * (0.9 + random.integer(201) / 1000));
  });
}
