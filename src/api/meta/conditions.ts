import type { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { qualifiedNameProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';

/** Validates the metav1.Condition lists that newer kinds share (apimachinery's `ValidateConditions`). */

const statuses = ['False', 'True', 'Unknown'];
const reasonMaxBytes = 1024;
const messageMaxBytes = 32 * 1024;
const reasonForm = /^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$/;

export function checkConditions(conditions: unknown, path: string, errors: FieldErrors): void {
  const seen = new Set<string>();
  eachAt(conditions, path, (condition, at) => {
    const type = textOf(condition['type']);
    if (seen.has(type)) errors.duplicate(`${at}.type`, type);
    seen.add(type);
    errors.problems(`${at}.type`, type, qualifiedNameProblems(type));
    const status = textOf(condition['status']);
    if (!statuses.includes(status)) errors.notSupported(`${at}.status`, status, statuses);
    const { observedGeneration = 0 } = condition;
    if (Number(observedGeneration) < 0) {
      const detail = 'must be greater than or equal to zero';
      errors.invalid(`${at}.observedGeneration`, detail, observedGeneration);
    }
    if (textOf(condition['lastTransitionTime']) === '') errors.required(`${at}.lastTransitionTime`);
    checkReason(textOf(condition['reason']), `${at}.reason`, errors);
    if (textOf(condition['message']).length > messageMaxBytes)
      errors.tooLong(`${at}.message`, messageMaxBytes);
  });
}

function checkReason(reason: string, path: string, errors: FieldErrors): void {
  if (reason === '') {
    errors.required(path);
    return;
  }
  if (!reasonForm.test(reason)) {
    const detail =
      "a condition reason must start with alphabetic character, optionally followed by a string of alphanumeric characters or '_,:', and must end with an alphanumeric character or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName',  or 'ReasonA,ReasonB',  or 'ReasonA:ReasonB', regex used for validation is '[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?')";
    errors.invalid(path, detail, reason);
  }
  if (reason.length > reasonMaxBytes) errors.tooLong(path, reasonMaxBytes);
}

/** A condition that the API server sets on an object that it reconciles itself. */
export interface Condition {
  readonly type: string;
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: string;
  readonly message: string;
}

/**
 * Returns `status` with the condition set. `lastTransitionTime` changes only if the condition's status does.
 */
export function withCondition(status: JsonMap, condition: Condition, now: string): JsonMap {
  const conditions = listOf(status['conditions']).map(mapOf);
  const index = conditions.findIndex(({ type }) => type === condition.type);
  const old = conditions[index];
  const time = old?.['status'] === condition.status ? old['lastTransitionTime'] : now;
  const next = { ...condition, lastTransitionTime: time };
  if (equalJson(mapOf(old), next)) return status;
  return { ...status, conditions: index < 0 ? [...conditions, next] : conditions.with(index, next) };
}
