import { formatTime, parseTime } from '../../../../src/api/formats/time.ts';
import { isPodActive, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Job } from '../../../../src/api/types/batch.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { jobs, pods } from '../../../../src/client/resources.ts';
import { isKind, objectLabel, tracksOfKind, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Observation, Violation } from '../../../cluster/observations.ts';
import { selects } from '../cluster/scheduling-rules.ts';
import {
  conditionOf,
  indexOf,
  JobPods,
  outcomeConditions,
  trackingFinalizer,
  type PodOutcome,
} from './job-pods.ts';
import {
  backoffMillis,
  containersOf,
  deadlineOf,
  failureActionOf,
  indexFailureOf,
  isManaged,
  listsIndex,
  meetsSuccessPolicy,
} from './job-policies.ts';
import { checkStatus, mayEndEarly } from './job-status.ts';
import { controllerUidOf, hasFinalizer, isTerminating, selectorOf } from './objects.ts';
import { checkDeletionOrder, checkPodWrite, type PodDecision } from './pod-decision.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

export class JobRules extends WorkloadChecker {
  readonly name = 'job-rules';
  readonly #pods = new JobPods();

  override observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type === 'object-changed') {
      const { object, previous, change, revision } = observation;
      if (isKind(object, jobs) && change === 'DELETED') this.#pods.forget(object);
      const job = isKind(object, pods) ? jobOf(object, state) : undefined;
      if (job !== undefined) this.#pods.update(job, object as Pod, revision);
      // A Job cannot count a pod that a user takes away from it.
      const former = previous && isKind(previous, pods) ? jobOf(previous, state) : undefined;
      if (former && (former !== job || !selects(selectorOf(former), object.metadata.labels)))
        this.#pods.exempt(former, object as Pod);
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
    if (previous !== undefined && !isDeletion) return this.#checkRelease(write as Write<Pod>);
    return this.#checkDecision(write as Write<Pod>);
  }

  /**
   * Kubernetes releases the unfinished pods that a Job no longer needs with an unconditional patch. A pod that
   * finishes before the patch arrives is never counted. The built-in controller's patch has a precondition.
   */
  #checkRelease(write: Write<Pod>): Problem {
    const { object: pod, request, view, state } = write;
    if (controllerUidOf(pod) !== controllerUidOf(write.previous!)) return undefined;
    const problem = checkRecorded(write) ?? checkReplaced(write);
    if (problem === undefined || request.guest === undefined) return problem;
    if (view.versions(pods, pod.metadata.uid).every(isPodTerminal)) return problem;
    const job = jobOf(pod, state)!;
    const isUnneeded =
      conditionOf(job, ...outcomeConditions) !== undefined ||
      this.#checkDecision({ ...write, isDeletion: true }) === undefined;
    if (!state.exemptions.grant('exempt-released-job-pod', pod.metadata.uid, isUnneeded)) return problem;
    this.#pods.exempt(job, pod);
    return undefined;
  }

  #checkDecision(write: Write<Pod>): Problem {
    return checkPodWrite(
      write,
      jobs,
      (decision) => checkCreation(decision, this.#pods.of(decision.owner)),
      (decision) => checkDeletion(decision, this.#pods.of(decision.owner)),
    );
  }
}

function checkCreation(decision: PodDecision<Job>, outcomes: readonly PodOutcome[]): Problem {
  const { owner: job, pod, siblings, revision } = decision;
  const { suspend, parallelism = 1, completions } = job.spec;
  if (!isManaged(job)) return 'is managed by another controller';
  if (suspend === true) return 'is suspended';
  const outcome = conditionOf(job, ...outcomeConditions);
  if (outcome !== undefined) return `has the condition ${outcome.type}`;
  const waitsForFailure = job.spec.podReplacementPolicy === 'Failed';
  const running = siblings.filter((one) => (waitsForFailure ? !isPodTerminal(one) : isPodActive(one)));
  if (running.length >= parallelism)
    return `already has ${running.length} pods running, and parallelism ${parallelism}`;
  const finished = outcomes.filter(({ mustCountFrom }) => mustCountFrom <= revision);
  const failure = dueFailureOf(decision, finished);
  if (failure !== undefined) return failure;
  const succeeded = finished.filter(({ phase }) => phase === 'Succeeded');
  if (job.spec.completionMode === 'Indexed') {
    const index = indexOf(pod);
    const other = running.find((one) => indexOf(one) === index);
    if (other !== undefined) return `already runs index ${index} in ${objectLabel(other)}`;
    // Reducing `completions` discards the record of the higher indexes.
    const wasResized = decision.state.history
      .track<Job>(job.metadata.uid)
      ?.some(({ object }) => object.spec.completions !== completions);
    const indexes = wasResized === false ? succeeded.map((one) => one.index) : [];
    if (meetsSuccessPolicy(job, indexes)) return 'has met its successPolicy';
    if (indexes.includes(index) || !isIndexOpen(job, index)) return `does not need to run index ${index}`;
    return checkRetry(decision);
  }
  if (completions === undefined)
    return succeeded.length === 0 ? undefined : 'has no completions, and a pod has already succeeded';
  if (succeeded.length + running.length < completions) return undefined;
  return `already has ${succeeded.length} succeeded and ${running.length} running pods for ${completions} completions`;
}

