import { must } from '../../base/assert.ts';
import { suggestion } from '../../base/nearest.ts';
import { fieldErrorBody, type FieldError } from '../validation/field-error.ts';
import type { ManifestError } from './manifest.ts';
import { apiVersionOf } from '../meta/resource.ts';
import { builtinResources, findResource } from '../meta/resources.ts';
import { canonicalize, findSchemaMismatch, type SchemaMismatch } from '../schema/canonical.ts';
import { structNamed } from '../schema/library.ts';
import { typeName, type FieldType, type Scalar } from '../schema/schema.ts';
import type { ApiObject, NewObject } from '../types/meta.ts';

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
  const { kind, apiVersion, metadata } = object;
  const reject = (path: ManifestError['path'], why: string): ManifestError => ({
    path,
    message: `${kind} ${metadata.name ?? metadata.generateName}: ${why}`,
  });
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
  const type = typeName(known.group, known.version, kind);
  const invalidField = findSchemaMismatch(object, type);
  if (invalidField !== undefined) return reject(invalidField.path, fieldMessage(invalidField, object, type));
  const [error] = ruleErrors(object, known, type);
  if (error === undefined) return undefined;
  return reject(pathOf(error.field), validationMessage(error));
}

function ruleErrors(object: NewObject<ApiObject>, known: CreatableKind, type: string) {
  const resource = findResource(builtinResources, known.group, known.version, known.resource);
  const canonical = canonicalize(object, type);
  if (resource === undefined || !canonical.ok) return [];
  const { strategy } = resource;
  const { metadata } = object;
  const namespaced = {
    ...canonical.value.value,
    metadata: known.namespaced ? { ...metadata, namespace: metadata.namespace ?? 'default' } : metadata,
  } as ApiObject;
  return strategy.validate(strategy.prepareForCreate(strategy.applyDefaults(namespaced), { nowMillis: 0 }));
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
