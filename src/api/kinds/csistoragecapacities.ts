import { FieldErrors } from '../validation/field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { deprecatedNodeLabels } from '../pods/warnings.ts';
import type { Resource } from '../meta/resource.ts';
import { define } from './define.ts';

/** A CSIStorageCapacity reports the capacity of a storage class in one topology segment. */
export const csiStorageCapacities: Resource = define('storage.k8s.io/v1', 'csistoragecapacities', {
  nameProblems: dnsSubdomainProblems,
  allowUnconditionalUpdate: false,
  validate(object) {
    const errors = new FieldErrors();
    checkLabelSelector(object['nodeTopology'], 'nodeTopology', errors);
    const storageClass = textOf(object['storageClassName']);
    errors.problems('storageClassName', storageClass, dnsSubdomainProblems(storageClass));
    const capacity = textOf(object['capacity']);
    if (capacity.startsWith('-')) {
      errors.invalid('capacity', 'must be greater than or equal to 0', capacity);
    }
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    errors.immutable('nodeTopology', object['nodeTopology'], old['nodeTopology']);
    errors.immutable('storageClassName', object['storageClassName'], old['storageClassName']);
    return errors.list;
  },
  warnings(object) {
    const warnings: string[] = [];
    const warn = (field: string, key: string): void => {
      const better = deprecatedNodeLabels[key];
      if (better !== undefined) warnings.push(`${field}: ${key} is ${better}`);
    };
    const { matchExpressions, matchLabels } = mapOf(object['nodeTopology']);
    eachAt(matchExpressions, 'nodeTopology.matchExpressions', ({ key }, path) =>
      warn(`${path}.key`, textOf(key)),
    );
    for (const key of Object.keys(mapOf(matchLabels))) warn(`nodeTopology.matchLabels.${key}`, key);
    return warnings;
  },
});
