/**
 * A score for power, after the PWR plugin (Fr4nz83/PWR-plugin-kubernetes): it prefers the node whose power rises least.
 * A GPU or a processor draws its full power as soon as a pod uses any of it, and its idle power otherwise.
 *
 * The file is both a policy and a metric: `drydock bench fgd --policies 'fgd,fgd+./pwr.ts(weight=0.1)' --metrics ./pwr.ts`.
 */

import type { CustomMetric, MeasuredRun, NodeInfo, PlacementPolicy, PodInfo } from 'drydock/scheduling';

type Watts = readonly [idle: number, full: number];

const gpuWatts: Readonly<Record<string, Watts>> = {
  T4: [10, 70],
  P100: [25, 250],
  V100M16: [30, 300],
  V100M32: [30, 300],
  A10: [30, 150],
  G2: [30, 150],
  G3: [50, 400],
};
const otherGpuWatts: Watts = [30, 300];
/** A processor has 16 cores of two threads each. */
const processorWatts: Watts = [15, 120];
const cpusPerProcessor = 32;

function wattsOf([idle, full]: Watts, count: number, activeCount: number): number {
  return idle * (count - activeCount) + full * activeCount;
}

function cpuWatts(cpus: number, usedCpus: number): number {
  const [count, activeCount] = [cpus, usedCpus].map((amount) => Math.ceil(amount / cpusPerProcessor));
  return wattsOf(processorWatts, count!, activeCount!);
}

/** Selects the fullest GPUs that have room, so that an idle one starts only if it must. */
function devices({ gpu }: PodInfo, { gpus: { milliLeft } }: NodeInfo): number[] {
  return [...milliLeft.keys()]
    .filter((device) => milliLeft[device]! >= (gpu?.milli ?? 0))
    .toSorted((a, b) => milliLeft[a]! - milliLeft[b]!)
    .slice(0, gpu?.count ?? 0);
}

export const policy: PlacementPolicy = {
  devices,
  score(pod, node) {
    const { allocatable, requested, gpus } = node;
    const [idle, full] = gpuWatts[gpus.model] ?? otherGpuWatts;
    const started = devices(pod, node).filter((device) => gpus.milliLeft[device] === 1000).length;
    const [before, after] = [0, pod.requests.milliCpu].map((added) =>
      cpuWatts(allocatable.milliCpu / 1000, (requested.milliCpu + added) / 1000),
    );
    return before! - after! - started * (full - idle);
  },
  normalize(scores) {
    const least = scores.reduce((a, b) => Math.min(a, b));
    const range = scores.reduce((a, b) => Math.max(a, b)) - least;
    for (const [i, score] of scores.entries()) scores[i] = Math.floor((100 * (score - least)) / (range || 1));
  },
};

/** Returns the power of the cluster once the submitted jobs request this share of its GPUs, in kW. */
function powerAt(share: number, { jobs, placements, nodes, capacity }: MeasuredRun): number | undefined {
  let requested = 0;
  const atMillis = jobs.find(({ gpus }) => (requested += gpus) >= share * capacity.gpus)?.submitMillis;
  if (atMillis === undefined) return undefined;
  const used = new Map(Object.keys(nodes).map((name) => [name, { cpus: 0, gpus: new Set<number>() }]));
  for (const placement of placements.flat()) {
    if (placement.startMillis > atMillis || placement.endMillis <= atMillis) continue;
    used.get(placement.node)!.cpus += placement.cpus;
    for (const device of placement.devices) used.get(placement.node)!.gpus.add(device);
  }
  let watts = 0;
  for (const [name, { cpus, gpus }] of used) {
    const node = nodes[name]!;
    const model = gpuWatts[node.labels['nvidia.com/gpu.product'] ?? ''] ?? otherGpuWatts;
    // Rounding removes the error of adding fractions of cores.
    watts += cpuWatts(node.cpus, Math.round(1000 * cpus) / 1000) + wattsOf(model, node.gpus, gpus.size);
  }
  return watts / 1000;
}

export const metrics: Record<string, CustomMetric> = Object.fromEntries(
  [25, 50, 75, 100].map((percent) => [
    `kw-at-${percent}`,
    {
      unit: 'kW',
      better: 'less',
      about: `power once jobs have requested ${percent}% of the GPUs`,
      of: (run: MeasuredRun) => powerAt(percent / 100, run),
    },
  ]),
);
