import { must } from '../../../src/base/assert.ts';
import type { Node, Taint, Toleration } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { listedAmounts } from '../../../src/scheduler/state/amounts.ts';
import { RandomStream } from '../statistics/random-stream.ts';
import type { Job, Trace } from '../replay/trace.ts';

/** The parameters of a generated workload. */
export interface SyntheticOptions {
  readonly nodes: number;
  readonly jobs: number;
  /** The steady-state CPU demand as a fraction of capacity. Above 1, some jobs must wait. */
  readonly load: number;
  /** `poisson` has a constant rate. `diurnal` has five times the midnight rate at noon. */
  readonly arrivals: 'poisson' | 'diurnal';
  /** The distribution of run times. `pareto` has a heavy tail. */
  readonly runs: 'exponential' | 'pareto';
  /** The fraction of jobs that are gangs of 2 to 16 pods. */
  readonly gangs: number;
}

export const syntheticDefaults: SyntheticOptions = {
  nodes: 100,
  jobs: 3000,
  load: 1.1,
  arrivals: 'poisson',
  runs: 'exponential',
  gangs: 0,
};

/** In the steady state, one job arrives per second on average. */
const interarrivalMillis = 1000;
/** The first jobs arrive this many times faster, until the demand reaches `load`. */
const fillSpeed = 10;
const dayMillis = 86_400_000;
/** Run times are capped at this multiple of the mean. */
const paretoMeansMax = 1000;

interface NodeShape {
  readonly share: number;
  readonly cores: number;
  readonly memoryGib: number;
}

const nodeShapes: readonly NodeShape[] = [
  { share: 0.5, cores: 16, memoryGib: 64 },
  { share: 0.3, cores: 32, memoryGib: 128 },
  { share: 0.2, cores: 32, memoryGib: 256 },
];

const podSizes = [
  { share: 0.6, milliCpu: [250, 500, 1000] },
  { share: 0.3, milliCpu: [2000, 3000, 4000] },
  { share: 0.1, milliCpu: [8000, 12_000] },
] as const;

const gangSizes = [2, 4, 8, 16] as const;
const memoryGibPerCore = [2, 4, 4, 8] as const;
const zones = ['a', 'b', 'c'] as const;
const tenants = ['ant', 'bee', 'cat', 'dog', 'elk'] as const;

const batchTaint: Taint = { key: 'dedicated', value: 'batch', effect: 'NoSchedule' };
const spotTaint: Taint = { key: 'spot', effect: 'PreferNoSchedule' };
const toleratesBatch: Toleration = { key: 'dedicated', value: 'batch', effect: 'NoSchedule' };

/**
 * Generates a trace from a seed. It has three node types, some nodes with taints, and small, medium and large
 * pods, some with node selectors.
 */
export function syntheticTrace(options: SyntheticOptions, seed: number): Trace {
  const random = new RandomStream(`scheduling workload ${seed}`);
  const nodes = Array.from({ length: options.nodes }, (_, i) => generateNode(i, random));
  const templates = Array.from({ length: options.jobs }, (_, i) => ({
    pod: generatePod(i, random),
    podCount: random.chance(options.gangs) ? random.oneOf(gangSizes) : 1,
    tenant: random.oneOf(tenants),
  }));
  const milliCpuOf = ({ spec }: Pod): number =>
    listedAmounts(must(spec.containers[0]?.resources?.requests)).milliCpu;
  const capacity = nodes.reduce(
    (sum, node) => sum + listedAmounts(must(node.status?.allocatable)).milliCpu,
    0,
  );
  const requested = templates.reduce((sum, { pod, podCount }) => sum + podCount * milliCpuOf(pod), 0);
  const jobsAtOnce = (capacity * options.load) / (requested / templates.length);
  // By Little's law, this mean run time keeps `jobsAtOnce` jobs in the system.
  const meanRunMillis = jobsAtOnce * interarrivalMillis;
  let atMillis = 0;
  const jobs = templates.map((each, i): Job => {
    const speed = i < jobsAtOnce ? fillSpeed : 1;
    atMillis += random.exponential(interarrivalMillis / speed / intensity(options.arrivals, atMillis));
    const runMillis =
      options.runs === 'exponential'
        ? random.exponential(meanRunMillis)
        : random.pareto(meanRunMillis, paretoMeansMax);
    return { name: each.pod.metadata.name, ...each, submitMillis: atMillis, runMillis };
  });
  return { name: 'synthetic', nodes, jobs };
}

/**
 * Returns the arrival rate as a multiple of the mean. The daily cycle is a triangle wave, because Math.sin
 * differs across engines.
 */
function intensity(arrivals: SyntheticOptions['arrivals'], atMillis: number): number {
  if (arrivals === 'poisson') return 1;
  const dayFraction = (atMillis % dayMillis) / dayMillis;
  return 1 / 3 + (4 / 3) * (1 - Math.abs(2 * dayFraction - 1));
}

function generateNode(index: number, random: RandomStream): Node {
  const shape = random.weighted(nodeShapes);
  const taints: Taint[] = [];
  if (random.chance(0.1)) taints.push(batchTaint);
  if (random.chance(0.1)) taints.push(spotTaint);
  const labels = {
    'topology.kubernetes.io/zone': random.oneOf(zones),
    ...(random.chance(0.3) ? { disk: 'ssd' } : {}),
  };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: metadata(`node-${String(index).padStart(5, '0')}`, labels),
    spec: { taints },
    status: { allocatable: { cpu: `${shape.cores}`, memory: `${shape.memoryGib}Gi`, pods: '110' } },
  };
}

function generatePod(index: number, random: RandomStream): Pod {
  const milliCpu = random.oneOf(random.weighted(podSizes).milliCpu);
  const memoryMib = (milliCpu * random.oneOf(memoryGibPerCore) * 1024) / 1000;
  const nodeSelector: Record<string, string> = {};
  if (random.chance(0.1)) nodeSelector['disk'] = 'ssd';
  if (random.chance(0.05)) nodeSelector['topology.kubernetes.io/zone'] = random.oneOf(zones);
  const requests = { cpu: `${milliCpu}m`, memory: `${memoryMib}Mi` };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata(`job-${String(index).padStart(6, '0')}`, {}), namespace: 'default' },
    spec: {
      containers: [{ name: 'main', image: 'main', resources: { requests } }],
      nodeSelector,
      tolerations: random.chance(0.15) ? [toleratesBatch] : [],
    },
  };
}

function metadata(name: string, labels: Readonly<Record<string, string>>): Node['metadata'] {
  return { name, labels, uid: name, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' };
}
