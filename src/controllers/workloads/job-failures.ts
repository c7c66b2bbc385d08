import { isPodTerminating } from '../../api/pods/state.ts';
import { parseTime } from '../../api/formats/time.ts';
import type { ContainerStatus, Pod } from '../../api/types/pod.ts';
import type { FailureRule, Job } from '../../api/types/batch.ts';
import { exponentialDelayMillis } from '../../base/exponential-delay.ts';

/** Evaluates pod failures for a Job (pod_failure_policy.go, backoff_utils.go). */

const countedAnnotation = 'batch.kubernetes.io/job-index-failure-count';
const ignoredAnnotation = 'batch.kubernetes.io/job-index-ignored-failure-count';
const backoffMillis = { first: 10_000, most: 600_000 };

/**
 * Reports whether the pod counts as failed. A terminating pod does, unless `podReplacementPolicy` is Failed.
 */
export function hasFailed({ spec }: Job, pod: Pod): boolean {
  const phase = pod.status?.phase;
  return (
    phase === 'Failed' ||
    (spec.podReplacementPolicy !== 'Failed' && isPodTerminating(pod) && phase !== 'Succeeded')
  );
}

/** Returns the action of the first `podFailurePolicy` rule that matches the pod, and a message. */
export function matchFailurePolicy(
  { spec }: Job,
  pod: Pod,
): { readonly action: FailureRule['action']; readonly message: string } {
  for (const [index, rule] of (spec.podFailurePolicy?.rules ?? []).entries()) {
    const match = matchOf(rule, pod);
    if (match !== undefined)
      return { action: rule.action, message: `${match} matching ${rule.action} rule at index ${index}` };
  }
  return { action: 'Count', message: '' };
}

function matchOf({ onExitCodes, onPodConditions }: FailureRule, pod: Pod): string | undefined {
  const podKey = `${pod.metadata.namespace ?? ''}/${pod.metadata.name}`;
  if (onExitCodes === undefined) {
    const matched = pod.status?.conditions?.find(({ type, status }) =>
      onPodConditions?.some((pattern) => pattern.type === type && pattern.status === status),
    );
    return matched && `Pod ${podKey} has condition ${matched.type}`;
  }
  const { containerName, operator, values } = onExitCodes;
  for (const { name, state } of containerStatusesOf(pod)) {
    const code = state?.terminated?.exitCode ?? 0;
    if (code !== 0 && name === (containerName ?? name) && values.includes(code) === (operator === 'In'))
      return `Container ${name} for pod ${podKey} failed with exit code ${code}`;
  }
  return undefined;
}

export function containerStatusesOf({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])];
}

/**
 * The failure counts of an index. Each pod is annotated with them, so that they survive the earlier pods
 * (KEP-3850).
 */
export interface IndexFailures {
  readonly counted: number;
  readonly ignored: number;
}

/** Returns the index's failure counts up to and including this failed pod. */
export function failuresUpTo(job: Job, pod: Pod): IndexFailures {
  const annotated = (annotation: string): number => Number(pod.metadata.annotations?.[annotation]) || 0;
  const ignored = matchFailurePolicy(job, pod).action === 'Ignore' ? 1 : 0;
  return {
    counted: annotated(countedAnnotation) + 1 - ignored,
    ignored: annotated(ignoredAnnotation) + ignored,
  };
}

export function failureAnnotations({ counted, ignored }: IndexFailures): Readonly<Record<string, string>> {
  return { [countedAnnotation]: `${counted}`, ...(ignored > 0 && { [ignoredAnnotation]: `${ignored}` }) };
}

/** Returns the wall-clock time of the next retry after `count` failures, of which the latest ended at `endMillis`. */
export function retryAtMillis(endMillis: number, count: number): number {
  return endMillis + exponentialDelayMillis(backoffMillis.first, backoffMillis.most, count - 1);
}

/** Returns when the pod's last container finished, or its creation time if that is unknown. */
export function finishTimeOf(pod: Pod): number {
  const ends = containerStatusesOf(pod).flatMap(({ state }) => state?.terminated?.finishedAt ?? []);
  return parseTime(ends.toSorted().at(-1) ?? pod.metadata.creationTimestamp) ?? 0;
}
