import { compareStrings } from '../../base/order.ts';
import { isDefaultClass } from '../meta/default-class.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, qualifiedNameProblems } from '../validation/names.ts';
import { utf8Length } from '../meta/object-meta.ts';
import { eachAt } from '../pods/each.ts';
import { deprecatedNodeLabels } from '../pods/warnings.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';

const parametersMax = 512;
const parametersMaxBytes = 256 * 1024;

/** A StorageClass describes a kind of storage and the provisioner of its volumes. */
export const storageClasses: Resource = define('storage.k8s.io/v1', 'storageclasses', {
  cells: (object, nowMillis) => [
    isDefaultClass(object) ? `${nameOf(object)} (default)` : nameOf(object),
    textOf(object['provisioner']),
    textOf(object['reclaimPolicy']) || 'Delete',
    textOf(object['volumeBindingMode']) || 'Immediate',
    object['allowVolumeExpansion'] ?? false,
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  defaults: (object) =>
    withParts(object, {
      reclaimPolicy: object['reclaimPolicy'] ?? 'Delete',
      volumeBindingMode: object['volumeBindingMode'] ?? 'Immediate',
    }),
  validate(object) {
    const errors = new FieldErrors();
    checkProvisioner(textOf(object['provisioner']), 'provisioner', errors);
    checkParameters(object['parameters'], errors);
    const policy = object['reclaimPolicy'];
    if (policy !== '') errors.oneOf('reclaimPolicy', policy, ['Delete', 'Retain']);
    const mode = object['volumeBindingMode'];
    const modes = ['Immediate', 'WaitForFirstConsumer'];
    if (!modes.includes(textOf(mode))) errors.notSupported('volumeBindingMode', mode, modes);
    checkTopologies(object['allowedTopologies'], errors);
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    forbidChanges(object, old, ['parameters', 'provisioner', 'reclaimPolicy'], errors);
    errors.immutable('volumeBindingMode', object['volumeBindingMode'], old['volumeBindingMode']);
    return errors.list;
  },
  warnings(object) {
    const warnings: string[] = [];
    eachAt(object['allowedTopologies'], 'allowedTopologies', (term, path) =>
      eachAt(term['matchLabelExpressions'], `${path}.matchLabelExpressions`, ({ key }, field) => {
        const better = deprecatedNodeLabels[textOf(key)];
        if (better !== undefined) warnings.push(`${field}.key: ${textOf(key)} is ${better}`);
      }),
    );
    return warnings;
  },
});

/** Forbids changes to the given fields of a class, because existing volumes depend on them. */
export function forbidChanges(
  object: JsonMap,
  old: JsonMap,
  fields: readonly string[],
  errors: FieldErrors,
): void {
  for (const field of fields) {
    if (!equalJson(object[field], old[field])) {
      errors.forbidden(field, `updates to ${field} are forbidden.`);
    }
  }
}

export function checkProvisioner(name: string, field: string, errors: FieldErrors): void {
  if (name === '') errors.required(field);
  else errors.problems(field, name.toLowerCase(), qualifiedNameProblems(name.toLowerCase()));
}

export function checkParameters(parameters: unknown, errors: FieldErrors): void {
  const pairs = Object.entries(mapOf(parameters));
  if (pairs.length > parametersMax) return errors.tooLong('parameters', parametersMax);
  if (isMap(parameters) && '' in parameters) errors.invalid('parameters', 'field can not be empty.', '');
  const bytes = pairs.reduce((sum, [key, value]) => sum + utf8Length(key) + utf8Length(textOf(value)), 0);
  if (bytes > parametersMaxBytes) errors.tooLong('parameters', parametersMaxBytes);
}

function checkTopologies(topologies: unknown, errors: FieldErrors): void {
  const seen = new Set<string>();
  eachAt(topologies, 'allowedTopologies', (term, path) => {
    const keys = new Map<string, readonly string[]>();
    eachAt(term['matchLabelExpressions'], `${path}.matchLabelExpressions`, (expression, field) => {
      const key = textOf(expression['key']);
      const values = listOf(expression['values']).map(textOf);
      if (values.length === 0) errors.required(`${field}.values`);
      for (const [index, value] of values.entries()) {
        if (isRepeatedAt(values, index)) errors.duplicate(`${field}.values[${index}]`, value);
      }
      errors.problems(`${field}.key`, key, qualifiedNameProblems(key));
      if (keys.has(key)) errors.duplicate(`${field}.key`, key);
      keys.set(key, [...new Set(values)].toSorted());
    });
    const text = JSON.stringify([...keys].toSorted(([a], [b]) => compareStrings(a, b)));
    if (seen.has(text)) errors.duplicate(`${path}.matchLabelExpressions`, '');
    // kube-apiserver also compares each term with an empty one.
    else if (keys.size === 0) errors.ratcheted(() => errors.duplicate(`${path}.matchLabelExpressions`, ''));
    seen.add(text);
  });
}
