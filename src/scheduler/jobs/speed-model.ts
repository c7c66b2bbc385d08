import type { ModuleGraph } from '../loading/bundle.ts';
import type { NodeView } from '../state/node-view.ts';
import { givesRequests, type Allocation, type JobSpec } from './job.ts';
import type { GivenAmounts } from './queue-policy.ts';

export const rackLabel = 'drydock.dev/rack';

type Labels = Readonly<Record<string, string>>;

/** Speeds by the given amount, as a multiple of the request. It is sorted, and includes [1, 1]. */
export type SpeedCurve = readonly (readonly [multiple: number, speed: number])[];

/** How fast jobs run, relative to their run time in the trace. Every factor defaults to 1. */
export interface SpeedFactors {
  /** The speed on each GPU model. At 2, a job takes half its run time. */
  readonly gpuSpeed?: Readonly<Record<string, number>>;
  /** The factor on the run time of a job that spans several nodes of one rack. */
  readonly nodeSlowdown?: number;
  /** The factor on the run time of a job that spans several racks. Defaults to `nodeSlowdown`. */
  readonly rackSlowdown?: number;
  readonly cpuSpeed?: SpeedCurve;
  readonly memorySpeed?: SpeedCurve;
  /** The factors on the run time while another job with these labels shares a node or a GPU. The largest applies. */
  readonly neighbors?: readonly { readonly labels?: Labels; readonly node?: number; readonly gpu?: number }[];
}

/** Makes a job's run time depend on its nodes. */
export interface SpeedModel extends SpeedFactors {
  /** A user's file that computes the slowdowns of all running jobs. */
  readonly module?: ModuleGraph;
  /** Factors for the jobs that have all the given labels. The first entry that matches applies. */
  readonly jobs?: readonly (SpeedFactors & { readonly labels: Labels })[];
}

/** All pods of a job on one node, and the facts about that node that affect their speed. */
export interface NodePart {
  readonly podCount: number;
  readonly gpuModel: string;
  readonly rack?: string | undefined;
  readonly requests?: GivenAmounts | undefined;
}

type SpeedFacts = Pick<JobSpec, 'pod' | 'pods' | 'labels' | 'elastic' | 'statedUse'>;

export function partOn({ gpus, labels }: NodeView, podCount: number, requests?: GivenAmounts): NodePart {
  return { podCount, gpuModel: gpus.model, rack: labels[rackLabel], requests };
}

/** Starts a run of the job at the speed that it has on these nodes. With `job.pods`, each pod has one allocation. */
export function startRun(
  model: SpeedModel | undefined,
  job: SpeedFacts & Pick<JobSpec, 'progress'>,
  allocations: readonly Pick<Allocation, 'node' | 'podCount' | 'requests'>[],
  nowMillis: number,
): void {
  if (model === undefined && job.elastic === undefined && !givesRequests(allocations))
    return job.progress.start(nowMillis);
  const hasGpus = usesGpus(job);
  const parts = new Map<string, NodePart>();
  let total = 0;
  for (const [i, { node, podCount, requests }] of allocations.entries()) {
    total += podCount;
    // The node of a launcher does not affect the speed of its workers.
    if (hasGpus && (job.pods?.[i] ?? job.pod).shape.gpu === undefined) continue;
    parts.set(node.name, partOn(node, podCount + (parts.get(node.name)?.podCount ?? 0), requests));
  }
  job.progress.start(nowMillis, speedOn(model, job, [...parts.values()], job.progress.batchSize), total);
}

/** Returns the speed of a job on these nodes. The slowest node sets the pace, because the pods synchronize. */
export function speedOn(
  model: SpeedModel | undefined,
  job: SpeedFacts,
  parts: readonly NodePart[],
  batchSize?: number,
): number {
  const own = model?.jobs?.find(({ labels }) => hasLabels(job, labels));
  const podsPerNode = parts.map(({ podCount }) => podCount);
  let speed = Infinity;
  const hasGpus = usesGpus(job);
  const speedBy = (
    name: 'milliCpu' | 'memoryBytes',
    { requests }: NodePart,
    curve: SpeedCurve | undefined,
  ): number =>
    curve === undefined && job.statedUse?.includes(name) === true
      ? 1
      : speedWith(requests?.[name], job.pod.shape.requests[name], curve);
  const profiled = new Map<string, number>();
  for (const part of parts) {
    const gpuModel = hasGpus ? part.gpuModel : '';
    if (!profiled.has(gpuModel)) profiled.set(gpuModel, profiledSpeed(job, gpuModel, podsPerNode, batchSize));
    const factor =
      (gpuSpeedOf(own, gpuModel) ?? gpuSpeedOf(model, gpuModel) ?? 1) *
      // Where the model states what sharing a GPU costs, the share only reserves room.
      ((own?.neighbors ?? model?.neighbors ?? model?.module) === undefined
        ? speedWith(part.requests?.gpuMilli, job.pod.shape.gpu?.milli ?? 0)
        : 1) *
      speedBy('milliCpu', part, own?.cpuSpeed ?? model?.cpuSpeed) *
      speedBy('memoryBytes', part, own?.memorySpeed ?? model?.memorySpeed);
    speed = Math.min(speed, factor * profiled.get(gpuModel)!);
  }
  const nodeSlowdown = own?.nodeSlowdown ?? model?.nodeSlowdown ?? 1;
  if (parts.some(({ rack }) => rack !== parts[0]!.rack))
    return speed / (own?.rackSlowdown ?? model?.rackSlowdown ?? nodeSlowdown);
  return parts.length > 1 ? speed / nodeSlowdown : speed;
}

export function hasLabels({ pod, labels }: SpeedFacts, wanted: Labels = {}): boolean {
  return Object.entries(wanted).every(([key, value]) => (labels?.[key] ?? pod.shape.labels[key]) === value);
}

/** Reports whether the model or any of its entries sets the factor. */
export function hasFactor(model: SpeedModel | undefined, name: keyof SpeedFactors): boolean {
  return [model, ...(model?.jobs ?? [])].some((factors) => factors?.[name] !== undefined);
}

/** Interpolates linearly from the origin, and stays level after the last point. */
function speedWith(given: number | undefined, requested: number, curve?: SpeedCurve): number {
  if (given === undefined || requested === 0) return 1;
  const multiple = given / requested;
  let [x0, y0] = [0, 0];
  for (const [x, y] of curve ?? [[1, 1]]) {
    if (multiple < x) return y0 + ((y - y0) * (multiple - x0)) / (x - x0);
    [x0, y0] = [x, y];
  }
  return y0;
}

function profiledSpeed(
  { elastic }: SpeedFacts,
  gpuModel: string,
  podsPerNode: readonly number[],
  batchSize?: number,
): number {
  if (elastic === undefined) return 1;
  const { throughput, podCountRequested, batches } = elastic;
  if (batches !== undefined) return batches.speed(batchSize ?? batches.requested, podsPerNode);
  if (throughput === undefined) return podsPerNode.reduce((sum, count) => sum + count) / podCountRequested;
  return throughput.on(gpuModel, podsPerNode) / throughput.reference(podCountRequested);
}

function usesGpus({ pod, pods = [pod] }: SpeedFacts): boolean {
  return pods.some(({ shape }) => shape.gpu !== undefined);
}

function gpuSpeedOf({ gpuSpeed = {} }: SpeedFactors = {}, gpuModel: string): number | undefined {
  return Object.hasOwn(gpuSpeed, gpuModel) ? gpuSpeed[gpuModel] : undefined;
}
