import type { FieldError } from '../validation/field-error.ts';
import { base64Length } from '../formats/base64.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabels } from './label-selector.ts';
import { pathSegmentProblems, qualifiedNameProblems } from '../validation/names.ts';

/** The kind-specific rules for validating metadata (apimachinery's `validation.ValidateObjectMeta`). */
export interface ObjectMetaRules {
  readonly namespaced: boolean;
  /** Allows finalizer names without a domain prefix. True for all but the older built-in kinds. */
  readonly plainFinalizers?: boolean;
  nameProblems(name: string): string[];
}

/** The fields that identify an object, and the deletion fields, which only a DELETE request may set. */
const immutableFields = [
  'name',
  'namespace',
  'uid',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
];

/** The limit on the total size of all annotations. */
const annotationsMaxBytes = 256 * 1024;

/** Length limits in bytes for the fields of a managedFields entry. */
const managerBounds = Object.entries({ manager: 128, subresource: 256 });

/** Finalizers that need no domain prefix. */
export const standardFinalizers: ReadonlySet<string> = new Set([
  'kubernetes',
  'orphan',
  'foregroundDeletion',
]);

export function validateObjectMeta(object: JsonMap, rules: ObjectMetaRules): FieldError[] {
  const metadata = mapOf(object['metadata']);
  const errors = validateGenerateName(object, rules);
  const name = textOf(metadata['name']);
  if (name === '') {
    errors.push({ type: 'Required', field: 'metadata.name', detail: 'name or generateName is required' });
  } else {
    for (const detail of rules.nameProblems(name)) {
      errors.push({ type: 'Invalid', field: 'metadata.name', value: name, detail });
    }
  }
  const namespace = textOf(metadata['namespace']);
  if (rules.namespaced && namespace === '') {
    errors.push({ type: 'Required', field: 'metadata.namespace', detail: '' });
  }
  if (!rules.namespaced && namespace !== '') {
    errors.push({ type: 'Forbidden', field: 'metadata.namespace', detail: 'not allowed on this type' });
  }
  const { generation } = metadata;
  if (Number(generation) < 0) {
    const detail = 'must be greater than or equal to 0';
    errors.push({ type: 'Invalid', field: 'metadata.generation', value: generation, detail });
  }
  // Avoids `push(...errors)`, because the number of errors can exceed the limit on function arguments.
  return [
    ...errors,
    ...validateLabels(metadata['labels'], 'metadata.labels'),
    ...validateAnnotations(metadata['annotations'], 'metadata.annotations'),
    ...validateOwnerReferences(metadata['ownerReferences']),
    ...validateManagers(metadata['managedFields']),
    ...validateFinalizers(metadata['finalizers'], rules.plainFinalizers === true),
  ];
}

export function validateGenerateName(object: JsonMap, rules: ObjectMetaRules): FieldError[] {
  const value = textOf(mapOf(object['metadata'])['generateName']);
  if (value === '') return [];
  // A suffix is appended later, so the prefix may end in "-".
  const problems = rules.nameProblems(value.replace(/-$/, 'a'));
  return problems.map((detail) => ({ type: 'Invalid', field: 'metadata.generateName', value, detail }));
}

/**
 * Validates metadata on update, including immutable fields. An existing name only has to be a valid path
 * segment.
 */
export function validateObjectMetaUpdate(
  object: JsonMap,
  old: JsonMap,
  rules: ObjectMetaRules,
): FieldError[] {
  const errors: FieldError[] = [];
  const metadata = mapOf(object['metadata']);
  const oldMetadata = mapOf(old['metadata']);
  for (const field of immutableFields) {
    if (!equalJson(metadata[field], oldMetadata[field])) {
      const value = metadata[field] ?? '';
      errors.push({ type: 'Invalid', field: `metadata.${field}`, value, detail: 'field is immutable' });
    }
  }
  if (oldMetadata['deletionTimestamp'] !== undefined) {
    const before = new Set(listOf(oldMetadata['finalizers']));
    const added = [...new Set(listOf(metadata['finalizers']))].filter((one) => !before.has(one)).toSorted();
    if (added.length > 0) {
      errors.push({
        type: 'Forbidden',
        field: 'metadata.finalizers',
        detail: `no new finalizers can be added if the object is being deleted, found new finalizers ${goStrings(added)}`,
      });
    }
  }
  return [...errors, ...validateObjectMeta(object, { ...rules, nameProblems: pathSegmentProblems })];
}

/**
 * Returns `object` with the metadata of `old`, except for `managedFields`. Used by subresources that may not
 * change metadata.
 */
export function withMetadataOf(object: JsonMap, old: JsonMap): JsonMap {
  const { managedFields } = mapOf(object['metadata']);
  const { managedFields: _, ...metadata } = mapOf(old['metadata']);
  return { ...object, metadata: managedFields === undefined ? metadata : { ...metadata, managedFields } };
}

