import type { FieldError } from '../validation/field-error.ts';
import { equalJson, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { configKeyProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { dataLength } from '../meta/object-meta.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

/** The limit on the total size of all values. */
const dataMaxBytes = 1024 * 1024;

export const configMaps: Resource = define('v1', 'configmaps', {
  cells: (object, nowMillis) => [
    nameOf(object),
    Object.keys(mapOf(object['data'])).length + Object.keys(mapOf(object['binaryData'])).length,
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  validate(object) {
    const errors: FieldError[] = [];
    const data = mapOf(object['data']);
    const binaryData = mapOf(object['binaryData']);
    for (const key of Object.keys(data)) {
      errors.push(...validateDataKey(key, 'data'));
      if (Object.hasOwn(binaryData, key)) {
        const detail = 'duplicate of key present in binaryData';
        errors.push({ type: 'Invalid', field: `data[${key}]`, value: key, detail });
      }
    }
    for (const key of Object.keys(binaryData)) errors.push(...validateDataKey(key, 'binaryData'));
    if (dataLength(data, binaryData) > dataMaxBytes) errors.push(dataTooLongError());
    return errors;
  },
  validateUpdate: (object, old) => validateImmutable(object, old, ['data', 'binaryData']),
});

/** Validates a data key, which must be usable as a file name. */
export function validateDataKey(key: string, field: string): FieldError[] {
  return configKeyProblems(key).map((detail) => ({
    type: 'Invalid',
    field: `${field}[${key}]`,
    value: key,
    detail,
  }));
}

/** Returns the error for oversized data. kube-apiserver reports it for a ConfigMap at the path `[]`. */
export function dataTooLongError(field = '[]'): FieldError {
  return { type: 'TooLong', field, detail: `may not be more than ${dataMaxBytes} bytes` };
}

/** With `immutable: true`, neither that flag nor the data may change. */
export function validateImmutable(object: JsonMap, old: JsonMap, fields: readonly string[]): FieldError[] {
  if (old['immutable'] !== true) return [];
  const changed = fields.filter((field) => !equalJson(mapOf(object[field]), mapOf(old[field])));
  const broken = object['immutable'] === true ? changed : ['immutable', ...changed];
  const detail = 'field is immutable when `immutable` is set';
  return broken.map((field) => ({ type: 'Forbidden', field, detail }));
}
