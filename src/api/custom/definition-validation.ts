import { checkClientConfig } from '../admission/client-config.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dns1035LabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { utf8Length } from '../meta/object-meta.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import { internalForm } from '../schema/internal-form.ts';
import { parseUrl } from '../formats/url.ts';
import { bundleProblem, conversionBundleOf } from './conversion-bundle.ts';
import { hasCondition, internalSpec } from './definition.ts';
import { parseFieldPath } from './field-path.ts';
import { runRulesOnDefaults } from './rules.ts';
import { validateSchema } from './schema-validation.ts';

/**
 * Limited because each version has its own cache and watch. A stored definition with more versions may keep
 * them.
 */
const versionsMax = 100;

/** Validates a CustomResourceDefinition, except for its metadata. On update, `old` is the previous object. */
export function validateDefinition(definition: JsonMap, old?: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(definition['spec']);
  const versionCount = listOf(spec['versions']).length;
  if (versionCount > Math.max(versionsMax, listOf(mapOf(old?.['spec'])['versions']).length)) {
    errors.tooMany('spec.versions', versionCount, versionsMax);
    return errors.list;
  }
  checkSpec(internalSpec(spec), old === undefined ? undefined : internalSpec(mapOf(old['spec'])), errors);
  if (old !== undefined) checkBundle(definition, old, errors);
  if (old !== undefined) checkImmutable(spec, old, errors);
  const status = mapOf(definition['status']);
  checkNames(mapOf(status['acceptedNames']), 'status.acceptedNames', errors);
  checkStoredVersions(listOf(status['storedVersions']), spec, errors);
  checkApproval(definition, old, errors);
  if (spec['preserveUnknownFields'] === true && mapOf(old?.['spec'])['preserveUnknownFields'] !== true) {
    const detail =
      'cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead';
    errors.invalid('spec.preserveUnknownFields', detail, true);
  }
  return errors.list;
}

/** Validates an update through the status subresource. */
export function validateDefinitionStatus(definition: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  checkNames(mapOf(mapOf(definition['status'])['acceptedNames']), 'status.acceptedNames', errors);
  return errors.list;
}

function checkSpec(spec: JsonMap, old: JsonMap | undefined, errors: FieldErrors): void {
  const group = textOf(spec['group']);
  const groupProblems = dnsSubdomainProblems(group);
  if (group === '') errors.required('spec.group');
  else if (groupProblems.length > 0) errors.invalid('spec.group', groupProblems.join(','), group);
  else if (!group.includes('.')) {
    errors.invalid('spec.group', 'should be a domain with at least one dot', group);
  }
  errors.oneOf('spec.scope', spec['scope'], ['Cluster', 'Namespaced']);
  const versions = listOf(spec['versions']).map(mapOf);
  if (!isMap(mapOf(spec['validation'])['openAPIV3Schema'])) {
    for (const [index, version] of versions.entries()) {
      if (isMap(mapOf(version['schema'])['openAPIV3Schema'])) continue;
      errors.required(`spec.versions[${index}].schema.openAPIV3Schema`);
    }
  }
  const oldVersions = listOf(old?.['versions']).map(mapOf);
  for (const [index, version] of versions.entries()) {
    const before = oldVersions.find((one) => one['name'] === version['name']);
    checkVersion(version, before, `spec.versions[${index}]`, spec, errors);
  }
  checkVersionsTogether(versions, errors);
  const names = mapOf(spec['names']);
  for (const name of ['plural', 'singular', 'kind', 'listKind']) {
    if (textOf(names[name]) === '') errors.required(`spec.names.${name}`);
  }
  checkNames(names, 'spec.names', errors);
  checkSchemaOf(spec['validation'], old?.['validation'], 'spec.validation', hasAnyStatus(spec), errors);
  checkVersionParts(spec, 'spec', mapOf(spec['validation']), errors);
  checkConversion(spec['conversion'], errors);
  // CEL rules are run on defaults only if the definition is otherwise valid.
  if (errors.list.length > 0) return;
  const before = schemasOf(old ?? {});
  const changed = [...schemasOf(spec)].filter(([field, schema]) => !equalJson(schema, before.get(field)));
  errors.addAll(runRulesOnDefaults(new Map(changed)));
}

/** Returns the schemas in a spec, keyed by field path. */
function schemasOf(spec: JsonMap): ReadonlyMap<string, JsonMap> {
  const schemaIn = (part: unknown): JsonMap => mapOf(mapOf(part)['openAPIV3Schema']);
  const schemas = new Map([['spec.validation.openAPIV3Schema', schemaIn(spec['validation'])]]);
  for (const [index, version] of listOf(spec['versions']).entries())
    schemas.set(`spec.versions[${index}].schema.openAPIV3Schema`, schemaIn(mapOf(version)['schema']));
  return schemas;
}