/** Validates the metadata of a claim template, which may set only labels and annotations. */
export function checkTemplateMeta(metadata: JsonMap, path: string, errors: FieldErrors): void {
  const { annotations, labels, ...others } = metadata;
  errors.addAll(validateAnnotations(annotations, `${path}.annotations`));
  checkLabels(labels, `${path}.labels`, errors);
  for (const [field, value] of Object.entries(others))
    if (value !== null) errors.forbidden(`${path}.${field}`, 'cannot be set');
}

export function validateLabels(labels: unknown, field: string): readonly FieldError[] {
  const errors = new FieldErrors();
  checkLabels(labels, field, errors);
  return errors.list;
}

export function validateAnnotations(annotations: unknown, field: string): FieldError[] {
  const errors: FieldError[] = [];
  let size = 0;
  for (const [key, value] of Object.entries(mapOf(annotations))) {
    for (const detail of qualifiedNameProblems(key.toLowerCase())) {
      errors.push({ type: 'Invalid', field, value: key, detail });
    }
    size += utf8Length(key) + utf8Length(textOf(value));
  }
  if (size > annotationsMaxBytes) {
    errors.push({ type: 'TooLong', field, detail: `may not be more than ${annotationsMaxBytes} bytes` });
  }
  return errors;
}

function validateOwnerReferences(references: unknown): FieldError[] {
  const errors: FieldError[] = [];
  let controller: string | undefined;
  for (const [index, item] of listOf(references).entries()) {
    const reference = mapOf(item);
    const field = `metadata.ownerReferences[${index}]`;
    for (const key of ['apiVersion', 'kind', 'name', 'uid']) {
      if (textOf(reference[key]) !== '') continue;
      errors.push({
        type: 'Invalid',
        field: `${field}.${key}`,
        value: '',
        detail: key === 'apiVersion' ? 'version must not be empty' : 'must not be empty',
      });
    }
    errors.push(...validateOwnerType(reference, field));
    if (reference['controller'] !== true) continue;
    const shown = `${textOf(reference['kind'])}/${textOf(reference['name'])}`;
    if (controller !== undefined) {
      errors.push({
        type: 'Invalid',
        field: 'metadata.ownerReferences',
        value: references,
        detail: `Only one reference can have Controller set to true. Found "true" in references for ${controller} and ${shown}`,
      });
    }
    controller = shown;
  }
  return errors;
}

function validateOwnerType({ apiVersion, kind }: JsonMap, field: string): readonly FieldError[] {
  const errors = new FieldErrors();
  const parts = textOf(apiVersion).split('/', 3);
  errors.ratcheted(() => {
    if (parts.length > 2 || parts[1] === '')
      errors.invalid(`${field}.apiVersion`, 'version must not be empty', apiVersion);
    if (apiVersion === 'v1' && kind === 'Event')
      errors.invalid(field, '/v1, Kind=Event is disallowed from being an owner');
  });
  return errors.list;
}

function validateManagers(entries: unknown): readonly FieldError[] {
  const errors = new FieldErrors();
  for (const [index, entry] of listOf(entries).entries()) {
    for (const [field, bytesMax] of managerBounds) {
      if (utf8Length(textOf(mapOf(entry)[field])) > bytesMax)
        errors.tooLong(`metadata.managedFields[${index}].${field}`, bytesMax);
    }
  }
  return errors.list;
}

function validateFinalizers(finalizers: unknown, mayBePlain: boolean): FieldError[] {
  const shape: FieldError[] = [];
  const qualified: FieldError[] = [];
  const names = listOf(finalizers);
  for (const [index, item] of names.entries()) {
    const value = textOf(item);
    for (const detail of qualifiedNameProblems(value)) {
      shape.push({ type: 'Invalid', field: 'metadata.finalizers', value, detail });
    }
    if (!mayBePlain && !value.includes('/') && !standardFinalizers.has(value)) {
      const detail = 'name is neither a standard finalizer name nor is it fully qualified';
      qualified.push({ type: 'Invalid', field: `metadata.finalizers[${index}]`, value, detail });
    }
  }
  if (names.includes('orphan') && names.includes('foregroundDeletion')) {
    const detail = 'finalizer orphan and foregroundDeletion cannot be both set';
    shape.push({ type: 'Invalid', field: 'metadata.finalizers', value: names, detail });
  }
  return [...shape, ...qualified];
}

/** Returns the length of `text` in UTF-8 bytes. */
export function utf8Length(text: string): number {
  let length = 0;
  for (const character of text) {
    const code = character.codePointAt(0)!;
    length += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return length;
}

/**
 * Returns the total size in bytes of the values in `data` (text) and `binaryData` (base64). Keys are not
 * counted.
 */
export function dataLength(data: unknown, binaryData: unknown): number {
  let size = 0;
  for (const value of Object.values(mapOf(data))) size += utf8Length(textOf(value));
  for (const value of Object.values(mapOf(binaryData))) size += base64Length(textOf(value));
  return size;
}

function goStrings(values: readonly unknown[]): string {
  return `[]string{${values.map((value) => JSON.stringify(value)).join(', ')}}`;
}
