import { must } from '../../../src/base/assert.ts';
import type { Node, Taint, Toleration } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { listedAmounts } from '../../../src/scheduler/state/amounts.ts';
import { gpuCountOf } from '../../../src/scheduler/state/gpus.ts';
import { PodViews } from '../../../src/scheduler/state/pod-view.ts';
import { RandomStream } from '../statistics/random-stream.ts';
import type { Trace } from '../replay/trace.ts';
import { EmptyCluster } from '../replay/unfinished.ts';
import type { UsageGenerator } from '../usage/inputs.ts';
import { Intake } from './intake.ts';
import { nodesMax, tracePod } from './objects.ts';
import { Options, usageError } from './options.ts';
import { jobsMax } from './selection.ts';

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
  /** The fraction of jobs that request GPUs. */
  readonly gpuJobs?: number | undefined;
  /** What becomes of a job that cannot fit the empty nodes. */
  readonly unfit: 'resample' | 'keep';
  /** Replaces the generated nodes. */
  readonly cluster?: readonly Node[] | undefined;
  /** Omits the faster arrivals that fill the cluster at the start. */
  readonly hasSteadyRate?: boolean;
  readonly generateUsage?: UsageGenerator | undefined;
}

export const syntheticDefaults: SyntheticOptions = {
  nodes: 100,
  jobs: 3000,
  load: 1.1,
  arrivals: 'poisson',
  runs: 'exponential',
  gangs: 0,
  unfit: 'resample',
};

/** In the steady state, one job arrives per second on average. */
const interarrivalMillis = 1000;
/** The first jobs arrive this many times faster, until the demand reaches `load`. */
const fillSpeed = 10;
const dayMillis = 86_400_000;
/** Run times are capped at this multiple of the mean. */
const paretoMeansMax = 1000;
/** If this many samples in a row do not fit, the remaining jobs are kept as they are, and the run reports them. */
const resamplesMax = 1000;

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

/** A request is a part of one GPU, or whole ones. The shares are assumptions. */
const gpuSizes = [
  { share: 0.15, count: 1, milli: 250 },
  { share: 0.25, count: 1, milli: 500 },
  { share: 0.4, count: 1, milli: 1000 },
  { share: 0.1, count: 2, milli: 1000 },
  { share: 0.06, count: 4, milli: 1000 },
  { share: 0.04, count: 8, milli: 1000 },
] as const;
const coresPerGpu = [2, 4, 8] as const;

const gangSizes = [2, 4, 8, 16] as const;
const memoryGibPerCore = [2, 4, 4, 8] as const;
const zones = ['a', 'b', 'c'] as const;
const tenants = ['ant', 'bee', 'cat', 'dog', 'elk'] as const;

const batchTaint: Taint = { key: 'dedicated', value: 'batch', effect: 'NoSchedule' };
const spotTaint: Taint = { key: 'spot', effect: 'PreferNoSchedule' };
const toleratesBatch: Toleration = { key: 'dedicated', value: 'batch', effect: 'NoSchedule' };

/** Parses the options of `--trace synthetic`. `cluster` and `load` are the flags. @throws UserError */
export function parseSyntheticOptions(
  options: Options,
  cluster: readonly Node[] | undefined,
  load: number | undefined,
): SyntheticOptions {
  if (cluster !== undefined && options.has('nodes'))
    throw usageError('--cluster contradicts the --trace option nodes: remove one');
  if (load !== undefined && options.has('load'))
    throw usageError('--load contradicts the --trace option load: remove one');
  if (
    options.has('gpu-jobs') &&
    cluster?.some(({ status }) => gpuCountOf(listedAmounts(status?.allocatable ?? {})) > 0) !== true
  )
    throw usageError('--trace option gpu-jobs needs nodes with GPUs: add --cluster, such as 24x64c512g8gpu');
  const defaults = syntheticDefaults;
  const fraction = (name: string): number | undefined =>
    options.number(name, (share) => share >= 0 && share <= 1, 'a fraction from 0 to 1');
  return {
    nodes: options.integer('nodes', 1, nodesMax) ?? defaults.nodes,
    jobs: options.integer('jobs', 1, jobsMax) ?? (options.has('services') ? 0 : defaults.jobs),
    load: options.positive('load') ?? load ?? defaults.load,
    arrivals: options.choice('arrivals', ['poisson', 'diurnal']) ?? defaults.arrivals,
    runs: options.choice('runs', ['exponential', 'pareto']) ?? defaults.runs,
    gangs: fraction('gangs') ?? defaults.gangs,
    gpuJobs: fraction('gpu-jobs'),
    unfit: options.choice('unfit', ['resample', 'keep']) ?? defaults.unfit,
    cluster,
    hasSteadyRate: load !== undefined,
  };
}

