import { isPodActive, isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Job } from '../../../src/api/types/batch.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { jobs, pods } from '../../../src/client/resources.ts';
import { isKind, objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Observation, Violation } from '../../cluster/observations.ts';
import { conditionOf, indexOf, JobPods, listsIndex, trackingFinalizer, type PodOutcome } from './job-pods.ts';
import { controllerUidOf, hasFinalizer, isTerminating } from './objects.ts';
import { checkPodWrite, type PodDecision } from './pod-decision.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

const outcomeConditions = ['SuccessCriteriaMet', 'FailureTarget', 'Complete', 'Failed'];

/**
 * Checks that a Job keeps its parallelism, completions, indexes, backoffLimit and suspension, and that its
 * counts and its outcome match the pods that really finished.
 */
export class JobRules extends WorkloadChecker {
  readonly name = 'job-rules';
  readonly #pods = new JobPods();

  override observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type === 'object-changed') {
      const { object, change, revision } = observation;
      if (isKind(object, jobs) && change === 'DELETED') this.#pods.forget(object);
      const job = isKind(object, pods) ? jobOf(object, state) : undefined;
      if (job !== undefined) this.#pods.update(job.metadata.uid, object as Pod, revision);
    }
    return super.observe(observation, state);
  }

  protected check(write: Write): Problem {
    const { object, previous, isDeletion, isRemoval, request } = write;
    if (!isFrom(request, 'job-controller')) return undefined;
    this.exercised = true;
    if (isKind(object, jobs)) {
      const problem = isRemoval ? undefined : checkStatus(write as Write<Job>, this.#pods.of(object));
      return problem && `reported that ${objectLabel(object)} ${problem}`;
    }
    if (!isKind(object, pods)) return undefined;
    if (previous !== undefined && !isDeletion) return checkRelease(write as Write<Pod>);
    const check = (decision: PodDecision<Job>): Problem =>
      checkCreation(decision, this.#pods.of(decision.owner));
    return checkPodWrite(write as Write<Pod>, jobs, check, checkDeletion);
  }
}

function checkCreation(decision: PodDecision<Job>, outcomes: readonly PodOutcome[]): Problem {
  const { owner: job, pod, siblings, revision } = decision;
  const { suspend, parallelism = 1, completions, backoffLimit = 6, podFailurePolicy } = job.spec;
  if (suspend === true) return 'is suspended';
  const outcome = conditionOf(job, ...outcomeConditions);
  if (outcome !== undefined) return `has the condition ${outcome.type}`;
  const waitsForFailure = job.spec.podReplacementPolicy === 'Failed';
  const running = siblings.filter((one) => (waitsForFailure ? !isPodTerminal(one) : isPodActive(one)));
  if (running.length >= parallelism)
    return `already has ${running.length} pods running, and parallelism ${parallelism}`;
  const finished = outcomes.filter(({ mustCountFrom }) => mustCountFrom <= revision);
  const failed = finished.filter(({ phase }) => phase === 'Failed').length;
  if (failed > backoffLimit && podFailurePolicy === undefined)
    return `has ${failed} failed pods, and backoffLimit ${backoffLimit}`;
  const succeeded = finished.filter(({ phase }) => phase === 'Succeeded');
  if (job.spec.completionMode === 'Indexed') {
    const index = indexOf(pod);
    const other = running.find((one) => indexOf(one) === index);
    if (other !== undefined) return `already runs index ${index} in ${objectLabel(other)}`;
    // Reducing `completions` discards the record of the higher indexes.
    const wasResized = decision.state.history
      .track<Job>(job.metadata.uid)
      ?.some(({ object }) => object.spec.completions !== completions);
    const hasSucceeded = wasResized === false && succeeded.some((one) => one.index === index);
    return hasSucceeded || !isIndexOpen(job, index) ? `does not need to run index ${index}` : undefined;
  }
  if (completions === undefined)
    return succeeded.length === 0 ? undefined : 'has no completions, and a pod has already succeeded';
  if (succeeded.length + running.length < completions) return undefined;
  return `already has ${succeeded.length} succeeded and ${running.length} running pods for ${completions} completions`;
}

function checkDeletion({ owner: job, pod, siblings }: PodDecision<Job>): Problem {
  const { suspend, parallelism = 1, completions = Infinity, completionMode } = job.spec;
  if (!isPodActive(pod)) return 'must keep its finished pods';
  if (suspend === true || conditionOf(job, ...outcomeConditions) !== undefined) return undefined;
  const active = siblings.filter(isPodActive);
  if (active.length > Math.min(parallelism, completions - (job.status?.succeeded ?? 0))) return undefined;
  const index = indexOf(pod);
  const isDuplicate = active.some((other) => other !== pod && indexOf(other) === index);
  if (completionMode === 'Indexed' && (isDuplicate || !isIndexOpen(job, index))) return undefined;
  return `is still running, with only ${active.length} active pods and parallelism ${parallelism}`;
}

/** A finished pod may lose its tracking finalizer only after the Job's status has recorded it. */
function checkRelease({ object: pod, previous, isRemoval, state }: Write<Pod>): Problem {
  const isReleased = isRemoval || !hasFinalizer(pod, trackingFinalizer);
  if (!isReleased || !hasFinalizer(previous!, trackingFinalizer) || !isPodTerminal(pod)) return undefined;
  const job = jobOf(pod, state);
  if (job === undefined || isTerminating(job) || conditionOf(job, 'Complete', 'Failed')) return undefined;
  const { succeeded = [], failed = [] } = job.status?.uncountedTerminatedPods ?? {};
  if ([...succeeded, ...failed].includes(pod.metadata.uid)) return undefined;
  // A pod failure policy may ignore a failure.
  if (job.spec.podFailurePolicy !== undefined && pod.status?.phase === 'Failed') return undefined;
  if (job.spec.completionMode === 'Indexed' && !isIndexOpen(job, indexOf(pod))) return undefined;
  return `removed the tracking finalizer of ${objectLabel(pod)}, which has ${pod.status?.phase?.toLowerCase()}, but ${objectLabel(job)} has not recorded it`;
}

function checkStatus({ object: job, previous }: Write<Job>, outcomes: readonly PodOutcome[]): Problem {
  const { succeeded = 0, failed = 0 } = job.status ?? {};
  const isIndexed = job.spec.completionMode === 'Indexed';
  const successes = outcomes.filter(({ phase }) => phase === 'Succeeded');
  const successCount = isIndexed ? new Set(successes.map(({ index }) => index)).size : successes.length;
  // Once a Job fails, its remaining pods count as failed.
  const hasFailed = conditionOf(job, 'FailureTarget', 'Failed') !== undefined;
  const failureCount = outcomes.filter(({ phase, wasDeleted }) => phase === 'Failed' || wasDeleted).length;
  if (succeeded > successCount)
    return `has ${succeeded} succeeded pods, but only ${successCount} have succeeded`;
  if (failed > (hasFailed ? outcomes.length - succeeded : failureCount))
    return `has ${failed} failed pods, but only ${failureCount} have failed or were deleted`;
  const before = previous?.status ?? {};
  if (failed < (before.failed ?? 0)) return `has ${failed} failed pods, after ${before.failed} before`;
  if (succeeded < (before.succeeded ?? 0) && !isIndexed)
    return `has ${succeeded} succeeded pods, after ${before.succeeded} before`;
  const outcome = conditionOf(job, ...outcomeConditions);
  const earlier = conditionOf(previous!, ...outcomeConditions);
  if (earlier !== undefined) {
    const hasSucceeded = conditionOf(job, 'SuccessCriteriaMet', 'Complete') !== undefined;
    const isKept = conditionOf(job, earlier.type) !== undefined && hasSucceeded !== hasFailed;
    return isKept ? undefined : `has another outcome, after the condition ${earlier.type}`;
  }
  return outcome && checkOutcome(job, hasFailed ? outcome.reason : 'Complete', successCount, failureCount);
}

function checkOutcome(
  { spec }: Job,
  reason: string | undefined,
  successes: number,
  failures: number,
): Problem {
  const { completions = 1, backoffLimit = 6, successPolicy, template } = spec;
  if (reason === 'Complete' && successPolicy === undefined && successes < completions)
    return `is complete, but only ${successes} of its ${completions} completions have succeeded`;
  // With OnFailure, container restarts also count.
  if (
    reason === 'BackoffLimitExceeded' &&
    template.spec.restartPolicy === 'Never' &&
    failures <= backoffLimit
  )
    return `has exceeded its backoffLimit of ${backoffLimit}, but only ${failures} pods have failed`;
  return undefined;
}

function isIndexOpen({ spec, status }: Job, index: number): boolean {
  const isFinished = listsIndex(status?.completedIndexes, index) || listsIndex(status?.failedIndexes, index);
  return index < (spec.completions ?? 0) && !isFinished;
}

function jobOf(pod: Pod, state: ClusterState): Job | undefined {
  const owner = state.byUid(controllerUidOf(pod) ?? '');
  return owner !== undefined && isKind(owner, jobs) ? owner : undefined;
}
