import { compareStrings } from '../../base/order.ts';
import { regexProblem } from '../cel/regex.ts';
import { fieldErrorText } from '../validation/field-error.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** The position of a schema: the whole resource, the items of a list, or a field. */
type Level = 'root' | 'item' | 'field';

const emptyType: Readonly<Record<Level, string>> = {
  root: 'must not be empty at the root',
  item: 'must not be empty for specified array items',
  field: 'must not be empty for specified object fields',
};

/**
 * Checks that a schema is structural: every field that it mentions has a type outside allOf, anyOf, oneOf and
 * not. Pruning and defaulting depend on this.
 */
export function validateStructural(schema: JsonMap, field: string): readonly FieldError[] {
  const errors = new FieldErrors();
  checkSchema(schema, 'root', field, errors);
  checkCompleteness(schema, field, errors);
  const text = new Map(errors.list.map((error) => [error, fieldErrorText(error)]));
  return errors.list.toSorted((a, b) => compareStrings(text.get(a)!, text.get(b)!));
}

function checkSchema(schema: JsonMap, level: Level, field: string, errors: FieldErrors): void {
  const type = textOf(schema['type']);
  const { items, additionalProperties } = schema;
  const properties = mapOf(schema['properties']);
  const isEmbedded = schema['x-kubernetes-embedded-resource'] === true;
  const isIntOrString = schema['x-kubernetes-int-or-string'] === true;
  const keepsUnknown = schema['x-kubernetes-preserve-unknown-fields'] === true;
  if (type === 'array' && !isMap(items)) errors.required(`${field}.items`, 'must be specified');
  if (isMap(items)) checkSchema(items, 'item', `${field}.items`, errors);
  for (const [name, property] of Object.entries(properties)) {
    checkSchema(mapOf(property), 'field', `${field}.properties[${name}]`, errors);
  }
  if (additionalProperties !== undefined) {
    const path = `${field}.additionalProperties`;
    if (level === 'root') errors.forbidden(path, 'must not be used at the root');
    if (isMap(additionalProperties)) checkSchema(additionalProperties, 'field', path, errors);
    if (isEmbedded) errors.forbidden(path, 'must not be used if x-kubernetes-embedded-resource is set');
  }
  const withIntOrString = 'must be false if x-kubernetes-int-or-string is true';
  if (isIntOrString && keepsUnknown) {
    errors.invalid(`${field}.x-kubernetes-preserve-unknown-fields`, withIntOrString, true);
  }
  if (isIntOrString && isEmbedded) {
    errors.invalid(`${field}.x-kubernetes-embedded-resource`, withIntOrString, true);
  }
  checkValueRules(schema, field, true, errors);
  if (isEmbedded && type !== 'object') {
    const detail = 'must be object if x-kubernetes-embedded-resource is true';
    if (type === '') errors.required(`${field}.type`, detail);
    else errors.invalid(`${field}.type`, detail, type);
  } else if (type === '' && !isIntOrString && !keepsUnknown) {
    errors.required(`${field}.type`, emptyType[level]);
  }
  if (level === 'root' && type !== '' && type !== 'object') {
    errors.invalid(`${field}.type`, 'must be object at the root', type);
  }
  if (level === 'root' || isEmbedded) checkTypeMeta(properties, level, field, errors);
  if (isEmbedded && !keepsUnknown && Object.keys(properties).length === 0) {
    errors.required(
      `${field}.properties`,
      'must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields',
    );
  }
}

/** Keywords that are not part of a structural schema. */
const documentationKeywords: ReadonlySet<string> = new Set(['example', 'externalDocs']);

/**
 * Checks the schemas of kind, apiVersion and metadata. At the root, a schema may restrict only the name and
 * generateName in metadata.
 */
function checkTypeMeta(properties: JsonMap, level: Level, field: string, errors: FieldErrors): void {
  const expectedTypes = { kind: 'string', apiVersion: 'string', metadata: 'object' };
  for (const [name, type] of Object.entries(expectedTypes)) {
    const found = properties[name];
    if (isMap(found) && found['type'] !== type) {
      errors.invalid(`${field}.properties[${name}].type`, `must be ${type}`, textOf(found['type']));
    }
  }
  const { metadata } = properties;
  if (level !== 'root' || !isMap(metadata)) return;
  const { type: _type, default: _default, properties: named, ...others } = metadata;
  const hasOtherKeywords = Object.keys(others).some((name) => !documentationKeywords.has(name));
  const isForNames = Object.keys(mapOf(named)).every((name) => name === 'name' || name === 'generateName');
  if (!isForNames || hasOtherKeywords) {
    const detail =
      'must not specify anything other than name and generateName, but metadata is implicitly specified';
    errors.forbidden(`${field}.properties[metadata]`, detail);
  }
}