/** Returns why the Job must fail instead of creating a pod, if it must. */
function dueFailureOf({ owner: job, view }: PodDecision<Job>, finished: readonly PodOutcome[]): Problem {
  const { backoffLimit = 6, activeDeadlineSeconds } = job.spec;
  const failed = finished.filter(({ phase, actions }) => phase === 'Failed' && !actions.has('Ignore'));
  if (failed.length > backoffLimit)
    return `has ${failed.length} failed pods, and backoffLimit ${backoffLimit}`;
  if (failed.some(({ actions }) => actions.has('FailJob') && actions.size === 1))
    return 'has a failed pod that matches a FailJob rule';
  if (!view.mayBeBefore(deadlineOf(job)))
    return `has exceeded activeDeadlineSeconds ${activeDeadlineSeconds}`;
  return indexFailureOf(job) && `must fail because of its failed indexes ${job.status?.failedIndexes}`;
}

/**
 * With `backoffLimitPerIndex`, each pod carries the failure count of its index on to its replacement. The count
 * can be lower than the number of failed pods, because it is lost with a pod that the controller deletes.
 */
function checkRetry({ owner: job, pod, siblings }: PodDecision<Job>): Problem {
  const { backoffLimitPerIndex: limit } = job.spec;
  if (limit === undefined) return undefined;
  const index = indexOf(pod);
  const failed = siblings.filter(
    (one) => indexOf(one) === index && one.status?.phase === 'Failed' && hasFinalizer(one, trackingFinalizer),
  );
  const counts = failed.map((one) => failureCountOf(one) + (failureActionOf(job, one) === 'Ignore' ? 0 : 1));
  if (failed.some((one) => failureActionOf(job, one) === 'FailIndex'))
    return `has a failed pod of index ${index} that matches a FailIndex rule`;
  const most = Math.max(failureCountOf(pod), ...counts);
  if (most > limit) return `has ${most} failures of index ${index}, and backoffLimitPerIndex ${limit}`;
  if (counts.length === 0 || counts.some((count) => count <= failureCountOf(pod))) return undefined;
  return `has ${most} failures of index ${index}, and the new pod records ${failureCountOf(pod)}`;
}

export function checkBackoff({
  owner: job,
  pod,
  siblings,
  view,
  state: { history },
}: PodDecision<Job>): Problem {
  const endOf = (one: Pod): number =>
    Math.max(
      ...containersOf(one).map(({ state }) => parseTime(state?.terminated?.finishedAt ?? '') ?? -Infinity),
    );
  const isPerIndex = job.spec.backoffLimitPerIndex !== undefined;
  const finished = siblings.filter(
    (one) =>
      isPodTerminal(one) &&
      (!isPerIndex || (indexOf(one) === indexOf(pod) && hasFinalizer(one, trackingFinalizer))),
  );
  // A success resets the backoff even if its pod is gone.
  const removed = [...history.ownedBy(job.metadata.uid)]
    .map((track) => track.at(-1)!)
    .flatMap(({ object, isRemoval }) => (isRemoval && !isPerIndex && isKind(object, pods) ? object : []));
  const successMillis = Math.max(
    ...[...finished, ...removed].filter(({ status }) => status?.phase === 'Succeeded').map(endOf),
  );
  const ends = finished.map(endOf).filter((millis) => millis > successMillis);
  const dueMillis = isPerIndex
    ? Math.min(...ends) + backoffMillis(failureCountOf(pod))
    : Math.max(...ends) + backoffMillis(ends.length);
  return ends.length === 0 || view.mayBeAfter(dueMillis) || view.mayDistrust(Math.max(...ends))
    ? undefined
    : `must back off until ${formatTime(dueMillis)}`;
}

