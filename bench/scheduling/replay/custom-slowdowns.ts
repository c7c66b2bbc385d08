/**
 * A speed model that is code, for effects that depend on all placements, such as contention on links. It is
 * evaluated again for each run, and called after each instant at which a job has started or stopped. No
 * policy can read it.
 *
 * Invariant: `slowdownOf` has a factor only for the jobs that ran at the last `takeAffected`, so call that
 * first.
 */

import { UserError } from '../../../src/base/user-error.ts';
import { nodePolicyHost } from '../../../src/host/policies/load-policy.ts';
import { describe } from '../../../src/scheduler/jobs/checked-policy.ts';
import type { ModuleGraph } from '../../../src/scheduler/loading/bundle.ts';
import { describeThrown, ModuleEvaluator } from '../../../src/scheduler/loading/modules.ts';
import type { RunningJob } from '../placement/placement-types.ts';
import type { PlacedJob } from './interference.ts';
import { factorMax } from './speed-model-file.ts';

export class CustomSlowdowns<J extends PlacedJob> {
  readonly #evaluator: ModuleEvaluator;
  readonly #path: string;
  readonly #running = new Map<J, RunningJob>();
  #compute: unknown;
  #factors = new Map<J, number>();
  #hasChanged = false;

  constructor(module: ModuleGraph) {
    this.#path = module.path;
    this.#evaluator = new ModuleEvaluator(module, nodePolicyHost.requireBuiltIn);
  }

  /** Counts the job as running (1) or stopped (-1). */
  count(job: J, sign: 1 | -1): void {
    if (job.allocations === undefined) return;
    this.#hasChanged = true;
    if (sign === -1) this.#running.delete(job);
    else this.#running.set(job, describeJob(job));
  }

  /** Returns the running jobs whose slowdown may have changed. @throws UserError */
  takeAffected(): readonly J[] {
    if (!this.#hasChanged) return [];
    this.#hasChanged = false;
    const jobs = [...this.#running.keys()];
    try {
      const compute = (this.#compute ??= this.#evaluator.evaluate()['slowdowns']);
      if (typeof compute !== 'function') throw new Error('expected `export function slowdowns(jobs)`');
      const factors: unknown = compute(Object.freeze([...this.#running.values()]));
      if (!Array.isArray(factors) || factors.length !== jobs.length)
        throw new Error(`it returned ${describe(factors)}: expected an array with one factor for each job`);
      this.#factors = new Map(jobs.map((job, i) => [job, checkFactor(job.name, factors[i])]));
    } catch (error) {
      throw new UserError(`speed model ${this.#path} failed: ${describeThrown(error)}`);
    }
    return jobs;
  }

  slowdownOf(job: J): number {
    return this.#factors.get(job)!;
  }
}

function describeJob({ name, pod, labels, progress, allocations = [] }: PlacedJob): RunningJob {
  const pods = allocations.flatMap(({ node, podCount, devices }) =>
    Array.from({ length: podCount }, (_, i) => ({
      node: { name: node.name, labels: node.labels },
      devices: devices.slice((i * devices.length) / podCount, ((i + 1) * devices.length) / podCount),
    })),
  );
  return { name, labels: { ...pod.shape.labels, ...labels }, startMillis: progress.startMillis!, pods };
}

function checkFactor(job: string, factor: unknown): number {
  if (typeof factor === 'number' && factor >= 1 / factorMax && factor <= factorMax) return factor;
  throw new Error(
    `it returned ${describe(factor)} for job ${job}: expected ${1 / factorMax} to ${factorMax}`,
  );
}