function hasAnyStatus(spec: JsonMap): boolean {
  return [spec, ...listOf(spec['versions']).map(mapOf)].some((one) => hasStatus(one));
}

function hasStatus(part: JsonMap): boolean {
  return isMap(mapOf(part['subresources'])['status']);
}

function checkVersion(
  version: JsonMap,
  old: JsonMap | undefined,
  field: string,
  spec: JsonMap,
  errors: FieldErrors,
): void {
  const name = textOf(version['name']);
  const problems = dns1035LabelProblems(name);
  if (problems.length > 0) errors.invalid(`${field}.name`, problems.join(','), name);
  checkDeprecationWarning(version, `${field}.deprecationWarning`, errors);
  const withStatus = hasStatus(version) || hasStatus(spec);
  checkSchemaOf(version['schema'], old?.['schema'], `${field}.schema`, withStatus, errors);
  checkVersionParts(version, field, mapOf(version['schema']), errors);
}

/**
 * Validates a schema unless it is unchanged. Rule cost estimates can differ between releases, and an accepted
 * schema must stay valid.
 */
function checkSchemaOf(
  part: unknown,
  old: unknown,
  field: string,
  withStatus: boolean,
  errors: FieldErrors,
): void {
  const schema = mapOf(part)['openAPIV3Schema'];
  if (!isMap(schema) || equalJson(part, old)) return;
  errors.addAll(validateSchema(schema, `${field}.openAPIV3Schema`, withStatus));
}

/**
 * Validates the subresources, columns and selectable fields of one version, or those that all versions share.
 */
function checkVersionParts(part: JsonMap, field: string, schema: JsonMap, errors: FieldErrors): void {
  const scale = mapOf(part['subresources'])['scale'];
  if (isMap(scale)) checkScale(scale, `${field}.subresources.scale`, errors);
  for (const [index, column] of listOf(part['additionalPrinterColumns']).entries()) {
    checkColumn(mapOf(column), `${field}.additionalPrinterColumns[${index}]`, errors);
  }
  const selectable = listOf(part['selectableFields']).map(mapOf);
  if (selectable.length === 0) return;
  checkSelectableFields(selectable, mapOf(schema['openAPIV3Schema']), `${field}.selectableFields`, errors);
}

function checkVersionsTogether(versions: readonly JsonMap[], errors: FieldErrors): void {
  const names = versions.map((version) => version['name']);
  const reject = (detail: string): void => {
    const type = 'apiextensions.k8s.io/v1.CustomResourceDefinitionVersion';
    errors.invalid(
      'spec.versions',
      detail,
      versions.map((version) => nullWhenEmpty(internalForm(version, type))),
    );
  };
  if (new Set(names).size < names.length) reject('must contain unique version names');
  if (versions.filter((version) => version['storage'] === true).length !== 1) {
    reject('must have exactly one version marked as storage version');
  }
}

/** Go prints nil slices as null. */
function nullWhenEmpty(value: unknown): unknown {
  return Object.fromEntries(
    Object.entries(mapOf(value)).map(([key, part]) => [
      key,
      Array.isArray(part) && part.length === 0 ? null : part,
    ]),
  );
}

const warningLengthMax = 256;

function checkDeprecationWarning(version: JsonMap, field: string, errors: FieldErrors): void {
  const warning = version['deprecationWarning'];
  if (warning === undefined || warning === null) return;
  const text = textOf(warning);
  if (version['deprecated'] !== true) {
    errors.invalid(field, 'can only be set for deprecated versions', text);
    return;
  }
  if (utf8Length(text) > warningLengthMax) {
    errors.invalid(field, `must be <= ${warningLengthMax} characters long`, text);
  }
  if (text === '') errors.invalid(field, 'must not be an empty string', text);
  const nonPrintable = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u.exec(text);
  if (nonPrintable !== null) {
    const detail = `must only contain printable UTF-8 characters; non-printable character found at index ${utf8Length(text.slice(0, nonPrintable.index))}`;
    errors.invalid(field, detail, text);
  }
}

function checkNames(names: JsonMap, field: string, errors: FieldErrors): void {
  const check = (fieldPath: string, name: string, shown = name, prefix = ''): void => {
    // A single name is optional, but a list item may not be empty.
    const problems = name === '' && !fieldPath.endsWith(']') ? [] : dns1035LabelProblems(name);
    if (problems.length > 0) errors.invalid(`${field}.${fieldPath}`, prefix + problems.join(','), shown);
  };
  const mixed = 'may have mixed case, but should otherwise match: ';
  for (const part of ['plural', 'singular']) check(part, textOf(names[part]));
  for (const part of ['kind', 'listKind']) {
    const name = textOf(names[part]);
    check(part, name.toLowerCase(), name, mixed);
  }
  for (const [index, name] of listOf(names['shortNames']).entries())
    check(`shortNames[${index}]`, textOf(name));
  const listKind = textOf(names['listKind']);
  if (listKind !== '' && listKind === names['kind']) {
    errors.invalid(`${field}.listKind`, 'kind and listKind may not be the same', listKind);
  }
  for (const [index, name] of listOf(names['categories']).entries())
    check(`categories[${index}]`, textOf(name));
}

