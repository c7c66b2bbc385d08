import type { JobSpec } from '../../../src/scheduler/jobs/job.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import { rackLabel } from '../traces/cluster.ts';

/** How fast jobs run, relative to their run time in the trace. Every factor defaults to 1. */
export interface SpeedFactors {
  /** The speed on each GPU model. At 2, a job takes half its run time. */
  readonly gpuSpeed?: Readonly<Record<string, number>>;
  /** The factor on the run time of a job that spans several nodes of one rack. */
  readonly nodeSlowdown?: number;
  /** The factor on the run time of a job that spans several racks. Defaults to `nodeSlowdown`. */
  readonly rackSlowdown?: number;
}

/** Makes a job's run time depend on its nodes. */
export interface SpeedModel extends SpeedFactors {
  /** Factors for the jobs that have all the given labels. The first entry that matches applies. */
  readonly jobs?: readonly (SpeedFactors & { readonly labels: Readonly<Record<string, string>> })[];
}

/** Returns the speed of a job on these nodes. The slowest GPU sets the pace, because the pods synchronize. */
export function speedOn(
  model: SpeedModel,
  { pod: { shape }, labels }: Pick<JobSpec, 'pod' | 'labels'>,
  allocations: readonly { readonly node: NodeView }[],
): number {
  const own = model.jobs?.find((entry) =>
    Object.entries(entry.labels).every(([key, value]) => (labels?.[key] ?? shape.labels[key]) === value),
  );
  const first = allocations[0]!.node;
  let gpuSpeed = shape.gpu === undefined ? 1 : Infinity;
  let spansNodes = false;
  let spansRacks = false;
  for (const { node } of allocations) {
    spansNodes ||= node.name !== first.name;
    spansRacks ||= node.labels[rackLabel] !== first.labels[rackLabel];
    if (shape.gpu !== undefined)
      gpuSpeed = Math.min(gpuSpeed, gpuSpeedOf(own, node) ?? gpuSpeedOf(model, node) ?? 1);
  }
  const nodeSlowdown = own?.nodeSlowdown ?? model.nodeSlowdown ?? 1;
  if (spansRacks) return gpuSpeed / (own?.rackSlowdown ?? model.rackSlowdown ?? nodeSlowdown);
  return spansNodes ? gpuSpeed / nodeSlowdown : gpuSpeed;
}

function gpuSpeedOf({ gpuSpeed = {} }: SpeedFactors = {}, { gpus }: NodeView): number | undefined {
  return Object.hasOwn(gpuSpeed, gpus.model) ? gpuSpeed[gpus.model] : undefined;
}
