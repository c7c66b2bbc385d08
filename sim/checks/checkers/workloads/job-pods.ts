import { isPodActive, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Deployment, ReplicaSet } from '../../../../src/api/types/apps.ts';
import type { Job } from '../../../../src/api/types/batch.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { containersOf, failureActionOf, type FailureAction } from './job-policies.ts';
import { hasFinalizer, isTerminating, sumOf } from './objects.ts';

/** Keeps a Job's pod until the controller has counted it. */
export const trackingFinalizer = 'batch.kubernetes.io/job-tracking';

export const outcomeConditions = ['SuccessCriteriaMet', 'FailureTarget', 'Complete', 'Failed'];

/** What became of one pod of a Job. */
export interface PodOutcome {
  readonly uid: string;
  /** The completion index, or NaN. */
  readonly index: number;
  phase: 'Succeeded' | 'Failed' | undefined;
  /** Whether it was deleted before it finished. The controller may count it as failed, or not at all. */
  wasDeleted: boolean;
  /** Whether it lost its tracking finalizer while it was active, so that it is never counted. */
  isUntracked: boolean;
  /** The revision at which it finished, if the controller must count it. */
  mustCountFrom: number;
  /** What `podFailurePolicy` prescribes for each version of the failed pod. Its status can still change. */
  readonly actions: Set<FailureAction>;
  /** The highest total of its containers' restart counts. */
  restarts: number;
}

/** The outcomes of the pods of all existing Jobs, including pods that no longer exist. */
export class JobPods {
  readonly #byJob = new Map<string, Map<string, PodOutcome>>();

  of({ metadata }: Job): readonly PodOutcome[] {
    return [...(this.#byJob.get(metadata.uid)?.values() ?? [])];
  }

  forget({ metadata }: Job): void {
    this.#byJob.delete(metadata.uid);
  }

  /** Records that the controller need not count a finished pod. */
  exempt(job: Job, pod: Pod): void {
    const outcome = this.#byJob.get(job.metadata.uid)?.get(pod.metadata.uid);
    if (outcome !== undefined) outcome.mustCountFrom = Infinity;
  }

  update(job: Job, pod: Pod, revision: number): void {
    const outcomes = this.#byJob.getOrInsertComputed(job.metadata.uid, () => new Map<string, PodOutcome>());
    const outcome = outcomes.getOrInsertComputed(pod.metadata.uid, () => ({
      uid: pod.metadata.uid,
      index: indexOf(pod),
      phase: undefined,
      wasDeleted: false,
      isUntracked: false,
      mustCountFrom: Infinity,
      actions: new Set(),
      restarts: 0,
    }));
    outcome.restarts = Math.max(
      outcome.restarts,
      sumOf(containersOf(pod), (one) => one.restartCount),
    );
    if (pod.status?.phase === 'Failed') outcome.actions.add(failureActionOf(job, pod));
    if (outcome.phase !== undefined) return;
    outcome.isUntracked ||= isPodActive(pod) && !hasFinalizer(pod, trackingFinalizer);
    outcome.wasDeleted ||= isTerminating(pod);
    if (!isPodTerminal(pod)) return;
    outcome.phase = pod.status?.phase === 'Succeeded' ? 'Succeeded' : 'Failed';
    if (!outcome.wasDeleted && hasFinalizer(pod, trackingFinalizer)) outcome.mustCountFrom = revision;
  }
}

export function indexOf({ metadata }: Pod): number {
  return Number(metadata.annotations?.['batch.kubernetes.io/job-completion-index']);
}

/** Returns the first of these conditions that is true. */
export function conditionOf({ status }: Job | Deployment | ReplicaSet, ...types: readonly string[]) {
  return status?.conditions?.find(({ type, status: is }) => is === 'True' && types.includes(type));
}
