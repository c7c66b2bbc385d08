import type { JobSpec } from '../../../src/scheduler/jobs/job.ts';
import { hasLabels, type SpeedModel } from '../../../src/scheduler/jobs/speed-model.ts';
import type { Placed } from './replay-scheduler.ts';

export type PlacedJob = JobSpec & { readonly allocations: readonly Placed[] | undefined };

/** Applies the `neighbors` of a speed model. */
export class Interference<J extends PlacedJob> {
  readonly #model: SpeedModel;
  readonly #byNode = new Map<string, Map<Placed, J>>();
  readonly #affected = new Set<J>();

  constructor(model: SpeedModel) {
    this.#model = model;
  }

  /** Counts the job on the nodes of its allocations (1), or as gone from them (-1). */
  count(job: J, sign: 1 | -1): void {
    for (const placed of job.allocations ?? []) {
      const jobs = this.#byNode.get(placed.node.name) ?? new Map<Placed, J>();
      if (sign === 1) this.#byNode.set(placed.node.name, jobs.set(placed, job));
      else jobs.delete(placed);
      for (const each of jobs.values()) this.#affected.add(each);
    }
  }

  /** Returns the running jobs whose slowdown may have changed. */
  takeAffected(): readonly J[] {
    const jobs = [...this.#affected].filter(({ allocations }) => allocations !== undefined);
    this.#affected.clear();
    return jobs;
  }

  slowdownOf(job: J): number {
    const own = this.#model.jobs?.find(({ labels }) => hasLabels(job, labels));
    const entries = own?.neighbors ?? this.#model.neighbors;
    let slowdown = 0;
    for (const mine of job.allocations!) {
      for (const [{ devices }, other] of this.#byNode.get(mine.node.name)!) {
        if (other === job) continue;
        const { node = 1, gpu = node } = entries?.find(({ labels }) => hasLabels(other, labels)) ?? {};
        slowdown = Math.max(slowdown, devices.some((device) => mine.devices.includes(device)) ? gpu : node);
      }
    }
    return slowdown || 1;
  }
}
