import { usageError } from '../../../src/host/options.ts';
import { parseTimeSpan } from './failure-options.ts';
import type { RunPlan } from './run.ts';
import { readSpeedModel } from './speed-model-file.ts';

/** The values of the flags that set how jobs progress. */
export interface ModelOptions {
  readonly preemption?: string | undefined;
  /** A number of seconds, or a duration. */
  readonly preemptionOverhead?: string | number | undefined;
  /** The path of a YAML file or a module. */
  readonly speedModel?: string | undefined;
}

/** Each flag with its help text. */
export const modelFlags = [
  [
    '--preemption <progress>',
    'what a preempted job does: restart from zero, or keep its progress (default: restart, unless the policy chooses keep)',
  ],
  [
    '--preemption-overhead <time>',
    'pause in seconds of a preempted job at its next start, which no policy can shorten (default: 0)',
  ],
  [
    '--speed-model <file>',
    'YAML file or module that makes the speed of jobs depend on their GPU model, nodes, CPU, memory and neighbors',
  ],
] as const;

/** @throws UserError (exit code 2) */
export function parseModelOptions(options: ModelOptions): Pick<RunPlan, 'preemption' | 'speedModel'> {
  const { preemption: progress, preemptionOverhead = 0, speedModel } = options;
  if (progress !== undefined && progress !== 'restart' && progress !== 'keep')
    throw usageError(`invalid --preemption ${JSON.stringify(progress)}: expected restart or keep`);
  const overheadMillis = parseTimeSpan('--preemption-overhead', `${preemptionOverhead}`);
  const preemption: RunPlan['preemption'] = {
    ...(progress !== undefined && { progress }),
    ...(options.preemptionOverhead !== undefined && { overheadMillis }),
  };
  return {
    ...(Object.keys(preemption).length > 0 && { preemption }),
    ...(speedModel !== undefined && { speedModel: readSpeedModel(speedModel) }),
  };
}
