/** Evaluates a Job's failure and success policies, independently of the Job controller. */

import { parseTime } from '../../../../src/api/formats/time.ts';
import type { FailureRule, Job } from '../../../../src/api/types/batch.ts';
import type { ContainerStatus, Pod } from '../../../../src/api/types/pod.ts';
import { sumOf } from './objects.ts';

export type FailureAction = FailureRule['action'];

/** Returns the action of the first `podFailurePolicy` rule that matches a failed pod. */
export function failureActionOf({ spec }: Job, pod: Pod): FailureAction {
  const matches = ({ onExitCodes, onPodConditions = [] }: FailureRule): boolean => {
    if (onExitCodes === undefined) {
      const conditions = pod.status?.conditions ?? [];
      return onPodConditions.some(({ type, status }) =>
        conditions.some((one) => one.type === type && one.status === status),
      );
    }
    const { containerName, operator, values } = onExitCodes;
    return containersOf(pod)
      .filter(({ name }) => containerName === undefined || name === containerName)
      .map(({ state }) => state?.terminated?.exitCode ?? 0)
      .some((code) => code !== 0 && (operator === 'In' ? values.includes(code) : !values.includes(code)));
  };
  return spec.podFailurePolicy?.rules?.find(matches)?.action ?? 'Count';
}

export function containersOf({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

/** Reports whether these succeeded indexes satisfy a rule of `successPolicy`. */
export function meetsSuccessPolicy({ spec }: Job, succeeded: readonly number[]): boolean {
  return (spec.successPolicy?.rules ?? []).some(({ succeededIndexes: list, succeededCount }) => {
    const counted = new Set(succeeded.filter((index) => list === undefined || listsIndex(list, index)));
    return counted.size >= Math.max(1, succeededCount ?? countIndexes(list));
  });
}

/** Returns the reason for which the failed indexes in a Job's status make it fail, if they do. */
export function indexFailureOf({
  spec,
  status,
}: Job): 'MaxFailedIndexesExceeded' | 'FailedIndexes' | undefined {
  const { maxFailedIndexes = Infinity, completions = 0 } = spec;
  const failed = countIndexes(status?.failedIndexes);
  if (failed > maxFailedIndexes) return 'MaxFailedIndexesExceeded';
  const isLast = failed > 0 && failed + countIndexes(status?.completedIndexes) >= completions;
  return isLast ? 'FailedIndexes' : undefined;
}

/** Returns the wall-clock time at which `activeDeadlineSeconds` ends, or Infinity if it is not running. */
export function deadlineOf({ spec, status }: Job): number {
  const startMillis = spec.suspend === true ? undefined : parseTime(status?.startTime ?? '');
  return (startMillis ?? Infinity) + 1000 * (spec.activeDeadlineSeconds ?? Infinity);
}

/** Reports whether a list such as `0,3-5` contains an index. */
export function listsIndex(list: string | undefined, index: number): boolean {
  return rangesOf(list).some(([first, last]) => first <= index && index <= last);
}

/** Expands a list of a Job's status. A list in a spec may be too long for that. */
export function expandIndexes(list: string | undefined): readonly number[] {
  return rangesOf(list).flatMap(([first, last]) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
  );
}

function countIndexes(list: string | undefined): number {
  return sumOf(rangesOf(list), ([first, last]) => last - first + 1);
}

function rangesOf(list = ''): readonly (readonly [number, number])[] {
  return (list === '' ? [] : list.split(',')).map((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return [first, last];
  });
}

export function isManaged({ spec: { managedBy } }: Job): boolean {
  return managedBy === undefined || managedBy === 'kubernetes.io/job-controller';
}

/** The backoff is 10 seconds, and doubles with each further failure. */
export function backoffMillis(failures: number): number {
  return Math.min(600_000, 5000 * 2 ** failures);
}