const intOrString = [{ type: 'integer' }, { type: 'string' }];

/** Checks that the logical junctors of a schema contain only value validations. */
function checkValueRules(
  schema: JsonMap,
  field: string,
  mayBeIntOrString: boolean,
  errors: FieldErrors,
): void {
  const isWellKnown = mayBeIntOrString && equalJson(schema['anyOf'], intOrString);
  for (const junctor of ['anyOf', 'allOf', 'oneOf']) {
    if (junctor === 'anyOf' && isWellKnown) continue;
    for (const [index, one] of listOf(schema[junctor]).entries()) {
      const isFirst = junctor === 'allOf' && index === 0;
      checkNested(mapOf(one), `${field}.${junctor}[${index}]`, mayBeIntOrString && isFirst, errors);
    }
  }
  if (isMap(schema['not'])) checkNested(schema['not'], `${field}.not`, false, errors);
  const pattern = textOf(schema['pattern']);
  const problem = pattern === '' ? undefined : regexProblem(pattern);
  if (problem !== undefined) {
    errors.invalid(`${field}.pattern`, `must be a valid regular expression, but isn't: ${problem}`, pattern);
  }
}

const forbiddenInside: readonly (readonly [name: string, must: string])[] = [
  ['type', 'empty'],
  ['additionalProperties', 'undefined'],
  ['default', 'undefined'],
  ['title', 'empty'],
  ['description', 'empty'],
  ['nullable', 'false'],
  ['x-kubernetes-preserve-unknown-fields', 'false'],
  ['x-kubernetes-embedded-resource', 'false'],
  ['x-kubernetes-int-or-string', 'false'],
  ['x-kubernetes-list-map-keys', 'empty'],
  ['x-kubernetes-list-type', 'undefined'],
  ['x-kubernetes-map-type', 'undefined'],
  ['x-kubernetes-validations', 'empty'],
];

function checkNested(schema: JsonMap, field: string, mayBeIntOrString: boolean, errors: FieldErrors): void {
  checkValueRules(schema, field, mayBeIntOrString, errors);
  if (isMap(schema['items'])) checkNested(schema['items'], `${field}.items`, false, errors);
  for (const [name, property] of Object.entries(mapOf(schema['properties']))) {
    checkNested(mapOf(property), `${field}.properties[${name}]`, false, errors);
  }
  for (const [name, must] of forbiddenInside) {
    if (schema[name] === undefined || schema[name] === false) continue;
    errors.forbidden(`${field}.${name}`, `must be ${must} to be structural`);
  }
  if (mapOf(schema['properties'])['metadata'] !== undefined) {
    errors.forbidden(`${field}.properties[metadata]`, 'must not be specified in a nested context');
  }
}

/**
 * Checks that every field mentioned in a root-level junctor is also defined outside it. kube-apiserver does
 * not check this for deeper junctors.
 */
function checkCompleteness(schema: JsonMap, field: string, errors: FieldErrors): void {
  for (const [junctor, one, path] of junctorsOf(schema)) {
    checkMentioned(one, schema, field, `${field}.${junctor}${path}`, errors);
  }
}

function* junctorsOf(schema: JsonMap): Iterable<readonly [junctor: string, schema: JsonMap, place: string]> {
  for (const junctor of ['anyOf', 'allOf', 'oneOf']) {
    for (const [index, one] of listOf(schema[junctor]).entries()) yield [junctor, mapOf(one), `[${index}]`];
  }
  if (isMap(schema['not'])) yield ['not', schema['not'], ''];
}

function checkMentioned(
  nested: JsonMap,
  schema: JsonMap,
  field: string,
  where: string,
  errors: FieldErrors,
): void {
  const missing = (path: string, at: string): void => errors.required(path, `because it is defined in ${at}`);
  if (isMap(nested['items'])) {
    const [path, at] = [`${field}.items`, `${where}.items`];
    if (isMap(schema['items'])) checkMentioned(nested['items'], schema['items'], path, at, errors);
    else missing(path, at);
  }
  const properties = mapOf(schema['properties']);
  for (const [name, property] of Object.entries(mapOf(nested['properties']))) {
    const [path, at] = [`${field}.properties[${name}]`, `${where}.properties[${name}]`];
    const own = properties[name];
    if (isMap(own)) checkMentioned(mapOf(property), own, path, at, errors);
    else missing(path, at);
  }
  for (const [junctor, one, path] of junctorsOf(nested)) {
    checkMentioned(one, schema, field, `${where}.${junctor}${path}`, errors);
  }
}
