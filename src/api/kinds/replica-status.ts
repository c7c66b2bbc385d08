import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** The validation rules for the replica counts in the status of a workload. */
export interface ReplicaStatusRules {
  /** Fields that must not be negative. */
  readonly counts: readonly string[];
  /** Fields that must not exceed status.replicas. */
  readonly parts: readonly string[];
  /**
   * If set, availableReplicas must not exceed readyReplicas, and the error refers to the latter by this name.
   */
  readonly ready?: string;
}

export function validateReplicaStatus(
  object: JsonMap,
  old: JsonMap,
  rules: ReplicaStatusRules,
): readonly FieldError[] {
  const errors = new FieldErrors();
  const status = mapOf(object['status']);
  const count = (field: string): number => Number(status[field] ?? 0);
  for (const field of rules.counts) errors.notNegative(`status.${field}`, status[field]);
  for (const field of rules.parts) {
    if (count(field) > count('replicas'))
      errors.invalid(`status.${field}`, 'cannot be greater than status.replicas', count(field));
  }
  if (rules.ready !== undefined && count('availableReplicas') > count('readyReplicas')) {
    const detail = `cannot be greater than ${rules.ready}`;
    errors.invalid('status.availableReplicas', detail, count('availableReplicas'));
  }
  const before = mapOf(old['status'])['collisionCount'];
  if (typeof before === 'number' && count('collisionCount') < before)
    errors.invalid('status.collisionCount', 'cannot be decremented', count('collisionCount'));
  return errors.list;
}