/** Generates a trace from a seed. */
export function syntheticTrace(options: SyntheticOptions, seed: number): Trace {
  const intake = new Intake(new Options('--trace', []));
  const nodes = generateInto(intake, options, seed);
  return { name: 'synthetic', nodes, jobs: intake.selection.finish(seed) };
}

/**
 * Passes generated jobs to the intake, and returns the nodes. There are three node types, some nodes with
 * taints, and small, medium and large pods, some with node selectors. `warn` is called if the trace is too
 * short to offer `load`.
 */
export function generateInto(
  intake: Intake,
  options: SyntheticOptions,
  seed: number,
  warn?: (line: string) => void,
): readonly Node[] {
  const random = new RandomStream(`scheduling workload ${seed}`);
  const nodes = options.cluster ?? Array.from({ length: options.nodes }, (_, i) => generateNode(i, random));
  const templates = new PodTemplates(options.cluster !== undefined);
  // The mean run time depends on all sizes, so they are generated first, and stored compactly.
  const templateIndexes = new Uint16Array(options.jobs);
  const [podCounts, tenantIndexes] = [new Uint8Array(options.jobs), new Uint8Array(options.jobs)];
  const [empty, views] = [new EmptyCluster(nodes), new PodViews()];
  /** Samples the pods of a job, and reports whether they are acceptable. */
  const sample = (i: number, stream: RandomStream): boolean => {
    const wantsGpus = options.gpuJobs !== undefined && stream.chance(options.gpuJobs);
    templateIndexes[i] = wantsGpus ? templates.generateWithGpus(stream) : templates.generate(stream);
    podCounts[i] = stream.chance(options.gangs) ? stream.oneOf(gangSizes) : 1;
    const { shape } = views.of(templates.all[templateIndexes[i]]!.pod);
    return options.unfit === 'keep' || empty.fits(shape, podCounts[i]);
  };
  // A separate stream leaves the sizes of the other jobs unchanged.
  const resampling = new RandomStream(`scheduling workload ${seed} resampled`);
  let requested = 0;
  let misses = 0;
  for (let i = 0; i < options.jobs; i++) {
    let stream = random;
    while (!sample(i, stream) && ++misses < resamplesMax) stream = resampling;
    if (misses < resamplesMax) misses = 0;
    tenantIndexes[i] = random.integer(tenants.length);
    requested += podCounts[i]! * templates.all[templateIndexes[i]!]!.milliCpu;
  }
  const capacity = nodes.reduce(
    (sum, node) => sum + listedAmounts(must(node.status?.allocatable)).milliCpu,
    0,
  );
  const jobsAtOnce = (capacity * options.load) / (requested / options.jobs);
  // By Little's law, this mean run time keeps `jobsAtOnce` jobs in the system.
  const meanRunMillis = jobsAtOnce * interarrivalMillis;
  let submitMillis = 0;
  for (let i = 0; i < options.jobs; i++) {
    const speed = i < jobsAtOnce && options.hasSteadyRate !== true ? fillSpeed : 1;
    submitMillis += random.exponential(
      interarrivalMillis / speed / intensity(options.arrivals, submitMillis),
    );
    const runMillis =
      options.runs === 'exponential'
        ? random.exponential(meanRunMillis)
        : random.pareto(meanRunMillis, paretoMeansMax);
    const name = `job-${String(i).padStart(6, '0')}`;
    const { pod } = templates.all[templateIndexes[i]!]!;
    const job = {
      name,
      tenant: tenants[tenantIndexes[i]!]!,
      submitMillis,
      podCount: podCounts[i]!,
      runMillis,
      usage: options.generateUsage && [options.generateUsage(views.of(pod).shape.requests, runMillis)],
    };
    intake.ledger.countRow();
    intake.add(job, pod, undefined);
  }
  const remedy = 'add jobs, or use --load in place of load=';
  if (options.jobs < jobsAtOnce)
    warn?.(`synthetic: all jobs together request less than load=${options.load}; ${remedy}`);
  else if (options.arrivals === 'diurnal' && submitMillis < dayMillis / 2)
    warn?.(`synthetic: load=${options.load} is the mean of a day, but the trace ends before noon; ${remedy}`);
  return nodes;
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

/** The few hundred distinct pods of a generated trace. */
class PodTemplates {
  readonly all: { readonly pod: Pod; readonly milliCpu: number }[] = [];
  readonly #indexes = new Map<number, number>();
  /** The nodes of `--cluster` lack the labels that the selectors refer to. */
  readonly #omitsSelectors: boolean;

  constructor(omitsSelectors: boolean) {
    this.#omitsSelectors = omitsSelectors;
  }

  /** Like `generate`, for a pod that requests GPUs. */
  generateWithGpus(random: RandomStream): number {
    const { count, milli } = random.weighted(gpuSizes);
    const milliCpu = count * milli * random.oneOf(coresPerGpu);
    const key = -(milliCpu * 10_000 + count * milli);
    if (!this.#indexes.has(key)) {
      const pod = tracePod('job', { milliCpu, memoryMib: 4 * milliCpu, gpu: { count, milli, models: [] } });
      this.#indexes.set(key, this.all.push({ pod, milliCpu }) - 1);
    }
    return this.#indexes.get(key)!;
  }

  /** Samples a pod, and returns its index in `all`. */
  generate(random: RandomStream): number {
    const milliCpu = random.oneOf(random.weighted(podSizes).milliCpu);
    const gibPerCore = random.oneOf(memoryGibPerCore);
    const needsSsd = random.chance(0.1) && !this.#omitsSelectors;
    const sampledZone = random.chance(0.05) ? 1 + random.integer(zones.length) : 0;
    const zone = this.#omitsSelectors ? 0 : sampledZone;
    const isBatch = random.chance(0.15);
    // Each choice other than the CPU is one decimal digit.
    const key = milliCpu * 10_000 + gibPerCore * 1000 + zone * 100 + Number(needsSsd) * 10 + Number(isBatch);
    const known = this.#indexes.get(key);
    if (known !== undefined) return known;
    const requests = { cpu: `${milliCpu}m`, memory: `${(milliCpu * gibPerCore * 1024) / 1000}Mi` };
    const pod: Pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { ...metadata('job', {}), namespace: 'default' },
      spec: {
        containers: [{ name: 'main', image: 'main', resources: { requests } }],
        nodeSelector: {
          ...(needsSsd && { disk: 'ssd' }),
          ...(zone > 0 && { 'topology.kubernetes.io/zone': zones[zone - 1]! }),
        },
        tolerations: isBatch ? [toleratesBatch] : [],
      },
    };
    this.#indexes.set(key, this.all.length);
    return this.all.push({ pod, milliCpu }) - 1;
  }
}

function metadata(name: string, labels: Readonly<Record<string, string>>): Node['metadata'] {
  return { name, labels, uid: name, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' };
}
