import { isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/**
 * Keywords that OpenAPI v2 does not support, and `default`, because one default that kubectl cannot parse as
 * YAML makes it reject the whole document.
 */
const onlyInV3: ReadonlySet<string> = new Set(['allOf', 'anyOf', 'default', 'not', 'nullable', 'oneOf']);
/** v2 clients infer the type of a value from these keywords, even if it can also be something else. */
const parts: ReadonlySet<string> = new Set(['items', 'properties']);

/**
 * Returns the OpenAPI v2 form of a custom resource's root schema. If the root preserves unknown fields,
 * nothing is published except its type, because kubectl would reject every field that is not listed.
 */
export function customRootSchemaV2(schema: JsonMap): JsonMap {
  return schema['x-kubernetes-preserve-unknown-fields'] === true
    ? { type: 'object' }
    : customSchemaV2(schema);
}

/**
 * Converts a custom resource schema to what OpenAPI v2 and its clients support (apiextensions'
 * `ToStructuralOpenAPIV2`). A schema that allows null or unknown fields becomes one that allows anything.
 */
export function customSchemaV2(schema: JsonMap): JsonMap {
  const { nullable, 'x-kubernetes-preserve-unknown-fields': keepsUnknown } = schema;
  const isOpen = nullable === true || keepsUnknown === true;
  const kept = Object.entries(schema).filter(([key]) => !onlyInV3.has(key) && !(isOpen && parts.has(key)));
  const { type, required, properties, items, additionalProperties, ...rest } = Object.fromEntries(kept);
  const isTyped =
    type !== undefined &&
    nullable !== true &&
    !(keepsUnknown === true && (type === 'array' || type === 'object'));
  const isNullable = (value: unknown): boolean => mapOf(value)['nullable'] === true;
  // Clients treat a null field as missing, so nullable fields cannot be published as required.
  const needed =
    isOpen || isNullable(additionalProperties)
      ? []
      : listOf(required).filter((name) => !isNullable(mapOf(properties)[String(name)]));
  return {
    ...rest,
    ...(isTyped && { type }),
    ...(needed.length > 0 && { required: needed }),
    ...(isMap(properties) && {
      properties: Object.fromEntries(
        Object.entries(properties).map(([name, value]) => [name, customSchemaV2(mapOf(value))]),
      ),
    }),
    ...(isMap(items) && { items: customSchemaV2(items) }),
    ...(additionalProperties !== undefined && {
      additionalProperties: isMap(additionalProperties)
        ? customSchemaV2(additionalProperties)
        : additionalProperties,
    }),
  };
}
