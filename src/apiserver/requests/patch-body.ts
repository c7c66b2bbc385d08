import {
  badRequest,
  invalidPatch,
  rejectedPatch,
  requestEntityTooLargeBecause,
  unclassified,
  unsupportedMediaType,
  unsupportedPatchType,
} from '../../api/meta/errors.ts';
import { isMap, setOwn, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { applyOperations } from '../../api/patch/json-patch.ts';
import { isJsonNumber, stringifyJson } from '../../api/formats/large-integers.ts';
import { normalizeManagedFieldsReset } from '../../api/managed/entries.ts';
import { applyMergePatch } from '../../api/patch/merge-patch.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { conversionProblem } from '../../api/schema/conversion-problem.ts';
import { canonicalizeAs } from '../../api/schema/custom-object.ts';
import { readJson } from '../../api/schema/json-reader.ts';
import { structNamed } from '../../api/schema/library.ts';
import { kindProblem } from '../../api/schema/decode-errors.ts';
import type { Struct, TypeReference } from '../../api/schema/schema.ts';
import { duplicateFieldError, unknownFieldError } from '../../api/schema/strict-errors.ts';
import type { Decoded, FieldValidation } from '../../api/schema/decode.ts';
import { goText, strategicMerge } from '../../api/patch/strategic-merge-patch.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import type { HttpRequest } from '../../platform/http.ts';
import { mediaTypeOf } from '../serialization/negotiation.ts';
import type { Sliced } from '../../base/sliced.ts';
import { checkObjectSize } from '../limits/object-limits.ts';

/** Limits the work that one JSON patch can cause. */
const operationsMax = 10_000;
const pathSegmentsMax = 100_000;

type Kind = Pick<Resource, 'group' | 'version' | 'kind'>;

/** A parsed patch of any media type. Its methods throw ApiError. */
interface Patch {
  /** Field validation errors of the patch itself, such as `duplicate field "data.a"`. */
  readonly problems: readonly string[];
  apply(current: JsonMap): unknown;
  /**
   * Returns why the result is not a valid object of the kind, if that message differs from the JSON
   * decoder's.
   */
  problemOf(result: unknown): string | undefined;
  /** Formats the patch for error messages. */
  format(result: unknown): string;
}

/** Applies a patch to the current object, and decodes the result like a full body. Throws ApiError. */
export type Patcher = (current: ApiObject | undefined) => Sliced<Decoded>;

export const strategicPatchType = 'application/strategic-merge-patch+json';

/** Custom resources do not support strategic merge patches, because their lists have no patch strategies. */
export const customPatchTypes = [
  'application/json-patch+json',
  'application/merge-patch+json',
  'application/apply-patch+yaml',
];

/**
 * Parses a PATCH body. Returns a function that applies it to the current object and decodes the result like a
 * full body. Throws ApiError.
 */
export function patchOf(
  request: HttpRequest,
  kind: Kind,
  type: TypeReference,
  mode: FieldValidation,
): Patcher {
  const patch = readPatch(request, kind, type);
  const problems = mode === 'Ignore' ? [] : patch.problems;
  return function* (current) {
    assert(current !== undefined, 'a patch requires an existing object');
    const before = current as unknown as JsonMap;
    const result = patch.apply(before);
    yield;
    if (isMap(result))
      checkObjectSize({ kind: kind.kind, isCustom: typeof type !== 'string' }, result, before);
    yield;
    const canonical = canonicalizeAs(normalizeManagedFieldsReset(result), type, before);
    yield;
    const problem = patch.problemOf(result) ?? (canonical.ok ? undefined : canonical.error);
    yield;
    if (problem !== undefined || !canonical.ok) throw invalidPatch(patch.format(result), problem ?? '');
    const { value, unknownFields } = canonical.value;
    const warnings = mode === 'Ignore' ? [] : [...problems, ...unknownFields.map(unknownFieldError)];
    if (mode === 'Strict' && warnings.length > 0) {
      throw invalidPatch(patch.format(result), `strict decoding error: ${warnings.join(', ')}`);
    }
    return { object: value, warnings };
  };
}

function readPatch(request: HttpRequest, kind: Kind, type: TypeReference): Patch {
  const text = decodeUtf8(request.body);
  const mediaType = mediaTypeOf(request.headers['content-type']);
  const read = (prefix: string): { readonly value: unknown; readonly duplicates: readonly string[] } => {
    const result = readJson(text);
    if (!result.ok) throw badRequest(`${prefix}${result.error}`);
    return result.value;
  };
  const wanted = typeof type === 'string' ? kind : undefined;
  switch (mediaType) {
    case 'application/json-patch+json':
      return jsonPatch(read('error decoding patch: '), wanted);
    case 'application/merge-patch+json':
      return mergePatch(read('error decoding patch: '), wanted);
    case strategicPatchType:
      if (typeof type !== 'string') throw unsupportedMediaType(customPatchTypes);
      return strategicPatch(read(''), kind, structNamed(type));
    default:
      throw unsupportedPatchType();
  }
}

interface PatchText {
  readonly value: unknown;
  readonly duplicates: readonly string[];
}

const operationFields: ReadonlySet<string> = new Set(['op', 'path', 'from', 'value']);

function jsonPatch({ value, duplicates }: PatchText, wanted: Kind | undefined): Patch {
  if (!Array.isArray(value)) {
    throw badRequest(`error decoding patch: ${cannotUnmarshal(value, '[]handlers.jsonPatchOp')}`);
  }
  const operations = value as readonly unknown[];
  if (operations.length > operationsMax) {
    const message = `The allowed maximum operations in a JSON patch is ${operationsMax}, got ${operations.length}`;
    throw requestEntityTooLargeBecause(message);
  }
  let segmentsLeft = pathSegmentsMax;
  for (const path of pathsOf(operations)) {
    segmentsLeft -= path.split('/', segmentsLeft + 2).length - 1;
    if (segmentsLeft < 0)
      throw requestEntityTooLargeBecause(
        `the paths of a JSON patch may have ${pathSegmentsMax} segments in total`,
      );
  }
  const unknown = operations.flatMap((operation, index) =>
    Object.keys(isMap(operation) ? operation : {})
      .filter((name) => !operationFields.has(name))
      .map((name) => `json patch unknown field "[${index}].${name}"`),
  );
  return {
    problems: [...duplicates.map((path) => `json patch duplicate field "${path}"`), ...unknown],
    apply(current) {
      const result = applyOperations(current, operations);
      if (result === undefined) throw rejectedPatch();
      return result.value;
    },
    problemOf: (result) => otherKindIn(result, wanted),
    format: (result) => formatJson(result, containersOf(operations)),
  };
}

function mergePatch({ value, duplicates }: PatchText, wanted: Kind | undefined): Patch {
  if (value === null) throw badRequest('Invalid JSON Patch');
  const patch = asMap(value, 'error decoding patch: ');
  return {
    problems: duplicates.map(duplicateFieldError),
    apply: (current) => applyMergePatch(current, patch),
    problemOf: (result) => otherKindIn(result, wanted),
    format: (result) => formatJson(result, patch),
  };
}

function strategicPatch({ value, duplicates }: PatchText, kind: Kind, schema: Struct): Patch {
  const patch = asMap(value ?? {}, '');
  return {
    problems: duplicates.map(duplicateFieldError),
    apply(current) {
      const merged = strategicMerge(current, patch, schema);
      if (!merged.ok)
        throw merged.error.isMalformed
          ? badRequest(merged.error.message)
          : unclassified(merged.error.message);
      // A strategic merge patch cannot change the kind.
      return { ...merged.value, kind: kind.kind, apiVersion: apiVersionOf(kind) };
    },
    problemOf: (result) => conversionProblem(result, schema),
    format: () => goText(patch),
  };
}

function asMap(value: unknown, prefix: string): JsonMap {
  if (isMap(value)) return value;
  throw badRequest(`${prefix}${cannotUnmarshal(value, 'map[string]interface {}')}`);
}

/** Returns Go's error for JSON that cannot be unmarshaled into `type`. */
export function cannotUnmarshal(value: unknown, type: string): string {
  const what = Array.isArray(value)
    ? 'array'
    : isMap(value)
      ? 'object'
      : typeof value === 'boolean'
        ? 'bool'
        : isJsonNumber(value)
          ? 'number'
          : typeof value;
  return `json: cannot unmarshal ${what} into Go value of type ${type}`;
}

/**
 * Checks that a patch did not change the kind. Custom resources are checked later, against their definition.
 */
function otherKindIn(result: unknown, kind: Kind | undefined): string | undefined {
  if (kind === undefined || !isMap(result)) return undefined;
  const { kind: given, apiVersion } = result;
  const wanted = { apiVersion: apiVersionOf(kind), kind: kind.kind };
  return kindProblem(textOf(apiVersion ?? wanted.apiVersion), textOf(given ?? wanted.kind), wanted);
}

function pathsOf(operations: readonly unknown[]): readonly string[] {
  return operations.filter(isMap).flatMap(({ path, from }) => [textOf(path), textOf(from)]);
}

/** Returns the containers in which the operations of a JSON patch act, as nested maps. */
function containersOf(operations: readonly unknown[]): JsonMap {
  const root = {};
  for (const path of pathsOf(operations)) {
    let container: Record<string, unknown> = root;
    for (const step of path.split('/').slice(1, -1)) {
      if (!Object.hasOwn(container, step)) setOwn(container, step, {});
      container = container[step] as Record<string, unknown>;
    }
  }
  return root;
}

/** Formats JSON as Go does after a patch, with sorted keys wherever `opened` has a map. */
function formatJson(value: unknown, opened: JsonMap): string {
  return stringifyJson(sortOpened(value, opened));
}

function sortOpened(value: unknown, opened: unknown): unknown {
  if (!isMap(opened)) return value;
  if (Array.isArray(value)) return value.map((item: unknown, index) => sortOpened(item, opened[index]));
  if (!isMap(value)) return value;
  const sorted = {};
  for (const key of Object.keys(value).toSorted()) setOwn(sorted, key, sortOpened(value[key], opened[key]));
  return sorted;
}
