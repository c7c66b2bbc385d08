import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { eachAt } from './each.ts';
import { checkFieldRef, checkResourceRef, volumeFields } from './field-refs.ts';
import { checkPathInside } from './paths.ts';

/** Validates the files of Secret, ConfigMap and downward API volumes. */

/** Validates file permissions such as `0o644`. */
export function checkMode(mode: unknown, field: string, errors: FieldErrors): void {
  if (typeof mode === 'number' && (mode < 0 || mode > 0o777))
    errors.invalid(field, 'must be a number between 0 and 0777 (octal), both inclusive', mode);
}

/** Validates the `items` and `defaultMode` of a volume source. */
export function checkFiles(source: JsonMap, path: string, errors: FieldErrors): void {
  checkMode(source['defaultMode'], `${path}.defaultMode`, errors);
  eachAt(source['items'], `${path}.items`, (item, field) => checkKeyToPath(item, field, errors));
}

export function checkKeyToPath(item: JsonMap, path: string, errors: FieldErrors): void {
  for (const field of ['key', 'path']) if (item[field] === '') errors.required(`${path}.${field}`);
  checkPathInside(textOf(item['path']), `${path}.path`, errors);
  checkMode(item['mode'], `${path}.mode`, errors);
}

/** kube-apiserver reports these errors at the path of the source, not of the item. */
export function checkDownwardFile(file: JsonMap, path: string, errors: FieldErrors): void {
  const { fieldRef, resourceFieldRef } = file;
  if (file['path'] === '') errors.required(`${path}.path`);
  checkPathInside(textOf(file['path']), `${path}.path`, errors);
  if (isMap(fieldRef)) {
    checkFieldRef(fieldRef, volumeFields, `${path}.fieldRef`, errors);
    if (isMap(resourceFieldRef)) {
      const detail = 'fieldRef and resourceFieldRef can not be specified simultaneously';
      errors.invalid(path, detail, 'resource');
    }
  } else if (isMap(resourceFieldRef)) {
    checkResourceRef(resourceFieldRef, `${path}.resourceFieldRef`, true, errors);
  } else {
    errors.required(path, 'one of fieldRef and resourceFieldRef is required');
  }
  checkMode(file['mode'], `${path}.mode`, errors);
}
