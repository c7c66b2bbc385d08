import type { JobInfo, Pass } from '../queue-policy.ts';
import { SizeTotal } from './sizes.ts';

export interface Tenant {
  readonly name: string;
  /** The sum of the sizes of `running`. */
  readonly usage: SizeTotal;
  readonly running: Set<JobInfo>;
  /** The number of pending and running jobs. */
  jobCount: number;
}

/** The tenants that have pending or running jobs, and what they use. */
export class Tenants {
  readonly byName = new Map<string, Tenant>();

  /** Applies the submissions, ends and requeues of a pass. Returns the jobs that have begun to wait. */
  update({ submitted, ended, requeued }: Pass): readonly JobInfo[] {
    for (const job of [...ended, ...requeued]) this.stopped(job);
    for (const job of ended) if (--this.of(job).jobCount === 0) this.byName.delete(job.tenant);
    for (const job of submitted) {
      const { tenant: name } = job;
      if (!this.byName.has(name))
        this.byName.set(name, { name, usage: new SizeTotal(), running: new Set(), jobCount: 0 });
      this.of(job).jobCount++;
      if (job.state === 'running') this.started(job);
    }
    return [...requeued, ...submitted].filter(({ state }) => state === 'pending');
  }

  of(job: JobInfo): Tenant {
    return this.byName.get(job.tenant)!;
  }

  started(job: JobInfo): void {
    const { usage, running } = this.of(job);
    running.add(job);
    usage.add(job.size, 1);
  }

  /** Does nothing if the job is not counted as running. */
  stopped(job: JobInfo): void {
    const { usage, running } = this.of(job);
    if (running.delete(job)) usage.add(job.size, -1);
  }
}
