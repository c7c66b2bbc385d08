import { FieldErrors } from '../validation/field-errors.ts';
import type { FieldError } from '../validation/field-error.ts';
import { isMap, listOf, mapOf, sortedJson, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dns1035LabelProblems, dnsLabelProblems, pathSegmentProblems } from '../validation/names.ts';
import { validateObjectMeta } from '../meta/object-meta.ts';

/**
 * Validates objects against the Kubernetes schema extensions: embedded resources need a kind and apiVersion,
 * and lists of type set or map must not have duplicates.
 */

/** Validates the embedded resources in `value`. */
export function validateEmbedded(schema: JsonMap, value: unknown, path: string): readonly FieldError[] {
  const errors = new FieldErrors();
  if (isMap(value)) {
    if (schema['x-kubernetes-embedded-resource'] === true) {
      errors.addAll(validateResource(value, path));
    }
    for (const [inner, item, fieldPath] of partsOf(schema, value, path)) {
      errors.addAll(validateEmbedded(inner, item, fieldPath));
    }
  } else if (Array.isArray(value) && isMap(schema['items'])) {
    for (const [index, item] of value.entries()) {
      errors.addAll(validateEmbedded(schema['items'], item, `${path}[${index}]`));
    }
  }
  return errors.list;
}

/** Yields the fields of an object that its schema describes, with paths in the format of Go's field.Path. */
function* partsOf(
  schema: JsonMap,
  value: JsonMap,
  path: string,
): Iterable<readonly [schema: JsonMap, value: unknown, path: string]> {
  const properties = mapOf(schema['properties']);
  for (const key of Object.keys(value)) {
    const item = value[key];
    const property = Object.hasOwn(properties, key) ? properties[key] : undefined;
    if (isMap(property)) yield [property, item, path === '' ? key : `${path}.${key}`];
    else if (isMap(schema['additionalProperties']))
      yield [schema['additionalProperties'], item, `${path}[${key}]`];
  }
}

function validateResource(object: JsonMap, path: string): readonly FieldError[] {
  const errors = new FieldErrors();
  const fieldPath = (field: string): string => (path === '' ? field : `${path}.${field}`);
  for (const field of ['apiVersion', 'kind']) {
    const value = object[field];
    if (value === undefined) errors.required(fieldPath(field));
    else if (typeof value !== 'string') errors.invalid(fieldPath(field), 'must be a string', value);
    else if (value === '') errors.invalid(fieldPath(field), 'must not be empty', value);
  }
  const { apiVersion, kind, metadata } = object;
  if (typeof apiVersion === 'string' && apiVersion.split('/').length > 2) {
    errors.invalid(fieldPath('apiVersion'), `unexpected GroupVersion string: ${apiVersion}`, apiVersion);
  }
  const problems = textOf(kind) === '' ? [] : dns1035LabelProblems(textOf(kind).toLowerCase());
  if (problems.length > 0) {
    const detail = `may have mixed case, but should otherwise match: ${problems.join(',')}`;
    errors.invalid(fieldPath('kind'), detail, kind);
  }
  if (isMap(metadata))
    errors.addAll(validateMetadata(metadata).map((error) => ({ ...error, field: fieldPath(error.field) })));
  return errors.list;
}

/** An embedded resource needs no name, and its namespace is optional. */
function validateMetadata(metadata: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const namespace = textOf(metadata['namespace']);
  const namespaced = namespace !== '';
  const named = { metadata: { name: 'fakename', ...metadata } };
  errors.addAll(
    validateObjectMeta(named, { namespaced, nameProblems: pathSegmentProblems, plainFinalizers: true }),
  );
  if (namespaced) errors.problems('metadata.namespace', namespace, dnsLabelProblems(namespace));
  return errors.list;
}

export function validateListTypes(schema: JsonMap, value: unknown, path: string): readonly FieldError[] {
  const errors = new FieldErrors();
  if (isMap(value)) {
    for (const [inner, item, fieldPath] of partsOf(schema, value, path)) {
      errors.addAll(validateListTypes(inner, item, fieldPath));
    }
  } else if (Array.isArray(value)) {
    const listType = schema['x-kubernetes-list-type'];
    if (listType === 'set') errors.addAll(duplicateErrors(value, path));
    if (listType === 'map') errors.addAll(validateListMap(schema, value, path));
    if (!isMap(schema['items'])) return errors.list;
    for (const [index, item] of value.entries()) {
      errors.addAll(validateListTypes(schema['items'], item, `${path}[${index}]`));
    }
  }
  return errors.list;
}

function validateListMap(schema: JsonMap, value: readonly unknown[], path: string): readonly FieldError[] {
  const invalidIndex = value.findIndex((item) => item !== null && !isMap(item));
  if (invalidIndex >= 0) {
    const detail = 'must be an object for an array of list-type map';
    return [{ type: 'Invalid', field: `${path}[${invalidIndex}]`, value: value[invalidIndex], detail }];
  }
  const names = listOf(schema['x-kubernetes-list-map-keys']).map(textOf);
  const keys = value.map((item) =>
    Object.fromEntries(
      names.filter((name) => Object.hasOwn(mapOf(item), name)).map((name) => [name, mapOf(item)[name]]),
    ),
  );
  return duplicateErrors(keys, path);
}

/** Reports the second occurrence of each duplicate value. Further occurrences are not reported. */
function duplicateErrors(values: readonly unknown[], path: string): readonly FieldError[] {
  const errors = new FieldErrors();
  const counts = new Map<string, number>();
  for (const [index, value] of values.entries()) {
    const text = sortedJson(value);
    const count = (counts.get(text) ?? 0) + 1;
    counts.set(text, count);
    if (count === 2) errors.duplicate(`${path}[${index}]`, value);
  }
  return errors.list;
}
