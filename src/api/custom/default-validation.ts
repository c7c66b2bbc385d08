import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { prune } from '../schema/prune.ts';
import { structFromOpenApi } from '../schema/structural.ts';
import { validateEmbedded } from './structure.ts';
import { validateValue } from './value-validation.ts';

/** Validates the default values in a resource schema against that schema. */
export function validateDefaults(root: JsonMap, field: string): readonly FieldError[] {
  const errors = new FieldErrors();
  checkDefaults({ ...root, 'x-kubernetes-embedded-resource': true }, field, false, errors);
  return errors.list;
}

/** Defaults inside metadata are not checked for unknown fields, because the schema does not define those. */
function checkDefaults(schema: JsonMap, field: string, isInMetadata: boolean, errors: FieldErrors): void {
  const { default: value, items } = schema;
  if (value !== undefined && value !== null) {
    const defaultPath = `${field}.default`;
    if (!isInMetadata && hasUnknownFields(value, schema))
      errors.invalid(defaultPath, 'must not have unknown fields', value);
    const embedded = validateEmbedded(schema, value, defaultPath);
    errors.addAll(embedded.length > 0 ? embedded : validateValue(schema, value, defaultPath));
  }
  if (isMap(items)) checkDefaults(items, `${field}.items`, isInMetadata, errors);
  const isResource = schema['x-kubernetes-embedded-resource'] === true;
  for (const [name, property] of Object.entries(mapOf(schema['properties']))) {
    const isMetadata = isInMetadata || (isResource && name === 'metadata');
    checkDefaults(mapOf(property), `${field}.properties[${name}]`, isMetadata, errors);
  }
}

function hasUnknownFields(value: unknown, schema: JsonMap): boolean {
  if (typeof value !== 'object') return false;
  const holder = structFromOpenApi({ properties: { value: schema } }, 'default');
  return prune({ value }, holder).unknownFields.length > 0;
}
