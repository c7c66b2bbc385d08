import type { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { internalForm } from '../schema/internal-form.ts';
import { countIndexes, sharedIndex } from './indexes.ts';

/**
 * Validates Job status updates. They can come from an external controller (`managedBy`), and clients rely on
 * terminal conditions being permanent and on counters being consistent. Most rules apply only to fields that
 * the update changes, because a status can lag behind its spec.
 */

export function hasCondition(status: JsonMap, type: string, value = 'True'): boolean {
  return listOf(status['conditions']).some(
    (condition) => mapOf(condition)['type'] === type && mapOf(condition)['status'] === value,
  );
}

interface Change {
  readonly spec: JsonMap;
  readonly status: JsonMap;
  readonly before: JsonMap;
  /** Whether a condition is true after the update (`is`) and before it (`was`). */
  readonly is: (type: string) => boolean;
  readonly was: (type: string) => boolean;
  readonly changed: (...fieldsOrTypes: readonly string[]) => boolean;
  readonly errors: FieldErrors;
}

const conditionTypes = new Set(['Complete', 'Failed', 'FailureTarget', 'SuccessCriteriaMet']);

export function checkJobStatus(object: JsonMap, old: JsonMap, errors: FieldErrors): void {
  const status = mapOf(object['status']);
  const before = mapOf(old['status']);
  const is = (type: string): boolean => hasCondition(status, type);
  const was = (type: string): boolean => hasCondition(before, type);
  const changed = (...names: readonly string[]): boolean =>
    names.some((name) =>
      conditionTypes.has(name) ? is(name) !== was(name) : !equalJson(status[name], before[name]),
    );
  const change: Change = { spec: mapOf(object['spec']), status, before, is, was, changed, errors };
  for (const field of ['active', 'succeeded', 'failed', 'ready', 'terminating'])
    errors.notNegative(`status.${field}`, status[field]);
  checkUncounted(status['uncountedTerminatedPods'], errors);
  checkTerminalConditions(change);
  checkFinished(change);
  checkIndexes(change);
  checkCounts(change);
  checkExclusions(change);
  checkProgress(change);
}

const conditions = 'status.conditions';

function checkUncounted(pods: unknown, errors: FieldErrors): void {
  const seen = new Set<string>();
  for (const field of ['succeeded', 'failed']) {
    for (const [index, uid] of listOf(mapOf(pods)[field]).map(textOf).entries()) {
      const path = `status.uncountedTerminatedPods.${field}[${index}]`;
      if (uid === '') errors.invalid(path, 'must not be empty', uid);
      else if (seen.has(uid)) errors.duplicate(path, uid);
      seen.add(uid);
    }
  }
}

/** Checks that the terminal conditions are consistent with each other and with `completionTime`. */
function checkTerminalConditions({ status, is, changed, errors }: Change): void {
  const { completionTime, startTime } = status;
  if (is('Complete') && is('Failed') && changed('Complete', 'Failed'))
    errors.invalid(conditions, 'cannot set Complete=True and Failed=true conditions');
  if (is('Complete') && is('FailureTarget') && changed('Complete', 'FailureTarget'))
    errors.invalid(conditions, 'cannot set Complete=True and FailureTarget=true conditions');
  const path = 'status.completionTime';
  if (changed('Complete', 'completionTime')) {
    if (completionTime !== undefined && !is('Complete'))
      errors.invalid(
        path,
        'cannot set completionTime when there is no Complete=True condition',
        completionTime,
      );
    if (completionTime === undefined && is('Complete'))
      errors.required(path, 'completionTime is required for Complete jobs');
  }
  // Canonical times can be compared as strings.
  if (changed('startTime', 'completionTime') && textOf(completionTime || startTime) < textOf(startTime))
    errors.invalid(path, 'must be equal to or after `startTime`', completionTime);
  if (is('Failed') && !is('FailureTarget') && changed('Failed', 'failedIndexes'))
    errors.invalid(conditions, 'cannot set Failed=True condition without the FailureTarget=true condition');
  if (is('Complete') && !is('SuccessCriteriaMet') && changed('Complete', 'SuccessCriteriaMet'))
    errors.invalid(
      conditions,
      'cannot set Complete=True condition without the SuccessCriteriaMet=true condition',
    );
}

/** Checks that a finished Job has a start time and no active or uncounted pods. */
function checkFinished({ spec, status, is, was, changed, errors }: Change): void {
  if (!is('Complete') && !is('Failed')) return;
  const isNew = !was('Complete') && !was('Failed');
  if (Number(status['active'] ?? 0) > 0 && (isNew || changed('active')))
    errors.invalid('status.active', 'active>0 is invalid for finished job', status['active']);
  const neverRuns = spec['suspend'] === true && spec['completions'] === 0;
  if (status['startTime'] === undefined && (isNew || changed('startTime')) && !neverRuns)
    errors.required('status.startTime', 'startTime is required for finished job');
  const uncounted = mapOf(status['uncountedTerminatedPods']);
  const isCounted = listOf(uncounted['failed']).length + listOf(uncounted['succeeded']).length === 0;
  if (!isCounted && (isNew || changed('uncountedTerminatedPods'))) {
    const shown = internalForm(uncounted, 'batch/v1.UncountedTerminatedPods');
    errors.invalid('status.uncountedTerminatedPods', 'must be empty for finished job', shown);
  }
}

function checkIndexes({ spec, status, changed, errors }: Change): void {
  const { completedIndexes, failedIndexes } = status;
  const { completions, backoffLimitPerIndex } = spec;
  const check = (field: string): void => {
    const value = status[field];
    const problem = countIndexes(textOf(value), Number(completions));
    if (typeof problem === 'string')
      errors.invalid(`status.${field}`, `error parsing ${field}: ${problem}`, value);
  };
  const haveFailedChanged = changed('failedIndexes') && failedIndexes !== undefined;
  const haveCompletedChanged = changed('completedIndexes');
  if (haveCompletedChanged && completions !== undefined) check('completedIndexes');
  if (haveFailedChanged && completions !== undefined && backoffLimitPerIndex !== undefined)
    check('failedIndexes');
  if (haveCompletedChanged && textOf(completedIndexes) !== '' && spec['completionMode'] !== 'Indexed') {
    const detail = 'cannot set non-empty completedIndexes when non-indexed completion mode';
    errors.invalid('status.completedIndexes', detail, completedIndexes);
  }
  if (haveFailedChanged && backoffLimitPerIndex === undefined) {
    const detail = 'cannot set non-null failedIndexes when backoffLimitPerIndex is null';
    errors.invalid('status.failedIndexes', detail, failedIndexes);
  }
  if (!changed('failedIndexes', 'completedIndexes') || completions === undefined) return;
  const shared = sharedIndex(textOf(completedIndexes), textOf(failedIndexes), Number(completions));
  if (shared === undefined) return;
  const detail = `failedIndexes and completedIndexes overlap at index: ${shared}`;
  errors.invalid('status.failedIndexes', detail, failedIndexes);
}

function checkCounts({ status, is, was, changed, errors }: Change): void {
  const isFinished = is('Complete') || is('Failed');
  const isNew = isFinished !== (was('Complete') || was('Failed'));
  const { terminating, ready } = status;
  if (Number(terminating ?? 0) > 0 && isFinished && (isNew || changed('terminating')))
    errors.invalid('status.terminating', 'terminating>0 is invalid for finished job', terminating);
  if (Number(ready ?? 0) > Number(status['active'] ?? 0) && changed('ready', 'active'))
    errors.invalid('status.ready', 'cannot set more ready pods than active', ready);
}

function checkExclusions({ spec, is, errors }: Change): void {
  if (is('SuccessCriteriaMet') && is('Failed'))
    errors.invalid(conditions, 'cannot set SuccessCriteriaMet=True and Failed=true conditions');
  if (is('SuccessCriteriaMet') && is('FailureTarget'))
    errors.invalid(conditions, 'cannot set SuccessCriteriaMet=True and FailureTarget=true conditions');
  if (spec['successPolicy'] !== undefined && !is('SuccessCriteriaMet') && is('Complete'))
    errors.invalid(
      conditions,
      'cannot set Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True',
    );
}

/** Checks that terminal conditions, counters and times do not regress. */
function checkProgress({ spec, status, before, is, was, errors }: Change): void {
  for (const type of ['Failed', 'Complete', 'FailureTarget']) {
    if (was(type) && !is(type))
      errors.invalid(conditions, `cannot disable the terminal ${type}=True condition`);
  }
  // `parallelism` may have changed again before the status has dropped the indexes of a reduced `completions`.
  const isElastic =
    spec['completionMode'] === 'Indexed' &&
    (spec['completions'] === spec['parallelism'] ||
      typeof countIndexes(textOf(before['completedIndexes']), Number(spec['completions'])) === 'string');
  for (const counter of isElastic ? ['failed'] : ['failed', 'succeeded']) {
    if (Number(status[counter] ?? 0) < Number(before[counter] ?? 0))
      errors.invalid(`status.${counter}`, `cannot decrease the ${counter} counter`, status[counter] ?? 0);
  }
  const { completionTime, startTime = null } = status;
  if (completionTime !== undefined && before['completionTime'] !== undefined)
    errors.immutable('status.completionTime', completionTime, before['completionTime']);
  const isResumed = hasCondition(before, 'Suspended') && hasCondition(status, 'Suspended', 'False');
  const hadStarted = before['startTime'] !== undefined;
  if (hadStarted && before['startTime'] !== startTime && spec['suspend'] !== true && !isResumed) {
    const detail = 'field is immutable for unsuspended job once set';
    errors.invalid('status.startTime', detail, startTime);
  }
  if (was('SuccessCriteriaMet') && !is('SuccessCriteriaMet'))
    errors.invalid(conditions, 'cannot disable the SuccessCriteriaMet=True condition');
  if (was('Complete') && !was('SuccessCriteriaMet') && is('SuccessCriteriaMet')) {
    const detail = 'cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions';
    errors.invalid(conditions, detail);
  }
}
