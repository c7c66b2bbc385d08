import { isMap, listOf as jsonListOf, mapOf as jsonMapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { charge } from '../validation/work-budget.ts';
import type { Declaration } from './environment.ts';
import { bool, bytes, double, duration, dyn, int, listOf, mapOf, string, timestamp } from './types.ts';
import type { Type } from './types.ts';

/** The request size limit, which bounds the size of every value. */
const requestBytesMax = 3 * 1024 * 1024;

/** Charges to the work budget when a definition is validated. */
const workPerSchema = 4;
const workPerListed = 0.2;
const workPerCharacter = 0.01;

/**
 * A declaration and the minimum size of its JSON, which bounds how many such values a request can contain.
 */
interface Sized {
  readonly declaration: Declaration;
  readonly bytesMin: number;
}

/**
 * Returns the CEL declaration for a structural schema, or undefined if it has no type that rules can use.
 * `isResource` marks the root of a custom or embedded resource, which always has kind, apiVersion, name and
 * generateName.
 */
export function declarationOf(
  schema: JsonMap,
  isResource: boolean,
  name = 'selfType',
): Declaration | undefined {
  return sizedOf(schema, isResource, name)?.declaration;
}

/** Returns how many values of the schema fit in one request. */
export function maxCountOf(schema: JsonMap, isResource: boolean): number {
  return Math.floor(requestBytesMax / ((sizedOf(schema, isResource, '')?.bytesMin ?? 0) + 1));
}

function sizedOf(schema: JsonMap, isResource: boolean, name: string): Sized | undefined {
  // Charged because the declaration is rebuilt for every enclosing rule.
  charge(
    workPerSchema +
      workPerListed * (jsonListOf(schema['enum']).length + jsonListOf(schema['required']).length) +
      name.length * workPerCharacter,
  );
  if (schema['x-kubernetes-int-or-string'] === true)
    return scalar(dyn, 1, textBytesOf(schema) ?? requestBytesMax - 2);
  switch (schema['type']) {
    case 'array': {
      const items = jsonMapOf(schema['items']);
      const item = sizedOf(items, items['x-kubernetes-embedded-resource'] === true, `${name}.@idx`);
      if (item === undefined) return undefined;
      const maxSize = limitOf(schema['maxItems']) ?? Math.floor((requestBytesMax - 2) / (item.bytesMin + 1));
      const element = item.declaration;
      const listType = textOf(schema['x-kubernetes-list-type']);
      const listMapKeys = jsonListOf(schema['x-kubernetes-list-map-keys']).map(textOf);
      const list = { type: listOf(element.type), element, maxSize, listType, listMapKeys };
      return { declaration: list, bytesMin: 2 };
    }
    case 'object':
      return objectOf(schema, isResource, name);
    case 'string':
      return stringOf(schema);
    case 'boolean':
      return scalar(bool, 4);
    case 'number':
      return scalar(double, 1);
    case 'integer':
      return scalar(int, 1);
    default:
      return undefined;
  }
}

function scalar(type: Type, bytesMin: number, maxSize = 0): Sized {
  return { declaration: { type, maxSize }, bytesMin };
}

function limitOf(limit: unknown): number | undefined {
  return typeof limit === 'number' ? Math.max(0, limit) : undefined;
}

const text = { type: 'string' } as const;
const resourceProperties: JsonMap = {
  kind: text,
  apiVersion: text,
  metadata: { type: 'object', properties: { name: text, generateName: text } },
};

/** Reports whether the schema declares all four fields itself, in which case its length limits apply. */
function declaresNames({ kind, apiVersion, metadata }: JsonMap): boolean {
  const { name, generateName } = jsonMapOf(jsonMapOf(metadata)['properties']);
  return [kind, apiVersion, name, generateName].every((one) => jsonMapOf(one)['type'] === 'string');
}

function objectOf(schema: JsonMap, isResource: boolean, name: string): Sized | undefined {
  const additional = schema['additionalProperties'];
  if (isMap(additional)) {
    const value = sizedOf(additional, additional['x-kubernetes-embedded-resource'] === true, `${name}.@elem`);
    if (value === undefined) return undefined;
    const maxSize =
      limitOf(schema['maxProperties']) ?? Math.floor((requestBytesMax - 2) / (value.bytesMin + 6));
    const element = value.declaration;
    const key = { type: string, maxSize: 0 };
    return { declaration: { type: mapOf(string, element.type), key, element, maxSize }, bytesMin: 2 };
  }
  const own = jsonMapOf(schema['properties']);
  const properties = isResource && !declaresNames(own) ? { ...own, ...resourceProperties } : own;
  const required = new Set(jsonListOf(schema['required']));
  const fields = new Map<string, Declaration>();
  let bytesMin = 2;
  for (const [property, value] of Object.entries(properties)) {
    const inner = jsonMapOf(value);
    const field = sizedOf(
      inner,
      inner['x-kubernetes-embedded-resource'] === true,
      `${name}.${escapeName(property) ?? property}`,
    );
    if (field === undefined) continue;
    const escaped = escapeName(property);
    if (escaped !== undefined) fields.set(escaped, field.declaration);
    // A reserved word is a valid field name after a dot.
    if (reserved.has(property)) fields.set(property, field.declaration);
    // A field with a default need not be in the request.
    if (required.has(property) && inner['default'] === undefined) {
      bytesMin += property.length + field.bytesMin + 4;
    }
  }
  const types = new Map(Array.from(fields, ([field, { type }]) => [field, type]));
  return { declaration: { type: { kind: 'object', name, fields: types }, fields, maxSize: 0 }, bytesMin };
}

function stringOf(schema: JsonMap): Sized {
  const longest = requestBytesMax - 2;
  const maxLength = limitOf(schema['maxLength']);
  switch (schema['format']) {
    case 'byte':
      return scalar(bytes, 2, maxLength ?? longest);
    case 'duration':
      return scalar(duration, 3, 32);
    case 'date':
      return scalar(timestamp, 12, 12);
    case 'date-time':
      return scalar(timestamp, 21, 32);
  }
  const values = jsonListOf(schema['enum']).map((value) => textOf(value).length);
  return scalar(
    string,
    2,
    textBytesOf(schema) ?? (values.length === 0 ? longest : values.reduce((a, b) => Math.max(a, b))),
  );
}

/** Returns the maximum size of a string in bytes. A character takes up to four. */
function textBytesOf(schema: JsonMap): number | undefined {
  const maxLength = limitOf(schema['maxLength']);
  return maxLength === undefined ? undefined : 4 * maxLength;
}

const reserved: ReadonlySet<string> = new Set(
  'true false null in as break const continue else for function if import let loop package namespace return var void while'.split(
    ' ',
  ),
);

const escapes: readonly (readonly [character: string, escaped: string])[] = [
  ['__', '__underscores__'],
  ['.', '__dot__'],
  ['-', '__dash__'],
  ['/', '__slash__'],
];

/** Escapes a property name for CEL: `a-b` becomes `a__dash__b`. Returns undefined if it cannot be escaped. */
export function escapeName(property: string): string | undefined {
  if (reserved.has(property)) return `__${property}__`;
  if (!/^[a-zA-Z_./-][a-zA-Z0-9_./-]*$/.test(property)) return undefined;
  return property.replaceAll(/__|[./-]/g, (part) => escapes.find(([character]) => character === part)![1]);
}

/** The inverse of `escapeName`. */
export function unescapeName(name: string): string {
  if (!name.includes('__')) return name;
  const word = /^__(.*)__$/.exec(name)?.[1];
  if (word !== undefined && reserved.has(word)) return word;
  return name.replaceAll(
    /__(?:underscores|dot|dash|slash)__/g,
    (part) => escapes.find(([, escaped]) => escaped === part)![0],
  );
}
