import { compareStrings } from '../../base/order.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { labelValueProblems, qualifiedNameProblems } from '../validation/names.ts';
import { matchesLabelSelector } from './selector.ts';
import type { Labels } from './selector.ts';
import type { LabelSelector } from '../types/meta.ts';

/**
 * Validates label selectors in objects (apimachinery's `ValidateLabelSelector`). An absent selector is valid.
 */

/** Checks that the keys of `labels` are qualified names and that the values are valid label values. */
export function checkLabels(labels: unknown, field: string, errors: FieldErrors): void {
  if (!isMap(labels)) return;
  for (const key of Object.keys(labels)) {
    errors.problems(field, key, qualifiedNameProblems(key));
    errors.problems(field, labels[key], labelValueProblems(textOf(labels[key])));
  }
}

export function checkLabelSelector(selector: unknown, field: string, errors: FieldErrors): void {
  if (!isMap(selector)) return;
  checkLabels(selector['matchLabels'], `${field}.matchLabels`, errors);
  for (const [index, item] of listOf(selector['matchExpressions']).entries()) {
    const [requirement, path] = [mapOf(item), `${field}.matchExpressions[${index}]`];
    if (!hasKnownOperator(requirement))
      errors.invalid(`${path}.operator`, 'not a valid selector operator', requirement['operator']);
    checkLabelRequirement(requirement, path, errors);
  }
}

export function hasKnownOperator({ operator }: JsonMap): boolean {
  return ['In', 'NotIn', 'Exists', 'DoesNotExist'].includes(textOf(operator));
}

/** Checks that a requirement has values if and only if its operator needs them. */
export function checkValueCount({ operator, values }: JsonMap, field: string, errors: FieldErrors): void {
  const isEmpty = listOf(values).length === 0;
  if (isEmpty && (operator === 'In' || operator === 'NotIn'))
    errors.required(`${field}.values`, "must be specified when `operator` is 'In' or 'NotIn'");
  if (!isEmpty && (operator === 'Exists' || operator === 'DoesNotExist'))
    errors.forbidden(`${field}.values`, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
}

/** Validates a requirement, except for whether its operator is known. */
export function checkLabelRequirement(requirement: JsonMap, field: string, errors: FieldErrors): void {
  checkValueCount(requirement, field, errors);
  errors.problems(`${field}.key`, requirement['key'], qualifiedNameProblems(textOf(requirement['key'])));
  for (const [index, value] of listOf(requirement['values']).map(textOf).entries()) {
    errors.problems(`${field}.values[${index}]`, value, labelValueProblems(value));
  }
}

export function isEmptySelector(selector: JsonMap): boolean {
  const { matchLabels, matchExpressions } = selector;
  return Object.keys(mapOf(matchLabels)).length === 0 && listOf(matchExpressions).length === 0;
}

/**
 * Reports whether a selector matches `labels`, or 'broken' if the selector is invalid. An absent selector
 * matches nothing.
 */
export function selects(selector: unknown, labels: unknown): boolean | 'broken' {
  if (!isMap(selector)) return false;
  const errors = new FieldErrors();
  checkLabelSelector(selector, '', errors);
  if (errors.list.length > 0) return 'broken';
  return matchesLabelSelector(selector as LabelSelector, mapOf(labels) as Labels);
}

/**
 * Formats a selector for tables and Scale objects: `a=b,c in (d,e),!f`. Empty and absent selectors both give
 * ''.
 */
export function selectorText(selector: unknown): string {
  const { matchLabels, matchExpressions } = mapOf(selector);
  const parts = Object.entries(mapOf(matchLabels)).map(([key, value]) => [key, `${key}=${textOf(value)}`]);
  for (const { key, operator, values } of listOf(matchExpressions).map(mapOf)) {
    const name = textOf(key);
    const list = listOf(values).map(textOf).toSorted().join(',');
    if (operator === 'In') parts.push([name, `${name} in (${list})`]);
    else if (operator === 'NotIn') parts.push([name, `${name} notin (${list})`]);
    else parts.push([name, operator === 'Exists' ? name : `!${name}`]);
  }
  return parts
    .toSorted(([a = ''], [b = '']) => compareStrings(a, b))
    .map(([, text]) => text)
    .join(',');
}