const columnTypes = ['boolean', 'date', 'integer', 'number', 'string'];
const columnFormats = ['byte', 'date', 'date-time', 'double', 'float', 'int32', 'int64', 'password'];

function checkColumn(column: JsonMap, field: string, errors: FieldErrors): void {
  const [name, type, format, path] = ['name', 'type', 'format', 'jsonPath'].map((key) => textOf(column[key]));
  if (name === '') errors.required(`${field}.name`);
  const oneOfTypes = `must be one of ${columnTypes.join(',')}`;
  if (type === '') errors.required(`${field}.type`, oneOfTypes);
  else if (!columnTypes.includes(type!)) errors.invalid(`${field}.type`, oneOfTypes, type);
  if (format !== '' && !columnFormats.includes(format!)) {
    errors.invalid(`${field}.format`, `must be one of ${columnFormats.join(',')}`, format);
  }
  if (path === '') errors.required(`${field}.JSONPath`);
  else checkSimplePath(path!, `${field}.JSONPath`, errors);
}

function checkSimplePath(path: string, field: string, errors: FieldErrors): boolean {
  if (path.startsWith('.')) return true;
  errors.invalid(field, 'must be a simple json path starting with .', path);
  return false;
}

function checkScale(scale: JsonMap, field: string, errors: FieldErrors): void {
  const check = (name: string, prefixes: readonly string[], where: string): void => {
    const path = textOf(scale[name]);
    if (!checkSimplePath(path, `${field}.${name}`, errors)) return;
    if (prefixes.some((fieldPath) => path.startsWith(fieldPath))) return;
    errors.invalid(`${field}.${name}`, `should be a json path under ${where}`, path);
  };
  for (const [name, fieldPath] of [
    ['specReplicasPath', '.spec'],
    ['statusReplicasPath', '.status'],
  ] as const) {
    if (textOf(scale[name]) === '') errors.required(`${field}.${name}`);
    else check(name, [`${fieldPath}.`], fieldPath);
  }
  if (textOf(scale['labelSelectorPath']) !== '') {
    check('labelSelectorPath', ['.spec.', '.status.'], 'either .spec or .status');
  }
}

const selectableFieldsMax = 8;

function checkSelectableFields(
  fields: readonly JsonMap[],
  schema: JsonMap,
  fieldPath: string,
  errors: FieldErrors,
): void {
  const seen = new Set<string>();
  for (const [index, { jsonPath }] of fields.entries()) {
    const field = `${fieldPath}[${index}].jsonPath`;
    if (textOf(jsonPath) === '') {
      errors.required(field);
      continue;
    }
    const path = parseFieldPath(textOf(jsonPath), schema, false);
    if (!path.ok) {
      errors.invalid(field, `is an invalid path: ${path.error}`, jsonPath);
      continue;
    }
    const { text, steps, schema: found } = path.value;
    if (steps[0] === 'metadata') errors.invalid(field, 'must not point to fields in metadata', jsonPath);
    if (!['string', 'boolean', 'integer'].includes(textOf(found['type']))) {
      const detail =
        'must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.';
      errors.invalid(field, detail, jsonPath);
    }
    if (seen.has(text)) errors.duplicate(field, jsonPath);
    seen.add(text);
  }
  if (seen.size > selectableFieldsMax) errors.tooMany(fieldPath, seen.size, selectableFieldsMax);
}

const reviewVersions = ['v1', 'v1beta1'];

function checkConversion(conversion: unknown, errors: FieldErrors): void {
  if (!isMap(conversion)) return;
  const field = 'spec.conversion';
  errors.oneOf(`${field}.strategy`, conversion['strategy'], ['None', 'Webhook']);
  const { clientConfig, conversionReviewVersions } = mapOf(conversion['webhook']);
  const versions = listOf(conversionReviewVersions).map(textOf);
  if (conversion['strategy'] !== 'Webhook') {
    const detail = 'should not be set when strategy is not set to Webhook';
    if (clientConfig !== undefined) errors.forbidden(`${field}.webhookClientConfig`, detail);
    if (versions.length > 0) errors.forbidden(`${field}.conversionReviewVersions`, detail);
    return;
  }
  const fieldPath = `${field}.webhookClientConfig`;
  if (!isMap(clientConfig)) errors.required(fieldPath, 'required when strategy is set to Webhook');
  else checkClientConfig(clientConfig, fieldPath, errors);
  const versionsPath = `${field}.conversionReviewVersions`;
  if (versions.length === 0) errors.required(versionsPath);
  for (const [index, version] of versions.entries()) {
    if (isRepeatedAt(versions, index))
      errors.invalid(`${versionsPath}[${index}]`, 'duplicate version', version);
    else errors.problems(`${versionsPath}[${index}]`, version, dns1035LabelProblems(version));
  }
  if (versions.length > 0 && !versions.some((version) => reviewVersions.includes(version))) {
    errors.invalid(versionsPath, `must include at least one of ${reviewVersions.join(', ')}`, versions);
  }
}

