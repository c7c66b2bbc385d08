import { must } from '../../base/assert.ts';
import { suggestion } from '../../base/nearest.ts';
import { fieldErrorBody, type FieldError } from '../validation/field-error.ts';
import { generateName } from '../validation/names.ts';
import type { ManifestError } from './manifest.ts';
import { apiVersionOf, type Resource } from '../meta/resource.ts';
import { builtinResources, findResource } from '../meta/resources.ts';
import { findSchemaMismatch, type SchemaMismatch } from '../schema/canonical.ts';
import { canonicalizeAs } from '../schema/custom-object.ts';
import { structNamed } from '../schema/library.ts';
import { typeName, type FieldType, type Scalar } from '../schema/schema.ts';
import type { ApiObject, NewObject } from '../types/meta.ts';
import { finish } from '../../base/sliced.ts';

/** A kind that can be created, with its API group, version and resource. */
export interface CreatableKind {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly kind: string;
  readonly namespaced: boolean;
}

/**
 * Validates an object offline and returns the first error that the API server would report. Checks the kind,
 * version, field names and types, and the kind's validation rules. `creator` names the component that creates
 * the object, which supports only `kinds`.
 */
export function validateManifest(
  object: NewObject<ApiObject>,
  kinds: readonly CreatableKind[],
  creator: string,
): ManifestError | undefined {
  const { kind, apiVersion } = object;
  const reject = (path: ManifestError['path'], why: string): ManifestError => errorIn(object, path, why);
  const known = kinds.find((one) => one.kind === kind);
  if (known === undefined) {
    const names = kinds.map((one) => one.kind);
    return reject(
      ['kind'],
      `${creator} cannot apply this kind; use ${names.join(', ')}${suggestion(kind, names)}`,
    );
  }
  const version = apiVersionOf(known);
  if (apiVersion !== version) {
    return reject(['apiVersion'], `there is no ${kind} in ${apiVersion}; write apiVersion: ${version}`);
  }
  const resource = findResource(builtinResources, known.group, known.version, known.resource);
  return validateObject(object, must(resource));
}

/** Returns the first error in the fields of an object of a built-in or custom resource. */
export function validateObject(object: NewObject<ApiObject>, resource: Resource): ManifestError | undefined {
  const { group, version, kind, isCustom = false, namespaced, strategy } = resource;
  const type = isCustom ? resource.schema : typeName(group, version, kind);
  if (typeof type === 'string') {
    const mismatch = findSchemaMismatch(object, type);
    if (mismatch !== undefined) return errorIn(object, mismatch.path, fieldMessage(mismatch, object, type));
  }
  const canonical = canonicalizeAs(object, type);
  if (!canonical.ok) return errorIn(object, [], `${canonical.error}; correct it`);
  const [unknown] = canonical.value.unknownFields;
  if (unknown !== undefined) {
    return errorIn(object, pathOf(unknown), `unknown field ${unknown}; correct its name or remove it`);
  }
  const { metadata } = object;
  // The API server sets these fields before it validates.
  const completed = {
    ...canonical.value.value,
    metadata: {
      ...metadata,
      name: metadata.name ?? generateName(metadata.generateName ?? '', () => 0),
      uid: '00000000-0000-0000-0000-000000000000',
      ...(namespaced && { namespace: metadata.namespace ?? 'default' }),
    },
  } as ApiObject;
  const prepared = strategy.prepareForCreate(strategy.applyDefaults(completed), { nowMillis: 0 });
  const errors = strategy.validate(prepared);
  const [error] = strategy.validateRules ? finish(strategy.validateRules(errors, prepared)) : errors;
  return error && errorIn(object, pathOf(error.field), validationMessage(error));
}

/** Returns an error whose message starts with the object's kind and name. */
export function errorIn(
  { kind, metadata }: NewObject<ApiObject>,
  path: ManifestError['path'],
  why: string,
): ManifestError {
  return { path, message: `${kind} ${metadata.name ?? metadata.generateName}: ${why}` };
}

function validationMessage(error: FieldError): string {
  if (error.type === 'Required') {
    return `${error.field} is required${error.detail === '' ? '' : ` (${error.detail})`}; add it`;
  }
  return `${error.field}: ${withoutRegex(fieldErrorBody(error))}; correct it`;
}

function fieldMessage({ path, isUnknownField }: SchemaMismatch, object: unknown, root: string): string {
  const fieldPath = pathText(path);
  const type = typeAt(root, isUnknownField ? path.slice(0, -1) : path);
  if (!isUnknownField)
    return `${fieldPath} is ${formatValue(valueAt(object, path))}; write ${describeType(type)}`;
  return `unknown field ${fieldPath}; correct its name or remove it${suggestion(String(path.at(-1)), fieldsOf(type))}`;
}

const scalarDescriptions: Readonly<Record<Scalar, string>> = {
  string: 'text, in quotes if it looks like a number or true or false',
  bool: 'true or false',
  int32: 'a whole number',
  int64: 'a whole number',
  bytes: 'base64 text',
  Quantity: 'a quantity such as 500m, 2 or 64Mi',
  IntOrString: 'a whole number or text',
  Time: 'a time such as "2026-01-31T12:00:00Z"',
  MicroTime: 'a time such as "2026-01-31T12:00:00.000000Z"',
  FieldsV1: 'a map',
  float64: 'a number',
  raw: 'any value',
  any: 'any value',
};

function describeType(type: FieldType): string {
  switch (type.kind) {
    case 'scalar':
      return scalarDescriptions[type.scalar];
    case 'list':
      return 'a list';
    case 'map':
      return 'a map';
    case 'variant':
      return 'a map or a list';
    case 'struct':
      return `a map with ${fieldsOf(type).slice(0, 6).join(', ')}`;
  }
}

function typeAt(root: string, path: ManifestError['path']): FieldType {
  const struct = structNamed(root);
  return path.reduce<FieldType>(
    (type, step) => {
      switch (type.kind) {
        case 'struct':
          return must(type.struct.byName.get(String(step))).type;
        case 'list':
        case 'map':
          return type.element;
        case 'variant':
        case 'scalar':
          return type;
      }
    },
    { kind: 'struct', name: root, struct },
  );
}

function fieldsOf(type: FieldType): readonly string[] {
  return type.kind === 'struct' ? type.struct.fields.map(({ name }) => name) : [];
}

function valueAt(object: unknown, path: ManifestError['path']): unknown {
  return path.reduce<unknown>((value, step) => (value as Record<string | number, unknown>)[step], object);
}

/** Formats a path, for example as `spec.containers[0].name`. */
function pathText(path: ManifestError['path']): string {
  return path
    .map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`))
    .join('')
    .slice(1);
}

/** The inverse of `pathText`, for field names that are plain paths. */
function pathOf(field: string): ManifestError['path'] {
  return field
    .split(/[.[\]]+/)
    .filter((step) => step !== '')
    .map((step) => (/^\d+$/.test(step) ? Number(step) : step));
}

const shownCharactersMax = 60;

/** Formats a value for an error message, truncating it if it is long. */
function formatValue(value: unknown): string {
  const text = JSON.stringify(value) ?? 'empty';
  return text.length > shownCharactersMax ? `${text.slice(0, shownCharactersMax)}…` : text;
}

/** Removes the regular expression from a Kubernetes name error. The example before it is more helpful. */
function withoutRegex(message: string): string {
  return message.replace(/,? *(or )?regex used for validation is '[^']*'/g, '').replace(' ()', '');
}
