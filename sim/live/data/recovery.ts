/**
 * Decides when the application of a real run has recovered from its faults.
 *
 * Invariant: a recovery starts again whenever the application is unsettled or a container restarts, because the status of
 * a pod may show the effect of a step only later.
 */

import { sum } from '../../../src/base/lists.ts';
import { jobs, pods } from '../../../src/client/resources.ts';
import { isJobFinished } from '../../../src/controllers/workloads/job-outcome.ts';
import type { RecoveryOutcome } from '../../checks/data/data-verdict.ts';
import { isServing, whyUnsettled } from '../../checks/operations/settled.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';

/** The time in which a kubelet reports that a container has exited. No recovery is shorter. */
const statusMillis = 1500;
/** The time limit in a scenario with `settle-timeout: 0s`. */
const settleMillisDefault = 120_000;

export class Recovery {
  readonly #state: ClusterState;
  readonly #settleMillis: number;
  #nowMillis = 0;
  /** When a step, a fault or an unsettled application was last observed. */
  #disturbedMillis = -Infinity;
  #reason = '';
  #deadlineMillis = Infinity;
  #restarts: number | undefined;
  /** An application that has never settled only has to get back to its highest number of serving pods. */
  #servingMax = 0;
  #hasSettled = false;
  /** The UIDs of the Jobs at the first observation. Such a Job may be meant to run all the time. */
  #firstJobs: ReadonlySet<string> | undefined;

  constructor(state: ClusterState, settleMillis: number) {
    this.#state = state;
    this.#settleMillis = settleMillis || settleMillisDefault;
  }

  observe(nowMillis: number, hasFaults: boolean): void {
    this.#nowMillis = nowMillis;
    const reason = this.#whyNotRecovered();
    this.#reason = reason ?? this.#reason;
    // A fault that cannot be cleared must not postpone the final reads without end.
    if (reason !== undefined || (hasFaults && this.#deadlineMillis === Infinity))
      this.#disturbedMillis = nowMillis;
  }

  /** Starts the time limit. `lastStepMillis` is when the last step ended, or -Infinity. */
  faultsCleared(nowMillis: number, lastStepMillis: number): void {
    this.#disturbedMillis = Math.max(this.#disturbedMillis, lastStepMillis);
    this.#deadlineMillis = nowMillis + this.#settleMillis;
    this.observe(nowMillis, false);
  }

  /** Returns undefined until the application has been settled for `forMillis`, or is unsettled after the time limit. */
  outcome(forMillis: number): RecoveryOutcome | undefined {
    const sinceMillis = this.#disturbedMillis;
    if (sinceMillis > this.#deadlineMillis) return { unsettled: this.#reason };
    if (this.#nowMillis < sinceMillis + Math.max(forMillis, statusMillis)) return undefined;
    return sinceMillis === -Infinity ? {} : { recoveryMillis: Math.round(sinceMillis) };
  }

  #whyNotRecovered(): string | undefined {
    const state = this.#state;
    const lasting = state.list(pods).filter(({ spec }) => spec.restartPolicy === 'Always');
    const statuses = lasting.flatMap(({ status }) => status?.containerStatuses ?? []);
    const restarts = sum(statuses.map(({ restartCount }) => restartCount));
    const hasRestarted = restarts > (this.#restarts ?? restarts);
    this.#restarts = restarts;
    const serving = lasting.filter((pod) => isServing(pod, state)).length;
    this.#servingMax = Math.max(this.#servingMax, serving);
    const unsettled = whyUnsettled(state)?.message;
    this.#hasSettled ||= unsettled === undefined;
    if (unsettled !== undefined && (this.#hasSettled || serving < this.#servingMax)) return unsettled;
    const own = state.list(jobs).filter(({ metadata }) => metadata.ownerReferences === undefined);
    const first = (this.#firstJobs ??= new Set(own.map(({ metadata }) => metadata.uid)));
    const running = own.find((job) => !first.has(job.metadata.uid) && !isJobFinished(job));
    if (running !== undefined) return `Job ${running.metadata.name} has not finished`;
    return hasRestarted ? 'a container has restarted' : undefined;
  }
}