/**
 * An established definition may not replace a valid CA bundle with an invalid one. A new definition is not
 * established until its bundle is valid.
 */
function checkBundle(definition: JsonMap, old: JsonMap, errors: FieldErrors): void {
  if (!hasCondition(old, 'Established') || bundleProblem(conversionBundleOf(old)) !== undefined) return;
  const bundle = conversionBundleOf(definition);
  const problem = bundleProblem(bundle);
  if (problem === undefined) return;
  errors.invalid(
    'spec.conversion.webhookClientConfig.caBundle',
    `unable to load root certificates: ${problem}`,
    bundle,
  );
}

/** Rejects changes to the fields that determine the storage keys and the kind of stored objects. */
function checkImmutable(spec: JsonMap, old: JsonMap, errors: FieldErrors): void {
  const before = mapOf(old['spec']);
  const [names, oldNames] = [mapOf(spec['names']), mapOf(before['names'])];
  if (hasCondition(old, 'Established')) {
    errors.immutable('spec.scope', spec['scope'], before['scope']);
    errors.immutable('spec.names.kind', names['kind'], oldNames['kind']);
  }
  errors.immutable('spec.group', spec['group'], before['group']);
  errors.immutable('spec.names.plural', names['plural'], oldNames['plural']);
}

function checkStoredVersions(stored: readonly unknown[], spec: JsonMap, errors: FieldErrors): void {
  const field = 'status.storedVersions';
  if (stored.length === 0) {
    errors.invalid(field, 'must have at least one stored version', null);
    return;
  }
  const versions = listOf(spec['versions']).map(mapOf);
  for (const { name, storage } of versions) {
    if (storage === true && !stored.includes(name)) {
      errors.invalid(field, `must have the storage version ${textOf(name)}`, stored);
    }
  }
  for (const [index, version] of stored.map(textOf).entries()) {
    if (versions.some(({ name }) => name === version)) continue;
    const detail = `missing from spec.versions; ${version} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${version} and removes ${version} from status.storedVersions`;
    errors.invalid(`${field}[${index}]`, detail, version);
  }
}

const approvalAnnotation = 'api-approved.kubernetes.io';
const seePolicy = 'see https://github.com/kubernetes/enhancements/pull/1111';

/**
 * Returns the approval state of a definition in a protected Kubernetes group, or undefined for other groups.
 */
export function approvalOf(
  definition: JsonMap,
): { readonly state: 'approved' | 'bypassed' | 'missing' | 'invalid'; readonly message: string } | undefined {
  const group = textOf(mapOf(definition['spec'])['group']);
  if (!/(^|\.)(k8s|kubernetes)\.io$/.test(group)) return undefined;
  const approval = textOf(mapOf(mapOf(definition['metadata'])['annotations'])[approvalAnnotation]);
  const needed = `protected groups must have approval annotation "${approvalAnnotation}"`;
  if (approval === '') return { state: 'missing', message: `${needed}, ${seePolicy}` };
  if (approval.startsWith('unapproved')) {
    return { state: 'bypassed', message: `not approved: ${JSON.stringify(approval)}` };
  }
  const url = parseUrl(approval);
  if (url.ok && url.value.host !== '') return { state: 'approved', message: `approved in ${approval}` };
  const message = `${needed} with either a URL or a reason starting with "unapproved", ${seePolicy}`;
  return { state: 'invalid', message };
}

function checkApproval(definition: JsonMap, old: JsonMap | undefined, errors: FieldErrors): void {
  const approval = approvalOf(definition);
  if (approval === undefined || approval.state === (old === undefined ? undefined : approvalOf(old)?.state))
    return;
  const field = `metadata.annotations[${approvalAnnotation}]`;
  if (approval.state === 'missing') errors.required(field, approval.message);
  if (approval.state === 'invalid') {
    const value = mapOf(mapOf(definition['metadata'])['annotations'])[approvalAnnotation];
    errors.invalid(field, approval.message, value);
  }
}