function failureCountOf({ metadata }: Pod): number {
  return Number(metadata.annotations?.['batch.kubernetes.io/job-index-failure-count']) || 0;
}

function checkDeletion(
  { owner: job, pod, siblings, view }: PodDecision<Job>,
  outcomes: readonly PodOutcome[],
): Problem {
  const { suspend, parallelism = 1, completions = Infinity, completionMode } = job.spec;
  if (!isPodActive(pod)) return 'must keep its finished pods';
  if (suspend === true || conditionOf(job, ...outcomeConditions) !== undefined) return undefined;
  const active = siblings.filter(isPodActive);
  // A pod that was active at the decision cannot justify it with what became of it later.
  const activeUids = new Set(active.map(({ metadata }) => metadata.uid));
  const known = outcomes.map((one): PodOutcome =>
    activeUids.has(one.uid) ? { ...one, phase: undefined, wasDeleted: false, actions: new Set() } : one,
  );
  // Kubernetes deletes the remaining pods before it writes the outcome.
  const tracked = known.filter(({ isUntracked }) => !isUntracked);
  if (mayEndEarly(job, view, tracked)) return undefined;
  // The controller also counts the successes that the Job's status does not show yet.
  const succeeded = outcomes.filter(
    ({ uid, phase }) => phase === 'Succeeded' && uid !== pod.metadata.uid,
  ).length;
  const index = indexOf(pod);
  const isDuplicate = active.some((other) => other !== pod && indexOf(other) === index);
  if (completionMode === 'Indexed' && (isDuplicate || !isIndexOpen(job, index))) return undefined;
  const kept = Math.min(parallelism, completions - succeeded);
  if (active.length > kept)
    return completionMode === 'Indexed' ? undefined : checkDeletionOrder(pod, active, kept, false);
  return `is still running, with only ${active.length} active pods and parallelism ${parallelism}`;
}

/** A finished pod may lose its tracking finalizer only after the Job's status has recorded it. */
function checkRecorded({ object: pod, previous, isRemoval, state }: Write<Pod>): Problem {
  const isReleased = isRemoval || !hasFinalizer(pod, trackingFinalizer);
  if (!isReleased || !hasFinalizer(previous!, trackingFinalizer) || !isPodTerminal(pod)) return undefined;
  const job = jobOf(pod, state);
  if (job === undefined || isTerminating(job) || conditionOf(job, 'Complete', 'Failed')) return undefined;
  const { succeeded = [], failed = [] } = job.status?.uncountedTerminatedPods ?? {};
  if ([...succeeded, ...failed].includes(pod.metadata.uid)) return undefined;
  if (pod.status?.phase === 'Failed' && failureActionOf(job, pod) === 'Ignore') return undefined;
  if (job.spec.completionMode === 'Indexed' && !isIndexOpen(job, indexOf(pod))) return undefined;
  return `removed the tracking finalizer of ${objectLabel(pod)}, which has ${pod.status?.phase?.toLowerCase()}, but ${objectLabel(job)} has not recorded it`;
}

/** With `backoffLimitPerIndex`, the last failed pod of an open index holds its failure count. */
function checkReplaced({ object: pod, previous, view, state }: Write<Pod>): Problem {
  const job = jobOf(pod, state);
  if (
    job?.spec.backoffLimitPerIndex === undefined ||
    pod.status?.phase !== 'Failed' ||
    hasFinalizer(pod, trackingFinalizer) ||
    !hasFinalizer(previous!, trackingFinalizer)
  )
    return undefined;
  const isOpen = (one: Job) =>
    isIndexOpen(one, indexOf(pod)) && !isTerminating(one) && !conditionOf(one, ...outcomeConditions);
  const isLast =
    tracksOfKind(state.history.ownedBy(job.metadata.uid), pods).filter(
      ([first]) => indexOf(first!.object) === indexOf(pod),
    ).length === 1;
  return isLast && [job, ...view.versions(jobs, job.metadata.uid)].every(isOpen)
    ? `released ${objectLabel(pod)} before its index had a replacement`
    : undefined;
}

export function isIndexOpen({ spec, status }: Job, index: number): boolean {
  const isFinished = listsIndex(status?.completedIndexes, index) || listsIndex(status?.failedIndexes, index);
  return index < (spec.completions ?? 0) && !isFinished;
}

export function jobOf(pod: Pod, state: ClusterState): Job | undefined {
  const owner = state.byUid(controllerUidOf(pod) ?? '');
  return owner !== undefined && isKind(owner, jobs) && owner.metadata.namespace === pod.metadata.namespace
    ? owner
    : undefined;
}
