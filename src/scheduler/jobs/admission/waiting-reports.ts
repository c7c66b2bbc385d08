import type { Action } from '../../core.ts';
import type { JobScheduler } from '../job-scheduler.ts';
import type { PodJob } from './pod-groups.ts';

/** Reports to each held pod why it waits, once for each reason. */
export class WaitingReports {
  readonly #scheduler: JobScheduler;
  readonly #policyName: string;
  readonly #unreported = new Set<PodJob>();

  constructor(scheduler: JobScheduler, policyName: string) {
    this.#scheduler = scheduler;
    this.#policyName = policyName;
  }

  /** Records that the reason for which the job waits may have changed. */
  add(job: PodJob): void {
    this.#unreported.add(job);
  }

  /** Returns the messages for one job only, so that the driver can bound its requests. */
  takeNext(): readonly Action[] {
    for (const job of this.#unreported) {
      this.#unreported.delete(job);
      if (job.slots !== undefined) continue;
      const message = this.#reasonOf(job);
      const members = [...job.members].filter(
        ({ stage, reported }) => stage === 'held' && reported !== message,
      );
      for (const member of members) member.reported = message;
      if (members.length > 0)
        return members.map(({ view }) => ({ type: 'reject', pod: view, message, nominatedNode: undefined }));
    }
    return [];
  }

  #reasonOf({ name, spec, members, podCount }: PodJob): string {
    if (spec === undefined || members.size < podCount)
      return `job ${name} waits until it has ${podCount} pods`;
    if (!this.#scheduler.isParked(spec))
      return `job ${name} waits in the queue of policy ${this.#policyName}`;
    return `job ${name} would not fit even if no other job ran: ${this.#scheduler.whyUnfit(spec)}`;
  }
}
