import { requestEntityTooLargeBecause } from '../meta/errors.ts';
import type { FieldError, FieldErrorType } from '../validation/field-error.ts';
import { equalJson, isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { standardFinalizers, validateObjectMeta, validateObjectMetaUpdate } from '../meta/object-meta.ts';
import type { Strategy, Warn } from '../meta/resource.ts';
import type { ApiObject } from '../types/meta.ts';
import { budgeted } from '../validation/work-budget.ts';
import type { VersionSchema } from './version-schema.ts';
import { growthMax } from './default-growth.ts';
import { compileRules, runRules } from './rules.ts';
import type { RuleTree } from './rules.ts';
import { validateScale } from './scale-validation.ts';
import { validateEmbedded, validateListTypes } from './structure.ts';
import { validateValue } from './value-validation.ts';
import type { Sliced } from '../../base/sliced.ts';

interface CustomKind {
  readonly form: VersionSchema;
  readonly namespaced: boolean;
  /** Whether the status subresource is enabled. */
  readonly hasStatus: boolean;
  /** The field paths of the scale subresource. Empty if it is not enabled. */
  readonly scale: JsonMap;
}

/** After an error of these types, the structure of the object is too uncertain to run CEL rules on it. */
const blocking: ReadonlySet<FieldErrorType> = new Set([
  'Required',
  'NotSupported',
  'TooLong',
  'TooMany',
  'TypeInvalid',
]);

/** The strategy of every custom resource, driven by its schema. */
export class CustomStrategy implements Strategy {
  readonly allowCreateOnUpdate = false;
  readonly allowUnconditionalUpdate = false;
  readonly #kind: CustomKind;
  readonly #metaRules: Parameters<typeof validateObjectMeta>[1];
  readonly #schema: JsonMap;
  #rules: RuleTree | 'none' | undefined;

  constructor(kind: CustomKind) {
    this.#kind = kind;
    this.#schema = kind.form.schema;
    const { namespaced } = kind;
    this.#metaRules = { namespaced, nameProblems: dnsSubdomainProblems, plainFinalizers: true };
  }

  /** @throws ApiError RequestEntityTooLarge */
  applyDefaults(object: ApiObject, _complete?: ApiObject, isApplied = false): ApiObject {
    const defaulted = this.#kind.form.applyDefaults(inner(object), isApplied);
    if (defaulted === undefined)
      throw requestEntityTooLargeBecause(`defaults may add ${growthMax} bytes to one object`);
    return outer(defaulted);
  }

  prepareForCreate(object: ApiObject): ApiObject {
    const { status: _, ...rest } = inner(object);
    const given = this.#kind.hasStatus ? rest : inner(object);
    return outer({ ...given, metadata: { ...object.metadata, generation: 1 } });
  }

  prepareForUpdate(object: ApiObject, old: ApiObject): ApiObject {
    const next = this.#kind.hasStatus ? withStatusOf(inner(object), inner(old)) : inner(object);
    const before = old.metadata.generation ?? 0;
    const generation = equalJson(contentOf(next), contentOf(inner(old))) ? before : before + 1;
    return outer({ ...next, metadata: { ...object.metadata, generation } });
  }

  /** A status update changes no metadata except `managedFields`. */
  prepareForStatusUpdate(object: ApiObject, old: ApiObject): ApiObject {
    const { managedFields } = object.metadata as ApiObject['metadata'] & { readonly managedFields?: unknown };
    const metadata = { ...old.metadata, ...(managedFields === undefined ? {} : { managedFields }) };
    return outer(withStatusOf({ ...inner(old), metadata }, inner(object)));
  }

  validate(object: ApiObject): readonly FieldError[] {
    const value = inner(object);
    return checkWithinBudget(() => [
      ...validateObjectMeta(value, this.#metaRules),
      ...validateValue(this.#schema, value),
      ...validateScale(this.#kind.scale, value),
      ...validateEmbedded(this.#schema, value, ''),
      ...validateListTypes(this.#schema, value, ''),
    ]);
  }

  validateUpdate(object: ApiObject, old: ApiObject): readonly FieldError[] {
    const [value, before] = [inner(object), inner(old)];
    return checkWithinBudget(() => [
      ...validateObjectMetaUpdate(value, before, this.#metaRules),
      ...validateValue(this.#schema, value, '', before),
      ...validateScale(this.#kind.scale, value),
      ...validateEmbedded(this.#schema, value, ''),
      ...this.#newListErrors(value, before),
    ]);
  }

  validateStatusUpdate(object: ApiObject, old: ApiObject): readonly FieldError[] {
    const [value, before] = [inner(object), inner(old)];
    const schema = mapOf(this.#schema['properties'])['status'];
    const { status } = value;
    return checkWithinBudget(() => [
      ...validateObjectMetaUpdate(value, before, this.#metaRules),
      ...(isMap(schema) && status !== undefined
        ? validateValue(schema, status, 'status', before['status'])
        : []),
      ...validateScale(this.#kind.scale, { status }),
      ...this.#newListErrors(value, before),
    ]);
  }

  /**
   * Returns duplicate errors for lists of type set or map, unless the old object already had any such error.
   */
  #newListErrors(value: JsonMap, old: JsonMap): readonly FieldError[] {
    const errors = validateListTypes(this.#schema, value, '');
    return errors.length === 0 || validateListTypes(this.#schema, old, '').length > 0 ? [] : errors;
  }

  /** Warns about finalizers without a domain prefix, which the older built-in kinds reject. */
  warningsOf({ metadata }: ApiObject, old?: ApiObject): readonly string[] {
    const known = new Set([...standardFinalizers, ...(old?.metadata.finalizers ?? [])]);
    return (metadata.finalizers ?? [])
      .filter((name) => !name.includes('/') && !known.has(name))
      .map((name) => {
        const advice = `prefer a domain-qualified finalizer name${name.includes('.') ? ' including a path (/)' : ''}`;
        return `metadata.finalizers: ${JSON.stringify(name)}: ${advice} to avoid accidental conflicts with other finalizer writers`;
      });
  }

  *validateRules(
    errors: readonly FieldError[],
    object: ApiObject,
    old?: ApiObject,
    warn?: Warn,
  ): Sliced<readonly FieldError[]> {
    // Rules are compiled on the first write, because most served versions are never written to.
    this.#rules ??= compileRules(this.#schema, true) ?? 'none';
    if (this.#rules === 'none') return errors;
    if (!errors.some(({ type }) => blocking.has(type))) {
      const verdict = yield* runRules(this.#rules, object, old);
      for (const warning of verdict.warnings) warn?.(warning);
      return [...errors, ...verdict.errors];
    }
    const detail =
      'some validation rules were not checked because the object was invalid; correct the existing errors to complete validation';
    return [...errors, { type: 'Invalid', field: '<nil>', value: null, detail }];
  }
}

/** CEL rules have a separate budget. */
function checkWithinBudget(check: () => readonly FieldError[]): readonly FieldError[] {
  return budgeted('<nil>', check)();
}

function inner(object: ApiObject): JsonMap {
  return object as unknown as JsonMap;
}

function outer(object: JsonMap): ApiObject {
  return object as unknown as ApiObject;
}

function withStatusOf(object: JsonMap, other: JsonMap): JsonMap {
  const { status: _, ...rest } = object;
  return other['status'] === undefined ? rest : { ...rest, status: other['status'] };
}

/** Returns the part of an object whose changes increment the generation. */
function contentOf(object: JsonMap): JsonMap {
  const { metadata: _, ...content } = object;
  return content;
}
