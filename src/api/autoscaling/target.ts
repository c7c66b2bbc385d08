import type { FieldErrors } from '../validation/field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import { pathSegmentProblems } from '../validation/names.ts';

/**
 * Validates a reference to an object by apiVersion, kind and name. With `grouped`, the apiVersion must
 * include a group, as a scale target needs. `unchanged` skips the apiVersion check for a reference that an
 * update did not change.
 */
export function checkTarget(
  reference: unknown,
  path: string,
  rule: 'any' | 'grouped' | 'unchanged',
  errors: FieldErrors,
): void {
  const target = mapOf(reference);
  for (const field of ['kind', 'name']) {
    const value = textOf(target[field]);
    if (value === '') errors.required(`${path}.${field}`);
    else errors.problems(`${path}.${field}`, value, pathSegmentProblems(value));
  }
  if (rule === 'unchanged') return;
  const apiVersion = textOf(target['apiVersion']);
  const parts = apiVersion.split('/');
  if (parts.length > 2)
    errors.invalid(`${path}.apiVersion`, `unexpected GroupVersion string: ${apiVersion}`, apiVersion);
  else if (rule === 'grouped' && (parts.length < 2 || parts[0] === ''))
    errors.invalid(`${path}.apiVersion`, 'apiVersion must specify API group', apiVersion);
}
