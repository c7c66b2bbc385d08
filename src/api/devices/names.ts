import type { FieldErrors } from '../validation/field-errors.ts';
import { listOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { checkDriverName } from '../pods/volume-sources.ts';

/**
 * This directory validates the resource.k8s.io kinds (claims, classes and slices): device names, requests and
 * status.
 *
 * It only validates the stored objects. Allocating devices is the job of a scheduler.
 */

const poolMaxLength = 253;
const identifierMaxLength = 32;

/** Calls `check` on each object in a list, or reports TooMany if the list has more than `max` items. */
export function checkEach(
  list: unknown,
  max: number,
  path: string,
  errors: FieldErrors,
  check: (item: JsonMap, path: string) => void,
): void {
  const { length } = listOf(list);
  if (length > max) errors.tooMany(path, length, max);
  else eachAt(list, path, check);
}

/** Reports duplicates. `keys` has one key per list item, in order. */
export function checkUnique(keys: readonly string[], path: string, errors: FieldErrors): void {
  const seen = new Set<string>();
  for (const [index, key] of keys.entries()) {
    if (seen.has(key)) errors.duplicate(`${path}[${index}]`, key);
    seen.add(key);
  }
}

/** Validates a pool name such as `node-1/gpus`. */
export function checkPoolName(name: string, field: string, errors: FieldErrors): void {
  if (name === '') return errors.required(field);
  if (name.length > poolMaxLength) errors.tooLong(field, poolMaxLength);
  for (const part of name.split('/')) errors.problems(field, part, dnsSubdomainProblems(part));
}

/** Validates the name of an attribute or capacity, such as `memory` or `gpu.example.com/memory`. */
export function checkQualifiedName(name: string, field: string, errors: FieldErrors): void {
  const [first = '', second, ...others] = name.split('/');
  if (others.length > 0) return;
  if (second === undefined) return checkIdentifier(first, field, errors);
  if (first === '') errors.invalid(field, 'the domain must not be empty', '');
  else checkDriverName(first, field, errors);
  if (second === '') errors.invalid(field, 'the name must not be empty', '');
  else checkIdentifier(second, field, errors);
}

/** Like `checkQualifiedName`, but requires the domain. */
export function checkFullName(name: string, field: string, errors: FieldErrors): void {
  checkQualifiedName(name, field, errors);
  if (name.includes('/')) return;
  const detail = 'a fully qualified name must be a domain and a name separated by a slash';
  errors.invalid(field, detail, name);
}

function checkIdentifier(name: string, field: string, errors: FieldErrors): void {
  if (name.length > identifierMaxLength) errors.tooLong(field, identifierMaxLength);
  if (/^[A-Za-z_][A-Za-z0-9_]*$/.test(name)) return;
  const detail =
    "a valid C identifier must start with alphabetic character or '_', followed by a string of alphanumeric characters or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName', regex used for validation is '[A-Za-z_][A-Za-z0-9_]*')";
  errors.invalid(field, detail, name);
}
