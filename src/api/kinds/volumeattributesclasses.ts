import { FieldErrors } from '../validation/field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';
import { checkParameters, checkProvisioner, forbidChanges } from './storageclasses.ts';

/** A VolumeAttributesClass holds the mutable attributes of volumes, such as their performance. */
export const volumeAttributesClasses: Resource = define('storage.k8s.io/v1', 'volumeattributesclasses', {
  cells: (object, nowMillis) => [nameOf(object), textOf(object['driverName']), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  validate(object) {
    const errors = new FieldErrors();
    checkProvisioner(textOf(object['driverName']), 'driverName', errors);
    checkParameters(object['parameters'], errors);
    if (Object.keys(mapOf(object['parameters'])).length === 0) {
      errors.required('parameters', 'must contain at least one key/value pair');
    }
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    forbidChanges(object, old, ['driverName', 'parameters'], errors);
    return errors.list;
  },
});
