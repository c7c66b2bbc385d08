import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, qualifiedNameProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { checkDriverName } from '../pods/volume-sources.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

const nodeIdMaxLength = 256;

/** A CSINode lists the storage drivers that run on a node. */
export const csiNodes: Resource = define('storage.k8s.io/v1', 'csinodes', {
  cells: (object, nowMillis) => [
    nameOf(object),
    listOf(mapOf(object['spec'])['drivers']).length,
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  allowUnconditionalUpdate: false,
  validate(object) {
    const errors = new FieldErrors();
    const names = new Set<string>();
    eachAt(mapOf(object['spec'])['drivers'], 'spec.drivers', (driver, path) => {
      checkDriver(driver, path, errors);
      const name = textOf(driver['name']);
      if (names.has(name)) errors.duplicate(`${path}.name`, name);
      names.add(name);
      checkTopologyKeys(listOf(driver['topologyKeys']).map(textOf), path, errors);
    });
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    // The allocatable volume count can change while the driver runs.
    const fixed = (driver: JsonMap): JsonMap => ({ ...driver, allocatable: undefined });
    for (const before of listOf(mapOf(old['spec'])['drivers']).map(mapOf)) {
      for (const driver of listOf(mapOf(object['spec'])['drivers']).map(mapOf)) {
        if (driver['name'] !== before['name'] || equalJson(fixed(driver), fixed(before))) continue;
        const shown = internalForm(driver, 'storage.k8s.io/v1.CSINodeDriver');
        errors.invalid('spec.drivers', 'field is immutable', shown);
      }
    }
    return errors.list;
  },
});

function checkDriver(driver: JsonMap, path: string, errors: FieldErrors): void {
  checkDriverName(textOf(driver['name']), `${path}.name`, errors);
  const id = textOf(driver['nodeID']);
  if (id === '') errors.required(`${path}.nodeID`);
  if (id.length > nodeIdMaxLength) {
    errors.invalid(`${path}.nodeID`, `must be ${nodeIdMaxLength} characters or less`, id);
  }
  errors.notNegative(`${path}.allocatable.count`, mapOf(driver['allocatable'])['count']);
}

function checkTopologyKeys(keys: readonly string[], path: string, errors: FieldErrors): void {
  for (const [index, key] of keys.entries()) {
    if (key === '') errors.required(path);
    if (isRepeatedAt(keys, index)) errors.duplicate(path, key);
    errors.problems(path, key, qualifiedNameProblems(key));
  }
}
